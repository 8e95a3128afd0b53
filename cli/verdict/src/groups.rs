//! The groups with their members, and how those have ended.

use std::collections::BTreeMap;
use std::time::Duration;

use kraft_base::tap::{Entry, group};
use kraft_model::group::{Request, Response};
use kraft_text::duration;

use crate::findings::Findings;
use crate::kinds::Kind;
use crate::member::{Member, Terms};
use crate::room::Room;

/// A client may repeat a commit for so long: the usual `request.timeout.ms`.
const RETRY_MS: i64 = 30_000;

/// A fault so near to a member's leaving can hide that it has closed its connection.
const CLOSING_MS: i64 = 500;

/// Members that end within this time may have met the same rebalance.
const SAME_REBALANCE_MS: i64 = 2_000;

#[derive(Default)]
pub(crate) struct Groups {
    groups: BTreeMap<String, Group>,
    /// When each node had its last fault.
    faults: BTreeMap<i32, i64>,
}

#[derive(Default)]
pub(crate) struct Group {
    /// The client ids that have used it, and whether as members.
    pub clients: BTreeMap<String, bool>,
    members: BTreeMap<String, Member>,
    is_connect: bool,
    coordinator: i32,
    /// The last failed commit, or fault of the coordinator.
    disturbed_ms: Option<i64>,
    has_tried_to_commit: bool,
    has_tried_to_leave: bool,
    /// By connection: members that have left after more than their `max.poll.interval.ms`.
    left: BTreeMap<u64, Member>,
    /// By kind and client.
    exits: BTreeMap<(Kind, String), Exits>,
}

#[derive(Clone, Copy, Default)]
struct Exits {
    count: i64,
    /// The last sign of a member whose partitions nobody has got yet.
    vacant_since: Option<i64>,
    longest_vacancy_ms: i64,
}

impl Exits {
    fn add(&mut self, member: &Member) {
        self.count += 1;
        self.vacant_since =
            Some(self.vacant_since.map_or(member.last_ms, |since| since.min(member.last_ms)));
    }

    fn fill(&mut self, now_ms: i64) {
        self.longest_vacancy_ms =
            self.longest_vacancy_ms.max(self.vacant_since.take().map_or(0, |since| now_ms - since));
    }
}

impl Group {
    /// Whether this client id has been a member's.
    pub(crate) fn has_had(&self, client: &str) -> bool {
        self.clients.get(client) == Some(&true)
    }

    pub(crate) fn may_retry_commits(&self, now_ms: i64) -> bool {
        self.disturbed_ms.is_some_and(|at| now_ms - at <= RETRY_MS)
    }

    pub(crate) fn has_ended_without_commit(&self) -> bool {
        !self.has_tried_to_commit
            && self.clients.values().any(|is_member| *is_member)
            && self.members.values().all(|it| it.is_closed)
    }

    fn remove(&mut self, member: &str, room: &mut Room) -> Option<Member> {
        self.members.remove(member).inspect(|_| room.free(1))
    }

    fn blame(&mut self, kind: Kind, member: &Member, room: &mut Room) {
        room.entry(&mut self.exits, &(kind, member.client.clone()))
            .into_iter()
            .for_each(|it| it.add(member));
    }

    fn join(&mut self, entry: &Entry, id: &str, terms: Terms, room: &mut Room) -> Option<()> {
        *room.entry(&mut self.clients, &entry.client)? = true;
        let is_same = |(connection, it): &(&u64, &Member)| {
            **connection == entry.connection || !it.is_well && it.client == entry.client
        };
        let same = self.left.iter().find(is_same).map(|(connection, _)| *connection);
        if let Some(before) = same.and_then(|connection| self.left.remove(&connection)) {
            room.free(1);
            if before.terms.subscription == terms.subscription {
                self.blame(Kind::PollInterval, &before, room);
            }
        }
        // A client that has lost its id has not been silent.
        self.members
            .values_mut()
            .filter(|it| it.connection == entry.connection)
            .for_each(Member::excuse);
        let member = room.entry(&mut self.members, id)?;
        if member.joined_ms == 0 {
            (member.client, member.joined_ms) = (entry.client.clone(), entry.at_ms);
        }
        member.terms = terms;
        Some(())
    }
}

impl Groups {
    pub(crate) fn get(&self, name: &str) -> Option<&Group> {
        self.groups.get(name)
    }

    /// Whether this is a producer for the internal topics of Kafka Connect, which are named after the workers' group.
    pub(crate) fn is_store_of_connect(&self, client: &str) -> bool {
        ["-configs", "-statuses", "-offsets"].iter().any(|store| client.ends_with(store))
            && self.groups.iter().any(|(name, it)| it.is_connect && client.starts_with(name))
    }

    pub(crate) fn of_client(&self, client: &str) -> Vec<String> {
        self.groups
            .iter()
            .filter(|(_, it)| it.clients.contains_key(client))
            .map(|(name, _)| name.clone())
            .collect()
    }

    /// `response` is `None` unless the request has succeeded.
    pub(crate) fn request(
        &mut self,
        entry: &Entry,
        request: &Request,
        response: Option<&Response>,
        room: &mut Room,
    ) -> Option<()> {
        let (name, id) = group::sender(request)?;
        let (group, id) =
            (room.entry(&mut self.groups, name)?, response.and_then(group::member).unwrap_or(id));
        if !matches!(request, Request::FetchOffsets(it) if it.topics.is_none()) {
            room.entry(&mut group.clients, &entry.client)?;
        }
        group.is_connect |= matches!(request, Request::Join(it) if it.protocol_type == "connect");
        group.has_tried_to_commit |=
            matches!(request, Request::CommitOffsets(_) | Request::CommitInTransaction(_));
        if response.is_some() {
            group.coordinator = entry.node;
        } else if matches!(request, Request::CommitOffsets(_)) {
            group.disturbed_ms = Some(entry.at_ms);
        }
        if group::leaves(request) {
            group.has_tried_to_leave = true;
            let member = group
                .remove(id, room)
                .filter(|it| entry.at_ms - it.joined_ms >= it.terms.poll_interval_ms)?;
            *room.entry(&mut group.left, &entry.connection)? =
                Member { last_ms: entry.at_ms, node: entry.node, is_well: true, ..member };
            return None;
        }
        // A client that has left, and still asks, comes back on another connection after an error.
        if let Some(left) = group.left.get_mut(&entry.connection)
            && response.is_none()
            && entry.at_ms - left.last_ms >= CLOSING_MS
        {
            left.excuse();
        }
        if let Some(terms) = Terms::of(request).filter(|_| response.is_some()) {
            group.join(entry, id, terms, room);
        }
        if response.is_some_and(assigns) {
            group.exits.values_mut().for_each(|exits| exits.fill(entry.at_ms));
        }
        let member = group
            .members
            .get_mut(id)
            .filter(|_| !matches!(request, Request::CommitInTransaction(_)))?;
        member.asked(entry, request, response, self.faults.get(&entry.node).copied());
        Some(())
    }

    pub(crate) fn poll_timeout(&mut self, group: &str, id: &str, room: &mut Room) -> Option<()> {
        let group = self.groups.get_mut(group)?;
        group.remove(id, room).map(|member| group.blame(Kind::SlowMember, &member, room))
    }

    pub(crate) fn expired(
        &mut self,
        node: i32,
        group: &str,
        id: &str,
        room: &mut Room,
    ) -> Option<()> {
        let group = self.groups.get_mut(group)?;
        // A replaced coordinator misses a member that is with the next one.
        group
            .members
            .get(id)
            .filter(|it| it.node == node || !it.is_well || it.is_closed)
            .filter(|it| !it.has_ended_in_rebalance())?;
        let member = group.remove(id, room)?;
        if member.has_vanished() {
            group.blame(Kind::NoLeave, &member, room);
        } else if member.is_well && !member.is_closed {
            group.blame(Kind::SlowMember, &member, room);
        }
        Some(())
    }

    pub(crate) fn closed(&mut self, entry: &Entry, room: &mut Room) {
        for group in self.groups.values_mut() {
            // After a fault the member comes back on another connection.
            if group.left.get(&entry.connection).is_some_and(|it| it.is_well) {
                room.free(group.left.remove(&entry.connection).iter().count());
            }
            for member in group.members.values_mut().filter(|it| it.connection == entry.connection)
            {
                (member.is_closed, member.last_ms) = (true, entry.at_ms);
            }
        }
    }

    pub(crate) fn fault(&mut self, entry: &Entry, room: &mut Room) {
        let faults = [self.faults.insert(entry.node, entry.at_ms), Some(entry.at_ms)];
        let may_have_closed = |it: &Member| {
            it.node == entry.node
                && faults.iter().flatten().any(|at| (at - it.last_ms).abs() < CLOSING_MS)
        };
        for group in self.groups.values_mut() {
            let before = group.left.len();
            group.left.retain(|_, it| !may_have_closed(it));
            room.free(before - group.left.len());
        }
        for group in self.groups.values_mut().filter(|it| it.coordinator == entry.node) {
            group.disturbed_ms = Some(entry.at_ms);
        }
        let members = self
            .groups
            .values_mut()
            .flat_map(|group| group.members.values_mut().chain(group.left.values_mut()));
        members.filter(|it| it.node == entry.node && !it.is_closed).for_each(Member::excuse);
    }

    /// No client runs any more.
    pub(crate) fn end(&mut self) {
        for member in self.groups.values_mut().flat_map(|group| group.members.values_mut()) {
            member.is_rebalancing &= member.is_closed;
            (member.is_well, member.is_closed) = (member.is_well && member.is_closed, true);
        }
    }

    pub(crate) fn judge(&self, now_ms: i64, findings: &mut Findings) {
        for (name, group) in &self.groups {
            let mut exits = group.exits.clone();
            let ends = || {
                group.members.values().filter(|it| it.has_ended_in_rebalance()).map(|it| it.last_ms)
            };
            let recurs = !group.has_tried_to_leave
                && ends()
                    .max()
                    .zip(ends().min())
                    .is_some_and(|(last, first)| last - first > SAME_REBALANCE_MS);
            for member in group
                .members
                .values()
                .filter(|it| it.has_vanished() || recurs && it.has_ended_in_rebalance())
            {
                exits.entry((Kind::NoLeave, member.client.clone())).or_default().add(member);
            }
            for ((kind, client), mut exits) in exits {
                let still =
                    if exits.vacant_since.is_some() { ", and some still have none" } else { "" };
                exits.fill(now_ms);
                let time = duration(Duration::from_millis(exits.longest_vacancy_ms.unsigned_abs()));
                findings.add(
                    kind,
                    (&client, name),
                    exits.count,
                    format!("the partitions had no reader for up to {time}{still}"),
                );
            }
        }
    }
}

fn assigns(response: &Response) -> bool {
    match response {
        Response::ConsumerHeartbeat(Ok(beat)) => {
            beat.assignment.as_ref().is_some_and(|it| !it.is_empty())
        }
        Response::StreamsHeartbeat(Ok(beat)) => beat.tasks.is_some(),
        other => matches!(other, Response::Sync(_)),
    }
}
