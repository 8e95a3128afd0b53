//! Judges the keys and values of one batch, in turns. This runs in the blocking pool.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use bytes::Bytes;
use kraft_base::limits::REGISTRY_VALIDATION_TURN;
use kraft_base::registry::Misfit;
use kraft_isolation::{Error, Payloads, Schema};
use kraft_records::BatchIter;
use kraft_schemas::wire::{Framed, SchemaId};

pub(super) const PARTS: [&str; 2] = ["key", "value"];

/// Or the reason why it cannot be parsed.
pub(super) type Parsed = Result<Schema, String>;

/// A key or a value in its batch.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
struct Place {
    record: usize,
    /// The index in [`PARTS`].
    part: usize,
}

/// A batch, and whether its keys and its values are checked.
#[derive(Clone)]
pub(super) struct Batch {
    pub bytes: Bytes,
    pub parts: [bool; 2],
}

impl Batch {
    /// The ids that it names, each with its part.
    pub(super) fn ids(&self) -> BTreeSet<(usize, SchemaId)> {
        let mut ids = BTreeSet::new();
        self.each_part(|place, framed| ids.extend(framed.map(|framed| (place.part, framed.id))));
        ids
    }

    /// Calls `each` for the parts that are checked and not null.
    fn each_part(&self, mut each: impl FnMut(Place, Option<Framed<'_>>)) {
        let mut index = 0;
        for batch in BatchIter::new(self.bytes.clone()).flatten() {
            // The broker has read the batch before.
            let _ = batch.for_each_record(&mut Vec::new(), |record| {
                let framed = Framed::of_record([record.key, record.value], record.headers());
                for (part, bytes) in [record.key, record.value].into_iter().enumerate() {
                    if self.parts[part] && bytes.is_some() {
                        each(Place { record: index, part }, framed[part]);
                    }
                }
                index += 1;
            });
        }
    }
}

/// Between its turns it keeps nothing that is decompressed.
pub(super) struct Judge {
    batch: Batch,
    known: BTreeMap<(usize, SchemaId), Parsed>,
    /// One misfit refuses the batch, so the others are not looked for.
    stops_at_first: bool,
    /// Where the next turn begins.
    next: Place,
    pub misfits: Vec<Misfit>,
}

/// Why a turn ends before the end of the batch.
enum Stop {
    /// The turn is used up, and the next one begins here.
    Pause(Place),
    Verdict,
    NoWorker(Error),
}

struct Turn {
    waiting: Payloads<(Place, SchemaId), ()>,
    /// When it first asked a worker. The way to its first record does not count.
    began: Option<Instant>,
}

impl Judge {
    pub(super) fn new(
        batch: Batch,
        known: BTreeMap<(usize, SchemaId), Parsed>,
        stops_at_first: bool,
    ) -> Judge {
        Judge { batch, known, stops_at_first, next: Place::default(), misfits: Vec::new() }
    }

    /// Returns whether the misfits are complete.
    ///
    /// # Errors
    /// No worker is available.
    pub(super) fn take_turn(&mut self) -> Result<bool, Error> {
        let (mut turn, mut progress) = (Turn { waiting: Payloads::default(), began: None }, Ok(()));
        self.batch.clone().each_part(|place, framed| {
            if place >= self.next && progress.is_ok() {
                progress = self.judge(&mut turn, place, framed);
            }
        });
        match progress.and_then(|()| self.validate_waiting(&mut turn)) {
            Ok(()) | Err(Stop::Verdict) => Ok(true),
            Err(Stop::Pause(next)) => {
                self.next = next;
                Ok(false)
            }
            Err(Stop::NoWorker(error)) => Err(error),
        }
    }

    fn judge(
        &mut self,
        turn: &mut Turn,
        place: Place,
        framed: Option<Framed<'_>>,
    ) -> Result<(), Stop> {
        let schema = framed.and_then(|framed| self.known.get(&(place.part, framed.id)));
        let why = match (framed, schema) {
            (Some(framed), Some(Ok(schema))) => {
                turn.waiting.validate((place, framed.id), schema, &framed);
                return if turn.waiting.is_full() { self.validate_waiting(turn) } else { Ok(()) };
            }
            (Some(Framed { id, .. }), Some(Err(why))) => {
                format!("has the schema {id}, which cannot be parsed: {why}")
            }
            (Some(Framed { id, .. }), None) => {
                format!("has the schema id {id}, which the registry lacks")
            }
            (None, _) => "has no schema id".to_owned(),
        };
        let has_unknown_id = framed.is_some() && schema.is_none();
        // The misfits are in the order of their records.
        self.validate_waiting(turn)?;
        self.note(Misfit { has_unknown_id, why: format!("{} {why}", place.name()) })
    }

    fn validate_waiting(&mut self, turn: &mut Turn) -> Result<(), Stop> {
        while let Some(&(first, _)) = turn.waiting.waiting().first() {
            if turn.began.is_some_and(|began| began.elapsed() >= REGISTRY_VALIDATION_TURN) {
                return Err(Stop::Pause(first));
            }
            turn.began.get_or_insert_with(Instant::now);
            let results = match turn.waiting.try_take() {
                Ok(results) => results,
                Err(Error::Aborted(why)) => return Err(self.abort(turn, first, &why)),
                Err(error) => return Err(Stop::NoWorker(error)),
            };
            for ((place, id), result) in results {
                match result {
                    Ok(()) => {}
                    Err(Error::Invalid(why)) => self.note(Misfit {
                        has_unknown_id: false,
                        why: format!("{} does not fit its schema {id}: {why}", place.name()),
                    })?,
                    Err(error) => return Err(Stop::NoWorker(error)),
                }
            }
        }
        Ok(())
    }

    /// Each further record could cost as much, so the batch is not checked further.
    fn abort(&mut self, turn: &Turn, first: Place, why: &str) -> Stop {
        let what = match turn.waiting.waiting() {
            [_, .., (last, _)] if last.record > first.record => {
                format!("one of the records {} to {} of a batch", first.record, last.record)
            }
            _ => format!("record {} of a batch", first.record),
        };
        let why = format!("{what} cannot be checked against its schema: {why}");
        self.misfits.push(Misfit { has_unknown_id: false, why });
        Stop::Verdict
    }

    fn note(&mut self, misfit: Misfit) -> Result<(), Stop> {
        self.misfits.push(misfit);
        if self.stops_at_first { Err(Stop::Verdict) } else { Ok(()) }
    }
}

impl Place {
    fn name(self) -> String {
        format!("the {} of record {} of a batch", PARTS[self.part], self.record)
    }
}
