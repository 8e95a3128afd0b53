//! What the application has done so far, from the entries of a tap.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use kraft_base::faults::HeldApi;
use kraft_base::tap::{Entry, Event, LOOKING_CLIENT, NamedPartition, group};
use kraft_model::ErrorCode;
use kraft_model::group::share::ShareResponse;
use kraft_model::group::{CommitOffsets, Request, Response};
use kraft_model::share::{Acknowledgement, Verdict};

use super::record::Partition;
use super::scenario::Habits;
use super::timeline::{About, Actor, Moment};

/// Later ones are not kept, except for what kraft does.
const MOMENTS: usize = 200_000;

#[derive(Default)]
pub struct Activity {
    inputs: BTreeSet<String>,
    began_ms: i64,
    pub(super) moments: Vec<Moment>,
    /// Whether each is still open, and whether it is older than the last start of a copy.
    connections: BTreeMap<u64, (bool, bool)>,
    /// The partitions of the input that it has asked for since its last start, on new connections.
    pub asked: BTreeSet<Partition>,
    /// The ends of what was delivered to it.
    pub fetched: BTreeMap<Partition, i64>,
    /// The ends of what it has written.
    pub written: BTreeMap<Partition, i64>,
    /// The partitions that it has written to since its last start.
    pub lately_written: BTreeSet<Partition>,
    /// The responses with records of the input.
    pub deliveries: usize,
    /// How many of them have begun at each offset.
    beginnings: BTreeMap<(Partition, i64), u32>,
    pub most_deliveries: u32,
    pub commits: usize,
    /// The first delivery that no commit has followed yet.
    uncommitted_since_ms: Option<i64>,
    pub groups: BTreeSet<String>,
    pub share_groups: BTreeSet<String>,
    /// The members that have had partitions, or a complete rebalance, and whether each is still in its group.
    pub members: BTreeMap<String, bool>,
    pub holds: usize,
    /// The open connections with a request that was held.
    pub held: BTreeSet<u64>,
    pub injected_errors: usize,
    pub habits: Habits,
    is_closed: bool,
    /// When it was closed.
    pub(super) had_gone: bool,
}

fn partition(place: &NamedPartition) -> Partition {
    (place.topic.clone(), place.id.partition)
}

pub(super) fn offsets(range: &Range<i64>) -> String {
    match range.end - range.start {
        1 => format!("offset {}", range.start),
        _ => format!("offsets {}-{}", range.start, range.end - 1),
    }
}

impl Activity {
    pub fn new(inputs: BTreeSet<String>, now_ms: i64) -> Activity {
        Activity { inputs, began_ms: now_ms, ..Activity::default() }
    }

    /// `is_alone`: no other copy has read the input, or can go on with it.
    pub fn started(&mut self, now_ms: i64, is_alone: bool, text: String) {
        self.connections.values_mut().for_each(|(_, is_old)| *is_old = true);
        self.asked.retain(|_| !is_alone);
        self.lately_written.retain(|_| !is_alone);
        self.note(now_ms, (Actor::Kraft, Actor::Application), About::Start, text);
    }

    pub fn acted(&mut self, now_ms: i64, from: Actor, to: Actor, text: String) {
        self.note(now_ms, (from, to), About::Action, text);
    }

    /// Counts from 0 how often the same records come.
    pub fn forget_deliveries(&mut self) {
        (self.beginnings, self.most_deliveries) = Default::default();
    }

    pub fn has_new_connection(&self) -> bool {
        self.connections.values().any(|(_, is_old)| !is_old)
    }

    /// The scenario is over. What the application does at its last stop is neither a habit, nor a part of a timeline.
    pub fn close(&mut self) {
        self.is_closed = true;
        self.had_gone = self.has_gone();
    }

    /// Whether it has gone past this record without getting it.
    pub(super) fn has_skipped(&self, (partition, offset): &(Partition, i64)) -> bool {
        let has_it = |it: &Moment| matches!(&it.about, About::Read(of, offsets) if of == partition && offsets.contains(offset));
        self.moments.len() < MOMENTS
            && self.fetched.get(partition) > Some(offset)
            && !self.moments.iter().any(has_it)
    }

    pub(super) fn is_input(&self, topic: &str) -> bool {
        self.inputs.contains(topic)
    }

    /// Whether it has left all its groups, or closed all its connections.
    fn has_gone(&self) -> bool {
        let has_left = !self.members.is_empty() && !self.members.values().any(|is_in| *is_in);
        has_left || !self.connections.values().any(|(is_open, _)| *is_open)
    }

    fn note(&mut self, at_ms: i64, (from, to): (Actor, Actor), about: About, text: String) {
        if !self.is_closed
            && (self.moments.len() < MOMENTS || matches!(about, About::Start | About::Action))
        {
            let ms = (at_ms - self.began_ms).max(self.moments.last().map_or(0, |it| it.ms));
            self.moments.push(Moment { ms, from, to, text, about });
        }
    }

    fn request(&mut self, entry: &Entry, about: About, text: String) {
        self.note(entry.at_ms, (Actor::Application, Actor::Brokers), about, text);
    }

    fn trouble(&mut self, entry: &Entry, text: String) {
        self.note(entry.at_ms, (Actor::Brokers, Actor::Application), About::Trouble, text);
    }

    pub fn see(&mut self, entry: &Entry) {
        if entry.event == Event::Closed {
            self.held.remove(&entry.connection);
            self.connections.entry(entry.connection).and_modify(|(is_open, _)| *is_open = false);
            return;
        } else if entry.client == LOOKING_CLIENT {
            return;
        } else if entry.connection != 0 {
            self.connections.entry(entry.connection).or_insert((true, false));
        }
        match &entry.event {
            Event::Listed { place, .. } => self.ask(entry, place),
            Event::Fetched { reads, .. } => {
                for (read, (offsets, _)) in
                    reads.iter().filter_map(|it| Some((it, it.result.as_ref().ok()?)))
                {
                    self.deliver(entry, &read.place, offsets);
                }
            }
            Event::Acquired { group, place, records, .. } => {
                self.share_groups.insert(group.clone());
                self.ask(entry, place);
                records.iter().for_each(|(offsets, _)| self.deliver(entry, place, offsets));
            }
            Event::Acknowledged { place, parts, result: Ok(()), .. } => {
                parts.iter().for_each(|part| self.acknowledge(entry, place, part));
            }
            Event::Produced { batches, .. } => {
                for (offer, result) in batches {
                    self.write(entry, &offer.place, result.map(|base| base..base + offer.records));
                }
            }
            Event::Group { request, response } => self.group(entry, request, response.as_deref()),
            Event::Initialized { .. } => self.habits.has_transactions = true,
            Event::Ended { commits: false, result: Ok(()), .. } => {
                self.request(entry, About::Trouble, "it aborts a transaction".to_owned())
            }
            Event::Expired { member, group } => {
                self.members.entry(member.clone()).and_modify(|is_in| *is_in = false);
                self.trouble(entry, format!("the group '{group}' removes a member"));
            }
            &Event::Held { api, is_executed, .. } => self.hold(entry, api, is_executed),
            Event::Injected(_) => self.injected_errors += 1,
            Event::Fault(what) => {
                let text = format!("kraft breaks broker {}: {what}", entry.node);
                self.acted(entry.at_ms, Actor::Kraft, Actor::Brokers, text);
            }
            _ => {}
        }
    }

    fn ask(&mut self, entry: &Entry, place: &NamedPartition) {
        let is_new = self.connections.get(&entry.connection).is_some_and(|(_, is_old)| !is_old);
        if is_new && self.inputs.contains(&place.topic) {
            self.asked.insert(partition(place));
        }
    }

    fn deliver(&mut self, entry: &Entry, place: &NamedPartition, range: &Range<i64>) {
        self.ask(entry, place);
        let end = self.fetched.entry(partition(place)).or_default();
        *end = range.end.max(*end);
        if range.is_empty() || !self.inputs.contains(&place.topic) {
            return;
        }
        self.deliveries += 1;
        self.uncommitted_since_ms.get_or_insert(entry.at_ms);
        let times = self.beginnings.entry((partition(place), range.start)).or_default();
        *times += 1;
        self.most_deliveries = self.most_deliveries.max(*times);
        let text = format!("it gets {place} {}", offsets(range));
        let about = About::Read(partition(place), range.clone());
        self.note(entry.at_ms, (Actor::Brokers, Actor::Application), about, text);
    }

    fn acknowledge(&mut self, entry: &Entry, place: &NamedPartition, part: &Acknowledgement) {
        self.habits.acknowledges = true;
        let range = part.offsets.start.0..part.offsets.end.0;
        let (verb, about) = match part.verdict {
            Verdict::Accept => ("accepts", About::Commit(partition(place), range.clone())),
            Verdict::Reject => ("rejects", About::Commit(partition(place), range.clone())),
            Verdict::Release => ("releases", About::Trouble),
            Verdict::Gap | Verdict::Renew => return,
        };
        self.request(entry, about, format!("it {verb} {place} {}", offsets(&range)));
    }

    fn write(
        &mut self,
        entry: &Entry,
        place: &NamedPartition,
        result: Result<Range<i64>, ErrorCode>,
    ) {
        match result {
            Ok(range) => {
                let end = self.written.entry(partition(place)).or_default();
                *end = range.end.max(*end);
                self.lately_written.insert(partition(place));
                let text = format!("it writes {place} {}", offsets(&range));
                self.request(entry, About::Write(partition(place), range), text);
            }
            Err(error) => {
                self.trouble(entry, format!("its write to {place} gets {}", error.name()))
            }
        }
    }

    fn hold(&mut self, entry: &Entry, api: HeldApi, is_executed: bool) {
        self.holds += 1;
        self.held.insert(entry.connection);
        let request = match api {
            HeldApi::Produce => "write",
            HeldApi::OffsetCommit => "commit",
            HeldApi::ShareAcknowledge => "acknowledgement",
            HeldApi::EndTxn => "end of a transaction",
        };
        let fate = if is_executed {
            "takes effect, and gets no response"
        } else {
            "is held, without effect"
        };
        self.request(entry, About::Held, format!("its {request} {fate}"));
    }

    fn group(
        &mut self,
        entry: &Entry,
        request: &Request,
        response: Option<&Result<Response, ErrorCode>>,
    ) {
        let Some((name, member)) = group::sender(request) else { return };
        if group::leaves(request) {
            self.members.entry(member.to_owned()).and_modify(|is_in| *is_in = false);
            if response.is_none() {
                self.request(entry, About::Trouble, format!("it leaves the group '{name}'"));
            }
            return;
        }
        let Some(response) = response else { return };
        let has_work = match (request, response) {
            (Request::CommitOffsets(commit), _) => {
                self.habits.committing_groups.insert(name.to_owned());
                return self.commit(entry, commit, response, "");
            }
            (Request::CommitInTransaction(it), _) => {
                return self.commit(entry, &it.commit, response, ", in a transaction");
            }
            (_, Ok(Response::Sync(Ok(_)))) => {
                self.habits.is_classic = true;
                true
            }
            (
                _,
                Ok(
                    Response::ConsumerHeartbeat(Ok(beat))
                    | Response::Share(Ok(ShareResponse::Beat(beat))),
                ),
            ) => beat.assignment.as_ref().is_some_and(|it| !it.is_empty()),
            (_, Ok(Response::StreamsHeartbeat(Ok(beat)))) => beat.tasks.is_some(),
            _ => false,
        };
        if has_work {
            self.habits.is_member = true;
            let member = response.as_ref().ok().and_then(group::member).unwrap_or(member);
            self.members.insert(member.to_owned(), true);
        }
    }

    fn commit(
        &mut self,
        entry: &Entry,
        commit: &CommitOffsets,
        response: &Result<Response, ErrorCode>,
        how: &str,
    ) {
        self.groups.insert(commit.caller.group.clone());
        let results = match response {
            Ok(Response::CommitOffsets(Ok(results))) => results,
            Ok(Response::CommitOffsets(Err(error))) | Err(error) => {
                return self.trouble(entry, format!("its commit gets {}", error.name()));
            }
            Ok(_) => return,
        };
        self.commits += 1;
        let waited = self
            .uncommitted_since_ms
            .take()
            .filter(|_| !self.is_closed)
            .map(|since| (entry.at_ms - since).unsigned_abs());
        self.habits.commit_period =
            self.habits.commit_period.max(waited.map(Duration::from_millis));
        for (it, _) in commit.offsets.iter().zip(results).filter(|(_, result)| result.is_ok()) {
            let text =
                format!("it commits {}/{} at offset {}{how}", it.topic, it.partition, it.offset.0);
            self.request(
                entry,
                About::Commit((it.topic.clone(), it.partition), 0..it.offset.0),
                text,
            );
        }
    }
}
