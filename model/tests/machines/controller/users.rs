//! Passwords of users: valid changes, and what a trace contains of them.

use kraft_model::metadata::{
    AlterUsers, Event, Image, Record, Request, Response, ScramCredential, ScramMechanism,
    UserChange,
};
use kraft_model::trace::{Digest, Traced};
use kraft_model::{ErrorCode, Offset, Secret};

use super::cluster::Cluster;

use ScramMechanism::{Sha256, Sha512};

fn credential(iterations: i32) -> ScramCredential {
    let (stored_key, server_key) = (Secret::new("marked"), Secret::new("marked, too"));
    ScramCredential { salt: b"salt".to_vec(), iterations, stored_key, server_key }
}

fn set(user: &str, mechanism: ScramMechanism, iterations: i32) -> UserChange {
    UserChange { user: user.to_owned(), mechanism, credential: Some(credential(iterations)) }
}

fn remove(user: &str, mechanism: ScramMechanism) -> UserChange {
    UserChange { user: user.to_owned(), mechanism, credential: None }
}

fn request(changes: Vec<UserChange>) -> Request {
    Request::AlterUsers(AlterUsers { changes, salt_secret: Secret::new("marked") })
}

fn alter(cluster: &mut Cluster, changes: Vec<UserChange>) -> Vec<(String, Result<(), ErrorCode>)> {
    let Response::AlterUsers(results) = cluster.ask(request(changes)) else {
        panic!("another response")
    };
    results.into_iter().map(|(user, it)| (user, it.map_err(|refusal| refusal.code))).collect()
}

#[test]
fn a_user_has_a_password_for_each_mechanism() {
    let mut cluster = Cluster::new();
    for change in [set("ann", Sha256, 4096), set("ann", Sha512, 16384)] {
        assert_eq!(alter(&mut cluster, vec![change]), [("ann".to_owned(), Ok(()))]);
    }
    assert_eq!(cluster.image().users.len(), 2);
    assert_eq!(alter(&mut cluster, vec![remove("ann", Sha256)]), [("ann".to_owned(), Ok(()))]);
    let left: Vec<_> = cluster.image().users.keys().cloned().collect();
    assert_eq!(left, [("ann".to_owned(), Sha512)]);
    let image = cluster.controller.committed();
    assert_eq!(Image::load(image.end, &image.records()).as_ref(), Ok(image), "after a snapshot");
}

/// Otherwise the salts of names without a user would change, and show that there is no such user.
#[test]
fn the_secret_for_salts_never_changes() {
    let mut cluster = Cluster::new();
    assert!(cluster.image().salt_secret.is_empty());
    alter(&mut cluster, vec![set("ann", Sha256, 4096)]);
    let changes = vec![remove("ann", Sha256), set("bob", Sha256, 4096)];
    let salt_secret = Secret::new("another");
    cluster.ask(Request::AlterUsers(AlterUsers { changes, salt_secret }));
    assert!(cluster.image().salt_secret == Secret::new("marked"));
}

#[test]
fn invalid_changes_of_a_user_change_nothing() {
    let mut cluster = Cluster::new();
    let long = "x".repeat(255);
    let mut salted = set("salted", Sha256, 4096);
    salted.credential.as_mut().expect("it sets one").salt = vec![0; 257];
    let changes = vec![
        set("", Sha256, 4096),
        set("few", Sha256, 4095),
        set("many", Sha256, 16385),
        remove("nobody", Sha256),
        set("twice", Sha256, 4096),
        set("twice", Sha512, 8192),
        set(&long, Sha256, 4096),
        salted,
    ];
    let unacceptable = Err(ErrorCode::UnacceptableCredential);
    let expected = [
        ("", unacceptable),
        ("few", unacceptable),
        ("many", unacceptable),
        ("nobody", Err(ErrorCode::ResourceNotFound)),
        ("salted", unacceptable),
        ("twice", Err(ErrorCode::DuplicateResource)),
        (&long, unacceptable),
    ];
    let expected = expected.map(|(user, result)| (user.to_owned(), result));
    assert_eq!(alter(&mut cluster, changes), expected);
    assert!(cluster.image().users.is_empty());
}

/// A replay makes the same decisions without them.
#[test]
fn a_trace_contains_no_keys() {
    let changes = vec![set("ann", Sha256, 4096)];
    let user = ("ann".to_owned(), Sha256);
    let records = vec![
        Record::SaltSecret { secret: Secret::new("marked") },
        Record::UserScramCredential {
            user: user.0.clone(),
            mechanism: user.1,
            credential: credential(4096),
        },
    ];
    let image = Image::load(Offset(2), &records).expect("valid records");
    let events = [
        Event::Request { id: 1, request: request(changes), entropy: 0 },
        Event::Committed { base: Offset(0), records, end: Offset(2) },
        Event::Loaded(Box::new(image)),
    ];
    for event in events {
        let recorded = <kraft_model::metadata::Controller as Traced<()>>::input(&event);
        assert!(recorded != event && Digest::of(&recorded) == Digest::of(&event));
        let has = |event: &Event| {
            let bytes = postcard::to_stdvec(event).expect("plain types");
            bytes.windows(6).any(|six| six == b"marked")
        };
        assert!(has(&event) && !has(&recorded));
    }
}
