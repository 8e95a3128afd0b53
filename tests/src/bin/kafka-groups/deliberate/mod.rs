//! The differences between kraft and Kafka that are deliberate, each with its reason. Any other
//! difference is an error.

mod consumers;
mod groups;
mod members;

use std::collections::BTreeSet;

use kraft_model::coordinator::RequestId;
use kraft_model::group::{GroupState, Record, Request, Response};

use crate::step::{Action, CONSUMERS, Step};

/// Something that only one coordinator has done, or that both have done differently.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Difference {
    Response {
        number: RequestId,
        request: Request,
        kraft: Option<Response>,
        kafka: Option<Response>,
    },
    Record {
        kraft: Option<Record>,
        kafka: Option<Record>,
    },
}

/// A difference, and what is known about the sequence.
pub struct Case<'a> {
    pub difference: &'a Difference,
    pub step: &'a Step,
    pub earlier: &'a [Step],
    /// The requests that kraft answered in earlier steps.
    pub answered: &'a BTreeSet<RequestId>,
    /// Member ids with which no client had joined before this step.
    pub pending: &'a BTreeSet<String>,
    /// The logs after the step.
    pub kraft: &'a GroupState,
    pub kafka: &'a GroupState,
}

pub struct Deliberate {
    pub reason: &'static str,
    /// Whether the groups are in different states from then on. The rest of the sequence is not
    /// compared.
    pub ends_sequence: bool,
    is: fn(&Case<'_>) -> Option<bool>,
}

/// A step after which the groups are in different states, even if the responses are the same.
pub struct Hidden {
    pub reason: &'static str,
    is: fn(&Request, &BTreeSet<String>) -> bool,
}

pub const DIFFERENCES: &[Deliberate] = &[
    Deliberate {
        reason: "O10: a group without members and offsets does not exist. Kafka writes a record \
                 for it, and keeps it until it looks for expired offsets.",
        ends_sequence: false,
        is: groups::is_nothing,
    },
    Deliberate {
        reason: "O10: a group that has only offsets gets a record when one is deleted, so that it \
                 outlives them. Kafka remembers it without a record.",
        ends_sequence: false,
        is: groups::is_remainder,
    },
    Deliberate {
        reason: "A group with members can be described. In Kafka it is hidden until its next \
                 record, if a commit was refused before the group existed.",
        ends_sequence: false,
        is: groups::is_hidden,
    },
    Deliberate {
        reason: "The record of a group with members contains the time of the assignment. In Kafka \
                 it is the time at which all had joined. Nothing depends on it.",
        ends_sequence: false,
        is: groups::is_time_of_members,
    },
    Deliberate {
        reason: "During a rebalance, administrators see the subscriptions of the members that have \
                 joined, and so for whom the group waits. Kafka shows the last assignments.",
        ends_sequence: false,
        is: groups::is_during_rebalance,
    },
    Deliberate {
        reason: "O8: the newest subscriptions determine which offsets can be deleted, also during a \
                 rebalance. In Kafka it is those of the last generation.",
        ends_sequence: true,
        is: groups::is_other_subscription,
    },
    Deliberate {
        reason: "G17: if a member sends another request while one waits, the first one is answered \
                 with NOT_COORDINATOR. In Kafka it is answered later, with another error, or never.",
        ends_sequence: false,
        is: members::is_repeated,
    },
    Deliberate {
        reason: "G23: a new member id does not belong to a static member, so that is refused with \
                 UNKNOWN_MEMBER_ID. Kafka has an internal error.",
        ends_sequence: false,
        is: members::is_static_with_new_id,
    },
    Deliberate {
        reason: "G26: a group that loses its last member is empty at once. Kafka first waits for \
                 clients that have only got a member id.",
        ends_sequence: true,
        is: members::is_empty_at_once,
    },
    Deliberate {
        reason: "G27: if the leader leaves, the first member that joins the next generation \
                 replaces it. Kafka chooses a present member at once.",
        ends_sequence: true,
        is: members::is_other_leader,
    },
    Deliberate {
        reason: "O11: a commit with a wrong epoch is refused as a whole. Kafka does not check the epoch \
                 for partitions whose text is too long.",
        ends_sequence: true,
        is: consumers::is_long_text,
    },
    Deliberate {
        reason: "N15: the assignment epoch follows the group epoch when the last member leaves. In \
                 Kafka it stays behind.",
        ends_sequence: false,
        is: consumers::is_epoch_of_empty_group,
    },
    Deliberate {
        reason: "O9: the record of an assignment has a time only if the last member has left, from \
                 which unused offsets expire. Kafka uses it to delay the next assignment.",
        ends_sequence: false,
        is: consumers::is_time_of_assignment,
    },
    Deliberate {
        reason: "N3: the previous epoch of a member is the last one that its client had. Kafka \
                 replaces it with the present one at the next heartbeat.",
        ends_sequence: false,
        is: consumers::is_previous_epoch,
    },
    Deliberate {
        reason: "N3: a member that has missed a response does not have to list its partitions again. In \
                 Kafka it has to.",
        ends_sequence: true,
        is: consumers::is_list_known,
    },
    Deliberate {
        reason: "N13: a heartbeat without a list of partitions repeats the last one. In Kafka a member \
                 that has to give partitions up must send a new list.",
        ends_sequence: true,
        is: consumers::is_list_repeated,
    },
    Deliberate {
        reason: "N13: a coordinator that takes over asks a member for its partitions if it does not \
                 list them.",
        ends_sequence: true,
        is: consumers::is_asked,
    },
    Deliberate {
        reason: "N13: a member reports the partitions that it was assigned before it can give them up. \
                 In Kafka it is enough not to report them.",
        ends_sequence: true,
        is: consumers::is_given_up_early,
    },
    Deliberate {
        reason: "N8: a member that has to give partitions up does this before it moves on to a new \
                 subscription. In Kafka it gives up the old topics at once.",
        ends_sequence: true,
        is: consumers::is_subscribed_at_once,
    },
    Deliberate {
        reason: "N14: a member that has given partitions up, and has to give up more, gets a higher \
                 epoch. In Kafka it keeps its epoch.",
        ends_sequence: true,
        is: consumers::is_given_up_twice,
    },
    Deliberate {
        reason: "N18: which of the free partitions a member gets is not prescribed, nor which \
                 members have one more than the others.",
        ends_sequence: true,
        is: consumers::is_other_target,
    },
    Deliberate {
        reason: "N3: a static member can join again with its own id, as any other. In Kafka it has to \
                 leave before, also after a lost response.",
        ends_sequence: true,
        is: consumers::is_static_again,
    },
    Deliberate {
        reason: "N5: while a static member is away, its partitions keep the epochs in which it got \
                 them. Kafka forgets these.",
        ends_sequence: true,
        is: consumers::is_paused,
    },
    Deliberate {
        reason: "N16: the response contains the assignment if the member may not know it: from a new \
                 coordinator, and after a lost response.",
        ends_sequence: false,
        is: consumers::is_first_response,
    },
];

pub const HIDDEN: &[Hidden] = &[
    Hidden {
        reason: "N1: the first epoch of a new group of the consumer protocol is 1. In Kafka it is 2.",
        is: |request, _| matches!(request, Request::DeleteGroup { group } if group == CONSUMERS),
    },
    Hidden {
        reason: "G32: a client that has got a member id, and leaves before it joins, causes no \
                 rebalance. In Kafka it does.",
        is: |request, pending| match request {
            Request::Leave(leave) => leave.members.iter().any(|(it, _)| pending.contains(it)),
            _ => false,
        },
    },
    Hidden {
        reason: "G22: a client can join with its new member id, although the group was deleted \
                 meanwhile. In Kafka it has to get another one.",
        is: |request, pending| {
            matches!(request, Request::DeleteGroup { .. }) && !pending.is_empty()
        },
    },
];

pub fn find(case: &Case<'_>) -> Option<&'static Deliberate> {
    DIFFERENCES.iter().find(|it| (it.is)(case) == Some(true))
}

/// `pending` are the member ids with which no client has joined.
pub fn find_hidden(step: &Step, pending: &BTreeSet<String>) -> Option<&'static str> {
    let Action::Request { request, .. } = &step.action else { return None };
    HIDDEN.iter().find(|it| (it.is)(request, pending)).map(|it| it.reason)
}

impl Case<'_> {
    /// The request with both responses.
    fn responses(&self) -> Option<(&Request, &Response, &Response)> {
        match self.difference {
            Difference::Response { request, kraft: Some(kraft), kafka: Some(kafka), .. } => {
                Some((request, kraft, kafka))
            }
            _ => None,
        }
    }

    /// The request of the present step.
    fn request(&self) -> Option<&Request> {
        match &self.step.action {
            Action::Request { request, .. } => Some(request),
            _ => None,
        }
    }
}
