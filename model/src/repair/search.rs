//! Whom to ask for damaged records, which answers count, and what follows from them.

use std::collections::VecDeque;
use std::ops::Range;

use super::event::{Answer, Damage, Event, Progress, Question, Remedy, Segment, Situation};
use crate::cleaner::PurgePoint;
use crate::metadata::Partition;
use crate::{NodeId, Offset, Rules, Shipped};

/// A search ends when it has so many bytes of records. They are in memory until they are written.
pub const PATCH_BYTES: usize = 64 << 20;

/// The other replicas, of which the last one is asked first. Followers in the ISR are asked before the leader, which has
/// more to do.
pub fn sources(partition: &Partition, me: NodeId) -> Vec<NodeId> {
    let mut sources = partition.replicas.without(&[me]).to_vec();
    sources.sort_by_key(|node| (partition.isr.contains(node), partition.leader != Some(*node)));
    sources
}

/// The search for the damaged records of one segment (D9).
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Search<R = Shipped> {
    rules: R,
    holes: VecDeque<Range<Offset>>,
    /// The replicas that may have the first hole's records. The last one is being asked.
    sources: Vec<NodeId>,
    /// C14: how far the one that is being asked has cleaned its log.
    cleaned: PurgePoint,
    /// The size of the accepted records. No batch is empty.
    bytes: usize,
    /// A later search may get records that this one has passed over.
    is_in_doubt: bool,
}

impl<R: Rules> Search<R> {
    pub fn new(rules: R, damage: &Damage, situation: &Situation) -> Self {
        let Range { start, end } = damage.offsets;
        // Other replicas may have other records above the high watermark. A leader that cannot give way has to ask all the
        // same, because its followers cannot pass the hole. They send only what is committed, and that is in its log.
        let committed = if damage.is_alone { end } else { damage.high_watermark.min(end) };
        let parts = damage.holes.iter().map(|hole| hole.start.max(start)..hole.end.min(committed));
        let mut search = Search {
            rules,
            holes: parts.filter(|part| !part.is_empty()).collect(),
            sources: situation.sources.clone(),
            cleaned: PurgePoint::default(),
            bytes: 0,
            is_in_doubt: damage.holes.iter().any(|hole| hole.start < end && hole.end > committed),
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

    /// Whether every other replica has responded that it has no usable records at the start of each hole that is left.
    pub fn is_final(&self) -> bool {
        !self.is_in_doubt && self.holes.is_empty()
    }

    /// What to do when no question is left.
    pub fn remedy(&self, situation: &Situation, segment: Segment) -> Remedy {
        if self.bytes > 0 || !segment.has_holes {
            Remedy::Write
        } else if !self.is_final() {
            Remedy::Wait
        } else if segment.has_wrong_epochs {
            Remedy::CorrectEpochs
        } else if situation.allows_loss {
            Remedy::GiveUp
        } else {
            Remedy::Wait
        }
    }

    fn on_answer(&mut self, situation: &Situation, asked: Question, answer: Answer) -> Progress {
        let from = asked.offsets.start;
        match answer {
            Answer::Records { .. } if !self.is_usable(situation, from) => {}
            Answer::Records { offsets, bytes, is_intact: true } if offsets.contains(&from) => {
                self.bytes += bytes;
                self.holes.pop_front();
                if offsets.end < asked.offsets.end {
                    self.holes.push_front(offsets.end..asked.offsets.end);
                }
                // A replica that lacked the first records may have the next ones.
                let others = situation.sources.iter().filter(|source| **source != asked.peer);
                self.sources = others.copied().chain([asked.peer]).collect();
                return Progress::Accepted;
            }
            Answer::Records { .. } | Answer::Later => self.is_in_doubt = true,
            Answer::Never => {}
        }
        self.sources.pop();
        Progress::Passed
    }

    /// C14: an older copy has keys whose tombstones this log has removed. It is the last resort, as giving records up is.
    fn is_usable(&self, situation: &Situation, from: Offset) -> bool {
        let is_last = !self.is_in_doubt && self.sources.len() == 1;
        situation.purge_point.is_some_and(|point| {
            point.serves(self.rules, self.cleaned, from) || is_last && situation.allows_loss
        })
    }

    /// Passes over the holes for which nobody is left to ask.
    fn prepare_question(&mut self, situation: &Situation) {
        self.cleaned = PurgePoint::default();
        while self.sources.is_empty() && self.holes.pop_front().is_some() {
            self.sources.clone_from(&situation.sources);
        }
    }
}
