//! The requests that brokers pass on for a client, and that the controller authorizes again.

use kraft_model::TopicId;
use kraft_model::metadata::{ConfigOp, Request, ResourceKind, TopicRef};

use super::of_defaults::each_kind;
use super::of_operators::{alter, asked, change, create, delete, grow, of_client, on};
use super::{Action, State};

/// A46: the client sends a request of each kind.
pub(super) fn guarded(state: &State) -> Vec<Action> {
    let mut requests = each_kind(state);
    let ids = state.ghost.told.topics.keys().copied().chain([TopicId(1)]);
    requests.extend(ids.map(|id| Request::DeleteTopics { topics: vec![TopicRef::Id(id)] }));
    requests.extend([
        // The permission for one entry is not enough.
        create(vec![on("a.b", &[]), on("t", &[])], true),
        delete(&["a.b", "t"]),
        Request::CreatePartitions {
            topics: vec![grow("a.b", 2, &[]), grow("t", 2, &[])],
            validate_only: true,
        },
        alter(change(ResourceKind::Broker, "", "log.retention.ms", ConfigOp::Delete)),
        alter(change(ResourceKind::ClientMetrics, "m", "metrics", ConfigOp::Delete)),
        of_client(delete(&["a.b"]), true),
    ]);
    let both = |it: Request| [of_client(it.clone(), false), of_client(it, true)];
    asked(requests.into_iter().flat_map(both).collect())
}
