//! Judges the keys and values of one batch. This runs in the blocking pool, and waits for a worker.
//!
//! A batch can take long, so it is judged in *turns*, between which other batches get the place in the
//! pool. Each turn decompresses the batch again, so a batch that waits holds little memory.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use kraft_base::limits::REGISTRY_VALIDATION_TURN;
use kraft_base::registry::Misfit;
use kraft_isolation::{Error, Payloads};
use kraft_schemas::wire::{Framed, SchemaId};

use super::batch::{Batch, NamedSchema, Position};
use super::cache::Registered;

/// A producer is told of at most so many misfits of a batch. Each can cost a way to a worker.
const NAMED_MISFITS: usize = 100;

/// What the registry has said about the ids of a batch. After many unknown ones it was not asked
/// about the rest.
#[derive(Default)]
pub(super) struct Schemas {
    pub registered: BTreeMap<NamedSchema, Registered>,
    pub unknown: BTreeSet<NamedSchema>,
}

/// Why a batch is validated.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    /// Its producer waits. One misfit refuses the batch, so the search ends with that turn.
    Enforce,
    /// It is only observed for `kraft report`, which wants all misfits.
    Observe,
}

/// What a turn has achieved.
#[derive(PartialEq, Eq)]
pub(super) enum Progress {
    Finished,
    NeedsAnotherTurn,
}

pub(super) struct Judge {
    batch: Batch,
    schemas: Schemas,
    purpose: Purpose,
    /// Where the next turn begins.
    next: Position,
    /// The misfits so far, in the order of their records.
    pub misfits: Vec<Misfit>,
}

/// Why a turn ends before the end of the batch.
enum Stop {
    /// The turn is used up, and the next one begins here.
    Pause(Position),
    /// The rest of the batch does not matter.
    Verdict,
    NoWorker(Error),
}

#[derive(Default)]
struct Turn {
    /// These payloads go to a worker together.
    queue: Payloads<Queued, ()>,
    /// When the turn first asked a worker. The way to its first record does not count.
    began: Option<Instant>,
}

#[derive(Clone, Copy)]
struct Queued {
    position: Position,
    id: SchemaId,
}

impl Judge {
    pub(super) fn new(batch: Batch, schemas: Schemas, purpose: Purpose) -> Judge {
        Judge { batch, schemas, purpose, next: Position::FIRST, misfits: Vec::new() }
    }

    /// # Errors
    /// No worker is available.
    pub(super) fn take_turn(&mut self) -> Result<Progress, Error> {
        match self.judge_rest_of_batch() {
            Ok(()) | Err(Stop::Verdict) => Ok(Progress::Finished),
            Err(_) if self.purpose == Purpose::Enforce && !self.misfits.is_empty() => {
                Ok(Progress::Finished)
            }
            Err(Stop::Pause(next)) => {
                self.next = next;
                Ok(Progress::NeedsAnotherTurn)
            }
            Err(Stop::NoWorker(error)) => Err(error),
        }
    }

    fn judge_rest_of_batch(&mut self) -> Result<(), Stop> {
        let mut turn = Turn::default();
        let mut result = Ok(());
        self.batch.clone().for_each_part(|position, framed| {
            if position >= self.next && result.is_ok() {
                result = self.judge_part(&mut turn, position, framed);
            }
        });
        result?;
        self.validate_queue(&mut turn)
    }

    /// Queues a key or a value for a worker, unless it has no usable schema.
    fn judge_part(
        &mut self,
        turn: &mut Turn,
        position: Position,
        framed: Option<Framed<'_>>,
    ) -> Result<(), Stop> {
        let Some(framed) = framed else {
            return self.note_behind_queue(turn, misfit(position, "has no schema id"));
        };
        let id = framed.id;
        let named = NamedSchema { part: position.part, id };
        match self.schemas.registered.get(&named) {
            Some(Registered::Parsed(schema)) => {
                turn.queue.validate(Queued { position, id }, schema, &framed);
                if turn.queue.is_full() { self.validate_queue(turn) } else { Ok(()) }
            }
            Some(Registered::Unparsable(why)) => {
                let fault = format!("has the schema {id}, which cannot be parsed: {why}");
                self.note_behind_queue(turn, misfit(position, &fault))
            }
            // The id may be valid, and a producer must not be told to drop a valid record.
            None if self.purpose == Purpose::Enforce && !self.schemas.unknown.contains(&named) => {
                self.validate_queue(turn)?;
                Err(Stop::Verdict)
            }
            None => {
                let fault = format!("has the schema id {id}, which the registry lacks");
                let misfit = Misfit { has_unknown_id: true, ..misfit(position, &fault) };
                self.note_behind_queue(turn, misfit)
            }
        }
    }

    fn validate_queue(&mut self, turn: &mut Turn) -> Result<(), Stop> {
        while let Some(&Queued { position: first, .. }) = turn.queue.waiting().first() {
            match turn.began {
                Some(began) if began.elapsed() >= REGISTRY_VALIDATION_TURN => {
                    return Err(Stop::Pause(first));
                }
                Some(_) => {}
                None => turn.began = Some(Instant::now()),
            }
            let results = match turn.queue.try_take() {
                Ok(results) => results,
                Err(Error::Aborted(why)) => return Err(self.abort(turn, first, &why)),
                Err(error) => return Err(Stop::NoWorker(error)),
            };
            for (Queued { position, id }, result) in results {
                match result {
                    Ok(()) => {}
                    Err(Error::Invalid(why)) => {
                        let fault = format!("does not fit its schema {id}: {why}");
                        self.note(misfit(position, &fault))?;
                    }
                    Err(error) => return Err(Stop::NoWorker(error)),
                }
            }
        }
        Ok(())
    }

    /// One of the queued payloads has ended its worker. Each further record could cost as much, so the
    /// batch is not checked further.
    fn abort(&mut self, turn: &Turn, first: Position, why: &str) -> Stop {
        let first_record = first.record;
        let last_record = turn.queue.waiting().last().map_or(0, |last| last.position.record);
        let (suspects, record) = if last_record > first_record {
            (format!("one of the records {first_record} to {last_record} of a batch"), None)
        } else {
            (format!("record {first_record} of a batch"), Some(first_record))
        };
        let why = format!("{suspects} cannot be checked against its schema: {why}");
        self.misfits.push(Misfit { has_unknown_id: false, why, record });
        Stop::Verdict
    }

    /// The queue has earlier records, whose misfits must come first.
    fn note_behind_queue(&mut self, turn: &mut Turn, misfit: Misfit) -> Result<(), Stop> {
        self.validate_queue(turn)?;
        self.note(misfit)
    }

    fn note(&mut self, misfit: Misfit) -> Result<(), Stop> {
        self.misfits.push(misfit);
        match self.purpose {
            Purpose::Enforce if self.misfits.len() >= NAMED_MISFITS => Err(Stop::Verdict),
            Purpose::Enforce | Purpose::Observe => Ok(()),
        }
    }
}

/// `fault` completes a sentence about the key or the value: "has no schema id".
fn misfit(position: Position, fault: &str) -> Misfit {
    let why = format!("{position} {fault}");
    Misfit { has_unknown_id: false, why, record: Some(position.record) }
}
