//! Takes a request to the leader of `_schemas/0`, wherever that is, and waits out an election.

use std::time::Duration;

use kraft_base::limits::REGISTRY_TIME;
use kraft_base::registry::{ApiRequest, ApiResponse, RegistryAnswer, RegistryQuestion, Unanswered};
use kraft_isolation::{Limits, Workers};
use kraft_model::metadata::Image;
use kraft_model::schemas::{Registry, SCHEMAS_TOPIC};
use kraft_model::{ErrorCode, NodeId, TopicPartition};
use tokio::time::{sleep, timeout};

use crate::api::{self, Call, Error, Plan};
use crate::broker::Broker;
use crate::leader::Leader;

/// The pauses between two attempts double, from the first to the last. A link takes about a millisecond.
const PAUSES: [Duration; 2] = [Duration::from_millis(1), Duration::from_millis(50)];

pub struct Router<B> {
    pub(crate) leader: Leader<B>,
}

/// The partition, and its leader.
fn place(image: &Image) -> Option<(TopicPartition, Option<NodeId>)> {
    let topic = image.topic_named(SCHEMAS_TOPIC)?;
    Some((TopicPartition { topic: topic.id, partition: 0 }, topic.partitions.get(&0)?.leader))
}

impl<B: Broker> Router<B> {
    /// A router whose schema workers have the default limits.
    pub fn new(broker: B) -> Router<B> {
        Router::with_limits(broker, Limits::default())
    }

    pub fn with_limits(broker: B, limits: Limits) -> Router<B> {
        Router { leader: Leader::new(broker, Workers::new(limits)) }
    }

    pub fn broker(&self) -> &B {
        &self.leader.broker
    }

    /// Answers another broker.
    pub async fn answer(&self, question: RegistryQuestion) -> RegistryAnswer {
        match question {
            RegistryQuestion::LeaderEpoch(partition) => {
                RegistryAnswer::LeaderEpoch(self.broker().leader_epoch(partition).await)
            }
            RegistryQuestion::Forward(request) => {
                let place = place(&self.broker().images().borrow());
                let answer = async {
                    self.leader
                        .answer(place.ok_or(ErrorCode::NotLeaderOrFollower)?.0, &request)
                        .await
                };
                let late = Unanswered { code: ErrorCode::RequestTimedOut, is_in_doubt: true };
                RegistryAnswer::Response(timeout(REGISTRY_TIME, answer).await.unwrap_or(Err(late)))
            }
        }
    }

    /// The response to a client, which may make this request.
    pub async fn respond(&self, request: &ApiRequest) -> ApiResponse {
        match Call::of(request).map(|it| api::constant(&it.route, self.broker().cluster_name())) {
            Ok(Some(response)) => return response,
            Ok(None) => {}
            Err(error) => return error.into(),
        }
        let mut last = ErrorCode::RequestTimedOut;
        let attempts = async {
            let mut pause = PAUSES[0];
            loop {
                let Unanswered { code, is_in_doubt } = match self.attempt(request).await {
                    Ok(response) => return response,
                    Err(unanswered) => unanswered,
                };
                // R3: a registration may be repeated. A second deletion of `latest` would take another version.
                if is_in_doubt && request.method == "DELETE"
                    || Error::unavailable(code).code < 50_000
                {
                    return Error::unavailable(code).into();
                }
                last = code;
                sleep(pause).await;
                pause = PAUSES[1].min(2 * pause);
            }
        };
        timeout(REGISTRY_TIME, attempts).await.unwrap_or_else(|_| Error::unavailable(last).into())
    }

    /// Ends when the metadata names another leader, because the old one may hang.
    async fn attempt(&self, request: &ApiRequest) -> Result<ApiResponse, Unanswered> {
        let mut images = self.broker().images().clone();
        let Some((partition, leader)) = place(&images.borrow()) else {
            return self.without_topic(request).await;
        };
        let asking = async {
            match leader.ok_or(ErrorCode::LeaderNotAvailable)? {
                leader if leader == self.broker().id() => {
                    self.leader.answer(partition, request).await
                }
                leader => self.forward(leader, partition, request).await,
            }
        };
        tokio::select! {
            biased;
            answer = asking => answer,
            _ = images.wait_for(|it| place(it) != Some((partition, leader))) => {
                Err(Unanswered { code: ErrorCode::NotLeaderOrFollower, is_in_doubt: true })
            }
        }
    }

    async fn forward(
        &self,
        leader: NodeId,
        partition: TopicPartition,
        request: &ApiRequest,
    ) -> Result<ApiResponse, Unanswered> {
        let (broker, code) = (self.broker(), ErrorCode::NotLeaderOrFollower);
        // So a link that is still to be made leaves no doubt.
        if request.method == "DELETE" {
            broker.ask(leader, RegistryQuestion::LeaderEpoch(partition)).await.ok_or(code)?;
        }
        match broker.ask(leader, RegistryQuestion::Forward(request.clone())).await {
            Some(RegistryAnswer::Response(response)) => response,
            _ => Err(Unanswered { code, is_in_doubt: true }),
        }
    }

    /// The first change creates the topic. Until then the controller confirms that the registry is empty (R6).
    async fn without_topic(&self, request: &ApiRequest) -> Result<ApiResponse, Unanswered> {
        let response = match self.leader.plan(Registry::default(), request).await? {
            Plan::Lasting(response) | Plan::Current(response) => Some(response),
            Plan::Change(..) => None,
        };
        let created = self.broker().create_topic(response.is_some()).await;
        match (created.map_err(|it| (it.code, it.message)), response) {
            (Ok(()), None) | (Err((ErrorCode::TopicAlreadyExists, _)), _) => Err(ErrorCode::LeaderNotAvailable.into()),
            (Err((ErrorCode::RequestTimedOut, _)), _) => Err(ErrorCode::RequestTimedOut.into()),
            (_, Some(response)) => Ok(response),
            (Err((_, why)), None) => Ok(Error::new(50001, format!(
                "The topic {SCHEMAS_TOPIC} cannot be created with offsets.topic.replication.factor: {why}"
            )).into()),
        }
    }
}
