//! What the application has done so far in one run, as the brokers have seen it.
//!
//! The engine passes on each entry of the cluster's tap (`entries`), and notes its own actions. It
//! watches the counters here to choose the moment of a disturbance. After the run, the judge learns
//! from the same facts how far the application has got, and makes timelines from the history.

mod entries;

use std::collections::{BTreeMap, BTreeSet};

use super::history::{Actor, History, Moment, MomentKind};
use super::profile::AppProfile;
use super::record::{Partition, Position};

#[derive(Default)]
pub(crate) struct Activity {
    input_topics: BTreeSet<String>,
    history: History,
    /// The application's connections by their numbers, also the closed ones.
    connections: BTreeMap<u64, Connection>,
    /// What it has done in this run. Its written partitions are in `written_ends` instead.
    profile: AppProfile,

    /// The partitions of the input for which it has asked since its last start, on new connections.
    pub asked_partitions: BTreeSet<Partition>,
    /// For each partition, the offset after the last record that was delivered to it.
    pub(super) fetched_ends: BTreeMap<Partition, i64>,
    /// The number of responses that have brought it records of the input.
    pub deliveries: usize,
    /// How many of these responses have begun at each position.
    deliveries_by_start: BTreeMap<Position, u32>,
    /// How often, at most, it has fetched the same records.
    pub most_deliveries: u32,

    /// For each partition, the offset after the last record that it has written.
    pub(super) written_ends: BTreeMap<Partition, i64>,
    /// The partitions to which it has written since its last start.
    pub lately_written: BTreeSet<Partition>,

    /// The number of its commits of offsets that a coordinator has accepted.
    pub commits: usize,
    /// The time of the first delivery that no commit has followed yet.
    uncommitted_since_ms: Option<i64>,
    /// The groups for which it has tried to commit offsets.
    pub groups: BTreeSet<String>,
    pub share_groups: BTreeSet<String>,
    /// By member id: the members that have had partitions, or have completed a rebalance.
    members: BTreeMap<String, Membership>,

    /// The number of its requests that brokers have held.
    pub holds: usize,
    /// The open connections on which a request was held.
    pub held_connections: BTreeSet<u64>,
    /// The number of its requests that have got an error on kraft's order.
    pub injected_errors: usize,

    /// Whether it had left all its groups, or closed all its connections, when the scenario ended.
    pub(super) consumer_had_gone: bool,
}

struct Connection {
    is_open: bool,
    /// Whether it was opened after the last start of a copy.
    is_new: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Membership {
    Present,
    Gone,
}

impl Activity {
    pub(crate) fn new(input_topics: BTreeSet<String>, now_ms: i64) -> Activity {
        Activity { input_topics, history: History::new(now_ms), ..Activity::default() }
    }

    /// Notes that kraft starts a copy of the application.
    pub(crate) fn note_start(&mut self, now_ms: i64, text: String) {
        for connection in self.connections.values_mut() {
            connection.is_new = false;
        }
        self.history.add(now_ms, Actor::Kraft, Actor::Application, MomentKind::Start, text);
    }

    /// Notes a signal, a fault or an exit.
    pub(crate) fn note_action(&mut self, now_ms: i64, from: Actor, to: Actor, text: String) {
        self.history.add(now_ms, from, to, MomentKind::Action, text);
    }

    /// Forgets which partitions the application has asked for and written to, because the copy that
    /// has done so is replaced.
    pub(crate) fn forget_partitions(&mut self) {
        self.asked_partitions.clear();
        self.lately_written.clear();
    }

    /// Counts from 0 again how often the same records are delivered.
    pub(crate) fn forget_deliveries(&mut self) {
        self.deliveries_by_start.clear();
        self.most_deliveries = 0;
    }

    /// Ends the scenario. What the application does at its last stop is no part of a timeline, and
    /// says nothing about its commit period.
    pub(crate) fn close(&mut self) {
        self.history.close();
        let has_left_its_groups = self.members_ever() > 0 && self.members_present() == 0;
        let is_connected = self.connections.values().any(|connection| connection.is_open);
        self.consumer_had_gone = has_left_its_groups || !is_connected;
    }

    /// Whether the application has connected since the last start of a copy.
    pub(crate) fn has_new_connection(&self) -> bool {
        self.connections.values().any(|connection| connection.is_new)
    }

    pub(crate) fn has_transactions(&self) -> bool {
        self.profile.has_transactions
    }

    /// Returns the number of members that have ever worked in its groups.
    pub(crate) fn members_ever(&self) -> usize {
        self.members.len()
    }

    /// Returns how many of these are still in their groups.
    pub(crate) fn members_present(&self) -> usize {
        self.members.values().filter(|membership| **membership == Membership::Present).count()
    }

    pub(super) fn moments(&self) -> &[Moment] {
        self.history.moments()
    }

    /// Returns what the application has done in this run. Writes to the input's topics do not
    /// count, because the feeder has made them.
    pub(super) fn profile(&self) -> AppProfile {
        let mut profile = self.profile.clone();
        for partition in self.written_ends.keys() {
            if !self.input_topics.contains(&partition.topic) {
                profile.written_partitions.insert(partition.clone());
            }
        }
        profile
    }

    /// Whether the application has gone past the record at this position without getting it.
    pub(super) fn has_skipped(&self, position: &Position) -> bool {
        let fetched_end = self.fetched_ends.get(&position.partition);
        fetched_end.is_some_and(|end| *end > position.offset)
            && self.history.lacks_delivery_of(position)
    }
}
