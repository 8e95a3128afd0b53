//! The configurations of the model, and the known bugs that they must find.

use kraft_model::ProducerId;
use kraft_model::share::Content::{Marker, Records, Transactional};
use kraft_model::share::Verdict::{Accept, Reject, Release, Renew};
use kraft_model::share::{Content, Reset, Settings, Verdict};

use crate::{Configuration, Mutated, Mutation, Tier, configuration, mutation};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ShareModel {
    pub name: &'static str,
    pub rules: Mutated,
    pub settings: Settings,
    /// With their numbers of records. The first transaction is aborted, and the others are committed.
    pub batches: &'static [(i64, Content)],
    /// How many of them are there at the start.
    pub written: usize,
    /// The partition is younger than the subscription.
    pub is_new: bool,
    /// The broker of each member. The first one leads at the start.
    pub members: &'static [usize],
    pub verdicts: &'static [Verdict],
    /// Otherwise each load and store is answered within its step.
    pub has_network: bool,
    /// Each can happen once.
    pub faults: &'static [Fault],
}

impl ShareModel {
    /// Whether one leader's deliveries explain the state of each record. After most faults some are gone, or have an earlier count.
    pub(super) fn shows_all(&self) -> bool {
        self.faults.iter().all(|it| *it == Fault::Tick)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Fault {
    /// Half of a lock's time passes.
    Tick,
    /// The first member replaces its share session on a new connection.
    Reconnect,
    /// The first member ends its share session.
    Close,
    /// Its first connection closes.
    Disconnect,
    /// Compaction empties the first batch.
    Compact,
    /// Retention deletes it.
    Trim,
    /// The delivery limit falls by one, and renewals are forbidden.
    Configure,
    /// New locks last half as long.
    Shorten,
    /// The other broker becomes the leader. The first one does not know it.
    Elect,
    /// The same, but the first one dies, and its last record is replaced.
    ElectUnclean,
    /// The first leader loses its memory.
    Restart,
    /// An administrator resets the group to offset 0.
    Reset,
    /// A leader repeats its question, so that it arrives twice.
    Repeat,
    NextCoordinator,
}

const SETTINGS: Settings = Settings {
    lock_ms: 2,
    delivery_limit: 3,
    window: 3,
    reset: Reset::Earliest,
    ..Settings::DEFAULT
};
const TWO_SINGLES: &[(i64, Content)] = &[(1, Records), (1, Records)];
const PRODUCER: ProducerId = ProducerId(1);

pub(super) const RECORDS: ShareModel = ShareModel {
    name: "share",
    rules: Mutated::SHIPPED,
    settings: SETTINGS,
    batches: &[(2, Records), (2, Records)],
    written: 2,
    is_new: false,
    members: &[0, 0],
    verdicts: &[Accept, Release],
    has_network: false,
    faults: &[],
};

pub(super) const LOCKS: ShareModel = ShareModel {
    name: "share-locks",
    settings: Settings { delivery_limit: 2, ..SETTINGS },
    batches: TWO_SINGLES,
    verdicts: &[Reject, Renew],
    faults: &[Fault::Tick; 4],
    ..RECORDS
};

const SHORTER: ShareModel = ShareModel {
    name: "share-shorter-locks",
    verdicts: &[Reject],
    faults: &[Fault::Shorten, Fault::Tick, Fault::Tick],
    ..LOCKS
};

const POISON: ShareModel = ShareModel {
    name: "share-poison",
    settings: Settings { delivery_limit: 4, window: 2, ..SETTINGS },
    batches: &[(4, Records), (1, Records)],
    members: &[0],
    ..RECORDS
};

const HALVES: ShareModel = ShareModel {
    name: "share-halves",
    settings: Settings { delivery_limit: 4, window: 4, ..SETTINGS },
    batches: &[(4, Records)],
    written: 1,
    verdicts: &[Release],
    faults: &[Fault::Configure],
    ..POISON
};

const SESSIONS: ShareModel = ShareModel {
    name: "share-sessions",
    batches: TWO_SINGLES,
    verdicts: &[Accept],
    faults: &[Fault::Reconnect, Fault::Disconnect, Fault::Close, Fault::Configure],
    ..RECORDS
};

const LOSSES: ShareModel = ShareModel {
    name: "share-compaction",
    batches: &[(2, Records), (1, Records)],
    members: &[0],
    verdicts: &[Accept, Release, Renew],
    faults: &[Fault::Compact, Fault::Trim, Fault::Configure],
    ..RECORDS
};

pub(super) const TRANSACTIONS: ShareModel = ShareModel {
    name: "share-transactions",
    settings: Settings { committed_only: true, ..SETTINGS },
    batches: &[
        (1, Records),
        (1, Transactional(PRODUCER)),
        (1, Marker(PRODUCER)),
        (1, Transactional(PRODUCER)),
        (1, Marker(PRODUCER)),
    ],
    members: &[0],
    faults: &[Fault::Restart],
    ..RECORDS
};

pub(super) const FAILOVER: ShareModel = ShareModel {
    name: "share-failover",
    batches: TWO_SINGLES,
    members: &[0, 1],
    verdicts: &[Accept],
    has_network: true,
    faults: &[Fault::Elect, Fault::Repeat, Fault::Reset, Fault::NextCoordinator],
    ..RECORDS
};

pub(super) const LATEST: ShareModel = ShareModel {
    name: "share-latest",
    settings: Settings { reset: Reset::Latest, window: 1, ..SETTINGS },
    written: 0,
    faults: &[Fault::Elect, Fault::Close],
    ..FAILOVER
};

const NEW: ShareModel = ShareModel {
    name: "share-new-partition",
    is_new: true,
    members: &[0, 0],
    faults: &[Fault::Restart],
    ..LATEST
};

const UNCLEAN: ShareModel =
    ShareModel { name: "share-unclean", faults: &[Fault::ElectUnclean], ..FAILOVER };

pub fn configurations() -> Vec<Configuration> {
    vec![
        configuration!(RECORDS, Tier::Quick),
        configuration!(LOCKS, Tier::Quick),
        configuration!(SHORTER, Tier::Quick),
        configuration!(POISON, Tier::Quick),
        configuration!(HALVES, Tier::Quick),
        configuration!(SESSIONS, Tier::Quick),
        configuration!(LOSSES, Tier::Quick),
        configuration!(TRANSACTIONS, Tier::Quick),
        configuration!(FAILOVER, Tier::Full),
        configuration!(LATEST, Tier::Quick),
        configuration!(NEW, Tier::Quick),
        configuration!(UNCLEAN, Tier::Quick),
    ]
}

pub fn mutations() -> Vec<Mutation> {
    vec![
        mutation!(OldConnectionEndsSession, SESSIONS),
        mutation!(HoleIsFinished, FAILOVER),
        mutation!(WindowFromMemory, LATEST),
        mutation!(AnybodyAcknowledges, LOCKS),
        mutation!(ExpiryIgnoresLimit, LOCKS),
        mutation!(StaleLock, LOCKS),
        mutation!(PoisonTakesNeighbours, RECORDS),
        mutation!(AbortedDelivered, TRANSACTIONS),
        mutation!(CompactedStaysAvailable, LOSSES),
        mutation!(LoadAnyEpoch, Survives, LATEST),
        mutation!(StartNotStored, LATEST),
        mutation!(NewPartitionAtLatest, NEW),
        mutation!(StoreAnyGrant, FAILOVER),
        mutation!(StoreAnyOrder, FAILOVER),
        mutation!(AnswerBeforeStore, FAILOVER),
        mutation!(ResetUnnoticed, FAILOVER),
        mutation!(ProgressOutlivesLog, UNCLEAN),
    ]
}
