use super::QuotaKind::{Connection, Fetch, Mutation, Produce, Request};
use super::*;
use crate::limits::{MAX_QUOTA_BUCKETS, MAX_QUOTA_NAME};

/// `user=ann client-id` is the default client id of ann.
fn entity(text: &str) -> Entity {
    let parts = text.split(' ').map(|part| match part.split_once('=') {
        Some((of, name)) => (of, Some(name)),
        None => (part, None),
    });
    Entity::of(parts).expect("known types")
}

fn buckets() -> Buckets {
    let window = Window { samples: 11.0, sample_seconds: 1.0 };
    Buckets::new(Windows { clients: window, mutations: window })
}

fn limit(kind: QuotaKind, user: &str, rate: f64) -> Limit {
    let (source, owner) = (entity("user"), entity(&format!("user={user}")));
    Limit { kind, rate: Rate::new(rate), source, owner }
}

#[test]
fn the_most_specific_quota_of_each_kind_applies() {
    let both = "user=ann client-id=app";
    let order = [
        (both, both),
        ("user=ann client-id", both),
        ("user=ann", "user=ann"),
        ("user client-id=app", both),
        ("user client-id", both),
        ("user", "user=ann"),
        ("client-id=app", "client-id=app"),
        ("client-id", "client-id=app"),
    ];
    let (mut quotas, rate) = (Quotas::default(), Rate::new(1.0));
    quotas.set(&entity("user=bob"), Produce, Some(rate));
    assert_eq!(quotas.of_client("ann", "app"), []);
    quotas.set(&entity("client-id"), Fetch, Some(rate));
    for (source, owner) in order.into_iter().rev() {
        let (source, owner) = (entity(source), entity(owner));
        quotas.set(&source, Produce, Some(rate));
        let limits = quotas.of_client("ann", "app");
        assert_eq!(limits[0], Limit { kind: Produce, rate, source, owner });
        assert_eq!((limits.len(), limits[1].kind), (2, Fetch));
    }
    let long = quotas.of_client("ann", &"é".repeat(10_000));
    assert!(long[0].owner.to_string().len() < 2 * MAX_QUOTA_NAME);
    for source in ["ip", "ip=::1"].map(entity) {
        quotas.set(&source, Connection, Some(rate));
        let expected = Limit { kind: Connection, rate, source, owner: entity("ip=::1") };
        assert_eq!(quotas.of_address("::1"), Some(expected));
    }
}

#[test]
fn a_client_that_waits_gets_its_rate_and_one_burst() {
    for largest in [100, 5_000, 200_000] {
        let (mut buckets, limit) = (buckets(), limit(Produce, "ann", 1000.0));
        // A long silence saves no more than the burst.
        buckets.take(&limit, 0.0, 1.0);
        let (start, mut now, mut total) = (9.0, 9.0, 0.0);
        for request in 0..5_000 {
            let amount = f64::from(request * 7919 % largest);
            now += buckets.take(&limit, now, amount);
            total += amount;
            assert!(total <= 1000.0 * (now - start + 10.0) + 1.0);
        }
        assert!(total >= 1000.0 * (now - start + 10.0) - 1.0);
    }
}

#[test]
fn each_owner_and_kind_has_its_own_bucket() {
    let mut buckets = buckets();
    for user in ["ann", "bob"] {
        for (kind, wait) in [(Produce, 20.0), (Fetch, 20.0), (Mutation, 19.0), (Request, 1.0)] {
            assert_eq!(buckets.take(&limit(kind, user, 10.0), 0.0, 300.0), wait);
        }
    }
}

#[test]
fn a_new_rate_never_lengthens_a_wait() {
    let mut buckets = buckets();
    let mut take = |rate, amount| buckets.take(&limit(Produce, "ann", rate), 0.0, amount);
    assert_eq!([take(10.0, 300.0), take(1.0, 0.0), take(2.0, 0.0)], [20.0, 20.0, 5.0]);
    assert!(take(f64::MIN_POSITIVE, 1e9).is_finite());
    assert_eq!(take(f64::MAX, 1e9), 0.0);
}

#[test]
fn a_refused_amount_is_not_taken() {
    let (mut buckets, limit) = (buckets(), limit(Connection, "ann", 1.0));
    assert_eq!((0..100).filter(|_| buckets.try_take(&limit, 0.0, 1.0).is_ok()).count(), 10);
    assert_eq!(buckets.try_take(&limit, 0.5, 1.0), Err(0.5));
    assert_eq!(buckets.try_take(&limit, 1.0, 1.0), Ok(()));
}

#[test]
fn too_many_owners_share_one_bucket_and_full_buckets_are_removed() {
    let mut buckets = buckets();
    let mut take =
        |user: usize, now| buckets.take(&limit(Produce, &user.to_string(), 1.0), now, 10.0);
    assert!((0..=MAX_QUOTA_BUCKETS).all(|user| take(user, 0.0) == 0.0));
    assert_eq!(take(MAX_QUOTA_BUCKETS + 1, 0.0), 10.0);
    assert_eq!(take(0, 0.0), 10.0, "an earlier owner keeps its bucket");
    assert_eq!(take(0, 15.0), 5.0);
    assert_eq!(buckets.count(), 2);
}

#[test]
fn a_strict_filter_selects_no_entities_with_other_parts() {
    let all = ["user=ann", "user", "user=ann client-id=app", "ip"].map(entity);
    let selected = |name: Option<Name>, is_strict| {
        let filter = EntityFilter { parts: [(EntityType::User, name)].into(), is_strict };
        all.each_ref().map(|entity| filter.selects(entity))
    };
    assert_eq!(selected(None, false), [true, true, true, false]);
    assert_eq!(selected(None, true), [true, true, false, false]);
    assert_eq!(selected(Some(Name::Default), false), [false, true, false, false]);
    assert_eq!(selected(Some(Name::new(Some("ann"))), false), [true, false, true, false]);
}

#[test]
fn the_refund_of_a_huge_amount_leaves_the_earlier_debt() {
    let (mut buckets, limit) = (buckets(), limit(Mutation, "ann", 1.0));
    let waits = [111.0, 1e9, -1e9].map(|amount| buckets.take(&limit, 0.0, amount).round());
    assert_eq!(waits, [100.0, 2_147_484.0, 100.0]);
}
