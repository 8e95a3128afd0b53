//! Replaying one recording of one run of a process.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use super::frame::{ReadError, TraceFile};
use super::machines::{RecordedStep, StepResult};
use super::{AnyMachine, Entry, Header, Input, Outcome, Output, Start};
use crate::collect::IndirectSort;
use crate::{Incarnation, NodeId, Rules, Shipped, proof};

/// The files of one recording in order, as bytes. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Recorded {
    /// The header of the first file.
    pub header: Header,
    files: Arc<[Vec<u8>]>,
}

impl Recorded {
    /// Groups files of any number of runs into recordings, ordered by node and time. Each file
    /// comes with its name.
    ///
    /// # Errors
    /// As for [`Recorded::new`], with the name of the file or recording.
    pub fn gather(files: Vec<(String, Vec<u8>)>) -> Result<Vec<Recorded>, (String, RunError)> {
        let mut runs: BTreeMap<(Incarnation, String), Vec<Numbered>> = BTreeMap::new();
        for (name, bytes) in files {
            let header = TraceFile::open(&bytes).map_err(|error| (name, error.into()))?.header;
            let run = runs.entry((header.incarnation, header.thread)).or_default();
            run.push((header.file, bytes));
        }
        let gathered = runs.into_iter().map(|((incarnation, thread), mut files)| {
            files.indirect_sort_by_key(|(number, _)| *number);
            let files = files.into_iter().map(|(_, bytes)| bytes).collect();
            Recorded::new(files).map_err(|error| (format!("{thread} of run {incarnation}"), error))
        });
        let mut gathered = gathered.collect::<Result<Vec<_>, _>>()?;
        gathered.indirect_sort_by_key(|it| (it.header.node, it.header.at));
        Ok(gathered)
    }

    /// The files of one recording, from the first to the last.
    ///
    /// # Errors
    /// If one is not a trace, if they belong to several recordings, or if one in between is
    /// missing.
    pub fn new(files: Vec<Vec<u8>>) -> Result<Recorded, RunError> {
        let mut first: Option<Header> = None;
        for (index, bytes) in files.iter().enumerate() {
            let header = TraceFile::open(bytes)?.header;
            if header.file as usize != index {
                return Err(RunError::Missing { wanted: index as u32, found: header.file });
            }
            let known = first.get_or_insert_with(|| header.clone());
            if (known.incarnation, &known.thread) != (header.incarnation, &header.thread) {
                return Err(RunError::Mixed);
            }
        }
        let header = first.ok_or(RunError::Missing { wanted: 0, found: 0 })?;
        Ok(Recorded { header, files: files.into() })
    }
}

/// A file, with its number in the recording.
type Numbered = (u32, Vec<u8>);

/// Why a recording cannot be replayed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RunError {
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error("file {wanted} of the recording is missing; the next one is {found}")]
    Missing { wanted: u32, found: u32 },
    #[error("the files belong to more than one recording")]
    Mixed,
    #[error(
        "entry {entry} names machine {machine}, which does not exist yet or is of another kind"
    )]
    Machine { entry: u64, machine: u32 },
}

/// A replayed entry.
#[derive(Clone, Debug)]
pub struct Replayed<R = Shipped> {
    /// Nanoseconds of the monotonic clock that all processes on a computer share. An entry that was
    /// caused by another node has a later time than its cause.
    pub at: u64,
    pub node: NodeId,
    pub incarnation: Incarnation,
    /// The thread that made the recording; see [`Header::thread`].
    pub thread: Arc<str>,
    /// The entry's number in its recording, counted from 1.
    pub entry: u64,
    /// The machine's name on its node: `quorum`, `orders-0`.
    pub name: Arc<str>,
    pub what: ReplayedEntry,
    /// The machine after the entry.
    pub after: AnyMachine<R>,
}

/// The kinds of replayed entries.
#[derive(Clone, Debug)]
pub enum ReplayedEntry {
    /// The machine was created: a process started, or a partition was assigned to this broker.
    Began(Start),
    /// The machine handled an event.
    Stepped {
        input: Input,
        output: Output,
        /// How the results differ from the recorded ones, if they do.
        divergence: Option<Divergence>,
        /// How the step has left a proof on purpose, if it has.
        departure: Option<proof::Departure>,
    },
    /// The machine's log failed in this step. Its effects were not carried out, and the machine has
    /// no later steps.
    LogFailed { input: Input },
}

/// A step whose result differs from the recording, or that no proof covers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Divergence {
    pub kind: DivergenceKind,
    pub expected: u64,
    pub got: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DivergenceKind {
    /// The machine has called its log in another way.
    LogCalls,
    Effects,
    State,
    /// The step is as recorded, and breaks this condition of a [proof](crate::proof).
    Proof(&'static str),
}

impl fmt::Display for Divergence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Divergence { kind, expected, got } = self;
        match kind {
            DivergenceKind::LogCalls => f.write_str("the machine called its log in another way"),
            DivergenceKind::Proof(condition) => {
                write!(f, "the step is no step of the proof, because it breaks: {condition}")
            }
            DivergenceKind::Effects => {
                write!(f, "effects: recorded {expected:016x}, now {got:016x}")
            }
            DivergenceKind::State => write!(f, "state: recorded {expected:016x}, now {got:016x}"),
        }
    }
}

/// Replays a recording entry by entry. A clone continues independently from the same point.
#[derive(Clone, Debug)]
pub struct Replay<R = Shipped> {
    rules: R,
    recorded: Recorded,
    file: usize,
    /// The position in the present file; `None` at its beginning.
    place: Option<FilePosition>,
    machines: Vec<(Arc<str>, AnyMachine<R>)>,
    thread: Arc<str>,
    /// The number of the last replayed entry.
    done: u64,
    at: u64,
    ended: Option<String>,
    torn: Option<usize>,
    failed: bool,
}

/// A position in a file.
#[derive(Clone, Copy, Debug)]
struct FilePosition {
    at: usize,
    entry: u64,
}

/// Builds with little optimisation reuse the generic code that a dependency has compiled. This
/// compiles the replay, and with it all shipped machines, once here instead of in each program.
#[cfg(all(debug_assertions, not(test)))]
static _COMPILED_ONCE: fn(&mut Replay) = |replay| drop(replay.advance());

impl Replay<Shipped> {
    /// Replays with the rules as shipped.
    pub fn new(recorded: Recorded) -> Replay<Shipped> {
        Replay::with_rules(recorded, Shipped)
    }
}

impl<R: Rules> Replay<R> {
    /// Replays with other rules, to find out whether the recording would show the difference.
    pub fn with_rules(recorded: Recorded, rules: R) -> Replay<R> {
        let (at, thread) = (recorded.header.at, recorded.header.thread.as_str().into());
        Replay {
            rules,
            recorded,
            file: 0,
            place: None,
            machines: Vec::new(),
            thread,
            done: 0,
            at,
            ended: None,
            torn: None,
            failed: false,
        }
    }

    pub fn header(&self) -> &Header {
        &self.recorded.header
    }

    /// The number of the last replayed entry.
    pub fn done(&self) -> u64 {
        self.done
    }

    /// Why the recording ended, if it contains a reason.
    pub fn ended(&self) -> Option<&str> {
        self.ended.as_deref()
    }

    /// The length of the torn tail, once the end was reached.
    pub fn torn(&self) -> Option<usize> {
        self.torn
    }

    /// The present state of the machine with this name. If there were several, the last one.
    pub fn machine(&self, name: &str) -> Option<&AnyMachine<R>> {
        let found = self.machines.iter().rev().find(|(known, _)| **known == *name);
        found.map(|(_, machine)| machine)
    }

    /// Replays the next entry; `None` at the end of the recording.
    ///
    /// # Errors
    /// If the recording is damaged. It cannot be replayed further.
    pub fn advance(&mut self) -> Result<Option<Replayed<R>>, RunError> {
        if self.failed {
            return Ok(None);
        }
        let next = self.read().and_then(|found| match found {
            Some((entry, what)) => self.run(entry, what),
            None => Ok(None),
        });
        self.failed = next.is_err();
        next
    }

    fn read(&mut self) -> Result<Option<(u64, Entry)>, RunError> {
        while let Some(bytes) = self.recorded.files.get(self.file) {
            let mut file = TraceFile::open(bytes)?;
            match self.place {
                Some(FilePosition { at, entry }) => file.go_to(at, entry),
                None => self.at = file.header.at.max(self.at),
            }
            let next = file.next_entry()?;
            let (at, entry) = file.place();
            self.place = Some(FilePosition { at, entry });
            match file.torn() {
                // Only the last file can end in an incomplete write.
                Some(_) if self.file + 1 < self.recorded.files.len() => {
                    return Err(ReadError::Damaged { entry: entry + 1, at }.into());
                }
                torn => self.torn = torn,
            }
            match next {
                Some(found) => return Ok(Some(found)),
                None => (self.file, self.place) = (self.file + 1, None),
            }
        }
        Ok(None)
    }

    fn run(&mut self, entry: u64, found: Entry) -> Result<Option<Replayed<R>>, RunError> {
        let Header { node, incarnation, .. } = self.recorded.header;
        let (Entry::Begin { after, .. } | Entry::Step { after, .. } | Entry::End { after, .. }) =
            &found;
        self.at += after;
        self.done = entry;
        let (at, thread) = (self.at, Arc::clone(&self.thread));
        let replayed = |name: &Arc<str>, what, after: &AnyMachine<R>| {
            let (name, after) = (Arc::clone(name), after.clone());
            Some(Replayed { at, node, incarnation, thread, entry, name, what, after })
        };
        match found {
            Entry::Begin { start, log, .. } => {
                let (name, machine) = AnyMachine::begin(self.rules, start.clone(), log);
                let name = name.into();
                let began = replayed(&name, ReplayedEntry::Began(start), &machine);
                self.machines.push((name, machine));
                Ok(began)
            }
            Entry::Step { machine, moved, input, outcome, .. } => {
                let wrong = RunError::Machine { entry, machine };
                let (name, running) =
                    self.machines.get_mut(machine as usize).ok_or_else(|| wrong.clone())?;
                let Outcome::Done { answers, effects, state, is_thorough } = outcome else {
                    return Ok(replayed(name, ReplayedEntry::LogFailed { input }, running));
                };
                let noted = RecordedStep { moved, answers, is_thorough };
                let (step, findings) = proof::checked(|| running.step(input.clone(), noted));
                let (output, stepped) = step.ok_or(wrong)?;
                let unproved = findings.broken.map(|condition| Divergence {
                    kind: DivergenceKind::Proof(condition),
                    expected: 0,
                    got: 0,
                });
                let divergence = compare(effects, state, &stepped).or(unproved);
                let departure = findings.departure;
                let stepped = ReplayedEntry::Stepped { input, output, divergence, departure };
                Ok(replayed(name, stepped, running))
            }
            Entry::End { why, .. } => {
                self.ended = Some(why);
                Ok(None)
            }
        }
    }
}

/// The first difference: log calls influence the effects, and both influence the state.
fn compare(effects: u64, state: u64, now: &StepResult) -> Option<Divergence> {
    let (kind, expected, got) = if !now.is_in_step {
        (DivergenceKind::LogCalls, 0, 0)
    } else if effects != now.effects {
        (DivergenceKind::Effects, effects, now.effects)
    } else if state != now.state {
        (DivergenceKind::State, state, now.state)
    } else {
        return None;
    };
    Some(Divergence { kind, expected, got })
}

impl<R: Rules> Iterator for Replay<R> {
    type Item = Result<Replayed<R>, RunError>;

    fn next(&mut self) -> Option<Self::Item> {
        self.advance().transpose()
    }
}
