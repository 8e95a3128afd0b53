//! Sends each version of each API with and without each operation on each type of resource.
//!
//! The walk begins with no permission, with all, and with exactly the needed ones. From there it adds or removes one
//! permission at a time. It skips those that are neither needed nor asked for, because the run would be the same.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;

use bytes::Bytes;
use kraft_base::limits::budget::Budget;
use kraft_model::group::share::ShareResponse;
use kraft_model::group::{OFFSETS_TOPIC, Request, Response};
use kraft_model::share::SessionRequest;
use kraft_model::{ErrorCode, transaction};
use kraft_protocol::{Backend, Operation, Resource, TABLE};
use tokio::io::AsyncWriteExt;

use super::needs::{Need, table};
use crate::client::{Client, run};
use crate::fake::FakeBackend;
use crate::samples::TOPIC;

/// The types of resources with their errors.
const TYPES: [(&str, i16); 4] = [("topic", 29), ("group", 30), ("cluster", 31), ("id", 53)];

/// Such as `Read topic`.
type Permissions = BTreeSet<String>;

fn alternatives(need: &Need) -> impl Iterator<Item = Vec<String>> {
    let parts = |all: &str| all.split_terminator(" and ").map(str::to_owned).collect();
    need.permissions.split(", or ").map(parts)
}

fn expected_error(need: &Need, granted: &Permissions) -> Option<i16> {
    let missing = alternatives(need).map(|all| all.into_iter().find(|it| !granted.contains(it)));
    let missing = missing.collect::<Option<Vec<_>>>()?.pop()?;
    TYPES.into_iter().find(|(of, _)| missing.ends_with(of)).map(|(_, error)| error)
}

/// A broker that allows these operations, and records all questions.
fn broker(granted: Permissions, asked: Rc<RefCell<Permissions>>) -> FakeBackend {
    let backend = FakeBackend::with_legacy_clients();
    for topic in [TOPIC, OFFSETS_TOPIC, transaction::TRANSACTIONS_TOPIC] {
        backend.add_topic(topic, 3);
    }
    // ShareAcknowledge needs it.
    let session = SessionRequest {
        group: TOPIC,
        member: TOPIC,
        epoch: 0,
        connection: 0,
        user: None,
        added: &[],
        forgotten: &[],
    };
    assert!(
        backend.shares().is_some_and(|it| it.advance(session, 1, &Budget::new(1 << 20)).is_ok())
    );
    backend.coordinate_by(|_, request| match request {
        Request::FetchOffsets(_) => Some(Ok(Response::FetchOffsets(Ok(Vec::new())))),
        Request::DeleteOffsets { .. } => Some(Ok(Response::DeleteOffsets(Ok(Vec::new())))),
        Request::Share { .. } => Some(Ok(Response::Share(Ok(ShareResponse::Forgotten([].into()))))),
        _ => Some(Err(ErrorCode::CoordinatorNotAvailable)),
    });
    backend.authorize_by(move |operation, resource| {
        let of = match resource {
            Resource::Topic(_) => "topic",
            Resource::Group(_) => "group",
            Resource::TransactionalId(_) => "id",
            Resource::Cluster => "cluster",
        };
        let permission = format!("{operation:?} {of}");
        asked.borrow_mut().insert(permission.clone());
        granted.contains(&permission)
    });
    backend
}

/// Checks one response, and returns the permissions that the broker has asked for.
async fn check(need: &Need, (version, frame): &(i16, Bytes), granted: Permissions) -> Permissions {
    let (api, asked) = (need.api.schema.name, Rc::default());
    let backend = broker(granted.clone(), Rc::clone(&asked));
    let mut client = Client::connect(&backend);
    client.stream.write_all(frame).await.expect("the server takes the request");
    let response = (need.requests.show)(client.frame().await.expect("a response"), *version);
    let response = response.replace(',', " ");
    let mut errors = TYPES.into_iter().map(|(_, error)| error);
    let error = errors.find(|error| response.contains(&format!("error_code: {error} ")));
    let expected = expected_error(need, &granted);
    let has_error_field = api != "DescribeLogDirs" || *version >= 3;
    assert_eq!(
        error,
        expected.filter(|_| has_error_field),
        "{api} {version} with {granted:?}: {response}"
    );
    // These still ask the coordinator about the group, without the denied topics.
    let is_partial = (["OffsetFetch", "OffsetDelete"].contains(&api)
        || api.ends_with("ShareGroupOffsets"))
        && expected == Some(29);
    if expected.is_some() && !is_partial {
        assert_eq!(backend.reached(), [""; 0], "{api} {version} with {granted:?}");
    }
    asked.take()
}

#[test]
fn every_api_needs_exactly_its_permissions() {
    let table = table();
    for api in TABLE {
        let has_row = table.iter().any(|need| need.api.key == api.key);
        assert!(has_row, "{} needs a row in docs/compatibility.md", api.schema.name);
    }
    let all = Operation::ALL.iter().flat_map(|it| TYPES.map(|(of, _)| format!("{it:?} {of}")));
    let all: Permissions = all.collect();
    for need in &table {
        let mut starts = BTreeSet::from([Permissions::new(), all.clone()]);
        starts.extend(alternatives(need).map(Permissions::from_iter));
        run(async {
            for frame in &need.requests.frames {
                for start in &starts {
                    let mut relevant = check(need, frame, start.clone()).await;
                    relevant.extend(alternatives(need).flatten());
                    let steps = relevant.into_iter().map(|it| start ^ &Permissions::from([it]));
                    for granted in steps.filter(|granted| !starts.contains(granted)) {
                        check(need, frame, granted).await;
                    }
                }
            }
        });
    }
}
