//! The partitions that a member reads, and those that it may be about to read.

use super::record::Partitions;
use crate::Rules;
use crate::collect::CollectByInsert;
use crate::group::late_joins::refuse_once;

/// N13: what the client has reported, and what it was sent since.
///
/// After an assignment the client calls the application, and reports the partitions as its own when
/// the application has returned. A newer assignment does not end the call: the client still begins to
/// read, and only then follows the newer one. So a partition that was sent and not reported stays
/// with the member.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Held {
    /// The number of the member's connection. 0 if this coordinator has received no heartbeat of
    /// the member yet.
    accepted: u64,
    /// The earlier connection on which a JoinGroup request was refused since the member has joined, or 0.
    refused_on: u64,
    /// The partitions that the member has reported last.
    reported: Partitions,
    /// The assignment that was sent last. The member may not have received it.
    sent: Partitions,
    /// The partitions that the member has not reported since they were sent.
    unreported: Partitions,
    /// The member was asked for a heartbeat with all fields.
    is_asked: bool,
}

impl Held {
    /// N4: whether the member has sent a later request on another connection.
    pub fn is_overtaken(&self, accepted: u64) -> bool {
        accepted < self.accepted
    }

    /// G18: whether a JoinGroup request on this connection may be a late one of the member.
    pub(crate) fn refuse_join_as_late(&mut self, accepted: u64, rules: impl Rules) -> bool {
        refuse_once(accepted, self.accepted, &mut self.refused_on, rules)
    }

    /// A client that joins has only the partitions that it reports.
    pub fn join(accepted: u64, reported: Partitions) -> Held {
        Held { accepted, reported, ..Held::default() }
    }

    /// A static member that has stopped reads nothing. Others get the partitions that it had to give up, so keeping them
    /// here would let each member of a group take the memory for all partitions. `accepted` is the connection on which it
    /// has stopped: a heartbeat on an earlier one must not make it run again (N4).
    pub fn pause(&mut self, accepted: u64) {
        *self = Held { accepted, is_asked: self.is_asked, ..Held::default() };
    }

    pub fn accepted(&self) -> u64 {
        self.accepted
    }

    /// Whether this coordinator has to ask the member for its partitions. It does so once: a client
    /// that is giving partitions up does not list them.
    pub fn ask(&mut self) -> bool {
        self.accepted == 0 && !std::mem::replace(&mut self.is_asked, true)
    }

    /// Handles a heartbeat. The member has `assigned`, and has to give up `revoking`. Returns whether
    /// this is the first heartbeat on its connection: then the response must contain the assignment.
    pub fn receive(
        &mut self,
        accepted: u64,
        owned: Option<&Partitions>,
        assigned: &Partitions,
        revoking: &Partitions,
    ) -> bool {
        let is_first = accepted != self.accepted || accepted == 0;
        let all = assigned | revoking;
        if self.accepted == 0 {
            // The previous coordinator may have sent the assignment. The member had reported to it
            // the partitions that it has to give up.
            self.reported.clone_from(&all);
            self.sent.clone_from(assigned);
            self.unreported = if owned.is_some() { assigned.clone() } else { Partitions::new() };
        }
        self.accepted = accepted;
        if let Some(owned) = owned {
            self.reported = owned & &all;
            self.unreported.retain(|partition| !owned.contains(partition));
        }
        is_first
    }

    /// The response contains this assignment.
    pub fn send(&mut self, assigned: &Partitions) {
        let is_new = |it: &_| !self.sent.contains(it) && !self.reported.contains(it);
        let unreported = assigned.iter().filter(|it| is_new(it) || self.unreported.contains(it));
        self.unreported = unreported.copied().collect_by_insert();
        self.sent.clone_from(assigned);
    }

    /// The partitions that the client has reported.
    pub fn reported(&self) -> &Partitions {
        &self.reported
    }

    /// The partitions that the client may be about to read, and has not reported yet.
    pub(crate) fn unreported(&self) -> &Partitions {
        &self.unreported
    }
}
