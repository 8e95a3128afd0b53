//! Requests to the active controller, each with the type of its response.

use kraft_model::access::{Acl, AclFilter};
use kraft_model::metadata::confirmation::{self, LeaderEpochs};
use kraft_model::metadata::{
    AlterAnswer, AlterPartition, AlterUsers, BrokerHeartbeat, BrokerRegistration, ConfigChange,
    CreatePartitions, ElectLeaders, FeatureUpdate, HeartbeatReply, Inventory, NewTopic,
    ReassignPartition, Refusal, ReportLogs, ReportSpace, Request, ResourceKind, Response,
    TopicCreated, TopicDeleted, TopicRef,
};
use kraft_model::quota::QuotaChange;
use kraft_model::{BrokerEpoch, ErrorCode, NodeId, TopicPartition};

/// A request that the controller answers with a `T`.
pub struct ControllerRequest<T> {
    pub request: Request,
    /// Returns any other response as the error: a timeout, a denial, or a request that is too large.
    pub answer: fn(Response) -> Result<T, Response>,
}

/// The result for one item of a request.
type Done = Result<(), Refusal>;

/// A request and its response are variants of the same name.
macro_rules! pairs {
    ($($name:ident($($argument:ident: $kind:ty),*) -> $answer:ty = $variant:ident $fields:tt;)*) => {$(
        pub fn $name($($argument: $kind),*) -> ControllerRequest<$answer> {
            let answer = |response| match response {
                Response::$variant(answer) => Ok(answer),
                other => Err(other),
            };
            ControllerRequest { request: Request::$variant $fields, answer }
        }
    )*};
}

pairs! {
    create_topics(topics: Vec<NewTopic>, validate_only: bool)
        -> Vec<(String, Result<TopicCreated, Refusal>)> = CreateTopics { topics, validate_only };
    delete_topics(topics: Vec<TopicRef>) -> Vec<TopicDeleted> = DeleteTopics { topics };
    create_partitions(topics: Vec<CreatePartitions>, validate_only: bool)
        -> Vec<(String, Done)> = CreatePartitions { topics, validate_only };
    alter_configs(changes: Vec<ConfigChange>, validate_only: bool)
        -> Vec<(ResourceKind, String, Done)> = AlterConfigs { changes, validate_only };
    elect_leaders(wanted: ElectLeaders)
        -> Vec<(TopicPartition, Result<(), ErrorCode>)> = ElectLeaders(wanted);
    reassign_partitions(partitions: Vec<ReassignPartition>)
        -> Vec<(TopicPartition, Done)> = ReassignPartitions { partitions };
    alter_users(changes: AlterUsers) -> Vec<(String, Done)> = AlterUsers(changes);
    alter_quotas(changes: Vec<QuotaChange>, validate_only: bool)
        -> Vec<Done> = AlterQuotas { changes, validate_only };
    create_acls(acls: Vec<Acl>) -> Vec<Done> = CreateAcls { acls };
    delete_acls(filters: Vec<AclFilter>) -> Result<Vec<Vec<Acl>>, Refusal> = DeleteAcls { filters };
    update_features(updates: Vec<FeatureUpdate>, validate_only: bool)
        -> Done = UpdateFeatures { updates, validate_only };
    unregister_broker(broker: NodeId) -> Done = UnregisterBroker { broker };
    allocate_producer_ids(broker: NodeId, epoch: BrokerEpoch)
        -> Result<i64, ErrorCode> = AllocateProducerIds { broker, epoch };
    register_broker(broker: BrokerRegistration)
        -> Result<BrokerEpoch, Refusal> = RegisterBroker(broker);
    heartbeat(beat: BrokerHeartbeat) -> Result<HeartbeatReply, Refusal> = Heartbeat(beat);
    alter_partition(proposals: AlterPartition)
        -> Result<Vec<AlterAnswer>, ErrorCode> = AlterPartition(proposals);
    report_logs(reports: ReportLogs) -> Result<(), ErrorCode> = ReportLogs(reports);
    report_space(report: ReportSpace) -> Result<(), ErrorCode> = ReportSpace(report);
}

/// It has the response of a registration without logs.
pub fn register_with_logs(
    broker: BrokerRegistration,
    logs: Inventory,
) -> ControllerRequest<Result<BrokerEpoch, Refusal>> {
    let answer = register_broker(broker.clone()).answer;
    ControllerRequest { request: Request::RegisterWithLogs(broker, logs), answer }
}

/// K9: whether these leader epochs are still the latest.
pub fn confirm_leader_epochs(
    broker: NodeId,
    epoch: BrokerEpoch,
    known: &LeaderEpochs,
) -> ControllerRequest<bool> {
    let answer = |response| Ok(confirmation::is_confirmed(&response));
    ControllerRequest { request: confirmation::question(broker, epoch, known), answer }
}
