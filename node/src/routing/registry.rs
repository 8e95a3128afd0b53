//! The broker behind the schema registry, and the way to the registry's thread.

use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use kraft_base::controller_requests::{confirm_leader_epochs, create_topics};
use kraft_base::limits::CLIENT_FRAME;
use kraft_base::limits::budget::Budget;
use kraft_base::partitions::{ListOffset, PartitionView, Question};
use kraft_base::registry::{Checked, Misfit, RegistryAnswer, RegistryQuestion};
use kraft_base::schemas_topic::schemas_topic;
use kraft_base::trace::{Origin, Recorder, TraceError};
use kraft_broker::shard::Partitions;
use kraft_config::NodeConfig;
use kraft_controller::client::ControllerClient;
use kraft_model::metadata::confirmation::LeaderEpochs;
use kraft_model::metadata::{Image, Refusal};
use kraft_model::schemas::Standing;
use kraft_model::{BrokerEpoch, ErrorCode, LeaderEpoch, NodeId, Offset, TopicPartition};
use kraft_peer::{BrokerAnswer, BrokerQuestion};
use kraft_registry::{Broker, Router, Validator};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::spawn_local;
use tokio::time::timeout;

/// After this time the registry asks the controller, or a witness, again.
const QUESTION_TIME: Duration = Duration::from_secs(2);

pub(crate) struct RegistryBroker {
    pub config: Arc<NodeConfig>,
    pub origin: Origin,
    pub cluster_name: Arc<str>,
    pub images: watch::Receiver<Arc<Image>>,
    pub broker_epoch: watch::Receiver<BrokerEpoch>,
    pub partitions: Partitions,
    pub controller: ControllerClient,
    pub refused_topics: super::refused_topics::RefusedTopics,
}

impl RegistryBroker {
    async fn look<A: Send + 'static>(
        &self,
        partition: TopicPartition,
        read: fn(PartitionView<'_>) -> Result<A, ErrorCode>,
    ) -> Result<A, ErrorCode> {
        let (question, answer) = Question::new(read);
        self.partitions.put(partition, question).await;
        answer.await
    }
}

impl Broker for RegistryBroker {
    fn id(&self) -> NodeId {
        self.config.node_id
    }

    fn cluster_name(&self) -> &str {
        &self.cluster_name
    }

    fn images(&self) -> &watch::Receiver<Arc<Image>> {
        &self.images
    }

    fn now_ms(&self) -> i64 {
        self.partitions.clock().now().ms
    }

    fn open_recorder(&self) -> Result<Recorder, TraceError> {
        Recorder::open(self.config.trace.as_ref(), self.origin, "schemas")
    }

    async fn standing(&self, partition: TopicPartition) -> Result<Standing, ErrorCode> {
        self.look(partition, |it| Standing::of(it.replica, it.log)).await
    }

    async fn leader_epoch(&self, partition: TopicPartition) -> Result<LeaderEpoch, ErrorCode> {
        self.look(partition, |it| Ok(it.replica.leader_epoch())).await
    }

    async fn read(
        &self,
        partition: TopicPartition,
        epoch: LeaderEpoch,
        from: Offset,
    ) -> Result<(Offset, Vec<Bytes>), ErrorCode> {
        // A batch is always read completely, whatever its size.
        match self
            .partitions
            .read_as(partition, epoch, from, &Budget::for_large(CLIENT_FRAME))
            .await
        {
            Err(code @ ErrorCode::OffsetOutOfRange) => {
                let start = self
                    .partitions
                    .list_offset(partition, Some(epoch), ListOffset::Earliest)
                    .await?;
                if start.offset > from.0 {
                    Ok((Offset(start.offset), Vec::new()))
                } else {
                    Err(code)
                }
            }
            read => read.map(|it| (from, it.records)),
        }
    }

    async fn append(
        &self,
        partition: TopicPartition,
        epoch: LeaderEpoch,
        end: Offset,
        batch: Bytes,
    ) -> Result<(), ErrorCode> {
        self.partitions.append_at(partition, epoch, end, batch).await.map(drop)
    }

    async fn ask(&self, broker: NodeId, question: RegistryQuestion) -> Option<RegistryAnswer> {
        let endpoint =
            self.images.borrow().endpoint(broker, &self.config.inter_broker_listener).cloned()?;
        let time = if matches!(question, RegistryQuestion::Forward(_) | RegistryQuestion::Revision)
        {
            kraft_base::limits::REGISTRY_TIME
        } else {
            QUESTION_TIME
        };
        let asking =
            self.partitions.ask_broker(broker, &endpoint, BrokerQuestion::Registry(question));
        match timeout(time, asking).await {
            Ok(Some(BrokerAnswer::Registry(answer))) => Some(answer),
            _ => None,
        }
    }

    async fn confirm_leader_epochs(&self, known: &LeaderEpochs) -> bool {
        let question = confirm_leader_epochs(self.id(), *self.broker_epoch.borrow(), known);
        self.controller.call(question, QUESTION_TIME).await.unwrap_or(false)
    }

    async fn create_topic(&self, only_ask: bool) -> Result<(), Refusal> {
        let topic = schemas_topic(self.config.offsets_topic.replication_factor);
        let results =
            self.controller.call(create_topics(vec![topic.clone()], only_ask), QUESTION_TIME).await;
        let (_, result) =
            results.ok().and_then(|mut it| it.pop()).ok_or(ErrorCode::RequestTimedOut)?;
        if let Err(refusal) = &result
            && !only_ask
        {
            self.refused_topics.note(topic, refusal.clone());
        }
        result.map(drop)
    }
}

pub(crate) enum Job {
    Answer(RegistryQuestion, oneshot::Sender<RegistryAnswer>),
    Check(String, Bytes, Checked, oneshot::Sender<Result<Vec<Misfit>, ErrorCode>>),
}

/// Each job belongs to a request that a listener of this or another broker has admitted, which limits their number.
#[derive(Clone)]
pub(crate) struct RegistryJobs(mpsc::UnboundedSender<Job>);

impl RegistryJobs {
    /// From now on the questions of other brokers arrive here, too.
    pub(crate) fn new(partitions: &Partitions) -> (RegistryJobs, mpsc::UnboundedReceiver<Job>) {
        let (jobs, received) = mpsc::unbounded_channel();
        let of_peers = jobs.clone();
        partitions.answer_for_registry(Arc::new(move |question| {
            let (answer, answered) = oneshot::channel();
            if let BrokerQuestion::Registry(question) = question {
                // The channel is only closed while the process stops.
                let _ = of_peers.send(Job::Answer(question, answer));
            }
            let stops = RegistryAnswer::LeaderEpoch(Err(ErrorCode::NotLeaderOrFollower));
            answered.map(|it| BrokerAnswer::Registry(it.unwrap_or(stops))).boxed()
        }));
        (RegistryJobs(jobs), received)
    }

    pub(crate) fn misfits(
        &self,
        topic: &str,
        batch: Bytes,
        checked: Checked,
    ) -> impl Future<Output = Result<Vec<Misfit>, ErrorCode>> + use<> {
        let (answer, answered) = oneshot::channel();
        let _ = self.0.send(Job::Check(topic.to_owned(), batch, checked, answer));
        answered.map(|it| it.unwrap_or(Err(ErrorCode::NotLeaderOrFollower)))
    }
}

/// Runs until the process ends. Whoever has sent a job may no longer wait.
pub(crate) async fn do_jobs(
    router: Rc<Router<RegistryBroker>>,
    mut jobs: mpsc::UnboundedReceiver<Job>,
) {
    let validator = Rc::new(Validator::new(Rc::clone(&router)));
    while let Some(job) = jobs.recv().await {
        let (router, validator) = (Rc::clone(&router), Rc::clone(&validator));
        spawn_local(async move {
            match job {
                Job::Answer(question, answer) => drop(answer.send(router.answer(question).await)),
                Job::Check(topic, batch, checked, answer) => {
                    drop(answer.send(validator.misfits(&topic, batch, checked).await))
                }
            }
        });
    }
}
