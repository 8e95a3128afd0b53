//! The history of a run is all that has passed between kraft, the application and the brokers, in
//! its order. A finding's timeline is a short selection from it.

use std::ops::Range;

use serde::Serialize;

use super::record::{Partition, Position};

/// After so many moments, only starts, signals and faults are kept.
const MOST_MOMENTS: usize = 200_000;

/// One of the three parties of a timeline.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Actor {
    Kraft,
    Application,
    Brokers,
}

/// One arrow of a timeline: a request, a response, a signal or a fault.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Moment {
    /// The milliseconds since the first start of the application.
    pub ms: i64,
    pub from: Actor,
    pub to: Actor,
    /// A sentence for the user, without its full stop. Decisions read `kind` instead.
    pub text: String,
    #[serde(skip)]
    pub(super) kind: MomentKind,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum MomentKind {
    /// kraft starts a copy of the application.
    Start,
    /// kraft sends a signal or causes a fault, or the application exits.
    Action,
    /// The application gets these records of the input.
    Read(Offsets),
    /// A commit or an acknowledgement says that these records need no further delivery.
    Commit(Offsets),
    /// The application has written these records.
    Write(Offsets),
    /// A broker holds a request of the application.
    Held,
    /// A request is refused, a transaction is aborted, or a member leaves or is removed.
    Trouble,
}

/// Consecutive offsets of one partition.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Offsets {
    pub partition: Partition,
    pub range: Range<i64>,
}

#[derive(Default)]
pub(super) struct History {
    began_ms: i64,
    moments: Vec<Moment>,
    is_closed: bool,
}

impl Offsets {
    pub(super) fn contains(&self, position: &Position) -> bool {
        self.partition == position.partition && self.range.contains(&position.offset)
    }
}

impl MomentKind {
    pub(super) fn is_start_or_action(&self) -> bool {
        matches!(self, MomentKind::Start | MomentKind::Action)
    }

    /// Whether the application gets the record at this position.
    pub(super) fn delivers(&self, position: &Position) -> bool {
        matches!(self, MomentKind::Read(offsets) if offsets.contains(position))
    }
}

impl History {
    pub(super) fn new(began_ms: i64) -> History {
        History { began_ms, ..History::default() }
    }

    pub(super) fn moments(&self) -> &[Moment] {
        &self.moments
    }

    pub(super) fn add(
        &mut self,
        at_ms: i64,
        from: Actor,
        to: Actor,
        kind: MomentKind,
        text: String,
    ) {
        if self.is_closed || self.is_full() && !kind.is_start_or_action() {
            return;
        }
        // The times come from several processes, and must not run backwards.
        let last_ms = self.moments.last().map_or(0, |moment| moment.ms);
        let ms = (at_ms - self.began_ms).max(last_ms);
        self.moments.push(Moment { ms, from, to, text, kind });
    }

    /// Ignores all further moments.
    pub(super) fn close(&mut self) {
        self.is_closed = true;
    }

    pub(super) fn is_closed(&self) -> bool {
        self.is_closed
    }

    /// Whether it is certain that the application has never got the record at this position.
    pub(super) fn lacks_delivery_of(&self, position: &Position) -> bool {
        !self.is_full() && !self.moments.iter().any(|moment| moment.kind.delivers(position))
    }

    fn is_full(&self) -> bool {
        self.moments.len() >= MOST_MOMENTS
    }
}
