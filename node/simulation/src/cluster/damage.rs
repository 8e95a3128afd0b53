//! One broker's disk says something plausible and wrong. It is the same broker for a whole run: the promise is about one
//! bad replica.

use std::path::{Path, PathBuf};
use std::time::Duration;

use kraft_model::NodeId;

use super::{CLIENTS, Cluster, Failure};
use crate::disk::{Harm, State};
use crate::faults::Fault;
use crate::setup::Setup;
use crate::shape::{HOME, LOG_DIRS, address};
use crate::workload::{PARTITIONS, TOPIC};
use crate::{clock, replicas};

/// The topics that have three replicas all the time.
const TOPICS: [&str; 5] = [TOPIC, "diary", COPIES, "__consumer_offsets", "__transaction_state"];

/// It has aborted transactions.
const COPIES: &str = "copies";

/// The faults that lose unflushed records.
const LOSSY: [Fault; 6] = [
    Fault::PowerLoss,
    Fault::PowerLossAfterRegistration,
    Fault::PowerLossAfterTruncation,
    Fault::Blackout,
    Fault::LostCache,
    Fault::BadDisk,
];

const DAMAGE_ROUNDS: usize = 6;

/// The files whose damage a partition must survive. Those of a deleted log or of an operation in progress are not.
fn is_target(path: &Path) -> bool {
    let name = |path: &Path| path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    match path.parent() {
        Some(dir) if is_log_dir(dir) => name(path).ends_with("checkpoint"),
        Some(dir) => is_log(dir) && !name(path).ends_with(".cut"),
        None => false,
    }
}

fn is_log_dir(dir: &Path) -> bool {
    LOG_DIRS.iter().any(|it| dir == Path::new(it))
}

fn is_log(dir: &Path) -> bool {
    let name = dir.file_name().filter(|_| dir.parent().is_some_and(is_log_dir));
    let name = name.and_then(|name| name.to_str()).unwrap_or_default();
    name.rsplit_once('-')
        .is_some_and(|(topic, at)| TOPICS.contains(&topic) && at.parse::<u8>().is_ok())
}

/// The bad broker, and what was done to it.
#[derive(Default)]
pub(super) struct BadDisk {
    /// An earlier state of its disk.
    older: Option<State>,
    /// The logs with a damaged file. A second one is not damaged before a repair: it may be the copy of the first.
    damaged: Vec<PathBuf>,
}

impl Cluster {
    pub(super) fn bad_broker(&self) -> usize {
        usize::from(*self.shape.brokers.end() - 1)
    }

    /// Damage needs replicas that are all in sync, which is rare among other faults. So it also gets a time of its own.
    pub(super) fn try_damage(&mut self, setup: &Setup) -> Result<(), Failure> {
        if !self.shape.has_bad_disk {
            return Ok(());
        }
        let first = if self.random.u8(..3) == 0 { Fault::LostLog } else { Fault::Rollback };
        for round in 0..DAMAGE_ROUNDS {
            self.wait_for_replicas(Duration::from_secs(60))?;
            if round == 0 && setup.has(first.name()) && self.harm_last_broker(first)? {
                self.count_if(true, first);
            } else if setup.has(Fault::DamagedFile.name()) && self.damage_file() {
                self.count_if(true, Fault::DamagedFile);
            }
            self.run_for(Duration::from_millis(200))?;
        }
        Ok(())
    }

    /// Returns false if that is impossible now.
    pub(super) fn damage_file(&mut self) -> bool {
        let (at, back) = (self.bad_broker(), self.later());
        if !self.may_damage() {
            return false;
        }
        let disk = self.nodes[at].disk();
        let older = self.bad_disk.older.replace(disk.clone());
        let mut paths = disk.paths();
        paths.retain(|path| {
            is_target(path)
                && disk.find(path).is_ok_and(|inode| !disk.is_dir(inode))
                && !self.bad_disk.damaged.iter().any(|dir| path.parent() == Some(dir))
        });
        // There are many segments, and few files of the other kinds.
        let is_of = |path: &PathBuf, kind: &str| path.to_string_lossy().ends_with(kind);
        let kinds = KINDS.into_iter().filter(|kind| paths.iter().any(|path| is_of(path, kind)));
        let Some(kind) = self.random.choice(kinds.collect::<Vec<_>>()) else { return false };
        paths.retain(|path| is_of(path, kind));
        let Some(path) = self.random.choice(paths) else { return false };
        let harm = match (self.random.u8(..6), older) {
            (0, _) => Harm::Zeroed,
            (1, _) => Harm::Cut(self.random.usize(..)),
            (2, _) => Harm::Removed,
            (3, Some(older)) => Harm::Older(Box::new(older)),
            _ => Harm::Bit(self.random.usize(..)),
        };
        if self.random.bool() {
            self.nodes[at].kill(&self.network, back);
        }
        let is_later = |other: &PathBuf| {
            other.parent() == path.parent() && *other > path && is_of(other, ".log")
        };
        if kind == ".log" && !matches!(harm, Harm::Bit(_)) && !disk.paths().iter().any(is_later) {
            self.judge.shortened(NodeId(at as i32 + 1));
        }
        tracing::info!(node = at + 1, path = %path.display(), %harm, "is damaged");
        self.nodes[at].damage(|disk| disk.harm(&path, &harm));
        self.bad_disk.damaged.extend(path.parent().map(Path::to_owned));
        self.has_lost_log = true;
        true
    }

    fn may_damage(&self) -> bool {
        // Otherwise the other replicas could lose their unflushed copies before the repair.
        let keeps_copies = self.shape.flushes || !LOSSY.iter().any(|it| self.faults.has(*it));
        self.shape.has_bad_disk && keeps_copies && self.judge.is_whole() && !self.expects_loss()
    }

    /// All brokers stop, the bad one last. Its logs become an older copy, or one of them is lost, and it starts first.
    pub(super) fn harm_last_broker(&mut self, fault: Fault) -> Result<bool, Failure> {
        let at = self.bad_broker();
        let older = self.nodes[at].disk();
        self.run_for(Duration::from_millis(self.faults.pause))?;
        // The controllers must go on without the brokers.
        let is_alone = !self.shape.controllers.contains(self.shape.brokers.end());
        if !is_alone || !self.may_damage() || !self.bad_disk.damaged.is_empty() {
            return Ok(false);
        }
        self.network.heal();
        // A fetch brings one segment. With small ones, a follower with a slow disk may never catch up with the writers.
        self.network.end_slow_disks();
        self.plans.clear();
        let faults = self.faults.clone();
        self.faults.end();
        let brokers: Vec<_> = self.shape.brokers.clone().map(|id| usize::from(id - 1)).collect();
        for &broker in &brokers {
            self.nodes[broker].kill(&self.network, Duration::MAX);
            self.wait_until("a killed broker is fenced", Duration::from_secs(30), |cluster| {
                cluster
                    .judge
                    .is_active(NodeId(broker as i32 + 1))
                    .then(|| format!("node {}", broker + 1))
            })?;
        }
        (self.has_lost_log, self.bad_disk.damaged) = (true, vec![HOME.into()]);
        // A reassignment may have begun meanwhile. An older copy and a new replica could commit other records (D3).
        let ids = [at + 1, at].map(|id| NodeId(id as i32));
        match fault {
            Fault::Rollback if self.judge.is_eligible_with(ids[0], ids[1]) => {
                self.start_rolled_back(at, &older)?
            }
            _ => self.start_without_one_log(at)?,
        }
        // The second last one has all records. The first one and an older copy could commit others without it (D3).
        for &broker in brokers.iter().rev().skip(1) {
            self.nodes[broker].kill(&self.network, clock::elapsed());
            self.wait_until("a broker returns", Duration::from_secs(30), |cluster| {
                let is_active = cluster.judge.is_active(NodeId(broker as i32 + 1));
                (!is_active).then(|| format!("node {}", broker + 1))
            })?;
            self.run_for(Duration::from_secs(1))?;
        }
        self.wait_until(
            "the replicas recover from the disk of the last broker",
            Duration::from_secs(60),
            |cluster| (!cluster.judge.is_whole()).then(|| "some are not in sync".to_owned()),
        )?;
        self.judge.rolled_back(NodeId(at as i32 + 1), false);
        self.network.heal();
        self.faults = faults;
        Ok(true)
    }

    /// It is elected from the ELR, and has only old records until the others return. Meanwhile clients reach no broker:
    /// they would read these records, or give them a second replica.
    fn start_rolled_back(&mut self, at: usize, older: &State) -> Result<(), Failure> {
        tracing::info!(node = at + 1, "is rolled back");
        self.nodes[at].damage(|disk| {
            disk.roll_back(older, |path| {
                !path.starts_with(METADATA) && !path.ends_with(".kraft_session")
            })
        });
        self.judge.rolled_back(NodeId(at as i32 + 1), true);
        self.shape.brokers.clone().for_each(|id| self.network.cut(address(CLIENTS), address(id)));
        self.nodes[at].kill(&self.network, clock::elapsed());
        self.run_for(Duration::from_secs(3))
    }

    /// D1: it leads the other partitions.
    fn start_without_one_log(&mut self, at: usize) -> Result<(), Failure> {
        let (me, lost) = (NodeId(at as i32 + 1), self.random.i32(0..PARTITIONS));
        tracing::info!(node = at + 1, partition = lost, "loses a log");
        let partition = |cluster: &Cluster, index| cluster.judge.partition(TOPIC, index);
        let may_lead = |index: &i32| partition(self, *index).is_some_and(|it| it.elr.contains(&me));
        let others: Vec<_> = (0..PARTITIONS).filter(|it| *it != lost).filter(may_lead).collect();
        self.nodes[at].damage(|disk| {
            let logs = LOG_DIRS.map(|dir| Path::new(dir).join(format!("{TOPIC}-{lost}")));
            logs.iter().for_each(|log| disk.remove_all(log));
        });
        self.judge.lost_records(me);
        self.nodes[at].kill(&self.network, clock::elapsed());
        self.wait_until("a loss counts only for its partition", Duration::from_secs(30), |it| {
            let waits = |index: &&i32| partition(it, **index).is_some_and(|it| it.leader.is_none());
            others.iter().find(waits).map(|index| format!("partition {index} has no leader"))
        })
    }

    /// When the faults end, every replica becomes whole without a command.
    pub(super) fn wait_for_repairs(&mut self) -> Result<(), Failure> {
        let at = self.bad_broker();
        self.wait_until("damaged logs are repaired", Duration::from_secs(40), |cluster| {
            let disk = cluster.nodes[at].disk();
            let mut logs = cluster.bad_disk.damaged.iter().filter(|dir| is_log(dir));
            logs.find_map(|dir| {
                let name = dir.file_name()?.to_str()?;
                let is_hole = |path: &PathBuf| {
                    path.starts_with(dir) && path.extension().is_some_and(|it| it == "hole")
                };
                let hole =
                    disk.paths().into_iter().find(is_hole).map(|it| it.display().to_string());
                let is_exact = name.starts_with(TOPIC);
                hole.or_else(|| match is_exact {
                    true => replicas::compare(&cluster.broker_disks(), name).err(),
                    false if name.starts_with(COPIES) => {
                        let aborted = || replicas::compare_aborted(&cluster.broker_disks(), name);
                        replicas::batches(&disk, name).and_then(|_| aborted()).err()
                    }
                    false => replicas::batches(&disk, name).err(),
                })
            })
        })
    }
}

const METADATA: &str = "/data/__cluster_metadata-0";

const KINDS: [&str; 12] = [
    ".log",
    ".log",
    ".log",
    ".log",
    "index",
    ".txnindex",
    "checksums",
    ".snapshot",
    "checkpoint",
    "checkpoint",
    ".metadata",
    ".start",
];
