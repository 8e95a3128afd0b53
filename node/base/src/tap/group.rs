//! Who has sent a request, for those who observe a coordinator from outside.

use kraft_model::group::share::ShareRequest;
use kraft_model::group::{Request, Response};

/// The group and the member id, which may be empty. `None` for descriptions, and the requests of brokers.
pub fn sender(request: &Request) -> Option<(&str, &str)> {
    let caller = match request {
        Request::Join(it) => return Some((&it.group, &it.member)),
        Request::Leave(it) => return Some((&it.group, &it.members.first()?.0)),
        Request::ConsumerHeartbeat(it) => return Some((&it.group, &it.member)),
        Request::StreamsHeartbeat(it) => return Some((&it.common.group, &it.common.member)),
        Request::Share { group, request: ShareRequest::Heartbeat(it) } => {
            return Some((group, &it.member));
        }
        Request::DeleteGroup { group } | Request::DeleteOffsets { group, .. } => {
            return Some((group, ""));
        }
        Request::Heartbeat(caller) => caller,
        Request::Sync(it) => &it.caller,
        Request::CommitOffsets(it) => &it.caller,
        Request::CommitInTransaction(it) => &it.commit.caller,
        Request::FetchOffsets(it) => &it.caller,
        _ => return None,
    };
    Some((&caller.group, &caller.member))
}

/// Whether the sender leaves its group.
pub fn leaves(request: &Request) -> bool {
    match request {
        Request::ConsumerHeartbeat(it) => it.epoch < 0,
        Request::StreamsHeartbeat(it) => it.common.epoch < 0,
        Request::Share { request: ShareRequest::Heartbeat(it), .. } => it.epoch < 0,
        other => matches!(other, Request::Leave(_)),
    }
}

/// The member id that the coordinator has given to the sender.
pub fn member(response: &Response) -> Option<&str> {
    let member = match response {
        Response::Join(Ok(it)) => &it.member,
        Response::Join(Err(it)) => &it.member,
        Response::ConsumerHeartbeat(Ok(it)) => &it.member,
        _ => return None,
    };
    Some(member.as_str()).filter(|member| !member.is_empty())
}
