//! A node of the cluster: its disk, and its process while it runs.

use std::cell::RefCell;
use std::net::IpAddr;
use std::path::Path;
use std::rc::Rc;
use std::time::Duration;

use kraft_config::{FlushPolicy, NodeConfig};
use kraft_model::NodeId;
use kraft_node::supervisor::{NodeError, Threads, live};
use kraft_storage::descriptors::Descriptors;
use kraft_storage::{Checkpoint, fs};
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};

use crate::clock;
use crate::disk::{Disk, State};
use crate::judge::Judge;
use crate::network::Network;
use crate::process::Process;
use crate::shape::{HOME, LOG_DIRS, Shape, address, format_new_disk};

/// The time in which an operator repairs a disk.
const DISK_REPLACED: Duration = Duration::from_millis(500);

/// The limit of a process's file descriptors. It is low, so that small clusters can reach it.
pub(crate) const DESCRIPTORS: usize = 512;

/// How a node's process has ended.
type Ended = Rc<RefCell<Option<Result<(), NodeError>>>>;

pub(crate) struct Node {
    pub id: u8,
    pub address: IpAddr,
    /// By how much its wall clock is ahead.
    pub clock_error_ms: i64,
    /// Names the node in the log.
    span: tracing::Span,
    config: NodeConfig,
    judge: Rc<Judge>,
    /// While no process runs.
    disk: State,
    running: Option<Running>,
    /// When the next process starts.
    starts_at: Duration,
    /// Whether its disk has ever failed.
    pub had_faulty_disk: bool,
    /// Whether its disk was replaced.
    pub has_new_disk: bool,
    /// Whether its files were changed behind its back.
    is_damaged: bool,
}

struct Running {
    process: Process,
    /// Until it gets an order to stop.
    stop: Option<UnboundedSender<()>>,
    ended: Ended,
    /// It is paused until then.
    resumes_at: Duration,
    /// D4: it may go on without a log directory that has failed, so an operator restarts it then.
    restarts_at: Option<Duration>,
    /// The file of high watermarks that was last seen.
    checkpoint: Option<u64>,
}

/// L6: whether the next process on this disk may report that it has lost nothing.
fn has_lost_nothing(disk: &State) -> bool {
    Disk::insert(disk.clone());
    let mut dirs = LOG_DIRS.iter().map(Path::new).filter(|dir| fs::is_dir(dir));
    dirs.all(|dir| kraft_storage::has_lost_nothing(dir).unwrap_or(false))
}

fn is_disk_error(error: &NodeError) -> bool {
    matches!(error, NodeError::Fatal(reason) if reason.contains("accepts no more writes"))
}

impl Node {
    /// A node whose directory is formatted, and which starts at once.
    pub(crate) fn new(id: u8, shape: &Shape, judge: Rc<Judge>) -> Node {
        let (disk, address) = (Disk::insert(State::new()), address(id));
        shape.format(id).expect("the disk is empty");
        let (config, disk) = (shape.config(id), disk.state());
        let span = tracing::error_span!("node", id);
        Node {
            id,
            address,
            clock_error_ms: 0,
            span,
            config,
            judge,
            disk,
            running: None,
            starts_at: Duration::ZERO,
            had_faulty_disk: false,
            has_new_disk: false,
            is_damaged: false,
        }
    }

    /// Runs its process until the present time.
    ///
    /// # Errors
    /// If the process has ended for another reason than an order.
    pub(crate) fn run(&mut self, network: &Network) -> Result<(), NodeError> {
        let now = clock::elapsed();
        if self.running.is_none() && self.starts_at <= now {
            clock::with_error(self.clock_error_ms, || self.start(network));
        }
        let Some(running) = self.running.as_mut().filter(|running| running.resumes_at <= now)
        else {
            return Ok(());
        };
        self.span.in_scope(|| clock::with_error(self.clock_error_ms, || running.process.run()));
        let ended = running.ended.borrow_mut().take();
        let is_excused = running.process.device().has_failed();
        self.had_faulty_disk |= is_excused;
        if is_excused && self.config.directories().len() > 1 {
            self.judge.directory_failed(NodeId(self.id.into()));
            running.restarts_at.get_or_insert(now + DISK_REPLACED * 4);
        }
        if ended.is_none() && running.restarts_at.is_some_and(|at| at <= now) {
            self.kill(network, now);
        } else if let Some(result) = ended {
            let has_order = running.stop.is_none();
            self.end(network);
            match result {
                Ok(()) if !has_order => {
                    return Err(NodeError::Fatal("it has stopped without an order".to_owned()));
                }
                Err(error) if is_excused || self.is_damaged && is_disk_error(&error) => {
                    tracing::info!(node = self.id, %error, "has ended, because its disk has failed");
                    self.starts_at = now + DISK_REPLACED;
                }
                result => result?,
            }
        }
        Ok(())
    }

    fn start(&mut self, network: &Network) {
        tracing::info!(node = self.id, "starts");
        network.wake(self.address);
        let (stop, stops) = unbounded_channel();
        let ended = Ended::default();
        let (config, result) = (self.config.clone(), Rc::clone(&ended));
        let main = async move {
            let (descriptors, threads) = (Descriptors::of(DESCRIPTORS), Threads::default());
            let end = live(config, descriptors, threads, Box::new(|| ()), stops).await;
            *result.borrow_mut() = Some(end);
        };
        let workers = if self.config.roles.broker { self.config.worker_threads } else { 0 };
        let process = Process::start(network, self.address, self.disk.clone(), workers, main);
        let process = process.expect("a runtime can be built");
        let (stop, resumes_at) = (Some(stop), Duration::ZERO);
        self.running =
            Some(Running { process, stop, ended, resumes_at, restarts_at: None, checkpoint: None });
    }

    fn end(&mut self, network: &Network) {
        if let Some(running) = self.running.take() {
            network.close(self.address);
            self.judge.ended(NodeId(self.id.into()));
            let device = running.process.device();
            let (has_failed, has_lost_data) = (device.has_failed(), device.has_lost_data());
            let before = std::mem::replace(&mut self.disk, running.process.kill());
            if has_lost_data {
                self.judge.lost_disk(NodeId(self.id.into()));
                self.lose_records();
            } else if has_failed {
                self.judge.interrupted(NodeId(self.id.into()));
            }
            // Without a registration since the last boot, a process cannot know that nothing is lost.
            let reports_loss = !has_lost_nothing(&self.disk);
            if reports_loss || has_failed {
                self.judge.may_report_loss(NodeId(self.id.into()));
            }
            if has_lost_data || has_lost_nothing(&before) && !self.is_damaged {
                self.judge.would_report(NodeId(self.id.into()), reports_loss, has_lost_data);
            }
        }
    }

    pub(crate) fn is_running(&self) -> bool {
        self.running.is_some()
    }

    /// kill -9.
    pub(crate) fn kill(&mut self, network: &Network, starts_at: Duration) {
        tracing::info!(node = self.id, "is killed");
        self.end(network);
        self.starts_at = starts_at;
    }

    /// The computer loses its power, and what was not synced. `pick` chooses what that is.
    pub(crate) fn lose_power(
        &mut self,
        network: &Network,
        starts_at: Duration,
        pick: &mut dyn FnMut(usize) -> usize,
    ) {
        tracing::info!(node = self.id, "loses power");
        network.silence(self.address);
        self.end(network);
        let flushes = self.config.roles.broker && self.config.flush == FlushPolicy::BeforeAck;
        let is_harmless = flushes && !self.is_damaged && has_lost_nothing(&self.disk);
        self.disk = self.disk.after_power_failure(pick);
        if is_harmless {
            self.judge.lost_power(NodeId(self.id.into()), !has_lost_nothing(&self.disk));
        } else {
            self.lose_records();
        }
        self.starts_at = starts_at;
    }

    /// The disk alone loses its power, and is attached again. A broker that flushes before it acknowledges loses no record by
    /// that. But unless its journal shows what has happened, it takes the other missing writes for damage.
    pub(crate) fn lose_cache(
        &mut self,
        network: &Network,
        starts_at: Duration,
        pick: &mut dyn FnMut(usize) -> usize,
    ) {
        tracing::info!(node = self.id, "loses the cache of its disk");
        self.kill(network, starts_at);
        self.disk = self.disk.after_lost_cache(pick);
        self.is_damaged = true;
        self.had_faulty_disk = true;
        self.judge.may_report_loss(NodeId(self.id.into()));
    }

    /// The process is killed, and the next one has an empty disk.
    pub(crate) fn replace_disk(&mut self, network: &Network, starts_at: Duration) {
        self.kill(network, starts_at);
        let disk = Disk::insert(State::new());
        format_new_disk(&self.config).expect("the disk is empty");
        (self.disk, self.has_new_disk) = (disk.state(), true);
        self.judge.lost_disk(NodeId(self.id.into()));
        self.lose_records();
    }

    /// Controllers flush their log before anything depends on it.
    fn lose_records(&self) {
        if self.config.roles.broker {
            self.judge.lost_records(NodeId(self.id.into()));
        }
    }

    /// The disk has room for this many more files and writes.
    pub(crate) fn fill_disk(&self, room: usize) {
        if let Some(running) = &self.running {
            tracing::info!(node = self.id, room, "the disk will soon be full");
            running.process.device().set_room(room);
        }
    }

    /// An fsync fails after this many. Returns false if no process runs.
    pub(crate) fn fail_sync_after(&self, good: usize) -> bool {
        if let Some(running) = &self.running {
            tracing::info!(node = self.id, good, "the disk will soon fail");
            running.process.device().fail_sync_after(good);
        }
        self.running.is_some()
    }

    /// The disk has no more faults.
    pub(crate) fn repair_disk(&self) {
        if let Some(running) = &self.running {
            running.process.device().set_room(usize::MAX);
            running.process.device().fail_sync_after(usize::MAX);
        }
    }

    /// Whether the process is about to end because its disk has failed.
    pub(crate) fn has_failed(&self) -> bool {
        self.running.as_ref().is_some_and(|running| running.process.device().has_failed())
    }

    /// Whether its disk has failed, or soon will.
    pub(crate) fn has_bad_disk(&self) -> bool {
        let is_bad = |device: &Disk| device.has_failed() || device.will_fail();
        self.running.as_ref().is_some_and(|running| is_bad(running.process.device()))
    }

    /// The process is killed, and all files of a partition get lost, with or without their directory. `pick` chooses. Returns false if
    /// there is none. Without a checkpoint that names it, no node can know that there was a log.
    pub(crate) fn lose_log(
        &mut self,
        network: &Network,
        starts_at: Duration,
        mut pick: impl FnMut(usize) -> usize,
    ) -> std::io::Result<bool> {
        self.kill(network, starts_at);
        let disk = Disk::insert(self.disk.clone());
        let dirs = self.config.directories();
        let dir = &dirs[pick(dirs.len())];
        let mut logs = fs::list(dir)?;
        let known = Checkpoint::HighWatermark.read(dir).unwrap_or_default();
        let is_known =
            |path: &Path| known.keys().any(|(topic, at)| path.ends_with(format!("{topic}-{at}")));
        logs.retain(|path| is_known(path));
        if !logs.is_empty() {
            let log = &logs[pick(logs.len())];
            tracing::info!(node = self.id, log = %log.display(), "is lost");
            fs::remove_dir_all(log)?;
            if pick(2) == 0 {
                fs::create_dir_all(log)?;
            }
            self.lose_records();
            self.judge.lost_flushed_records(NodeId(self.id.into()));
            self.disk = disk.state();
        }
        Ok(!logs.is_empty())
    }

    /// Changes its files, whether a process runs or not.
    pub(crate) fn damage(&mut self, change: impl FnOnce(&mut State)) {
        let mut disk = self.disk();
        change(&mut disk);
        match &self.running {
            Some(running) => running.process.device().set_state(disk),
            None => self.disk = disk,
        }
        self.is_damaged = true;
        self.judge.may_report_loss(NodeId(self.id.into()));
        self.judge.lost_flushed_records(NodeId(self.id.into()));
    }

    /// The process gets an order to stop, once.
    pub(crate) fn stop(&mut self, starts_at: Duration) {
        let stop = self.running.as_mut().and_then(|running| running.stop.take());
        if let Some(stop) = stop {
            tracing::info!(node = self.id, "gets an order to stop");
            // The process may have ended already.
            let _ = stop.send(());
            self.starts_at = starts_at;
        }
    }

    /// kill -STOP, and later kill -CONT.
    pub(crate) fn pause(&mut self, resumes_at: Duration) {
        if let Some(running) = &mut self.running {
            tracing::info!(node = self.id, ?resumes_at, "is paused");
            running.resumes_at = resumes_at;
            self.judge.paused(NodeId(self.id.into()), resumes_at);
        }
    }

    /// Whether the high watermarks were written again since the last call.
    pub(crate) fn has_new_checkpoint(&mut self) -> bool {
        let Some(running) = &mut self.running else { return false };
        let path = Path::new(HOME).join(Checkpoint::HighWatermark.file_name());
        let inode = running.process.device().inode(&path);
        std::mem::replace(&mut running.checkpoint, inode) != inode
    }

    pub(crate) fn open_files(&self) -> usize {
        self.running.as_ref().map_or(0, |running| running.process.device().open_files())
    }

    pub(crate) fn config(&self) -> &NodeConfig {
        &self.config
    }

    /// The disk, as another process sees it.
    pub(crate) fn disk(&self) -> State {
        self.running.as_ref().map_or_else(|| self.disk.clone(), |running| running.process.disk())
    }
}
