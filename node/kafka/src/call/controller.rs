//! Requests to the active controller.
//!
//! The response to a change is sent when this broker has replayed the change, so that the client's
//! next request to this broker sees it. The controller's response and the metadata records arrive
//! independently.

use std::collections::HashSet;
use std::time::Duration;

use kraft_base::controller_requests::{self as requests, ControllerRequest};
use kraft_base::quorum_view::QuorumView;
use kraft_base::schemas_topic;
use kraft_model::access::{Acl, AclFilter};
use kraft_model::metadata::{
    AlterUsers, ConfigChange, CreatePartitions, ElectLeaders, Feature, FeatureUpdate, FormatLevel,
    Image, NewTopic, OfClient, ReassignPartition, Refusal, Request, ResourceKind, Response,
    TopicCreated, TopicDeleted, TopicRef, UserChange,
};
use kraft_model::quota::QuotaChange;
use kraft_model::raft::{VoterChange, VoterChangeError};
use kraft_model::{ErrorCode, NodeId, Secret, TopicId, TopicPartition};
use kraft_storage::VoterEndpoint;
use tokio::time::{Instant, timeout_at};
use uuid::Uuid;

use super::Call;
use crate::access::{Granted, WholeCluster};

/// How long a response waits for this broker's metadata.
const METADATA_WAIT: Duration = Duration::from_secs(2);
/// How long the controller may take if the request has no timeout.
const CONTROLLER_TIME: Duration = Duration::from_secs(30);

/// A result for each item of a request, or the reason why there are none.
pub(super) type Results<T> = Result<Vec<T>, Refusal>;

/// Why the controller's response cannot be used.
fn refusal(response: &Response) -> Refusal {
    match response {
        Response::NotController { .. } => Refusal::new(
            ErrorCode::RequestTimedOut,
            "no active controller responded in time; is a majority of the controllers running?",
        ),
        Response::TooLarge => Refusal::new(
            ErrorCode::InvalidRequest,
            "the request or its response is too large for the controller: check which changes were made, and \
             split the request",
        ),
        Response::Denied(code) => Refusal::from(*code),
        _ => no_result(),
    }
}

/// A request waits at least so long for its turn, and then for its response. With a timeout of 0 Kafka changes nothing, and
/// librdkafka reports success.
const SHORTEST_WAIT: Duration = Duration::from_secs(1);

/// The controller's response lacks the result of an item.
pub(crate) fn no_result() -> Refusal {
    Refusal::new(
        ErrorCode::UnknownServerError,
        "the controller's response does not match the request",
    )
}

fn all<T>(granted: Vec<Granted<T>>) -> Vec<T> {
    granted.into_iter().map(Granted::into_inner).collect()
}

impl Call {
    async fn controller<T>(
        &self,
        request: ControllerRequest<T>,
        timeout: Duration,
    ) -> Result<T, Refusal> {
        (request.answer)(self.send(request.request, timeout).await).map_err(|other| refusal(&other))
    }

    /// Sends a client's request. If the cluster has ACLs, the controller checks them again (A46).
    async fn send(&self, request: Request, timeout: Duration) -> Response {
        self.audit_changes(&request);
        let client = &self.context.client;
        let request = match &self.config().access {
            Some(policy) if !policy.super_users.contains(&client.principal) => {
                let (client, allow_without_acl) = (client.clone(), policy.allow_without_acl);
                Request::OfClient(Box::new(OfClient { client, allow_without_acl, request }))
            }
            _ => request,
        };
        let began = Instant::now();
        let deadline = began + timeout.max(SHORTEST_WAIT);
        let Ok(mut turn) = timeout_at(deadline, self.context.memory.turns.for_controller()).await
        else {
            return Response::NotController { leader: None };
        };
        let left = timeout.saturating_sub(began.elapsed()).max(SHORTEST_WAIT);
        let response = self.context.backend.controller(request, left).await;
        turn.is_answered = !matches!(response, Response::NotController { .. });
        if let Response::Denied(error) = response {
            self.audit_late_denial(error);
        }
        response
    }

    pub(super) async fn send_create_topics(
        &self,
        topics: Vec<Granted<NewTopic>>,
        validate_only: bool,
        timeout: Duration,
    ) -> Results<(String, Result<TopicCreated, Refusal>)> {
        let replicas = self.config().offsets_topic.replication_factor;
        let topics = all(topics).into_iter().map(|topic| schemas_topic::complete(topic, replicas));
        let request = requests::create_topics(topics.collect(), validate_only);
        let results = self.controller(request, timeout).await?;
        if !validate_only {
            self.wait_for_created(&results).await;
        }
        Ok(results)
    }

    /// Creates a topic that the broker itself needs. Its clients need no permission for that.
    pub(super) async fn create_own_topic(
        &self,
        topic: NewTopic,
        timeout: Duration,
    ) -> Results<(String, Result<TopicCreated, Refusal>)> {
        let ControllerRequest { request, answer } = requests::create_topics(vec![topic], false);
        let response = self.context.backend.controller(request, timeout).await;
        let results = answer(response).map_err(|other| refusal(&other))?;
        self.wait_for_created(&results).await;
        Ok(results)
    }

    async fn wait_for_created(&self, results: &[(String, Result<TopicCreated, Refusal>)]) {
        let has = |image: &Image, (name, result): &(String, Result<TopicCreated, Refusal>)| {
            match result {
                Ok(created) => image.topics.contains_key(&created.id),
                Err(refusal) if refusal.code == ErrorCode::TopicAlreadyExists => {
                    image.topic_ids.contains_key(name.as_str())
                }
                Err(_) => true,
            }
        };
        self.wait_for(|image| results.iter().all(|result| has(image, result))).await;
    }

    pub(super) async fn send_delete_topics(
        &self,
        topics: Vec<Granted<TopicRef>>,
        timeout: Duration,
    ) -> Results<TopicDeleted> {
        let request = requests::delete_topics(all(topics));
        let results = self.controller(request, timeout).await?;
        let deleted = || results.iter().filter_map(|(_, result)| Some(result.as_ref().ok()?.0));
        self.wait_for(|image| deleted().all(|id| !image.topics.contains_key(&id))).await;
        Ok(results)
    }

    pub(super) async fn send_create_partitions(
        &self,
        topics: Vec<Granted<CreatePartitions>>,
        validate_only: bool,
        timeout: Duration,
    ) -> Results<(String, Result<(), Refusal>)> {
        let topics = all(topics);
        let totals: Vec<_> =
            topics.iter().map(|topic| (topic.topic.clone(), topic.total as usize)).collect();
        let request = requests::create_partitions(topics, validate_only);
        let results = self.controller(request, timeout).await?;
        if !validate_only {
            let refused = results.iter().filter(|(_, result)| result.is_err());
            let refused: HashSet<&String> = refused.map(|(name, _)| name).collect();
            let grown: Vec<_> = totals.iter().filter(|(name, _)| !refused.contains(name)).collect();
            let partitions = |image: &Image, name: &str| {
                Some(image.topics.get(image.topic_ids.get(name)?)?.partitions.len())
            };
            self.wait_for(|image| {
                grown.iter().all(|(name, total)| {
                    partitions(image, name).is_none_or(|partitions| partitions >= *total)
                })
            })
            .await;
        }
        Ok(results)
    }

    pub async fn alter_configs(
        &self,
        changes: Vec<Granted<ConfigChange>>,
        validate_only: bool,
    ) -> Results<(ResourceKind, String, Result<(), Refusal>)> {
        if changes.is_empty() {
            return Ok(Vec::new());
        }
        let request = requests::alter_configs(all(changes), validate_only);
        self.controller(request, CONTROLLER_TIME).await
    }

    pub async fn elect_leaders(
        &self,
        wanted: Granted<ElectLeaders>,
        timeout: Duration,
    ) -> Results<(TopicPartition, Result<(), ErrorCode>)> {
        let request = requests::elect_leaders(wanted.into_inner());
        self.controller(request, timeout).await
    }

    pub(crate) async fn reassign_partitions(
        &self,
        partitions: Granted<Vec<ReassignPartition>>,
        timeout: Duration,
    ) -> Results<(TopicPartition, Result<(), Refusal>)> {
        if partitions.is_empty() {
            return Ok(Vec::new());
        }
        let request = requests::reassign_partitions(partitions.into_inner());
        self.controller(request, timeout).await
    }

    /// The results are for each user.
    pub async fn alter_users(
        &self,
        changes: Granted<Vec<UserChange>>,
    ) -> Results<(String, Result<(), Refusal>)> {
        if changes.is_empty() {
            return Ok(Vec::new());
        }
        let changes = changes.into_inner();
        let expected: Vec<_> = changes
            .iter()
            .map(|it| ((it.user.clone(), it.mechanism), it.credential.clone()))
            .collect();
        let salt_secret =
            Secret::new([Uuid::new_v4(), Uuid::new_v4()].map(Uuid::into_bytes).concat());
        let request = requests::alter_users(AlterUsers { changes, salt_secret });
        let results = self.controller(request, CONTROLLER_TIME).await?;
        let refused = results.iter().filter(|(_, result)| result.is_err());
        let refused: HashSet<&String> = refused.map(|(user, _)| user).collect();
        self.wait_for(|image| {
            expected.iter().all(|(key, credential)| {
                refused.contains(&key.0)
                    || image.users.get(key).map(|it| &**it) == credential.as_ref()
            })
        })
        .await;
        Ok(results)
    }

    /// The results are in the order of the changes.
    pub(crate) async fn alter_quotas(
        &self,
        changes: Granted<Vec<QuotaChange>>,
        validate_only: bool,
    ) -> Results<Result<(), Refusal>> {
        if changes.is_empty() {
            return Ok(Vec::new());
        }
        let request = requests::alter_quotas(changes.to_vec(), validate_only);
        let results = self.controller(request, CONTROLLER_TIME).await?;
        let made = || changes.iter().zip(&results).filter(|(_, it)| it.is_ok() && !validate_only);
        let has = |image: &Image, QuotaChange { entity, rates }: &QuotaChange| {
            rates.iter().all(|&(kind, rate)| image.quotas.get(entity, kind) == rate)
        };
        self.wait_for(|image| made().all(|(change, _)| has(image, change))).await;
        Ok(results)
    }

    pub(crate) async fn create_acls(
        &self,
        acls: Granted<Vec<Acl>>,
    ) -> Results<Result<(), Refusal>> {
        let acls = acls.into_inner();
        if acls.is_empty() {
            return Ok(Vec::new());
        }
        let request = requests::create_acls(acls.clone());
        let results = self.controller(request, CONTROLLER_TIME).await?;
        let created = || acls.iter().zip(&results).filter(|(_, result)| result.is_ok());
        self.wait_for(|image| created().all(|(acl, _)| image.acls.contains(acl))).await;
        Ok(results)
    }

    /// Returns the deleted ACLs of each filter.
    pub(crate) async fn delete_acls(&self, filters: Granted<Vec<AclFilter>>) -> Results<Vec<Acl>> {
        let request = requests::delete_acls(filters.into_inner());
        let deleted = self.controller(request, CONTROLLER_TIME).await??;
        let all = || deleted.iter().flatten();
        self.wait_for(|image| !all().any(|acl| image.acls.contains(acl))).await;
        Ok(deleted)
    }

    /// Makes all updates or none.
    pub(crate) async fn update_features(
        &self,
        updates: Granted<Vec<FeatureUpdate>>,
        validate_only: bool,
        timeout: Duration,
    ) -> Result<(), Refusal> {
        let request = requests::update_features(updates.to_vec(), validate_only);
        self.controller(request, timeout).await??;
        if !validate_only {
            let is_dynamic = self.config().voters.is_empty();
            let has = |image: &Image, feature: &Feature| {
                let update = updates.iter().find(|update| update.name == feature.name);
                update.is_none_or(|update| update.level == feature.finalized(image, is_dynamic))
            };
            let features = Feature::all(FormatLevel::NEWEST);
            self.wait_for(|image| features.iter().all(|feature| has(image, feature))).await;
        }
        Ok(())
    }

    /// The logs of a broker that is unregistered do not count any more. One that runs would come back at once, but
    /// partitions of which it has the only complete log would stay without a leader.
    pub(crate) async fn unregister_broker(&self, broker: Granted<NodeId>) -> Result<(), Refusal> {
        if self.context.backend.image().broker(*broker).is_some_and(|broker| broker.is_active()) {
            let message = format!("Broker {} is running: stop it first", *broker);
            return Err(Refusal::new(ErrorCode::InvalidRequest, message));
        }
        let request = requests::unregister_broker(*broker);
        self.controller(request, CONTROLLER_TIME).await?
    }

    /// The next producer id from this broker's block (K6).
    pub async fn producer_id(&self, _: Granted<WholeCluster>) -> Result<i64, ErrorCode> {
        self.context.backend.producer_id().await
    }

    pub async fn quorum(&self, _: Granted<WholeCluster>) -> Result<QuorumView, ErrorCode> {
        self.context.backend.quorum().await
    }

    /// Changes the voters through the quorum's leader (KIP-853). `endpoints` are those of the
    /// voter.
    pub async fn change_voters(
        &self,
        change: Granted<VoterChange>,
        endpoints: Vec<VoterEndpoint>,
        timeout: Duration,
    ) -> Result<(), VoterChangeError> {
        self.context.backend.change_voters(change.into_inner(), endpoints, timeout).await
    }

    /// Waits a moment for topics that another broker may just have created.
    pub(crate) async fn wait_for_topics(&self, ids: &[TopicId]) {
        self.wait_for(|image| ids.iter().all(|id| image.topics.contains_key(id))).await;
    }

    /// Waits until this broker's metadata meets the condition, but no longer than
    /// [`METADATA_WAIT`].
    async fn wait_for(&self, fits: impl Fn(&Image) -> bool) {
        let wait = async {
            loop {
                let image = self.context.backend.image();
                if fits(&image) {
                    return;
                }
                self.context.backend.image_changed(image.end).await;
            }
        };
        // The change is committed in any case.
        let _ = tokio::time::timeout(METADATA_WAIT, wait).await;
    }
}
