//! Where the committed metadata ends, if there is no leader to ask.

use std::collections::BTreeMap;

use kraft_model::Offset;
use kraft_model::raft::CommitPoint;

use super::entry::Entries;

/// `logs` are those of the `voters` that could be read. They show what is committed only if they have lost nothing, so a
/// majority must have each node's commit point. An error says why the end is unknown.
pub(super) fn committed_end(
    logs: &[&Entries],
    voters: usize,
    commit_points: &BTreeMap<i32, CommitPoint>,
) -> Result<Offset, String> {
    let Some(end) = settled_end(logs, voters).filter(|end| *end > Offset::ZERO) else {
        return Err("this directory lacks the logs of a majority of the voters".to_owned());
    };
    let is_kept =
        |point: &CommitPoint| logs.iter().filter(|log| has_batch(log, point)).count() > voters / 2;
    match commit_points.iter().find(|(_, point)| !is_kept(point)) {
        Some((node, point)) => Err(format!(
            "node {node} has replayed the metadata up to offset {}, and the logs of most voters lack it",
            point.base
        )),
        None => Ok(end),
    }
}

/// A snapshot stands for the records before a log's start.
fn has_batch(log: &Entries, point: &CommitPoint) -> bool {
    point.base < log.start() || log.at(point.base).is_some_and(|entry| entry.epoch == point.epoch.0)
}

/// The largest offset up to which the logs of a majority of `voters` agree.
fn settled_end(logs: &[&Entries], voters: usize) -> Option<Offset> {
    let majority = voters / 2 + 1;
    let held_up_to = |log: &&Entries| {
        let mut ends: Vec<_> = logs.iter().map(|other| log.agrees_up_to(other)).collect();
        ends.sort_unstable();
        ends.len().checked_sub(majority).map(|at| ends[at])
    };
    logs.iter().filter_map(held_up_to).max()
}

#[cfg(test)]
mod tests {
    use super::super::entry::tests::log;
    use super::*;

    #[test]
    fn the_committed_end_is_where_a_majority_agrees() {
        let one = log(0, &[(1, 1), (1, 2), (1, 3)]);
        let two = log(0, &[(1, 1), (1, 2)]);
        let other = log(0, &[(1, 1), (2, 9), (2, 8)]);
        assert_eq!(settled_end(&[&one, &two, &other], 3), Some(Offset(2)));
        assert_eq!(settled_end(&[&one, &other], 3), Some(Offset(1)));
        assert_eq!(settled_end(&[&one], 3), None);
        assert_eq!(settled_end(&[&one], 1), Some(Offset(3)));
    }
}
