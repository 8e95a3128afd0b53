//! A state as people see it: what each node does, and what its log has. Texts and pictures are made of scenes, so they use the same words.

use std::fmt::{self, Display};

use kraft_model::log::Log;
use kraft_model::metadata::Partition;
use kraft_model::replica::Replica;
use kraft_model::replica::small_log::{SmallLog, SmallRecord};
use kraft_model::{NodeId, Offset};

use crate::Mutated;
use crate::observed::Observed;

/// The nodes of one state. All scenes of a model have the same nodes in the same order. A model without a picture has none.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Scene {
    pub nodes: Vec<Node>,
}

/// A broker or a controller.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Node {
    /// Such as "broker 1".
    pub name: String,
    /// A few words each, such as "leader" or "ISR [1, 2]".
    pub facts: Vec<String>,
    /// The node is down or cut off.
    pub is_faulty: bool,
    /// `None` if the model gives the node no log.
    pub log: Option<Vec<Entry>>,
}

/// A record in a log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Entry {
    pub name: String,
    /// It lies below this node's high watermark.
    pub is_committed: bool,
}

/// One row of a picture: a step in words, and the state after it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Frame {
    pub text: String,
    pub scene: Scene,
}

impl Scene {
    /// A line for each node that is different now. Each begins with a line break.
    pub(crate) fn changes_since(&self, before: &Scene) -> String {
        let changed = self.nodes.iter().zip(&before.nodes).filter(|(now, was)| now != was);
        changed.map(|(now, _)| format!("\n{now}")).collect()
    }
}

impl Node {
    /// A broker with its role and its log. It has no `replica` while it is down, or has no such partition.
    pub(crate) fn broker(id: NodeId, replica: Option<&Replica<Mutated>>, log: &SmallLog) -> Node {
        let high_watermark = replica.map_or(Offset::ZERO, Replica::high_watermark);
        let entry = |(offset, record)| Entry {
            name: record_name(record),
            is_committed: offset < high_watermark.0,
        };
        Node {
            name: format!("broker {id}"),
            facts: replica.map(role).unwrap_or_default(),
            is_faulty: false,
            log: Some((log.start().0..).zip(log.records()).map(entry).collect()),
        }
    }

    /// The controller, with its metadata of one partition.
    pub(crate) fn controller(partition: &Partition, fenced: &[NodeId]) -> Node {
        let leader = partition.leader.map_or("no leader".to_owned(), |id| format!("leader {id}"));
        let mut facts = vec![leader, format!("ISR {:?}", partition.isr)];
        let lists: [(&str, &[NodeId]); 5] = [
            ("ELR", &partition.elr),
            ("last known", &partition.last_known_elr),
            ("adding", &partition.adding),
            ("removing", &partition.removing),
            ("fenced", fenced),
        ];
        let used = lists.iter().filter(|(_, nodes)| !nodes.is_empty());
        facts.extend(used.map(|(name, nodes)| format!("{name} {nodes:?}")));
        Node { name: "controller".to_owned(), facts, ..Node::default() }
    }

    /// Marks the node as faulty, if there is a fault such as "down".
    pub(crate) fn with_fault(mut self, fault: Option<&str>) -> Node {
        self.is_faulty = fault.is_some();
        self.facts.splice(0..0, fault.map(str::to_owned));
        self
    }
}

impl Display for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.name, self.facts.join(", "))?;
        let Some(log) = &self.log else { return Ok(()) };
        if log.is_empty() {
            return write!(f, ", empty log");
        }
        let names = Vec::from_iter(log.iter().map(|entry| entry.name.as_str()));
        write!(f, ", log {}", names.join(" "))?;
        match log.iter().rfind(|entry| entry.is_committed) {
            Some(last) => write!(f, " (committed up to {})", last.name),
            // A process that is down knows nothing about its records.
            None if self.is_faulty => Ok(()),
            None => write!(f, " (not committed)"),
        }
    }
}

/// What the replica believes about itself. Its metadata may be older than the controller's.
fn role(replica: &Replica<Mutated>) -> Vec<String> {
    let epoch = replica.leader_epoch();
    if replica.is_leader() {
        let mut facts = vec![format!("leads epoch {epoch}"), format!("ISR {:?}", replica.isr())];
        facts.extend(replica.proposed_isr().map(|isr| format!("proposes ISR {isr:?}")));
        return facts;
    }
    match replica.leader().filter(|_| replica.is_follower()) {
        Some(leader) => vec![format!("follows {leader} in epoch {epoch}")],
        None => vec!["waits for a leader".to_owned()],
    }
}

fn record_name(record: &SmallRecord) -> String {
    if record.is_marker() { "marker".to_owned() } else { letter(record.value).to_string() }
}

/// Says which of the `electable` brokers lack a record that clients know. `log_of` gives the log of a broker.
pub(crate) fn lacking(
    observed: &Observed,
    electable: &[NodeId],
    log_of: &dyn Fn(NodeId) -> SmallLog,
) -> Vec<String> {
    let acknowledged = (0..)
        .zip(observed.acknowledged)
        .filter_map(|(value, offset)| Some((Offset(offset?.into()), value, "was acknowledged")));
    let mut known = Vec::from_iter(acknowledged);
    for (offset, record) in observed.shown() {
        if known.iter().all(|&(at, value, _)| (at, value) != (offset, record.value)) {
            known.push((offset, record.value, "consumers may have read"));
        }
    }
    let mut sentences = Vec::new();
    for &broker in electable {
        let log = log_of(broker);
        for &(offset, value, why) in known.iter().filter(|(offset, ..)| *offset >= log.start()) {
            if log.at(offset).is_none_or(|found| found.value != value) {
                let record = letter(value);
                sentences.push(format!(
                    "broker {broker} can be elected, but lacks record {record} at offset {offset}, which {why}"
                ));
            }
        }
    }
    sentences
}

/// Records are called A, B and so on, in the order in which producers send them.
pub(crate) fn letter(value: u8) -> char {
    char::from(b'A' + value % 26)
}

/// `broker 1`, `brokers 1 and 2`, `brokers 1, 2 and 3`, or `no broker`.
pub(crate) fn named(noun: &str, items: &[impl Display]) -> String {
    match items {
        [] => format!("no {noun}"),
        [only] => format!("{noun} {only}"),
        [first @ .., last] => {
            let first = Vec::from_iter(first.iter().map(ToString::to_string));
            format!("{noun}s {} and {last}", first.join(", "))
        }
    }
}
