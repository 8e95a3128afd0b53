//! Whether a majority of the voters runs that remain after a removal. Without one the quorum stops, and cannot undo the change (Q12).

use std::time::{Duration, Instant};

use super::quorum::QuorumAccess;
use crate::quorum::{Quorum, Replica};
use kraft_output::{Failure, list, notice};

const PAUSE: Duration = Duration::from_millis(100);
/// A voter that runs fetches at least twice a second.
const QUIET: Duration = Duration::from_secs(2);

/// The time of a leader's first description. Only later fetches show that a voter runs: it may have ended a moment ago.
#[derive(Clone, Copy)]
struct Since {
    epoch: i32,
    ms: i64,
}

/// Waits until a majority of the voters other than `removed` has fetched from the leader. They may be restarting, so this
/// fails only after `timeout`.
pub async fn await_majority_without(
    access: &QuorumAccess,
    removed: i32,
    timeout: Duration,
) -> Result<(), Failure> {
    let (began, mut since, mut has_told) = (Instant::now(), None::<Since>, false);
    loop {
        let quorum = access.describe().await?;
        let leader = quorum.replicas.iter().find(|replica| replica.status == "leader");
        let (why, next) = match leader.filter(|_| quorum.leader_end().is_some()) {
            None => (
                "no leader of the quorum responds".to_owned(),
                "start a majority of the voters, then try again",
            ),
            Some(leader) => {
                since = since.filter(|since| since.epoch == quorum.epoch);
                let since =
                    since.get_or_insert(Since { epoch: quorum.epoch, ms: leader.last_fetch_ms });
                let Some(silent) = missed_voters(&quorum, removed, since.ms) else { return Ok(()) };
                (
                    format!(
                        "the remaining voters would have no running majority: the leader hears nothing from {}",
                        list(&silent)
                    ),
                    "start them, or first remove those that are gone. With --force the quorum stops until a majority runs",
                )
            }
        };
        if began.elapsed() + PAUSE >= timeout {
            let failure = Failure::new(format!("cannot remove node {removed} from the voters"));
            return Err(failure.because(why).next(next));
        }
        if began.elapsed() >= QUIET && !std::mem::replace(&mut has_told, true) {
            notice(&format!("waiting, because {why}"));
        }
        tokio::time::sleep(PAUSE).await;
    }
}

/// The remaining voters that have not fetched since that time, unless the others are a majority. The removal of the last
/// voter, or of a node that is none, has its own error.
fn missed_voters(quorum: &Quorum, removed: i32, since_ms: i64) -> Option<Vec<i32>> {
    let voters = quorum.replicas.iter().filter(|replica| replica.status != "observer");
    let (leaving, remaining): (Vec<&Replica>, Vec<&Replica>) =
        voters.partition(|voter| voter.id == removed);
    let silent =
        remaining.iter().filter(|voter| voter.status != "leader" && voter.last_fetch_ms < since_ms);
    let silent = Vec::from_iter(silent.map(|voter| voter.id));
    let has_majority = 2 * silent.len() < remaining.len();
    (!has_majority && !leaving.is_empty() && !remaining.is_empty()).then_some(silent)
}
