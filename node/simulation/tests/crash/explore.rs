//! Stops a story after every change of its disk, and starts a process on what is left.

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;

use crate::Failure;
use crate::history::History;
use kraft_simulation::disk::{Disk, Missing, State};
use kraft_storage::{Checkpoint, PartitionOffsets};

/// How a process ends.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Crash {
    /// The kernel keeps all that was written.
    Kill,
    /// A power failure. The number determines what the disk has: 0 for nothing that was not synced,
    /// 1 for everything, others for a random part.
    PowerFailure(u64),
    /// The same for the disk alone. The machine stays up, so its boot id claims that nothing is lost.
    LostCache(u64),
}

/// Promises that the next process must keep.
pub trait Judged: Clone {
    /// Starts a process on the disk of this thread.
    ///
    /// # Errors
    /// The broken promise.
    fn judge(&self, crash: Crash) -> Result<(), Failure>;

    /// Only starts a process. The promises are then those of this process.
    fn start(&mut self) -> Result<(), Failure>;
}

/// After one of so many crashes, the next process crashes, too, wherever it is in its start.
const CRASHES_PER_SECOND_CRASH: usize = 300;

/// The number of random power failures after each change, beside the one that loses all and the one that loses nothing.
/// `.ci/run` asks for more, and `.ci/long` for many more.
pub fn samples() -> u64 {
    std::env::var("KRAFT_CRASH_SAMPLES").map_or(0, |text| text.parse().expect("a number"))
}

/// A small deterministic generator (a linear congruence, its high bits).
pub struct Random(pub u64);

impl Random {
    pub fn below(&mut self, bound: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(0x9e37_79b9);
        (self.0 >> 33) % bound
    }
}

impl Crash {
    /// The state of the disk afterwards.
    pub fn apply(self, state: &State) -> State {
        match self {
            Crash::Kill => state.clone(),
            Crash::PowerFailure(seed) => state.after_power_failure(&mut survivors(seed)),
            Crash::LostCache(seed) => state.after_lost_cache(&mut survivors(seed)),
        }
    }
}

/// Chooses which of so many versions of a file or a name the disk has.
fn survivors(seed: u64) -> impl FnMut(usize) -> usize {
    let mut random = Random(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15));
    // Some disks have lost little, others nearly everything.
    let luck = random.below(4);
    move |versions| match (seed, luck) {
        (0, _) => 0,
        (1, _) => versions - 1,
        (_, 0) if random.below(8) > 0 => versions - 1,
        (_, 1) if random.below(8) > 0 => 0,
        _ => random.below(versions as u64) as usize,
    }
}

/// Returns the number of crashes, or the first broken promise.
pub fn explore<P: Judged>(history: &History<P>, samples: u64) -> Result<usize, String> {
    let (mut crashes, mut seen) = (0, BTreeSet::new());
    for (number, (moment, promises)) in history.moments().into_iter().enumerate() {
        // The disk cannot tell the middle of a write from its end.
        let failures = if moment.is_within { 0 } else { 2 + samples };
        let random = |seed| if seed < 2 { seed } else { seed + number as u64 * 10_000 };
        let failures = (0..failures).map(|seed| Crash::PowerFailure(random(seed)));
        for crash in [Crash::Kill].into_iter().chain(failures) {
            crashes += 1;
            let left = crash.apply(&moment.state);
            try_crash(&moment.after, &left, promises, crash)?;
            if crashes % CRASHES_PER_SECOND_CRASH == 0
                || lowered_starts(&left, promises).is_some_and(|it| seen.insert(it))
            {
                crashes += crash_again(&moment.after, left, promises, crash)?;
            }
        }
    }
    Ok(crashes)
}

/// The checkpoints before and after the next start, if a log then begins earlier than they say. That is rare, and
/// the files contradict each other while they are written again.
fn lowered_starts<P: Judged>(left: &State, promises: &P) -> Option<[PartitionOffsets; 4]> {
    let read = || {
        [Checkpoint::LogStart, Checkpoint::RecoveryPoint]
            .map(|file| file.read(Path::new("/data")).unwrap_or_default())
    };
    Disk::insert(left.clone());
    let [starts, points] = read();
    starts.values().find(|start| start.0 > 0)?;
    promises.clone().start().ok()?;
    let [new_starts, new_points] = read();
    let is_lowered = starts.iter().any(|(log, start)| new_starts.get(log) < Some(start));
    is_lowered.then_some([starts, points, new_starts, new_points])
}

/// Stops the next process after each of its changes, and returns how often.
pub fn crash_again<P: Judged>(
    after: &str,
    left: State,
    promises: &P,
    first: Crash,
) -> Result<usize, String> {
    let disk = Disk::insert(left);
    disk.record(Missing::Nothing);
    let mut promises = promises.clone();
    promises.start().map_err(|error| error.to_string())?;
    let moments = disk.moments();
    for (number, moment) in moments.iter().enumerate() {
        let seed = number as u64 + 10;
        for crash in [Crash::Kill, Crash::PowerFailure(0), Crash::PowerFailure(seed)] {
            let both = if crash == Crash::Kill { first } else { crash };
            let after = format!("{after}, and {crash:?} after {}", moment.after);
            try_crash(&after, &crash.apply(&moment.state), &promises, both)?;
        }
    }
    Ok(moments.len() * 3)
}

/// The next process deletes the files that an interrupted operation has left.
fn nothing_stays(disk: &State) -> Result<(), Failure> {
    let left = disk.leftovers();
    if left.is_empty() { Ok(()) } else { Err(format!("these files stay: {left:?}").into()) }
}

pub fn try_crash<P: Judged>(
    after: &str,
    left: &State,
    promises: &P,
    crash: Crash,
) -> Result<(), String> {
    let judge = |disk: &Disk| {
        let judged = || promises.judge(crash).and_then(|()| nothing_stays(&disk.state()));
        catch_unwind(AssertUnwindSafe(judged))
    };
    if matches!(judge(&Disk::insert(left.clone())), Ok(Ok(()))) {
        return Ok(());
    }
    // Again, for the steps.
    let disk = Disk::insert(left.clone());
    disk.record(Missing::Nothing);
    let problem = match judge(&disk) {
        Ok(Ok(())) => "not always repeated".to_owned(),
        Ok(Err(error)) => {
            let causes = kraft_storage::causes(&*error).map(|cause| format!(": {cause}"));
            error.to_string() + &causes.collect::<String>()
        }
        Err(_) => "a panic".to_owned(),
    };
    let steps = disk.moments().into_iter().filter(|moment| !moment.is_within);
    let steps = steps.map(|moment| moment.after).collect::<Vec<_>>().join("\n    ");
    Err(format!("{crash:?} after {after}: {problem}\n  the next process:\n    {steps}"))
}
