//! The configurations of the model, and the known bugs that they must find.

use kraft_model::cleaner::CleaningPolicy;

use crate::{Configuration, Mutated, Mutation, Tier, configuration, mutation};

use super::action::{ALL_KEYS, Action};
use super::times::TIMES;
use super::written::Record::{self, Delete, Keyless, Put};
use super::written::Write::{
    self, Abort, Commit, Control, Fence, Idempotent, Plain, Transactional,
};

/// One configuration of the model.
#[derive(Clone, Debug)]
pub struct CleanerModel {
    pub name: &'static str,
    pub rules: Mutated,
    /// Its times are ticks.
    pub policy: CleaningPolicy,
    /// The first batches of the log.
    pub script: &'static [Write],
    /// What has happened to them when the search begins.
    pub prelude: &'static [Action],
    /// Any of these follow, until the log has `batches`.
    pub writes: &'static [Write],
    pub batches: usize,
    /// So many batches at the end are not on disk.
    pub unflushed: usize,
    pub ticks: i64,
    /// How far the clients' clocks are ahead.
    pub clients_ahead: i64,
    /// Whether the map of keys can be full, and a cleaning can be interrupted.
    pub has_partial_cleanings: bool,
    /// Whether the first producer can expire.
    pub expires: bool,
    /// The last one of several can lose its log.
    pub replicas: usize,
    /// Whether the second replica can become the leader.
    pub elects: bool,
    /// Whether the first replica's log is compacted as releases without C13 have stored it.
    pub has_older_leader: bool,
    /// Whether the last replica can become an older copy. Only these models note purge points.
    pub has_backups: bool,
}

const A: &[Record] = &[Put('a')];
const B: &[Record] = &[Put('b')];
const NO_A: &[Record] = &[Delete('a')];

const POLICY: CleaningPolicy = CleaningPolicy {
    min_dirty_ratio: 500_000,
    min_lag_ms: 0,
    max_lag_ms: 1,
    delete_retention_ms: 1,
};

/// Records without producers.
pub(super) const KEYS: CleanerModel = CleanerModel {
    name: "cleaner",
    rules: Mutated::SHIPPED,
    policy: POLICY,
    script: &[],
    prelude: &[],
    writes: &[Plain(A), Plain(NO_A), Plain(&[Put('b'), Put('a')]), Plain(&[Keyless]), Control],
    batches: 3,
    unflushed: 0,
    ticks: 2,
    clients_ahead: 9,
    has_partial_cleanings: true,
    expires: false,
    replicas: 1,
    elects: false,
    has_older_leader: false,
    has_backups: false,
};

/// `min.compaction.lag.ms`, and a batch that is not on disk.
const LAG: CleanerModel = CleanerModel {
    name: "cleaner-lag",
    policy: CleaningPolicy { min_lag_ms: 1, ..POLICY },
    writes: &[Plain(A), Plain(NO_A)],
    batches: 4,
    unflushed: 1,
    clients_ahead: 0,
    has_partial_cleanings: false,
    ..KEYS
};

/// The transactions of one producer, beside plain records.
pub(super) const TRANSACTIONS: CleanerModel = CleanerModel {
    name: "cleaner-transactions",
    writes: &[Transactional(0, A), Transactional(0, NO_A), Commit(0), Abort(0), Plain(A)],
    batches: 4,
    ticks: 1,
    expires: true,
    ..KEYS
};

/// The transactions of two producers overlap.
const OVERLAP: CleanerModel = CleanerModel {
    name: "cleaner-overlap",
    script: &[Transactional(0, A)],
    writes: &[Transactional(0, B), Transactional(1, A), Commit(0), Fence(0), Commit(1), Abort(1)],
    batches: 5,
    has_partial_cleanings: false,
    ..TRANSACTIONS
};

/// A producer has more batches than its state, and gets new epochs.
pub(super) const PRODUCERS: CleanerModel = CleanerModel {
    name: "cleaner-producers",
    script: &[Idempotent(0, A); 4],
    writes: &[Idempotent(0, &[Put('b'), Put('a')]), Fence(0), Plain(A)],
    batches: 7,
    has_partial_cleanings: false,
    ..TRANSACTIONS
};

/// A replica copies the log anew, from two leaders.
const REPLICAS: CleanerModel = CleanerModel {
    name: "cleaner-replicas",
    script: &[Plain(A), Plain(NO_A)],
    writes: &[],
    batches: 2,
    ticks: 1,
    has_partial_cleanings: false,
    replicas: 3,
    elects: true,
    ..KEYS
};

/// A replica copies a committed transaction anew, from one leader.
pub(super) const MARKERS: CleanerModel = CleanerModel {
    name: "cleaner-markers",
    script: &[Transactional(0, A), Commit(0), Plain(A)],
    batches: 3,
    expires: true,
    replicas: 2,
    elects: false,
    ..REPLICAS
};

/// The same with an aborted transaction.
pub(super) const ABORTS: CleanerModel = CleanerModel {
    name: "cleaner-aborts",
    script: &[Plain(A), Transactional(0, A), Abort(0)],
    ..MARKERS
};

/// A replica copies a committed transaction from two leaders.
const ANY_LEADERS: CleanerModel =
    CleanerModel { name: "cleaner-any-leaders", replicas: 3, elects: true, ..MARKERS };

/// Only the second leader has seen that the transaction's record is replaced.
pub(super) const LEADERS: CleanerModel = CleanerModel {
    name: "cleaner-leaders",
    prelude: &[Action::Expire, clean(0, 2), clean(2, 2), clean(1, 3), Action::Tick],
    ..ANY_LEADERS
};

pub(super) const fn clean(replica: usize, batches: usize) -> Action {
    Action::Clean { replica, batches, keys: ALL_KEYS, interrupted: None }
}

/// An earlier release has compacted the first leader's log, and the transaction's record is not replaced.
const OLDER: CleanerModel = CleanerModel {
    name: "cleaner-older",
    script: &[Transactional(0, A), Commit(0)],
    batches: 2,
    prelude: &[Action::Expire],
    has_older_leader: true,
    ..ANY_LEADERS
};

/// A replica goes back to before a key's deletion.
const BACKUP: CleanerModel = CleanerModel { name: "cleaner-backup", has_backups: true, ..REPLICAS };

/// A replica goes back to before a transaction's abort.
const BACKUP_ABORTS: CleanerModel =
    CleanerModel { name: "cleaner-backup-aborts", has_backups: true, ..ABORTS };

/// The configurations that must hold.
pub fn configurations() -> Vec<Configuration> {
    vec![
        configuration!(KEYS, Tier::Quick),
        configuration!(LAG, Tier::Quick),
        configuration!(TRANSACTIONS, Tier::Quick),
        configuration!(OVERLAP, Tier::Quick),
        configuration!(PRODUCERS, Tier::Quick),
        configuration!(REPLICAS, Tier::Quick),
        configuration!(MARKERS, Tier::Quick),
        configuration!(ABORTS, Tier::Quick),
        configuration!(LEADERS, Tier::Quick),
        configuration!(OLDER, Tier::Quick),
        configuration!(BACKUP, Tier::Full),
        configuration!(BACKUP_ABORTS, Tier::Quick),
        configuration!(TIMES, Tier::Quick),
        configuration!(ANY_LEADERS, Tier::Full),
    ]
}

/// Known bugs, each with a configuration that must find it.
pub fn mutations() -> Vec<Mutation> {
    vec![
        mutation!(TombstoneAtOnce, KEYS),
        mutation!(TombstoneByTime, REPLICAS),
        mutation!(ReportLogEnd, REPLICAS),
        mutation!(ReportOutlivesReplica, REPLICAS),
        mutation!(ReportOutlivesProcess, REPLICAS),
        mutation!(OldCopyContinues, BACKUP),
        mutation!(AbortedReplaces, TRANSACTIONS),
        mutation!(MarkerBeforeData, OLDER),
        mutation!(BatchNeedsMarker, LEADERS),
        mutation!(DropLastBatches, PRODUCERS),
    ]
}
