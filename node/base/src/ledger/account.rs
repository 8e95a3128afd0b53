//! What the ledger knows of one partition.

use kraft_model::TopicPartition;

use super::{Entry, Fact, Span, Spans};

/// The records of one partition for each [`Fact`].
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Account {
    pub acknowledged: Spans,
    pub deleted: Spans,
    pub given_up: Spans,
    pub found: Spans,
    pub trimmed: Spans,
    /// The latest epoch of an [`Entry::Settled`].
    pub settled_in: Option<i32>,
}

impl Account {
    /// The records that the partition must have.
    pub fn owed(&self) -> Spans {
        self.undeleted(&self.acknowledged)
    }

    /// Records that a log had at a start, and of which no leader has said yet whether they are committed. They may have
    /// been acknowledged, or a leader may rightly replace them.
    pub fn undecided(&self) -> Spans {
        self.undeleted(&self.unsettled(&self.found).without(&self.acknowledged))
    }

    /// Those of `records` about which no [`Entry::Settled`] says anything.
    pub fn unsettled(&self, records: &Spans) -> Spans {
        let Some(epoch) = self.settled_in else { return records.clone() };
        records.iter().filter(|span| span.epoch >= epoch).copied().collect()
    }

    fn undeleted(&self, records: &Spans) -> Spans {
        let mut trimmed = Spans::default();
        for trim in self.trimmed.iter() {
            for span in records.iter().filter(|span| span.epoch <= trim.epoch) {
                trimmed.add(Span::new(span.epoch, trim.from..trim.to));
            }
        }
        records.without(&self.deleted).without(&trimmed)
    }

    pub(super) fn add(&mut self, fact: Fact, span: Span) {
        match fact {
            Fact::Acknowledged => self.acknowledged.add(span),
            Fact::Deleted => self.deleted.add(span),
            Fact::GivenUp => self.given_up.add(span),
            Fact::Found => self.found.add(span),
            Fact::Trimmed => self.trimmed.add(span),
        }
    }

    pub(super) fn settle(&mut self, epoch: i32) {
        self.settled_in = self.settled_in.max(Some(epoch));
    }

    fn spans(&self, fact: Fact) -> &Spans {
        match fact {
            Fact::Acknowledged => &self.acknowledged,
            Fact::Deleted => &self.deleted,
            Fact::GivenUp => &self.given_up,
            Fact::Found => &self.found,
            Fact::Trimmed => &self.trimmed,
        }
    }

    /// The settlement is the last one: without the acknowledgements before it, it would excuse their loss.
    pub(super) fn entries(&self, id: TopicPartition) -> Vec<Entry> {
        let mut entries = Vec::new();
        for fact in Fact::ALL {
            entries.extend(self.spans(fact).iter().map(|&span| Entry::Records { id, fact, span }));
        }
        if let Some(epoch) = self.settled_in {
            entries.push(Entry::Settled { id, epoch });
        }
        entries
    }
}
