//! Setting and removing quotas.

use kraft_model::ErrorCode;
use kraft_model::access::{Client, Principal};
use kraft_model::limits::{MAX_QUOTA_ENTITIES, MAX_QUOTA_NAME, MAX_RECORDS_PER_BATCH};
use kraft_model::metadata::{Image, OfClient, Request, Response};
use kraft_model::quota::QuotaKind::{self, Connection, Fetch, Mutation, Produce};
use kraft_model::quota::{Entity, QuotaChange, Rate};

use super::cluster::Cluster;

const ANN: (&str, Option<&str>) = ("user", Some("ann"));
const IP: (&str, Option<&str>) = ("ip", None);

fn change(entity: &[(&str, Option<&str>)], rates: &[(QuotaKind, f64)]) -> QuotaChange {
    let entity = Entity::of(entity.iter().copied()).expect("known types");
    let rates = rates.iter().map(|&(kind, rate)| (kind, Some(Rate::new(rate))));
    QuotaChange { entity, rates: rates.collect() }
}

/// The errors.
fn alter(cluster: &mut Cluster, changes: Vec<QuotaChange>) -> Vec<ErrorCode> {
    match cluster.ask(Request::AlterQuotas { changes, validate_only: false }) {
        Response::AlterQuotas(all) => {
            all.into_iter().filter_map(|it| Some(it.err()?.code)).collect()
        }
        other => panic!("unexpected response {other:?}"),
    }
}

#[test]
fn a_quota_is_set_once_kept_in_snapshots_and_removed() {
    let mut cluster = Cluster::new();
    let (set, end) = (change(&[ANN], &[(Produce, 1000.0), (Mutation, 0.5)]), cluster.end());
    cluster.ask(Request::AlterQuotas { changes: vec![set.clone()], validate_only: true });
    assert_eq!(cluster.end(), end);
    for _ in 0..2 {
        assert_eq!(alter(&mut cluster, vec![set.clone()]), []);
        assert_eq!(cluster.end(), end.plus(2));
    }
    let copy = Image::load(cluster.end(), &cluster.image().records()).expect("a valid snapshot");
    assert_eq!(copy.quotas.get(&set.entity, Mutation), Some(Rate::new(0.5)));
    let rates = QuotaKind::ALL.map(|kind| (kind, None)).to_vec();
    assert_eq!(alter(&mut cluster, vec![QuotaChange { rates, ..set }]), []);
    assert!(cluster.image().quotas.is_empty());
}

#[test]
fn an_invalid_or_unauthorized_quota_changes_nothing() {
    let mut cluster = Cluster::new();
    let good = (Fetch, 1.0);
    let values = [0.0, -1.0, 0.5, 1e19, f64::NAN].map(|it| change(&[ANN], &[good, (Produce, it)]));
    let others = [
        change(&[], &[good]),
        change(&[IP], &[good]),
        change(&[ANN], &[good, good]),
        change(&[ANN], &[(Connection, 1.0)]),
        change(&[ANN, IP], &[(Connection, 1.0)]),
        change(&[("user", Some(""))], &[good]),
        change(&[("user", Some(&"x".repeat(MAX_QUOTA_NAME + 1)))], &[good]),
    ];
    for wrong in values.into_iter().chain(others) {
        assert_eq!(
            alter(&mut cluster, vec![wrong.clone()]),
            [ErrorCode::InvalidRequest],
            "{wrong:?}"
        );
    }
    assert_eq!(alter(&mut cluster, vec![change(&[ANN], &[good]); 2]).len(), 2);
    let client = Client { principal: Principal::user("ann"), host: "10.0.0.1".to_owned() };
    let request =
        Request::AlterQuotas { changes: vec![change(&[ANN], &[good])], validate_only: false };
    let asked = Request::OfClient(Box::new(OfClient { client, allow_without_acl: false, request }));
    assert_eq!(cluster.ask(asked), Response::Denied(ErrorCode::ClusterAuthorizationFailed));
    assert!(cluster.image().quotas.is_empty());
}

#[test]
fn the_number_of_quotas_is_limited() {
    let mut cluster = Cluster::new();
    let of = |user: usize, rate| change(&[("user", Some(&user.to_string()))], &[(Fetch, rate)]);
    let all: Vec<_> = (0..=MAX_QUOTA_ENTITIES).map(|user| of(user, 1.0)).collect();
    let errors = all.chunks(MAX_RECORDS_PER_BATCH).flat_map(|it| alter(&mut cluster, it.to_vec()));
    assert_eq!(errors.collect::<Vec<_>>(), [ErrorCode::PolicyViolation]);
    assert_eq!(alter(&mut cluster, vec![of(0, 2.0)]), []);
}
