//! Checks the quorum's invariants on the metadata logs and votes of all nodes.

use std::collections::{BTreeMap, BTreeSet};

use kraft_model::invariant::quorum::{self as invariant, Committed, Replica};
use kraft_model::{Epoch, NodeId, Offset, ReplicaKey};

use super::entry::{Entries, Entry};
use super::report::{Report, Row, by_content};
use super::snapshot::{Known, NodeSnapshot};

const MATCH: &str = "metadata logs match";
const ASCEND: &str = "epochs never decrease along a metadata log";
const ONE_VOTE: &str = "epochs never decrease, and a node votes once per epoch";
const ONE_LEADER: &str = "one leader per epoch";
const COVERS: &str = "a snapshot covers the records deleted from a log";
const REACHES: &str = "a node's high watermark is within its log";
const IMMUTABLE: &str = "committed records never change";
const COMPLETE: &str = "a leader has every committed record";
const DURABLE: &str = "committed records are in the logs of a majority";

pub(super) fn rows() -> Vec<Row> {
    vec![
        (MATCH, "pairs of logs"),
        (ASCEND, "logs"),
        (ONE_VOTE, "nodes"),
        (ONE_LEADER, "leader reports"),
        (COVERS, "logs"),
        (REACHES, "nodes"),
        (IMMUTABLE, "nodes"),
        (COMPLETE, "leaders"),
        (DURABLE, "records"),
    ]
}

pub(super) fn check(
    nodes: &[&NodeSnapshot],
    voters: &[ReplicaKey],
    known: &Known,
    report: &mut Report,
) {
    logs_match(nodes, report);
    for node in nodes {
        check_node(node, report);
    }
    one_leader(nodes, report);
    let Known::Committed { end, epoch } = *known else { return };
    let Some(reference) = reference(nodes, voters, end) else {
        return report.cannot_check(
            "the committed metadata",
            format!("no readable log reaches the high watermark, {end}"),
        );
    };
    let whole = Whole { reference: &reference.entries, end };
    let log = whole.of(&reference.entries);
    let committed = Committed { log: &log, epoch };
    for node in nodes {
        check_against_committed(node, &whole, committed, report);
    }
    durable(nodes, voters, &whole, committed, report);
}

/// The entry of each node at an offset.
fn contents(nodes: &[&NodeSnapshot], at: Offset) -> String {
    let content = |node: &&NodeSnapshot| {
        let entries = &node.entries;
        let content = match entries.at(at) {
            Some(entry) => entry.to_string(),
            None if at < entries.start() => format!("its log begins at {}", entries.start()),
            None => format!("its log ends at {}", entries.end()),
        };
        (node.id, content)
    };
    by_content(nodes.iter().map(content))
}

fn logs_match(nodes: &[&NodeSnapshot], report: &mut Report) {
    let mut differences = BTreeSet::new();
    for (index, one) in nodes.iter().enumerate() {
        for other in &nodes[..index] {
            let one = &one.entries;
            let other = &other.entries;
            let from = one.start().max(other.start());
            if from >= one.end().min(other.end()) {
                continue;
            }
            report.check(MATCH, 1, None);
            if !invariant::logs_match(one.from(from), other.from(from)) {
                differences.extend(one.first_difference(other));
            }
        }
    }
    let violations =
        differences.into_iter().map(|at| format!("at offset {at}: {}", contents(nodes, at)));
    report.check(MATCH, 0, violations);
}

/// The invariants of a single node.
fn check_node(node: &NodeSnapshot, report: &mut Report) {
    let id = node.id;
    let entries = &node.entries;
    let [before, after] = node.states;
    if !entries.all().is_empty() {
        let view = Replica {
            epoch: after.epoch,
            leads: false,
            log: entries.all(),
            flushed: entries.all().len(),
            high_watermark: 0,
        };
        let violation = || {
            let falls = entries.all().windows(2).position(|two| two[0].epoch > two[1].epoch);
            match falls {
                Some(at) => {
                    let at = entries.start().plus(at as i64 + 1);
                    format!("node {id} at offset {at}: {}", contents(&[node], at))
                }
                None => format!(
                    "node {id}: its log ends in {}, its own epoch is {}",
                    contents(&[node], Offset(entries.end().0 - 1)),
                    after.epoch
                ),
            }
        };
        report.check(ASCEND, 1, (!invariant::epochs_ascend(&view)).then(violation));
    }
    let vote =
        |state: kraft_model::raft::StoredState| (state.epoch, state.vote.map(|vote| vote.id));
    let kept = invariant::vote_and_epoch_kept(vote(before), vote(after));
    let violation = || {
        format!(
            "node {id}: it had stored epoch {} and vote {:?}, and then epoch {} and vote {:?}",
            before.epoch,
            before.vote.map(|vote| vote.id),
            after.epoch,
            after.vote.map(|vote| vote.id)
        )
    };
    report.check(ONE_VOTE, 1, (!kept).then(violation));
    let covers = invariant::snapshot_covers_start(entries.start(), node.snapshot);
    let violation = || {
        let start = entries.start();
        let snapshot = node.snapshot;
        format!("node {id}: its log begins at {start}, its newest snapshot ends at {snapshot}")
    };
    report.check(COVERS, 1, (!covers).then(violation));
}

/// All nodes that know the leader of an epoch, from their disk or in their view, know the same one.
fn one_leader(nodes: &[&NodeSnapshot], report: &mut Report) {
    let mut led: BTreeMap<Epoch, (NodeId, i32)> = BTreeMap::new();
    for node in nodes {
        let stored = node.states.iter().map(|state| (state.epoch, state.leader));
        let answers = node.view.iter().map(|view| (view.epoch, view.leader));
        for (epoch, leader) in stored.chain(answers) {
            let Some(leader) = leader else { continue };
            let known = led.get(&epoch).copied();
            let holds = invariant::one_leader_per_epoch(known.map(|(leader, _)| leader), leader);
            let violation = known.filter(|_| !holds).map(|(other, by)| {
                let id = node.id;
                format!(
                    "epoch {epoch}: node {by} names node {other}, node {id} names node {leader}"
                )
            });
            report.check(ONE_LEADER, 1, violation);
            led.entry(epoch).or_insert((leader, node.id));
        }
    }
}

/// The log that serves as the committed one: it reaches `end`, and most voters agree with it. Of several, the one
/// that begins first.
pub(super) fn reference<'a>(
    nodes: &[&'a NodeSnapshot],
    voters: &[ReplicaKey],
    end: Offset,
) -> Option<&'a NodeSnapshot> {
    let agree = |log: &Entries| {
        let votes = nodes.iter().filter(|node| voters.contains(&node.key));
        votes.filter(|node| log.agrees_up_to(&node.entries) >= end).count()
    };
    let reach = nodes.iter().filter(|node| node.entries.end() >= end);
    let rank =
        |node: &&&NodeSnapshot| (agree(&node.entries), std::cmp::Reverse(node.entries.start()));
    reach.max_by_key(rank).copied()
}

/// Compares logs with the committed one, from the start of the latter.
struct Whole<'a> {
    reference: &'a Entries,
    end: Offset,
}

impl Whole<'_> {
    fn of(&self, log: &Entries) -> Vec<Entry> {
        log.whole(self.reference, self.reference.start(), self.end)
    }

    /// The number of records below an offset.
    fn below(&self, offset: Offset) -> usize {
        usize::try_from(offset.since(self.reference.start())).unwrap_or_default()
    }

    fn differs_at(&self, log: &Entries) -> Offset {
        log.first_difference(self.reference).unwrap_or(log.end())
    }
}

/// The invariants of a node's high watermark and leadership.
fn check_against_committed(
    node: &NodeSnapshot,
    whole: &Whole<'_>,
    committed: Committed<'_, Entry>,
    report: &mut Report,
) {
    let Some(view) = &node.view else { return };
    let id = node.id;
    let entries = &node.entries;
    let high_watermark = view.high_watermark;
    let reaches = invariant::high_watermark_within_log(entries.end(), high_watermark);
    let violation = || {
        let end = entries.end();
        format!("node {id}: its high watermark is {high_watermark}, and its log ends at {end}")
    };
    report.check(REACHES, 1, (!reaches).then(violation));
    let log = whole.of(entries);
    let replica = Replica {
        epoch: view.epoch,
        leads: view.leader == Some(NodeId(id)),
        log: &log,
        flushed: log.len(),
        high_watermark: whole.below(high_watermark.min(whole.end)),
    };
    let violation = || {
        let at = whole.differs_at(entries);
        let what = match whole.reference.at(at) {
            Some(entry) => entry.to_string(),
            None => "nothing".to_owned(),
        };
        format!(
            "node {id} at offset {at}: the committed record is {what}; {}",
            contents(&[node], at)
        )
    };
    let is_kept = invariant::committed_never_changes(&replica, committed);
    report.check(IMMUTABLE, 1, (!is_kept).then(violation));
    if replica.leads {
        let complete = invariant::leader_is_complete(&replica, committed);
        report.check(COMPLETE, 1, (!complete).then(violation));
    }
}

/// A voter whose log is missing here, or that fetches a damaged log again, may have the record or not. There is a
/// verdict only if that makes no difference.
fn durable(
    nodes: &[&NodeSnapshot],
    voters: &[ReplicaKey],
    whole: &Whole<'_>,
    committed: Committed<'_, Entry>,
    report: &mut Report,
) {
    let found = |key: &ReplicaKey| {
        let is_it = |node: &&&NodeSnapshot| {
            node.key.id == key.id
                && (key.directory.is_zero() || node.key.directory == key.directory)
        };
        nodes.iter().find(is_it).filter(|node| !node.is_mending)
    };
    let logs: Vec<Option<Vec<Entry>>> =
        voters.iter().map(|key| Some(whole.of(&found(key)?.entries))).collect();
    let holds_if = |unknown: &[Entry]| {
        let replicas = logs.iter().map(|log| {
            let log = log.as_deref().unwrap_or(unknown);
            let epoch = committed.epoch;
            let leads = false;
            Replica { epoch, leads, log, flushed: log.len(), high_watermark: log.len() }
        });
        invariant::committed_is_durable(replicas, committed)
    };
    match (holds_if(&[]), holds_if(committed.log)) {
        (true, _) => report.check(DURABLE, committed.log.len() as u64, None),
        (false, true) => {
            report.cannot_check(
                DURABLE,
                "the logs of too many voters are not here, or are being repaired",
            );
        }
        (false, false) => {
            let last = Offset(whole.end.0 - 1);
            let violation = format!("at offset {last}: {}", contents(nodes, last));
            report.check(DURABLE, committed.log.len() as u64, Some(violation));
        }
    }
}

#[cfg(test)]
mod tests;
