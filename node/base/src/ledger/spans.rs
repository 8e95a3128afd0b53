//! Sets of the records of one partition.

use std::ops::Range;

use kraft_model::Offset;

/// The records at consecutive offsets that one leader has appended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Span {
    /// The leader epoch in their batches.
    pub epoch: i32,
    pub from: Offset,
    /// Exclusive.
    pub to: Offset,
    /// At most so many of these offsets do not belong to the set: see [`Spans::limit`].
    pub unacknowledged: i64,
}

impl Span {
    pub fn new(epoch: i32, offsets: Range<Offset>) -> Span {
        Span { epoch, from: offsets.start, to: offsets.end, unacknowledged: 0 }
    }

    /// The number of its offsets.
    pub fn offsets(&self) -> i64 {
        self.to.since(self.from)
    }

    /// Whether at least one of its records belongs to the set.
    pub fn is_certain(&self) -> bool {
        self.unacknowledged < self.offsets()
    }

    fn part(&self, from: Offset, to: Offset) -> Span {
        // The last offset of a span belongs to the set.
        let most = to.since(from) - i64::from(to == self.to && self.is_certain());
        Span { epoch: self.epoch, from, to, unacknowledged: self.unacknowledged.min(most) }
    }

    /// Both, with the offsets between them.
    fn joined(self, other: &Span) -> Span {
        let between = self.from.max(other.from).since(self.to.min(other.to)).max(0);
        let from = self.from.min(other.from);
        let to = self.to.max(other.to);
        let unacknowledged = self.unacknowledged + other.unacknowledged + between;
        Span { epoch: self.epoch, from, to, unacknowledged: unacknowledged.min(to.since(from) - 1) }
    }
}

/// Spans in the order of epochs and offsets. Those of one epoch do not touch.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Spans(Vec<Span>);

impl Spans {
    pub fn iter(&self) -> impl Iterator<Item = &Span> {
        self.0.iter()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The offset after the last record of any epoch.
    pub fn end(&self) -> Option<Offset> {
        self.0.iter().map(|span| span.to).max()
    }

    pub fn last_epoch(&self) -> Option<i32> {
        self.0.last().map(|span| span.epoch)
    }

    /// Whether at least one record belongs to the set.
    pub fn is_certain(&self) -> bool {
        self.0.iter().any(Span::is_certain)
    }

    pub fn add_all(&mut self, other: &Spans) {
        self.extend(other.iter().copied());
    }

    pub fn add(&mut self, span: Span) {
        if span.from >= span.to {
            return;
        }
        let first = self.0.partition_point(|own| (own.epoch, own.to) < (span.epoch, span.from));
        let after = self.0.partition_point(|own| (own.epoch, own.from) <= (span.epoch, span.to));
        let joined = self.0[first..after].iter().fold(span, Span::joined);
        self.0.splice(first..after, [joined]);
    }

    /// The parts of these spans that are in `span`.
    pub fn inside(&self, span: Span) -> impl Iterator<Item = Span> {
        let first = self.0.partition_point(|own| (own.epoch, own.to) <= (span.epoch, span.from));
        let overlapping = self.0[first..]
            .iter()
            .take_while(move |own| own.epoch == span.epoch && own.from < span.to);
        overlapping.map(move |own| own.part(own.from.max(span.from), own.to.min(span.to)))
    }

    /// The parts of these spans that are in `other`.
    #[must_use]
    pub fn within(&self, other: &Spans) -> Spans {
        Spans(other.iter().flat_map(|&span| self.inside(span)).collect())
    }

    /// The parts of these spans that are not in `other`.
    #[must_use]
    pub fn without(&self, other: &Spans) -> Spans {
        let mut left = Vec::new();
        for span in &self.0 {
            let mut from = span.from;
            for removed in other.inside(*span) {
                if from < removed.from {
                    left.push(span.part(from, removed.from));
                }
                from = removed.to;
            }
            if from < span.to {
                left.push(span.part(from, span.to));
            }
        }
        Spans(left)
    }

    /// The parts of these spans from this offset on, in any epoch.
    #[must_use]
    pub fn not_below(&self, offset: Offset) -> Spans {
        let below = self.iter().map(|span| Span::new(span.epoch, Offset::ZERO..offset));
        self.without(&below.collect())
    }

    /// Joins the oldest spans of each epoch until it has at most `most`. Otherwise producers that take turns with
    /// `acks=1` and `acks=all` would need a span for each batch.
    pub fn limit(&mut self, most: usize) {
        let mut limited = Vec::new();
        for of_epoch in self.0.chunk_by(|one, next| one.epoch == next.epoch) {
            let (oldest, newest) = of_epoch.split_at(of_epoch.len().saturating_sub(most) + 1);
            limited.push(oldest[1..].iter().fold(oldest[0], Span::joined));
            limited.extend(newest);
        }
        self.0 = limited;
    }
}

impl Extend<Span> for Spans {
    fn extend<I: IntoIterator<Item = Span>>(&mut self, spans: I) {
        for span in spans {
            self.add(span);
        }
    }
}

impl FromIterator<Span> for Spans {
    fn from_iter<I: IntoIterator<Item = Span>>(spans: I) -> Spans {
        let mut all = Spans::default();
        all.extend(spans);
        all
    }
}
