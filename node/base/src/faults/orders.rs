//! The ordered faults as a file. `kraft cut` and its like write it, the nodes read it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::str::FromStr;

use kraft_model::time::Skips;
use kraft_model::{ErrorCode, Offset, TopicPartition};
use serde::{Deserialize, Serialize};

use super::{Hold, MaintenanceRequest};
use crate::registry::REGISTRY_ERRORS;
use crate::tap::TapKind;

const FILE: &str = "orders.json";

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Orders {
    /// Counts the changes.
    pub generation: u64,
    /// Pairs of nodes whose links are cut, the lower id first.
    pub cuts: BTreeSet<(i32, i32)>,
    /// Brokers that no client reaches.
    pub unreachable: BTreeSet<i32>,
    /// By how many milliseconds later everything arrives at a node.
    pub delays: BTreeMap<i32, u64>,
    /// Nothing from the first node arrives at the second one.
    #[serde(default)]
    pub one_way_cuts: BTreeSet<(i32, i32)>,
    /// By how many milliseconds longer each sync of a node takes.
    #[serde(default)]
    pub sync_delays: BTreeMap<i32, u64>,
    pub answers: Vec<Answer>,
    /// W3
    #[serde(default)]
    pub skips: Skips,
    /// W3: the ends of logs, each with the real time of the first skip after it. In the order of partitions.
    #[serde(default)]
    pub ends_at_skips: Vec<(TopicPartition, Offset, i64)>,
    /// The files in which readers want events.
    #[serde(default)]
    pub taps: BTreeMap<String, TapKind>,
    /// With the generation that has ordered it.
    #[serde(default)]
    pub chore: Option<(u64, MaintenanceRequest)>,
    /// The ids of the answers that are given after their request was executed.
    #[serde(default)]
    pub executed: BTreeSet<u64>,
    #[serde(default)]
    pub holds: Vec<Hold>,
}

/// An error as the answer to some requests of clients.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Answer {
    /// The generation that has ordered it.
    pub id: u64,
    pub api: FaultyApi,
    /// A topic or a group.
    pub name: String,
    /// `None`: all of the topic.
    pub partition: Option<i32>,
    pub error: ErrorCode,
    /// How many requests get this answer, from all brokers together.
    pub times: u32,
}

/// The APIs that can answer with an ordered error.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FaultyApi {
    Produce,
    Fetch,
    ListOffsets,
    JoinGroup,
    SyncGroup,
    Heartbeat,
    OffsetCommit,
    OffsetFetch,
    ShareFetch,
    ShareAcknowledge,
    RegisterSchema,
    FetchSchema,
}

impl FaultyApi {
    /// Those of producers and consumer groups.
    pub const ALL: [FaultyApi; 8] = [
        FaultyApi::Produce,
        FaultyApi::Fetch,
        FaultyApi::ListOffsets,
        FaultyApi::JoinGroup,
        FaultyApi::SyncGroup,
        FaultyApi::Heartbeat,
        FaultyApi::OffsetCommit,
        FaultyApi::OffsetFetch,
    ];

    pub(crate) const OF_SHARE_GROUPS: [FaultyApi; 2] =
        [FaultyApi::ShareFetch, FaultyApi::ShareAcknowledge];

    pub const OF_REGISTRY: [FaultyApi; 2] = [FaultyApi::RegisterSchema, FaultyApi::FetchSchema];

    pub fn name(self) -> &'static str {
        match self {
            FaultyApi::Produce => "produce",
            FaultyApi::Fetch => "fetch",
            FaultyApi::ListOffsets => "list-offsets",
            FaultyApi::JoinGroup => "join-group",
            FaultyApi::SyncGroup => "sync-group",
            FaultyApi::Heartbeat => "heartbeat",
            FaultyApi::OffsetCommit => "offset-commit",
            FaultyApi::OffsetFetch => "offset-fetch",
            FaultyApi::ShareFetch => "share-fetch",
            FaultyApi::ShareAcknowledge => "share-acknowledge",
            FaultyApi::RegisterSchema => "register-schema",
            FaultyApi::FetchSchema => "fetch-schema",
        }
    }

    /// Whether its requests name a group, not partitions.
    pub fn is_of_group(self) -> bool {
        !matches!(self, FaultyApi::Produce | FaultyApi::Fetch | FaultyApi::ListOffsets)
            && !FaultyApi::OF_SHARE_GROUPS.contains(&self)
            && !FaultyApi::OF_REGISTRY.contains(&self)
    }
}

impl FromStr for FaultyApi {
    type Err = String;

    fn from_str(name: &str) -> Result<FaultyApi, String> {
        let all = FaultyApi::ALL
            .into_iter()
            .chain(FaultyApi::OF_SHARE_GROUPS)
            .chain(FaultyApi::OF_REGISTRY);
        all.clone().find(|api| api.name() == name).ok_or_else(|| {
            format!("expected one of {}", Vec::from_iter(all.map(FaultyApi::name)).join(", "))
        })
    }
}

impl Orders {
    /// No orders if the file does not exist.
    ///
    /// # Errors
    /// If it cannot be read.
    pub fn load(dir: &Path) -> io::Result<Orders> {
        match fs::read(dir.join(FILE)) {
            Ok(text) => {
                let mut orders: Orders = serde_json::from_slice(&text)?;
                orders.answers.retain(|answer| answer.is_left(dir));
                Ok(orders)
            }
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(Orders::default()),
            Err(error) => Err(error),
        }
    }

    /// Replaces the file as a whole: a node reads the old one or the new one.
    ///
    /// # Errors
    /// If it cannot be written.
    pub fn save(&self, dir: &Path) -> io::Result<()> {
        fs::create_dir_all(dir)?;
        for answer in self.answers.iter().filter(|answer| answer.id == self.generation) {
            (0..answer.times).try_for_each(|turn| fs::write(answer.turn(dir, turn), ""))?;
        }
        let new = dir.join("orders.new");
        fs::write(&new, serde_json::to_vec_pretty(self)?)?;
        fs::rename(&new, dir.join(FILE))
    }

    /// Removes all orders.
    ///
    /// # Errors
    /// If there are none.
    pub fn end(dir: &Path) -> io::Result<()> {
        fs::remove_file(dir.join(FILE))
    }

    /// Where a node reports the last generation that it has read.
    pub(crate) fn seen_by(dir: &Path, node: i32) -> PathBuf {
        dir.join(format!("seen-{node}"))
    }

    /// Time is skipped at `now_ms`, when the replicas of partitions have these `ends`.
    pub fn skip(&mut self, now_ms: i64, by_ms: i64, ends: Vec<(TopicPartition, Offset)>) {
        self.skips.add(now_ms, by_ms);
        self.ends_at_skips.extend(ends.into_iter().map(|(id, end)| (id, end, now_ms)));
        self.ends_at_skips.sort_unstable();
        self.ends_at_skips.dedup_by_key(|(id, end, _)| (*id, *end));
    }

    pub fn has_any(&self) -> bool {
        !(self.cuts.is_empty()
            && self.unreachable.is_empty()
            && self.delays.is_empty()
            && self.one_way_cuts.is_empty()
            && self.sync_delays.is_empty()
            && self.answers.is_empty()
            && self.holds.is_empty())
    }

    /// Ends all faults. Skipped time and taps stay.
    pub fn heal(&mut self) {
        (self.cuts, self.unreachable, self.delays, self.answers, self.executed, self.holds) =
            Default::default();
        self.one_way_cuts.clear();
        self.sync_delays.clear();
    }

    /// Whether the link between two nodes is cut in any direction.
    pub fn cuts(&self, one: i32, other: i32) -> bool {
        self.drops(one, other) || self.drops(other, one)
    }

    /// Whether nothing from the first node arrives at the second one.
    pub fn drops(&self, from: i32, to: i32) -> bool {
        self.cuts.contains(&(from.min(to), from.max(to))) || self.one_way_cuts.contains(&(from, to))
    }

    /// A line for each fault.
    pub fn describe(&self) -> Vec<String> {
        let cuts =
            self.cuts.iter().map(|(one, other)| format!("nodes {one} and {other} are cut off"));
        let unreachable = self.unreachable.iter().map(|id| format!("no client reaches node {id}"));
        let delays = self.delays.iter().map(|(id, ms)| format!("node {id} is slow: {ms} ms"));
        let one_way_cuts = self
            .one_way_cuts
            .iter()
            .map(|(from, to)| format!("nothing from node {from} reaches node {to}"));
        let sync_delays = self
            .sync_delays
            .iter()
            .map(|(id, ms)| format!("the disk of node {id} is slow: {ms} ms"));
        let answers = self.answers.iter().map(ToString::to_string);
        let holds = self.holds.iter().map(ToString::to_string);
        let network = cuts.chain(one_way_cuts).chain(unreachable).chain(delays);
        network.chain(sync_delays).chain(answers).chain(holds).collect()
    }
}

impl Answer {
    /// A file for each time. Brokers are processes of their own: the one that deletes the file gives
    /// the answer.
    fn turn(&self, dir: &Path, turn: u32) -> PathBuf {
        dir.join(format!("answer-{}-{turn}", self.id))
    }

    fn is_left(&self, dir: &Path) -> bool {
        (0..self.times).any(|turn| self.turn(dir, turn).exists())
    }

    /// Takes one of the turns that are left.
    pub(super) fn take(&self, dir: &Path) -> bool {
        (0..self.times).any(|turn| fs::remove_file(self.turn(dir, turn)).is_ok())
    }
}

impl fmt::Display for Answer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Answer { api, name, partition, error, times, .. } = self;
        let partition = partition.map(|index| format!("/{index}")).unwrap_or_default();
        let of_registry = REGISTRY_ERRORS
            .iter()
            .find(|it| it.0 == *error && FaultyApi::OF_REGISTRY.contains(api));
        let (api, error) =
            (api.name(), of_registry.map_or(error.name().to_owned(), |it| it.1.to_string()));
        let times = if *times == 1 { "once".to_owned() } else { format!("{times} times") };
        write!(f, "{api} of '{name}{partition}' is answered with {error}, {times}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_is_given_as_often_as_it_is_ordered_by_all_readers_together() {
        let dir = tempfile::tempdir().expect("a directory for the test");
        let answer = Answer {
            id: 1,
            api: FaultyApi::Produce,
            name: "orders".to_owned(),
            partition: Some(0),
            error: ErrorCode::NotLeaderOrFollower,
            times: 3,
        };
        let answers = vec![answer];
        let orders = Orders { generation: 1, answers, ..Orders::default() };
        orders.save(dir.path()).expect("it is ours");
        let readers = [0, 1].map(|_| Orders::load(dir.path()).expect("it was written"));
        let taken = (0..10).filter(|turn| readers[turn % 2].answers[0].take(dir.path()));
        assert_eq!(taken.count(), 3);
        assert_eq!(
            orders.describe(),
            ["produce of 'orders/0' is answered with NOT_LEADER_OR_FOLLOWER, 3 times"]
        );
        let unknown = "prodce".parse::<FaultyApi>().expect_err("it is a typing error");
        assert!(unknown.starts_with("expected one of produce, fetch, "), "{unknown}");
        let single = Answer { times: 1, ..orders.answers[0].clone() };
        assert!(single.to_string().ends_with("NOT_LEADER_OR_FOLLOWER, once"));
    }
}
