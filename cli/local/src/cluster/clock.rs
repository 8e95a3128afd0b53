//! `kraft clock advance` and `kraft topics compact`, as maintenance requests to the nodes (W3).

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::path::Path;
use std::time::{Duration, Instant};

use kraft_base::faults::{Compacted, Done, MaintenanceRequest, Orders};
use kraft_formats::moment::now_ms;
use kraft_model::collect::CollectByInsert;
use kraft_output::{Context, Failure, list, notice};

use super::faults::{electable, order};
use super::layout::Cluster;
use super::process::Stat;
use super::spawn::faults_dir;
use super::state::{NodeState, SupervisorState};

const POLL: Duration = Duration::from_millis(1);
const ELECTION_POLL: Duration = Duration::from_millis(20);
/// An election takes less, so after this time the user is told what the command waits for.
const QUIET: Duration = Duration::from_secs(2);

/// One command at a time orders maintenance.
struct Maintenance<'a> {
    dir: &'a Path,
    cluster: &'a Cluster,
    failed: String,
    deadline: Instant,
    /// The nodes for which nobody waits.
    away: BTreeSet<i32>,
    _lock: File,
}

/// Returns all time that the cluster has skipped, in milliseconds.
///
/// What would have happened early in that time comes before the skip, because other periods begin with it: a group
/// becomes empty, a tombstone is first compacted.
pub fn advance(dir: &Path, cluster: &Cluster, by_ms: u64, limit: Duration) -> Result<i64, Failure> {
    let mut maintenance = Maintenance::begin(dir, cluster, "cannot advance the clock", limit)?;
    maintenance.brokers(by_ms)?;
    let done = maintenance.run(MaintenanceRequest::Logs, "retention and compaction")?;
    let ends = done.into_iter().flat_map(|done| done.ends).collect();
    maintenance.run(MaintenanceRequest::Members { by_ms }, "the sessions of members")?;
    let mut total = 0;
    order(dir, cluster, |orders| {
        orders.skip(now_ms() as i64, by_ms as i64, ends);
        total = orders.skips.total_ms();
    })?;
    let skipped = Instant::now();
    "the clock is advanced, but not all that became due is done"
        .clone_into(&mut maintenance.failed);
    maintenance.run(MaintenanceRequest::Transactions, "the timeouts of transactions")?;
    maintenance.run(MaintenanceRequest::Offsets, "the expiry of offsets")?;
    maintenance.run(MaintenanceRequest::Logs, "retention and compaction")?;
    // The times of files lag by up to a tick of the kernel, and the next record's must be after the skip.
    std::thread::sleep(Duration::from_millis(12).saturating_sub(skipped.elapsed()));
    Ok(total)
}

/// Skips time only for the sessions of members that have gone. `are_frozen`: so have all whose connections are open.
pub fn end_sessions(
    dir: &Path,
    cluster: &Cluster,
    by_ms: u64,
    are_frozen: bool,
    limit: Duration,
) -> Result<(), Failure> {
    let request = match are_frozen {
        true => MaintenanceRequest::SilentMembers { by_ms },
        false => MaintenanceRequest::Members { by_ms },
    };
    let maintenance =
        Maintenance::begin(dir, cluster, "cannot end the sessions of members", limit)?;
    maintenance.run(request, "the sessions of members").map(drop)
}

/// Returns the partitions that have a leader.
pub fn compact(
    dir: &Path,
    cluster: &Cluster,
    topic: &str,
    limit: Duration,
) -> Result<Vec<Compacted>, Failure> {
    let mut maintenance =
        Maintenance::begin(dir, cluster, &format!("cannot compact '{topic}'"), limit)?;
    maintenance.brokers(0)?;
    let done = maintenance.run(MaintenanceRequest::Compact(topic.to_owned()), "the compaction")?;
    Ok(done
        .into_iter()
        .flat_map(|it| it.compacted)
        .collect_by_insert::<BTreeSet<_>>()
        .into_iter()
        .collect())
}

impl<'a> Maintenance<'a> {
    fn begin(
        dir: &'a Path,
        cluster: &'a Cluster,
        failed: &str,
        limit: Duration,
    ) -> Result<Maintenance<'a>, Failure> {
        let lock = fs::create_dir_all(faults_dir(dir))
            .and_then(|()| File::create(faults_dir(dir).join("chores.lock")));
        let _lock = lock.and_then(|file| file.lock().map(|()| file)).doing(|| failed.to_owned())?;
        Ok(Maintenance {
            dir,
            cluster,
            failed: failed.to_owned(),
            deadline: Instant::now() + limit,
            away: BTreeSet::new(),
            _lock,
        })
    }

    /// The nodes that are known to be down or paused.
    fn silent(&self) -> Result<BTreeSet<i32>, Failure> {
        let state = SupervisorState::load(self.dir)?;
        let stat = |id| state.node(id).and_then(NodeState::running)?.stat();
        Ok(self
            .cluster
            .nodes
            .iter()
            .map(|node| node.id)
            .filter(|id| matches!(stat(*id), None | Some(Stat::Paused)))
            .collect_by_insert())
    }

    /// Waits for a controller that can commit. It fences the brokers whose sessions end, and the others learn that.
    fn brokers(&mut self, by_ms: u64) -> Result<(), Failure> {
        let voters: Vec<_> = self
            .cluster
            .nodes
            .iter()
            .filter(|it| it.controller_port.is_some())
            .map(|it| it.id)
            .collect();
        let mut quiet_since = Some(Instant::now());
        loop {
            let (silent, orders) = (
                self.silent()?,
                Orders::load(&faults_dir(self.dir)).doing(|| self.failed.clone())?,
            );
            let running = Vec::from_iter(voters.iter().copied().filter(|id| !silent.contains(id)));
            let controllers = electable(&orders, &running, voters.len());
            let done = match controllers.is_empty() {
                true => Vec::new(),
                false => self.run(
                    MaintenanceRequest::Brokers { by_ms, silent, controllers },
                    "the sessions of brokers",
                )?,
            };
            if let Some((end, unheard)) = done.into_iter().filter_map(|it| it.controller).max() {
                self.away = unheard;
                return self
                    .run(MaintenanceRequest::Replay(end), "the replay of the metadata")
                    .map(drop);
            }
            if quiet_since.take_if(|since| since.elapsed() >= QUIET).is_some() {
                notice(&format!(
                    "waiting for an active controller: {} of {} run, and most must reach each other ('kraft status')",
                    running.len(),
                    voters.len()
                ));
            }
            std::thread::sleep(ELECTION_POLL);
            if Instant::now() >= self.deadline {
                break;
            }
        }
        Err(Failure::new(&self.failed)
            .because("there is no active controller")
            .next("see 'kraft status'; most controllers must run, and reach each other"))
    }

    fn run(&self, request: MaintenanceRequest, what: &str) -> Result<Vec<Done>, Failure> {
        let mut number = 0;
        order(self.dir, self.cluster, |orders| {
            (number, orders.chore) = (orders.generation, Some((orders.generation, request)))
        })?;
        let mut awaited: Vec<_> = self
            .cluster
            .nodes
            .iter()
            .map(|node| node.id)
            .filter(|id| !self.away.contains(id))
            .collect();
        let mut results = Vec::new();
        loop {
            let silent = self.silent()?;
            awaited.retain(|id| {
                Done::load(&faults_dir(self.dir), *id, number)
                    .map(|done| results.push(done))
                    .is_none()
                    && !silent.contains(id)
            });
            if awaited.is_empty() {
                return Ok(results);
            }
            if Instant::now() >= self.deadline {
                let why = format!("these nodes are still at {what}: {}", list(&awaited));
                return Err(Failure::new(&self.failed).because(why).next("see 'kraft health' for partitions that cannot be written, or raise --timeout-ms"));
            }
            std::thread::sleep(POLL);
        }
    }
}

impl Drop for Maintenance<'_> {
    /// Otherwise a node would serve the last request again after a restart, which is only needless work.
    fn drop(&mut self) {
        let _ = order(self.dir, self.cluster, |orders| orders.chore = None);
    }
}
