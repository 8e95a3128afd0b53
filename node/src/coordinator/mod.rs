//! Coordinators over the partitions of an internal topic, such as `__consumer_offsets`.
//!
//! ```text
//!   request ──▶ Coordinators::ask ──▶ the worker of the partition ──▶ Runner ──▶ kraft_model::shell::coordinator
//!                                          ▲ leaderships, commits                    │ reads, appends, timers
//!                                          └──────────────── shards ◀────────────────┘
//! ```
//!
//! A partition's coordinator runs on the thread of its shard. A new kind of coordinator is an
//! implementation of [`Kind`].

mod brokers;
mod groups;
mod hanging;
mod kind;
mod log;
mod markers;
mod platform;
mod runner;
mod timers;
mod transaction_kind;
mod transactions;

pub use groups::GroupCoordinators;
pub use kind::Kind;
pub use transactions::TransactionCoordinators;

use std::sync::Arc;

use actix::ArbiterHandle;
use kraft_model::coordinator::Service;
use kraft_model::metadata::Image;
use kraft_model::shell::coordinator::Answer;
use kraft_model::{ErrorCode, TopicPartition};
use tokio::sync::{mpsc, oneshot, watch};

use crate::actor::shard::Partitions;
use crate::config::NodeConfig;
use crate::limits::COORDINATOR_REQUESTS;
use crate::trace::{Origin, Recorder, TraceError};
use runner::Runner;

/// A request for the coordinator of a partition.
struct Asked<S: Service> {
    partition: TopicPartition,
    request: S::Request,
    answer: oneshot::Sender<Answer<S>>,
}

/// Receives the committed states of a thread's coordinators.
type Inspector<S> = oneshot::Sender<Vec<<S as Service>::State>>;

/// The queues to the coordinators of one thread.
struct Thread<S: Service> {
    requests: mpsc::Sender<Asked<S>>,
    /// Notices are not limited: there are never more of them than requests.
    notices: mpsc::UnboundedSender<(TopicPartition, S::Notice)>,
    inspectors: mpsc::Sender<Inspector<S>>,
}

/// All coordinators of one kind on this broker.
pub struct Coordinators<K: Kind> {
    partitions: Partitions,
    /// The queues to each shard's thread.
    threads: Arc<[Thread<K::Service>]>,
}

impl<K: Kind> Clone for Coordinators<K> {
    fn clone(&self) -> Self {
        Coordinators { partitions: self.partitions.clone(), threads: Arc::clone(&self.threads) }
    }
}

/// Stops the process after an invariant violation.
pub type Fatal = Arc<dyn Fn(String) + Send + Sync>;

/// What the coordinators need from the node.
#[derive(Clone)]
pub struct Surroundings {
    pub config: Arc<NodeConfig>,
    /// For traces.
    pub origin: Origin,
    pub partitions: Partitions,
    /// The cluster's metadata as this broker has replayed it.
    pub images: watch::Receiver<Arc<Image>>,
    pub fatal: Fatal,
}

impl<K: Kind> Coordinators<K> {
    /// Starts a runner on each of `threads`, which are those of the shards in their order. `outside` makes what a
    /// shard's runner needs.
    pub fn start(
        service: &K::Service,
        outside: impl Fn(usize) -> K::Outside,
        surroundings: &Surroundings,
        threads: &[ArbiterHandle],
    ) -> Result<Coordinators<K>, TraceError> {
        let start = |(shard, thread): (usize, &ArbiterHandle)| {
            let Surroundings { config, origin, .. } = surroundings;
            let name = format!("{}-{shard}", K::NAME);
            let recorder = Recorder::open(config.trace.as_ref(), *origin, &name)?;
            let (requests, asked) = mpsc::channel(COORDINATOR_REQUESTS);
            let (notices, noticed) = mpsc::unbounded_channel();
            let (inspectors, inspected) = mpsc::channel(1);
            let (service, outside) = (service.clone(), outside(shard));
            let surroundings = surroundings.clone();
            // The channel is only closed while the process stops.
            let _ = thread.spawn_fn(move || {
                let runner = Runner::<K>::new(shard, service, outside, surroundings, recorder);
                actix_rt::spawn(runner.run(asked, noticed, inspected));
            });
            Ok(Thread { requests, notices, inspectors })
        };
        let threads = threads.iter().enumerate().map(start).collect::<Result<_, TraceError>>()?;
        Ok(Coordinators { partitions: surroundings.partitions.clone(), threads })
    }

    /// Sends a request to the coordinator of `partition`.
    ///
    /// # Errors
    ///
    /// This broker is not the partition's leader, is still loading it, or is overloaded.
    pub async fn ask(
        &self,
        partition: TopicPartition,
        request: <K::Service as Service>::Request,
    ) -> Answer<K::Service> {
        let (answer, answered) = oneshot::channel();
        let asked = Asked { partition, request, answer };
        let sent = self.thread(partition).requests.send(asked).await;
        sent.map_err(|_| ErrorCode::CoordinatorNotAvailable)?;
        answered.await.unwrap_or(Err(ErrorCode::NotCoordinator))
    }

    /// The committed state of every partition that this broker coordinates. Copies share their
    /// contents, so this is cheap at any size.
    pub async fn committed(&self) -> Vec<<K::Service as Service>::State> {
        let mut all = Vec::new();
        for thread in self.threads.iter() {
            let (answer, answered) = oneshot::channel();
            // The channels are only closed while the process stops.
            let _ = thread.inspectors.send(answer).await;
            all.extend(answered.await.unwrap_or_default());
        }
        all
    }

    /// Sends a notice to the coordinator of `partition`.
    pub fn note(&self, partition: TopicPartition, notice: <K::Service as Service>::Notice) {
        // The channel is only closed while the process stops.
        let _ = self.thread(partition).notices.send((partition, notice));
    }

    fn thread(&self, partition: TopicPartition) -> &Thread<K::Service> {
        &self.threads[self.partitions.shard_of(partition)]
    }
}
