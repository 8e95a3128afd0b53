//! Takes a request to the leader of `_schemas/0`, which may be this broker or another one.
//!
//! While there is no leader, or it changes, the router repeats the request, so that a client does not
//! notice an election. It also creates the topic for the first change.

use std::time::Duration;

use kraft_base::limits::REGISTRY_TIME;
use kraft_base::registry::{ApiRequest, ApiResponse, RegistryAnswer, RegistryQuestion, Unanswered};
use kraft_isolation::{Limits, Workers};
use kraft_model::metadata::Image;
use kraft_model::metadata::confirmation::LeaderEpochs;
use kraft_model::schemas::{Registry, SCHEMAS_TOPIC};
use kraft_model::{ErrorCode, NodeId, TopicPartition};
use tokio::time::{sleep, timeout};

use crate::api::{self, Call, Error, Plan, code};
use crate::broker::Broker;
use crate::leader::Leader;
use crate::revision::Revision;

/// The pause between two attempts doubles, from the first to the longest. Making a link takes about a
/// millisecond.
const FIRST_PAUSE: Duration = Duration::from_millis(1);
const LONGEST_PAUSE: Duration = Duration::from_millis(50);

/// The leader may have made the change, and its response is lost.
const LEADER_LOST: Unanswered =
    Unanswered { code: ErrorCode::NotLeaderOrFollower, is_in_doubt: true };

pub struct Router<B> {
    /// It answers the requests while this broker leads `_schemas/0`.
    pub(crate) leader: Leader<B>,
}

/// What only the leader can answer.
#[derive(Clone, Copy)]
enum ToLeader<'a> {
    Api(&'a ApiRequest),
    Revision,
}

impl ToLeader<'_> {
    fn is_deletion(self) -> bool {
        matches!(self, ToLeader::Api(request) if request.method == "DELETE")
    }

    fn question(self) -> RegistryQuestion {
        match self {
            ToLeader::Api(request) => RegistryQuestion::Forward(request.clone()),
            ToLeader::Revision => RegistryQuestion::Revision,
        }
    }
}

/// Where the metadata says that requests must go.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Destination {
    partition: TopicPartition,
    leader: Option<NodeId>,
}

impl Destination {
    /// There is none until the topic is created.
    fn of(image: &Image) -> Option<Destination> {
        let topic = image.topic_named(SCHEMAS_TOPIC)?;
        let partition = TopicPartition { topic: topic.id, partition: 0 };
        Some(Destination { partition, leader: topic.partitions.get(&0)?.leader })
    }

    pub(crate) fn has_leader(&self) -> bool {
        self.leader.is_some()
    }
}

impl<B: Broker> Router<B> {
    pub fn new(broker: B, limits: Limits) -> Router<B> {
        Router { leader: Leader::new(broker, Workers::new(limits)) }
    }

    pub fn broker(&self) -> &B {
        &self.leader.broker
    }

    pub(crate) fn destination(&self) -> Option<Destination> {
        Destination::of(&self.broker().images().borrow())
    }

    /// Returns `None` if no leader answers.
    pub(crate) async fn revision(&self) -> Option<Revision> {
        Revision::of(self.repeat_until_answered(ToLeader::Revision).await)
    }

    /// Answers another broker.
    pub async fn answer(&self, question: RegistryQuestion) -> RegistryAnswer {
        match question {
            RegistryQuestion::LeaderEpoch(partition) => {
                RegistryAnswer::LeaderEpoch(self.broker().leader_epoch(partition).await)
            }
            RegistryQuestion::Forward(request) => {
                RegistryAnswer::Response(self.answer_forwarded(ToLeader::Api(&request)).await)
            }
            RegistryQuestion::Revision => {
                RegistryAnswer::Response(self.answer_forwarded(ToLeader::Revision).await)
            }
        }
    }

    /// A request is forwarded only once. If this broker does not lead, the sender tries again.
    async fn answer_forwarded(&self, request: ToLeader<'_>) -> Result<ApiResponse, Unanswered> {
        let Some(destination) = self.destination() else {
            return Err(ErrorCode::NotLeaderOrFollower.into());
        };
        match timeout(REGISTRY_TIME, self.answer_as_leader(destination.partition, request)).await {
            Ok(answer) => answer,
            Err(_) => Err(Unanswered { code: ErrorCode::RequestTimedOut, is_in_doubt: true }),
        }
    }

    async fn answer_as_leader(
        &self,
        partition: TopicPartition,
        request: ToLeader<'_>,
    ) -> Result<ApiResponse, Unanswered> {
        match request {
            ToLeader::Api(request) => self.leader.answer(partition, request).await,
            ToLeader::Revision => self.leader.revision(partition).await,
        }
    }

    /// Responds to a client whose permission for this request is checked already.
    pub async fn respond(&self, request: &ApiRequest) -> ApiResponse {
        let constant = match Call::of(request) {
            Ok(call) => api::constant(&call.endpoint, self.broker().cluster_name()),
            Err(error) => return error.into(),
        };
        match constant {
            Some(response) => response,
            None => self.repeat_until_answered(ToLeader::Api(request)).await,
        }
    }

    async fn repeat_until_answered(&self, request: ToLeader<'_>) -> ApiResponse {
        let mut last_failure = ErrorCode::RequestTimedOut;
        let attempts = async {
            let mut pause = FIRST_PAUSE;
            loop {
                match self.attempt(request).await {
                    Ok(response) => return response,
                    Err(failure) if may_repeat(request, failure) => last_failure = failure.code,
                    Err(failure) => return Error::unavailable(failure.code).into(),
                }
                sleep(pause).await;
                pause = LONGEST_PAUSE.min(2 * pause);
            }
        };
        match timeout(REGISTRY_TIME, attempts).await {
            Ok(response) => response,
            Err(_) => Error::unavailable(last_failure).into(),
        }
    }

    /// An attempt ends when the metadata names another leader, because the old one may hang.
    async fn attempt(&self, request: ToLeader<'_>) -> Result<ApiResponse, Unanswered> {
        let mut images = self.broker().images().clone();
        let Some(destination) = Destination::of(&images.borrow()) else {
            return match request {
                ToLeader::Api(request) => self.attempt_without_topic(request).await,
                ToLeader::Revision => Err(ErrorCode::LeaderNotAvailable.into()),
            };
        };
        let has_moved = images.wait_for(|image| Destination::of(image) != Some(destination));
        tokio::select! {
            biased;
            answer = self.ask_leader(destination, request) => answer,
            _ = has_moved => Err(LEADER_LOST),
        }
    }

    async fn ask_leader(
        &self,
        Destination { partition, leader }: Destination,
        request: ToLeader<'_>,
    ) -> Result<ApiResponse, Unanswered> {
        let broker = self.broker();
        let leader = leader.ok_or(ErrorCode::LeaderNotAvailable)?;
        if leader == broker.id() {
            return self.answer_as_leader(partition, request).await;
        }
        // A deletion in doubt is not repeated. So a harmless question first shows that there is a link.
        if request.is_deletion()
            && broker.ask(leader, RegistryQuestion::LeaderEpoch(partition)).await.is_none()
        {
            return Err(ErrorCode::NotLeaderOrFollower.into());
        }
        match broker.ask(leader, request.question()).await {
            Some(RegistryAnswer::Response(response)) => response,
            _ => Err(LEADER_LOST),
        }
    }

    /// The first change creates the topic. Other requests are answered from an empty registry, once the
    /// controller has confirmed that this broker is not just behind with its metadata (R6).
    async fn attempt_without_topic(&self, request: &ApiRequest) -> Result<ApiResponse, Unanswered> {
        // With this failure the next attempt comes, which may find the topic in the metadata.
        let topic_exists = Unanswered::from(ErrorCode::LeaderNotAvailable);
        let response = match self.leader.plan(Registry::default(), request).await? {
            Plan::Lasting(response) | Plan::Current(response) => Some(response),
            Plan::Change(..) => None,
        };
        let only_ask = response.is_some();
        // A replaced controller may not know of the topic either.
        let confirmations = &self.leader.confirmations;
        if only_ask && !confirmations.ask_controller(self.broker(), LeaderEpochs::new()).await {
            return Err(ErrorCode::RequestTimedOut.into());
        }
        let Err(refusal) = self.broker().create_topic(only_ask).await else {
            return response.ok_or(topic_exists);
        };
        match (refusal.code, response) {
            (ErrorCode::TopicAlreadyExists, _) => Err(topic_exists),
            (ErrorCode::RequestTimedOut, _) => Err(ErrorCode::RequestTimedOut.into()),
            (_, Some(response)) => Ok(response),
            (_, None) => {
                let message = format!(
                    "The topic {SCHEMAS_TOPIC} cannot be created with offsets.topic.replication.factor: {}",
                    refusal.message
                );
                Ok(Error::new(code::STORE_ERROR, message).into())
            }
        }
    }
}

/// R3: a registration may be repeated, but a second deletion of `latest` would take another version.
/// A failure that is the request's fault, such as its size, would only come again.
fn may_repeat(request: ToLeader<'_>, failure: Unanswered) -> bool {
    if failure.is_in_doubt && request.is_deletion() {
        return false;
    }
    Error::unavailable(failure.code).is_of_server()
}
