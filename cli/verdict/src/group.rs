//! This module follows the members of one group, and finds three ways in which they end badly.
//!
//! * A member ends without leaving, so its partitions have no reader until its session is over.
//! * A member is too slow, and the coordinator removes it.
//! * A member leaves and joins again, as clients do when the application does not poll in time.

use std::collections::BTreeMap;
use std::time::Duration;

use kraft_base::tap::{Entry, group};
use kraft_model::group::{Request, Response};
use kraft_text::duration;

use crate::findings::{Culprit, Evidence, Findings};
use crate::kinds::Kind;
use crate::member::{Member, Terms};
use crate::report::Subject;
use crate::room::Room;

/// A client may repeat a commit for so long, which is the usual `request.timeout.ms`.
const RETRY_MS: i64 = 30_000;

/// A fault so near to a member's leaving can hide that it has closed its connection.
const CLOSING_MS: i64 = 500;

/// Members that end within this time may have met the same rebalance.
const SAME_REBALANCE_MS: i64 = 2_000;

#[derive(Default)]
pub(crate) struct Group {
    /// The client ids that have used the group.
    clients: BTreeMap<String, Role>,
    /// The current members, by member id.
    members: BTreeMap<String, Member>,
    /// The members that have left after more than their `max.poll.interval.ms`, by connection. They
    /// have polled too late if they join again.
    leavers: BTreeMap<u64, Member>,
    bad_exits: BTreeMap<ExitKey, Exits>,
    /// Whether its members are workers of Kafka Connect.
    pub is_connect: bool,
    /// The node that has last answered with success.
    coordinator: i32,
    /// The time of the last failed commit, or of the coordinator's last fault.
    disturbed_ms: Option<i64>,
    has_tried_to_commit: bool,
    has_tried_to_leave: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum Role {
    /// The client has only used the group's offsets, or has not succeeded in joining.
    #[default]
    Outsider,
    Member,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct ExitKey {
    kind: Kind,
    client: String,
}

/// The members of one client that have ended in the same way, and how long that has hurt.
#[derive(Clone, Copy, Default)]
struct Exits {
    count: i64,
    /// When the first of the members was last seen whose partitions nobody has got yet.
    vacant_since_ms: Option<i64>,
    longest_vacancy_ms: i64,
}

impl Exits {
    fn add(&mut self, member: &Member) {
        self.count += 1;
        let since_ms = self.vacant_since_ms.get_or_insert(member.last_seen_ms);
        *since_ms = member.last_seen_ms.min(*since_ms);
    }

    fn end_vacancy(&mut self, now_ms: i64) {
        if let Some(since_ms) = self.vacant_since_ms.take() {
            self.longest_vacancy_ms = self.longest_vacancy_ms.max(now_ms - since_ms);
        }
    }

    fn evidence(mut self, now_ms: i64) -> Evidence {
        let still = if self.vacant_since_ms.is_some() { ", and some still have none" } else { "" };
        self.end_vacancy(now_ms);
        let time = duration(Duration::from_millis(self.longest_vacancy_ms.unsigned_abs()));
        let text = format!("the partitions had no reader for up to {time}{still}");
        Evidence { subject: Subject::Client, text }
    }
}

impl Group {
    pub(crate) fn is_used_by(&self, client: &str) -> bool {
        self.clients.contains_key(client)
    }

    /// Whether a member has ever had this client id.
    pub(crate) fn has_had_member(&self, client: &str) -> bool {
        self.clients.get(client) == Some(&Role::Member)
    }

    pub(crate) fn may_retry_commits(&self, now_ms: i64) -> bool {
        self.disturbed_ms.is_some_and(|disturbed_ms| now_ms - disturbed_ms <= RETRY_MS)
    }

    /// Whether it has had members, all have gone, and none has tried to commit.
    pub(crate) fn has_ended_without_commit(&self) -> bool {
        !self.has_tried_to_commit
            && self.clients.values().any(|role| *role == Role::Member)
            && self.members.values().all(|member| member.is_closed)
    }

    /// Notes a request, which has a `response` only if it has succeeded. `fault_ms` is the time of
    /// the last fault of the node that has got it.
    pub(crate) fn request(
        &mut self,
        entry: &Entry,
        member_id: &str,
        request: &Request,
        response: Option<&Response>,
        fault_ms: Option<i64>,
        room: &mut Room,
    ) {
        // Administrators ask for all offsets, and are no clients of the group.
        let is_inspection =
            matches!(request, Request::FetchOffsets(asked) if asked.topics.is_none());
        if !is_inspection && room.entry(&mut self.clients, &entry.client).is_none() {
            return;
        }
        self.note_habits(entry, request, response);
        if group::leaves(request) {
            self.leave(entry, member_id, room);
            return;
        }
        // A client that has left, and still gets errors later, comes back on another connection.
        if let Some(leaver) = self.leavers.get_mut(&entry.connection)
            && response.is_none()
            && entry.at_ms - leaver.last_seen_ms >= CLOSING_MS
        {
            leaver.excuse();
        }
        if let Some(response) = response {
            if let Some(terms) = Terms::of(request) {
                self.join(entry, member_id, terms, room);
            }
            if assigns_partitions(response) {
                for exits in self.bad_exits.values_mut() {
                    exits.end_vacancy(entry.at_ms);
                }
            }
        }
        // A commit in a transaction names the member, but comes from its producer's connection.
        if !matches!(request, Request::CommitInTransaction(_))
            && let Some(member) = self.members.get_mut(member_id)
        {
            member.asked(entry, request, response, fault_ms);
        }
    }

    fn note_habits(&mut self, entry: &Entry, request: &Request, response: Option<&Response>) {
        self.is_connect |=
            matches!(request, Request::Join(join) if join.protocol_type == "connect");
        self.has_tried_to_commit |=
            matches!(request, Request::CommitOffsets(_) | Request::CommitInTransaction(_));
        if response.is_some() {
            self.coordinator = entry.node;
        } else if matches!(request, Request::CommitOffsets(_)) {
            self.disturbed_ms = Some(entry.at_ms);
        }
    }

    fn leave(&mut self, entry: &Entry, member_id: &str, room: &mut Room) {
        self.has_tried_to_leave = true;
        let Some(mut member) = room.remove(&mut self.members, member_id) else { return };
        let may_have_polled_late = entry.at_ms - member.joined_ms >= member.terms.poll_interval_ms;
        if may_have_polled_late
            && let Some(leaver) = room.entry(&mut self.leavers, &entry.connection)
        {
            member.last_seen_ms = entry.at_ms;
            member.node = entry.node;
            member.is_well = true;
            *leaver = member;
        }
    }

    fn join(&mut self, entry: &Entry, member_id: &str, terms: Terms, room: &mut Room) {
        let Some(role) = room.entry(&mut self.clients, &entry.client) else { return };
        *role = Role::Member;
        // A client also leaves and joins to change its subscription, which is no mistake.
        if let Some(before) = self.take_leaver(entry, room)
            && before.terms.subscription == terms.subscription
        {
            self.blame(Kind::PollInterval, &before, room);
        }
        // A client that has lost its member id has not been silent, although that id will expire.
        for member in self.members.values_mut() {
            if member.connection == entry.connection {
                member.excuse();
            }
        }
        let Some(member) = room.entry(&mut self.members, member_id) else { return };
        if member.joined_ms == 0 {
            member.client = entry.client.clone();
            member.joined_ms = entry.at_ms;
        }
        member.terms = terms;
    }

    /// Returns the leaver that is the same consumer as the sender of `entry`. It has the same
    /// connection, or the same client id if an error has ended its connection.
    fn take_leaver(&mut self, entry: &Entry, room: &mut Room) -> Option<Member> {
        let (&connection, _) = self.leavers.iter().find(|(connection, leaver)| {
            **connection == entry.connection || !leaver.is_well && leaver.client == entry.client
        })?;
        room.remove(&mut self.leavers, &connection)
    }

    /// Notes that a member says that it leaves because of `max.poll.interval.ms`.
    pub(crate) fn poll_timeout(&mut self, member_id: &str, room: &mut Room) {
        if let Some(member) = room.remove(&mut self.members, member_id) {
            self.blame(Kind::SlowMember, &member, room);
        }
    }

    /// Notes that the coordinator on `node` has removed a member.
    pub(crate) fn expired(&mut self, node: i32, member_id: &str, room: &mut Room) {
        let Some(member) = self.members.get(member_id) else { return };
        // A replaced coordinator misses a member that works with the next one.
        let works_elsewhere = member.node != node && member.is_well && !member.is_closed;
        // An end in a rebalance is judged together with the other ones, so the member must stay.
        if works_elsewhere || member.has_ended_in_rebalance() {
            return;
        }
        let Some(member) = room.remove(&mut self.members, member_id) else { return };
        if member.has_vanished() {
            self.blame(Kind::NoLeave, &member, room);
        } else if member.is_well && !member.is_closed {
            self.blame(Kind::SlowMember, &member, room);
        }
    }

    fn blame(&mut self, kind: Kind, member: &Member, room: &mut Room) {
        let key = ExitKey { kind, client: member.client.clone() };
        if let Some(exits) = room.entry(&mut self.bad_exits, &key) {
            exits.add(member);
        }
    }

    pub(crate) fn closed(&mut self, entry: &Entry, room: &mut Room) {
        // A leaver that closes its connection has really ended, unless trouble has closed it.
        if self.leavers.get(&entry.connection).is_some_and(|leaver| leaver.is_well) {
            room.remove(&mut self.leavers, &entry.connection);
        }
        for member in self.members.values_mut() {
            if member.connection == entry.connection {
                member.is_closed = true;
                member.last_seen_ms = entry.at_ms;
            }
        }
    }

    /// Excuses the members that a node's fault may hit. The node had its fault before this one at
    /// `previous_fault_ms`.
    pub(crate) fn fault(&mut self, entry: &Entry, previous_fault_ms: Option<i64>, room: &mut Room) {
        let may_have_closed_unseen = |leaver: &Member| {
            let is_near = |fault_ms: i64| (fault_ms - leaver.last_seen_ms).abs() < CLOSING_MS;
            leaver.node == entry.node
                && (is_near(entry.at_ms) || previous_fault_ms.is_some_and(is_near))
        };
        let leavers_before = self.leavers.len();
        self.leavers.retain(|_, leaver| !may_have_closed_unseen(leaver));
        room.free(leavers_before - self.leavers.len());
        if self.coordinator == entry.node {
            self.disturbed_ms = Some(entry.at_ms);
        }
        for member in self.members.values_mut().chain(self.leavers.values_mut()) {
            if member.node == entry.node && !member.is_closed {
                member.excuse();
            }
        }
    }

    pub(crate) fn all_clients_ended(&mut self) {
        self.members.values_mut().for_each(Member::client_ended);
    }

    pub(crate) fn judge(&self, group_id: &str, now_ms: i64, findings: &mut Findings) {
        // The members that have gone count already, although their sessions have not expired yet.
        let mut bad_exits = self.bad_exits.clone();
        let blames_rebalancing = !self.has_tried_to_leave && self.has_ends_in_several_rebalances();
        for member in self.members.values() {
            if member.has_vanished() || blames_rebalancing && member.has_ended_in_rebalance() {
                let key = ExitKey { kind: Kind::NoLeave, client: member.client.clone() };
                bad_exits.entry(key).or_default().add(member);
            }
        }
        for (ExitKey { kind, client }, exits) in bad_exits {
            let culprit = Culprit { client: &client, group: group_id };
            findings.add(kind, culprit, exits.count, exits.evidence(now_ms));
        }
    }

    fn has_ends_in_several_rebalances(&self) -> bool {
        let ended = self.members.values().filter(|member| member.has_ended_in_rebalance());
        let times_ms = ended.map(|member| member.last_seen_ms);
        match (times_ms.clone().min(), times_ms.max()) {
            (Some(first_ms), Some(last_ms)) => last_ms - first_ms > SAME_REBALANCE_MS,
            _ => false,
        }
    }
}

fn assigns_partitions(response: &Response) -> bool {
    match response {
        Response::ConsumerHeartbeat(Ok(beat)) => {
            beat.assignment.as_ref().is_some_and(|partitions| !partitions.is_empty())
        }
        Response::StreamsHeartbeat(Ok(beat)) => beat.tasks.is_some(),
        other => matches!(other, Response::Sync(_)),
    }
}
