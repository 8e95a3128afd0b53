//! Consumer groups: the requests of each API to the coordinator, and how it translates the
//! response.

mod admin;
mod coordinator;
mod members;
mod offsets;

use std::cell::RefCell;
use std::rc::Rc;

use kraft_model::group::*;
use kraft_model::metadata::ResourceKind;
use kraft_model::{ErrorCode, LeaderEpoch, NodeId, Offset, TopicId, TopicPartition};
use kraft_protocol::{Backend, ConnectionLimits, Resource};
use proto_kafka::messages::*;
use tokio::io::AsyncWriteExt;
use tokio::task::yield_now;

use crate::client::{Client, run};
use crate::fake::{FakeBackend, NODE, configured};
use crate::samples::{Sample, TOPIC, name, string};

pub const GROUP: &str = "readers";

const PARTITIONS: i32 = 50;

pub fn group_id() -> GroupId {
    GroupId(string(GROUP))
}

/// The requests that the coordinators have received, with their partitions.
pub type Asked = Rc<RefCell<Vec<(i32, Request)>>>;

/// A broker with a topic of three partitions, whose coordinators respond with this function.
pub fn coordinated(answer: impl Fn(&Request) -> Response + 'static) -> (FakeBackend, Asked) {
    let backend = FakeBackend::new();
    backend.add_topic(OFFSETS_TOPIC, PARTITIONS);
    backend.add_topic(TOPIC, 3);
    let asked = Asked::default();
    let seen = Rc::clone(&asked);
    backend.coordinate_by(move |partition, request| {
        let response = answer(&request);
        seen.borrow_mut().push((partition, request));
        Some(Ok(response))
    });
    (backend, asked)
}

/// A broker whose coordinators refuse everything.
fn refusing(error: ErrorCode) -> FakeBackend {
    let (backend, _) = coordinated(|_| Response::NotCoordinator);
    backend.coordinate_by(move |_, _| Some(Err(error)));
    backend
}

/// The only request, which must have been sent to the group's partition.
pub fn only(asked: &Asked) -> Request {
    let mut asked = asked.take();
    assert_eq!(asked.len(), 1, "{asked:?}");
    let (partition, request) = asked.remove(0);
    assert_eq!(partition, partition_of(GROUP, PARTITIONS as usize));
    request
}

#[test]
fn a_member_with_a_very_long_name_does_not_reach_the_coordinator() {
    run(async {
        let (backend, asked) = coordinated(|_| Response::NotCoordinator);
        let mut client = Client::connect(&backend);
        let long = string(&"x".repeat(kraft_base::limits::MEMBER_NAME * 2));
        let join = JoinGroupRequest::sample(5).with_group_instance_id(Some(long.clone()));
        let beat =
            ConsumerGroupHeartbeatRequest::default().with_group_id(group_id()).with_member_id(long);
        let codes =
            [client.call(&join, 5).await.error_code, client.call(&beat, 1).await.error_code];
        assert_eq!(codes, [ErrorCode::InvalidRequest.code(); 2]);
        assert!(asked.borrow().is_empty());
    });
}

fn caller(generation: i32) -> Caller {
    Caller {
        group: GROUP.to_owned(),
        member: "m-1".to_owned(),
        instance: Some("first".to_owned()),
        generation,
    }
}
