//! What the command has done since the last fault.

use std::collections::{BTreeMap, BTreeSet};

use kraft_base::tap::{Entry, Event, LOOKING_CLIENT, group};
use kraft_model::group::{Request, Response};
use kraft_model::replica::Acks;

/// The partitions or groups of each use among which one is chosen.
const MOST: usize = 1_000;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Use {
    /// These are of a partition.
    Write,
    WeakWrite,
    /// Without idempotence, and with a response.
    PlainWrite,
    Read,
    /// These are of a group.
    Commit,
    Member,
    ClassicMember,
    Join,
    /// The end of a rebalance of a classic group.
    Sync,
    /// Of the node that coordinates it.
    Transaction,
    /// An injected error was given. It has no name.
    Error,
}

#[derive(Default)]
pub(super) struct Traffic {
    seen: BTreeMap<Use, BTreeSet<String>>,
    expected: Option<(Use, String)>,
    /// The groups between a join and its assignment.
    rebalancing: BTreeSet<String>,
}

impl Traffic {
    pub(super) fn of(&self, how: Use) -> Vec<&String> {
        self.seen.get(&how).into_iter().flatten().collect()
    }

    /// A client that has not recovered yet gets no further fault.
    pub(super) fn forget(&mut self) {
        self.seen.clear();
        self.rebalancing.clear();
    }

    pub(super) fn has_no_rebalance(&self) -> bool {
        self.rebalancing.is_empty()
    }

    pub(super) fn expect(&mut self, sign: (Use, String)) {
        // An error can be given before its command has ended.
        self.expected =
            Some(sign).filter(|(how, _)| *how != Use::Error || self.of(Use::Error).is_empty());
    }

    pub(super) fn has_expected(&self) -> bool {
        self.expected.is_none()
    }

    fn note(&mut self, how: Use, name: impl ToString) {
        let (name, all) = (name.to_string(), self.seen.entry(how).or_default());
        self.expected.take_if(|sign| sign.0 == how && sign.1 == name);
        match how {
            Use::Join if self.rebalancing.len() < MOST => _ = self.rebalancing.insert(name.clone()),
            Use::Sync => _ = self.rebalancing.remove(&name),
            _ => {}
        }
        all.extend((all.len() < MOST).then_some(name));
    }

    pub(super) fn see(&mut self, entry: Entry) {
        match entry.event {
            _ if entry.client == LOOKING_CLIENT => {}
            Event::Produced { acks, batches, .. } => {
                for (offer, _) in batches.iter().filter(|(_, result)| result.is_ok()) {
                    let uses = [
                        (Use::Write, true),
                        (Use::WeakWrite, acks != Acks::All),
                        (Use::PlainWrite, offer.producer < 0 && acks != Acks::None),
                    ];
                    uses.into_iter()
                        .filter(|it| it.1)
                        .for_each(|(how, _)| self.note(how, &offer.place));
                }
            }
            Event::Fetched { reads, .. } => {
                let reads = reads
                    .iter()
                    .filter(|it| it.result.as_ref().is_ok_and(|(offsets, _)| !offsets.is_empty()));
                reads.for_each(|read| self.note(Use::Read, &read.place));
            }
            Event::Group { request, response } => {
                let uses: &[Use] = match (&*request, response.as_deref()) {
                    (Request::Join(_), None) => &[Use::Join],
                    (_, Some(Ok(Response::Sync(Ok(_))))) => &[Use::Sync],
                    (Request::CommitOffsets(_), Some(Ok(Response::CommitOffsets(Ok(_))))) => {
                        &[Use::Commit, Use::Member]
                    }
                    (_, Some(Ok(Response::Heartbeat(Ok(()))))) => {
                        &[Use::Member, Use::ClassicMember]
                    }
                    (
                        _,
                        Some(Ok(
                            Response::ConsumerHeartbeat(Ok(_))
                            | Response::StreamsHeartbeat(Ok(_))
                            | Response::Share(Ok(_)),
                        )),
                    ) => &[Use::Member],
                    _ => &[],
                };
                group::sender(&request)
                    .into_iter()
                    .for_each(|(name, _)| uses.iter().for_each(|how| self.note(*how, name)));
            }
            Event::Ending(_) => self.note(Use::Transaction, entry.node),
            Event::Injected(_) => self.note(Use::Error, ""),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rebalance_lasts_until_its_group_has_an_assignment() {
        let mut traffic = Traffic::default();
        let steps = [
            (Use::Join, "billing", false),
            (Use::Commit, "billing", false),
            (Use::Sync, "audit", false),
            (Use::Sync, "billing", true),
            (Use::Join, "audit", false),
        ];
        for (how, group, expected) in steps {
            traffic.note(how, group);
            assert_eq!(traffic.has_no_rebalance(), expected, "{how:?} of {group}");
        }
        // A group that never gets one is waited for only once.
        traffic.forget();
        assert!(traffic.has_no_rebalance());
    }
}
