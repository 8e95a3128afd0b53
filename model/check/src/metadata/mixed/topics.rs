//! Topics are created, grown and deleted beside others, and on brokers that are not all active.

use kraft_model::TopicId;
use kraft_model::metadata::config::MIN_INSYNC_REPLICAS;
use kraft_model::metadata::{NewTopic, Request, TopicRef};

use super::forms::lists;
use super::{LOOSE, PLAIN, STRICT};
use crate::metadata::State;
use crate::metadata::of_operators::{create, grow, on};

pub(super) fn configured(topic: NewTopic, configs: &[(&str, &str)]) -> NewTopic {
    let configs = configs.iter().map(|&(key, value)| (key.into(), value.into())).collect();
    NewTopic { configs, ..topic }
}

pub(super) fn requests(state: &State) -> Vec<Request> {
    let lenient = |topic| configured(topic, &[(MIN_INSYNC_REPLICAS, "1")]);
    let sized = |partitions, factor| NewTopic {
        partitions: Some(partitions),
        replication_factor: Some(factor),
        ..on("t", &[])
    };
    let new = vec![
        sized(-1, 4),
        sized(3, -1),
        lenient(on(STRICT, &[])),
        lenient(on("t", &[&[4, 1, 2], &[3, 2, 1]])),
        // Only its last partition is wrong, and then its name must not keep the neighbour out.
        lenient(on("c_d", &[&[2], &[4]])),
    ];
    let new = lists(new, on("c.d", &[&[2, 3]]), on("a_b", &[]));
    let mut requests: Vec<Request> = new.into_iter().map(|topics| create(topics, false)).collect();
    let more = vec![
        grow(STRICT, 7, &[]),
        grow(PLAIN, 7, &[&[4, 2], &[1, 4]]),
        grow(PLAIN, 7, &[&[1, 2], &[1, 2, 3]]),
        grow(PLAIN, 6, &[&[1, 2, 3]]),
        grow(PLAIN, 6, &[&[1, 2], &[2, 1]]),
    ];
    for topics in lists(more, grow("a.b", 2, &[]), grow(LOOSE, 5, &[])) {
        requests.push(Request::CreatePartitions { topics, validate_only: false });
    }
    requests.extend(deletions(state, STRICT, LOOSE));
    requests
}

/// The topic is deleted by name and by id, and its neighbour by both in one request.
pub(super) fn deletions(state: &State, topic: &str, neighbour: &str) -> Vec<Request> {
    let by_name = |name: &str| TopicRef::Name(name.into());
    let by_id = |name| TopicRef::Id(state.ghost.told.topic_id(name).unwrap_or(TopicId(1)));
    let entries = vec![by_name(topic), by_id(topic), by_id(neighbour)];
    let all = lists(entries, by_name(neighbour), by_name("a_b"));
    all.into_iter().map(|topics| Request::DeleteTopics { topics }).collect()
}
