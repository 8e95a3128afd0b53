//! How long the quorum's timers run.

use crate::raft::{ElectionDelay, Timer};

/// Time in microseconds.
pub type Micros = u64;

const MILLIS: Micros = 1_000;

/// A voter of this rank waits this much longer than the one before it.
const RANK_STEP: Micros = 30 * MILLIS;
/// A request that was refused or not answered is sent again after this time.
const RETRY: Micros = 20 * MILLIS;
/// The longest wait of a voter of a new cluster before its first pre-vote.
const FRESH: Micros = 50 * MILLIS;

/// The configured times, from which all others follow.
#[derive(Clone, Copy, Debug)]
pub struct Timings {
    /// `controller.quorum.election.timeout.ms`
    pub election: Micros,
    /// `controller.quorum.fetch.timeout.ms`
    pub fetch: Micros,
}

impl Timings {
    /// `jitter` returns a random time up to its argument.
    pub fn length(self, timer: Timer, jitter: impl FnOnce(Micros) -> Micros) -> Micros {
        let Timings { election, fetch } = self;
        match timer {
            Timer::Election(ElectionDelay::Full) => election + jitter(election),
            Timer::Election(ElectionDelay::Fresh) => jitter(FRESH),
            Timer::Election(ElectionDelay::Ranked(rank)) => {
                RANK_STEP * u64::from(rank) + jitter(RANK_STEP)
            }
            Timer::Election(ElectionDelay::Backoff(tries)) => {
                jitter((FRESH << tries.min(8)).min(election))
            }
            Timer::Fetch => fetch,
            Timer::CheckQuorum => fetch + fetch / 2,
            Timer::Announce => fetch / 4,
            Timer::Retry => RETRY + jitter(RETRY),
            Timer::VoterChange => 5 * fetch,
        }
    }
}
