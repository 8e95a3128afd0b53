//! Whom to ask for damaged records, which answers count, and what follows from them.

use std::collections::VecDeque;
use std::ops::Range;

use super::event::{Answer, Damage, Event, Progress, Question, Remedy, Segment, Situation};
use crate::cleaner::PurgePoint;
use crate::collect::IndirectSort;
use crate::metadata::Partition;
use crate::{Bug, NodeId, Offset, Rules, Shipped};

/// A search ends when it has so many bytes of records. They are in memory until they are written.
pub const PATCH_BYTES: usize = 64 << 20;

/// The other replicas, of which the last one is asked first. Followers in the ISR are asked before the leader, which has
/// more to do.
pub fn sources(partition: &Partition, me: NodeId) -> Vec<NodeId> {
    let mut sources = partition.replicas.without(&[me]).to_vec();
    sources.indirect_sort_by_key(|node| {
        (partition.isr.contains(node), partition.leader != Some(*node))
    });
    sources
}

/// The search for the damaged records of one segment (D9).
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Search<R = Shipped> {
    rules: R,
    holes: VecDeque<Range<Offset>>,
    /// The replicas that may have the first hole's records. The last one is being asked.
    sources: Vec<NodeId>,
    /// C14: those that have offered an older copy of that hole. They are asked again after all
    /// others.
    older: Vec<NodeId>,
    /// C14: how far the one that is being asked has cleaned its log.
    cleaned: PurgePoint,
    /// The size of the accepted records. No batch is empty.
    bytes: usize,
    /// A later search may get records that this one has passed over.
    is_in_doubt: bool,
    /// It has passed over records that nobody has sent.
    leaves_holes: bool,
    /// The topic has allowed losses at every step, so no older copy was turned down for good.
    allows_loss: bool,
}

impl<R: Rules> Search<R> {
    pub fn new(rules: R, damage: &Damage, situation: &Situation) -> Self {
        let Range { start, end } = damage.offsets;
        // Other replicas may have other records above the high watermark. A leader that cannot give way has to ask all the
        // same, because its followers cannot pass the hole. They send only what is committed, and that is in its log.
        let committed = if damage.is_alone { end } else { damage.high_watermark.min(end) };
        let parts = damage.holes.iter().map(|hole| hole.start.max(start)..hole.end.min(committed));
        // C14: a replica with an older copy may still provide the records above the purge point.
        let point = situation.purge_point.unwrap_or_default().0;
        let parts = parts
            .flat_map(|part| [part.start..part.end.min(point), part.start.max(point)..part.end]);
        let mut search = Search {
            rules,
            holes: parts.filter(|part| !part.is_empty()).collect(),
            sources: situation.sources.clone(),
            older: Vec::new(),
            cleaned: PurgePoint::default(),
            bytes: 0,
            is_in_doubt: damage.holes.iter().any(|hole| hole.start < end && hole.end > committed),
            leaves_holes: false,
            allows_loss: situation.allows_loss,
        };
        search.prepare_question(situation);
        search
    }

    /// The question to send at the start, and whenever one is over. Without one the search has ended.
    pub fn question(&self) -> Option<Question> {
        let (hole, peer) = self.holes.front().zip(self.sources.last())?;
        (self.bytes < PATCH_BYTES).then(|| Question { peer: *peer, offsets: hole.clone() })
    }

    /// Handles an event. Messages that do not belong to the open question change nothing.
    pub fn step(&mut self, situation: &Situation, event: Event) -> Progress {
        let Some(asked) = self.question() else { return Progress::Unchanged };
        self.allows_loss &= situation.allows_loss;
        let progress = match event {
            Event::Cleaned { peer, point } if peer == asked.peer => {
                self.cleaned = point;
                return Progress::Unchanged;
            }
            Event::Answered { peer, from, answer }
                if peer == asked.peer && from == asked.offsets.start =>
            {
                self.on_answer(situation, asked, answer)
            }
            Event::Unanswered => self.on_answer(situation, asked, Answer::Later),
            Event::Cleaned { .. } | Event::Answered { .. } => return Progress::Unchanged,
        };
        self.prepare_question(situation);
        progress
    }

    /// Whether every other replica has responded that it has no usable records in the holes that
    /// are left.
    pub fn is_final(&self) -> bool {
        !self.is_in_doubt && self.holes.is_empty()
    }

    /// What to do when no question is left.
    pub fn remedy(&self, situation: &Situation, segment: Segment) -> Remedy {
        // A patch discards the segment's doubtful batches, which may be the only copy of what it
        // lacks.
        let needs_own_copy = (segment.has_wrong_epochs || segment.is_outdated)
            && self.leaves_holes
            && self.bytes < PATCH_BYTES
            && !self.rules.injects(Bug::PatchDiscardsOwnCopy);
        if self.bytes > 0 && !needs_own_copy || !segment.has_holes {
            Remedy::Write
        } else if !self.is_final() {
            Remedy::Wait
        } else if segment.has_wrong_epochs {
            Remedy::CorrectEpochs
        } else if self.allows_loss && situation.allows_loss {
            Remedy::GiveUp
        } else {
            Remedy::Wait
        }
    }

    fn on_answer(&mut self, situation: &Situation, asked: Question, answer: Answer) -> Progress {
        let Range { start: from, end: to } = asked.offsets;
        match answer {
            Answer::Records { offsets, bytes, is_intact: true } if offsets.end > from => {
                let ignores_later = self.rules.injects(Bug::LaterRecordsGivenUp);
                if offsets.start < to && !(ignores_later && offsets.start > from) {
                    if self.is_usable(situation, from) {
                        self.bytes += bytes;
                        self.continue_beside(situation, asked, offsets);
                        return Progress::Accepted;
                    }
                    self.ask_again_later(asked.peer);
                }
            }
            Answer::Records { .. } | Answer::Later => self.is_in_doubt = true,
            Answer::Never => {}
        }
        self.sources.pop();
        Progress::Passed
    }

    /// Replaces the first hole by its parts before and behind the accepted records.
    fn continue_beside(&mut self, situation: &Situation, asked: Question, accepted: Range<Offset>) {
        self.holes.pop_front();
        if accepted.end < asked.offsets.end {
            self.holes.push_front(accepted.end..asked.offsets.end);
        }
        if accepted.start > asked.offsets.start {
            self.holes.push_front(asked.offsets.start..accepted.start);
            self.sources.pop();
        } else {
            // The replicas that were asked before may have records of the next hole.
            let others = situation.sources.iter().filter(|source| **source != asked.peer);
            self.sources = others.copied().chain([asked.peer]).collect();
            self.older.clear();
        }
    }

    /// C14: an older copy has keys whose tombstones this log has removed. It is the last resort, as giving records up is.
    fn is_usable(&self, situation: &Situation, from: Offset) -> bool {
        let mut waiting = self.sources.iter().rev().skip(1);
        let is_last = !self.is_in_doubt && waiting.all(|source| self.older.contains(source));
        situation.purge_point.is_some_and(|point| {
            point.serves(self.rules, self.cleaned, from) || is_last && self.allows_loss
        })
    }

    /// The replica has an older copy, which may turn out to be the only one.
    fn ask_again_later(&mut self, peer: NodeId) {
        let may_be_needed = self.allows_loss && !self.is_in_doubt && !self.older.contains(&peer);
        if may_be_needed && !self.rules.injects(Bug::OlderCopyOnlyIfLast) {
            self.older.push(peer);
            self.sources.insert(0, peer);
        }
    }

    /// Passes over the holes for which nobody is left to ask.
    fn prepare_question(&mut self, situation: &Situation) {
        self.cleaned = PurgePoint::default();
        while self.sources.is_empty() && self.holes.pop_front().is_some() {
            self.leaves_holes = true;
            self.sources.clone_from(&situation.sources);
            self.older.clear();
        }
    }
}
