//! The shell of the [`Monitor`]: counts its ticks, sends its pulses, and probes the disks for it.

use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use actix::Recipient;
use kraft_base::disk_jobs::DiskJobs;
use kraft_base::mailbox::post_or_drop;
use kraft_base::timers::SUSPENSION;
use kraft_config::NodeConfig;
use kraft_controller::quorum::Input;
use kraft_model::metadata::{FormatLevel, Image, Suspects};
use kraft_model::monitor::{DiskWaits, Monitor, Outcome, Pulse, Surroundings, TICK_MS, Ticks};
use kraft_model::{Incarnation, NodeId, Shipped};
use kraft_peer::{Links, Message};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};
use tracing::{debug, info, warn};

use super::redirect::Redirect;

const TICK: Duration = Duration::from_millis(TICK_MS);

/// A sync that lasts for two seconds is logged.
const LONG_SYNC: Ticks = 8;

/// With one of these in any node's file, failures are found only by these timeouts.
const OWN_TIMEOUTS: [&str; 2] = ["broker.session.timeout.ms", "replica.lag.time.max.ms"];

/// The threads of the links pass pulses to the monitor themselves, so that they need not wake the main thread.
#[derive(Clone)]
pub(crate) struct SharedMonitor(Arc<Mutex<Monitor<Shipped>>>);

impl SharedMonitor {
    pub(crate) fn new(config: &NodeConfig) -> SharedMonitor {
        let has_own_timeouts = OWN_TIMEOUTS.iter().any(|key| config.given_text(key).is_some());
        SharedMonitor(Arc::new(Mutex::new(Monitor::new(Shipped, config.node_id, has_own_timeouts))))
    }

    /// As with heartbeats, a broker that the controller cannot dial needs no proof. But a stranger must not send clients away.
    pub(crate) fn receive(&self, from: NodeId, is_proved: bool, pulse: Pulse) {
        let set_aside_at = pulse.set_aside_at.filter(|_| is_proved);
        self.lock().receive(from, Pulse { set_aside_at, ..pulse });
    }

    pub(crate) fn process_ended(&self, node: NodeId, incarnation: Incarnation) {
        self.lock().process_ended(node, incarnation);
    }

    fn lock(&self) -> MutexGuard<'_, Monitor<Shipped>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

pub(crate) struct Pulses {
    pub config: Arc<NodeConfig>,
    pub monitor: SharedMonitor,
    pub links: Links,
    pub quorum: Recipient<Input>,
    pub committed: watch::Receiver<Arc<Image>>,
    pub controller: watch::Receiver<Option<NodeId>>,
    pub disks: Disks,
    pub redirect: Redirect,
}

impl Pulses {
    pub(crate) async fn run(mut self) {
        let mut suspects = Suspects::new();
        let mut was_controller_overdue = false;
        loop {
            let last_tick = Instant::now();
            sleep(TICK).await;
            let image = Arc::clone(&self.committed.borrow());
            if image.format_level() < FormatLevel::PULSES {
                continue;
            }
            let outcome = self.tick(&image, last_tick.elapsed() >= TICK + SUSPENSION);
            if outcome.is_controller_overdue && !was_controller_overdue {
                post_or_drop(&self.quorum, Input::LeaderOverdue);
            }
            was_controller_overdue = outcome.is_controller_overdue;
            self.carry_out(&image, outcome);
            let before = std::mem::replace(&mut suspects, image.suspects());
            log_changes(&before, &suspects);
        }
    }

    fn tick(&mut self, image: &Image, was_suspended: bool) -> Outcome {
        let surroundings = Surroundings {
            image,
            served_end: self.redirect.served_end(),
            controller: *self.controller.borrow(),
            disk: self.disks.tick(),
            was_suspended,
        };
        self.monitor.lock().tick(&surroundings)
    }

    fn carry_out(&mut self, image: &Image, outcome: Outcome) {
        for (peer, pulse) in outcome.pulses {
            if self.links.send_aside(peer, Message::Pulse(pulse)).is_err() {
                self.connect(image, peer);
            }
        }
        if outcome.wants_probe {
            self.disks.probe();
        }
        for notice in outcome.notices {
            // The next tick repeats it.
            post_or_drop(&self.quorum, Input::Diagnosed(notice));
        }
        self.redirect.follow(outcome.is_replaced);
    }

    /// Brokers that share no partition have no link yet. Those with controllers are the quorum's.
    fn connect(&self, image: &Image, peer: NodeId) {
        let is_between_brokers =
            self.config.roles.broker && !self.links.controllers().contains_key(&peer);
        let endpoint = image.endpoint(peer, &self.config.inter_broker_listener);
        if let Some(endpoint) = endpoint.filter(|_| is_between_brokers) {
            self.links.ensure(peer, (endpoint.host.clone(), endpoint.port));
        }
    }
}

fn log_changes(before: &Suspects, after: &Suspects) {
    for (broker, ailment) in after.iter().filter(|(broker, _)| !before.contains_key(broker)) {
        warn!(%broker, "a broker is suspected, and leaves the partitions that work without it: {ailment}");
    }
    for broker in before.keys().filter(|broker| !after.contains_key(broker)) {
        info!(%broker, "a suspected broker works again");
    }
}

/// The directories of this node.
pub(crate) struct Disks {
    directories: Vec<PathBuf>,
    jobs: DiskJobs,
    probe: Option<Probe>,
}

struct Probe {
    thread: JoinHandle<()>,
    /// It has begun at the last tick.
    is_new: bool,
}

impl Disks {
    pub(crate) fn new(directories: Vec<PathBuf>, jobs: DiskJobs) -> Disks {
        Disks { directories, jobs, probe: None }
    }

    fn tick(&mut self) -> DiskWaits {
        let ended = self.probe.take_if(|probe| probe.thread.is_finished());
        if let Some(running) = &mut self.probe {
            running.is_new = false;
        }
        let longest = self.jobs.tick();
        if longest == LONG_SYNC {
            warn!(
                "a sync has not ended after two seconds: a disk of this node hangs or is overloaded"
            );
        }
        DiskWaits {
            longest,
            has_long_turn: self.jobs.has_long_turn(),
            has_quick_probe: ended.is_some_and(|probe| probe.is_new),
        }
    }

    fn probe(&mut self) {
        if self.probe.is_some() {
            return;
        }
        let (directories, job) = (self.directories.clone(), self.jobs.begin());
        let thread = kraft_platform::spawn_blocking(move || {
            for directory in directories {
                // A disk that fails at once holds nobody up. The next write of a log reports it (D4).
                if let Err(error) = kraft_storage::probe_disk(&directory) {
                    debug!(directory = %directory.display(), %error, "a probe of the disk has failed");
                }
            }
            drop(job);
        });
        self.probe = Some(Probe { thread, is_new: true });
    }
}
