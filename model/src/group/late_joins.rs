//! JoinGroup requests on an earlier connection than the last one of their member, in groups of both protocols.

use crate::{Bug, Rules};

/// G18: whether a JoinGroup request on `connection` is refused, if the member has last joined on
/// `joined_on`. A client sends one such request at a time. So a second one on the same connection
/// shows that it has received the refusal: this request is not late, and may be another process's.
pub(super) fn refuse_once(
    connection: u64,
    joined_on: u64,
    refused_on: &mut u64,
    rules: impl Rules,
) -> bool {
    if !(1..joined_on).contains(&connection) || rules.injects(Bug::OvertakenJoin) {
        return false;
    }
    let is_repeated = std::mem::replace(refused_on, connection) == connection;
    !is_repeated || rules.injects(Bug::RepeatedJoinRefused)
}
