//! The harms of an application that does not get on, or does not remember how far it has got.

use kraft_text::counted;

use super::calm::Ending;
use super::harm::{Harm, HarmKind, are, places};
use super::judge::Judge;
use super::record::{IdRule, Record};
use super::run::Run;
use crate::{Finding, Kind};

impl Judge {
    pub(super) fn standstill(&self, run: &Run) -> Option<Harm> {
        let lag = run.lag();
        let unfinished =
            Some(self.without_result(run)).filter(|it| !it.is_empty()).unwrap_or(lag.clone());
        let waiting = match unfinished.len() {
            0 => "it does not come to an end".to_owned(),
            count => format!(
                "{} {} not done: {}",
                counted(count, "record"),
                are(count),
                places(&unfinished)
            ),
        };
        let is_skipped = |it: Option<&&Record>| {
            it.and_then(|it| it.place.as_ref()).is_some_and(|it| run.activity.has_skipped(it))
        };
        let is_exhausted = |it: &Finding| 2 * it.count > run.input.len() as i64;
        let (kind, what) = match run.ending {
            Ending::CrashLoop => (
                HarmKind::CrashLoop,
                format!("the application exits again and again, and {waiting}"),
            ),
            Ending::Endless => (
                HarmKind::EndlessRepeats,
                format!("the same records are processed again and again, and {waiting}"),
            ),
            Ending::Stalled if lag.is_empty() || is_skipped(unfinished.last()) => return None,
            Ending::Stalled if run.activity.had_gone => (
                HarmKind::DeadConsumer,
                format!("the process lives, but its consumer has gone, and {waiting}"),
            ),
            Ending::Stalled => (
                HarmKind::StalledPartition,
                format!("the application makes no progress, and {waiting}"),
            ),
            Ending::Settled => {
                let found = run.finding(Kind::DeliveryLimit).filter(|it| is_exhausted(it))?;
                let harm = Harm::new(HarmKind::EndlessRepeats, found.what.clone());
                return Some(harm.of_input(run.input.first()));
            }
        };
        Some(Harm::new(kind, what).of_input(first_obstacle(&lag, &unfinished, self.id.as_ref())))
    }
}

/// The record at which a partition stands. One without an id is suspect, although it needs no result.
fn first_obstacle<'a>(
    lag: &[&'a Record],
    unfinished: &[&'a Record],
    id: Option<&IdRule>,
) -> Option<&'a Record> {
    let without_id = lag.iter().find(|it| id.is_some_and(|id| id.of(it).is_none()));
    without_id.or(unfinished.first()).copied()
}

impl Run {
    pub(super) fn harm_after_restart(&self) -> Option<Harm> {
        let (added, lag) = (self.added_by_restart?, self.lag());
        if added > 0 && 2 * added >= self.output.len() - added {
            let what = format!(
                "a restart has processed the input again, and repeated {}",
                counted(added, "result")
            );
            return Some(Harm::new(HarmKind::ReadsAllAgain, what).of_input(self.input.first()));
        }
        let is_of_group = |it: &&Record| {
            it.place.as_ref().is_some_and(|place| self.committed.contains_key(&place.0))
        };
        let lag = Vec::from_iter(lag.into_iter().filter(is_of_group));
        let first = *lag.first()?;
        let what = format!(
            "the lag never reaches 0, so each start reads {} again: {}",
            counted(lag.len(), "record"),
            places(&lag)
        );
        Some(Harm::new(HarmKind::LastingLag, what).of_input(Some(first)))
    }
}
