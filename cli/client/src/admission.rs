//! Finds the actions in an encoded request, and asks the guard whether it may be sent.
//!
//! The effect of some requests depends on the cluster's state. The connection looks that up first,
//! but only if the guard tells a change from a destruction.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use kraft_model::ErrorCode;
use kraft_model::access::Permission;
use kraft_model::collect::CollectByInsert;
use kraft_model::metadata::ElectionType;
use proto_kafka::messages::describe_configs_request::DescribeConfigsResource;
use proto_kafka::messages::describe_user_scram_credentials_request::UserName;
use proto_kafka::messages::metadata_request::MetadataRequestTopic;
use proto_kafka::messages::{
    AlterClientQuotasRequest, AlterPartitionReassignmentsRequest, AlterUserScramCredentialsRequest,
    ApiKey, CreateAclsRequest, CreatePartitionsRequest, CreateTopicsRequest,
    DescribeConfigsRequest, DescribeUserScramCredentialsRequest, ElectLeadersRequest,
    IncrementalAlterConfigsRequest, InitProducerIdRequest, ListPartitionReassignmentsRequest,
    MetadataRequest, OffsetCommitRequest, RequestHeader, UpdateFeaturesRequest,
};
use proto_kafka::protocol::{Decodable, Request};

use crate::connection::Connection;
use crate::error::ClientError;
use crate::guard::{self, Action, Effect};

/// The protocol crate has no name for this API.
const STREAMS_GROUP_DESCRIBE: i16 = 89;
/// The operation of IncrementalAlterConfigs that has the whole new value.
const SET: i8 = 0;
const PREFERRED_ELECTION: i8 = 0;

impl Connection {
    /// Fails unless the guard lets this encoded request pass.
    pub(crate) async fn admit(
        &self,
        key: i16,
        version: i16,
        frame: &Bytes,
        timeout: Duration,
    ) -> Result<(), ClientError> {
        let api = ApiKey::try_from(key).ok();
        let candidate = Candidate { connection: self, frame, version, timeout };
        let effect = match api {
            Some(api) if candidate.only_reads(api) => return Ok(()),
            Some(api) => candidate.effect(api).await?,
            None if key == STREAMS_GROUP_DESCRIBE => return Ok(()),
            None => Action::Unknown.into(),
        };
        let api = api.unwrap_or(ApiKey::DescribeGroups);
        guard::check(effect).map_err(|reason| ClientError::Encode { api, reason })
    }
}

/// A request that waits for the guard's verdict.
struct Candidate<'a> {
    connection: &'a Connection,
    frame: &'a Bytes,
    version: i16,
    timeout: Duration,
}

impl Candidate<'_> {
    fn body<R: Request>(&self) -> Option<R> {
        let mut rest = self.frame.slice(size_of::<i32>()..);
        RequestHeader::decode(&mut rest, R::header_version(self.version)).ok()?;
        R::decode(&mut rest, self.version).ok()
    }

    fn is<R: Request>(&self, holds: fn(R) -> bool) -> bool {
        self.body().is_some_and(holds)
    }

    /// FindCoordinator may create a topic, which `group::coordinator` takes care of.
    fn only_reads(&self, api: ApiKey) -> bool {
        use ApiKey::*;
        match api {
            ApiVersions | SaslHandshake | SaslAuthenticate | FindCoordinator => true,
            Fetch | OffsetFetch | OffsetForLeaderEpoch => true,
            Metadata => self.is::<MetadataRequest>(|body| {
                !body.allow_auto_topic_creation || body.topics.is_none_or(|all| all.is_empty())
            }),
            CreateTopics => self.is::<CreateTopicsRequest>(|body| body.validate_only),
            CreatePartitions => self.is::<CreatePartitionsRequest>(|body| body.validate_only),
            AlterClientQuotas => self.is::<AlterClientQuotasRequest>(|body| body.validate_only),
            UpdateFeatures => self.is::<UpdateFeaturesRequest>(|body| body.validate_only),
            IncrementalAlterConfigs => {
                self.is::<IncrementalAlterConfigsRequest>(|body| body.validate_only)
            }
            _ => {
                let name = format!("{api:?}");
                name.starts_with("List") || name.contains("Describe")
            }
        }
    }

    async fn effect(&self, api: ApiKey) -> Result<Effect, ClientError> {
        let effect = match api {
            ApiKey::CreateAcls => self.body().map(of_acls),
            ApiKey::AlterClientQuotas => self.body().map(of_quotas),
            ApiKey::IncrementalAlterConfigs => self.of_configs().await?,
            ApiKey::AlterPartitionReassignments => self.of_reassignments().await?,
            ApiKey::AlterUserScramCredentials => self.of_passwords().await?,
            _ => Some(self.only_action(api).into()),
        };
        Ok(effect.unwrap_or(Action::Unknown.into()))
    }

    fn only_action(&self, api: ApiKey) -> Action<'static> {
        use ApiKey::*;
        let is_of_member = |body: OffsetCommitRequest| !body.member_id.is_empty();
        let fences_nobody = |body: InitProducerIdRequest| body.transactional_id.is_none();
        let is_preferred = |body: ElectLeadersRequest| body.election_type == PREFERRED_ELECTION;
        match api {
            Metadata | CreateTopics => Action::CreateTopic,
            DeleteTopics => Action::DeleteTopic,
            CreatePartitions => Action::AddPartitions,
            DeleteRecords => Action::DeleteRecords,
            ElectLeaders if self.is(is_preferred) => Action::Elect(ElectionType::Preferred),
            ElectLeaders => Action::Elect(ElectionType::Unclean),
            Produce | EndTxn => Action::Produce,
            InitProducerId if self.is(fences_nobody) => Action::Produce,
            InitProducerId | WriteTxnMarkers => Action::AbortTransaction,
            JoinGroup | SyncGroup | Heartbeat | LeaveGroup => Action::Consume,
            ShareGroupHeartbeat | ShareFetch | ShareAcknowledge => Action::Consume,
            OffsetCommit if self.is(is_of_member) => Action::Consume,
            OffsetCommit | AlterShareGroupOffsets => Action::ResetOffsets,
            OffsetDelete => Action::DeleteOffsets,
            DeleteGroups => Action::DeleteGroup,
            DeleteAcls => Action::RemoveAcl,
            AddRaftVoter => Action::AddVoter,
            RemoveRaftVoter => Action::RemoveVoter,
            UnregisterBroker => Action::RemoveBroker,
            UpdateFeatures => Action::SetFeature { is_new_level: true },
            _ => Action::Unknown,
        }
    }

    /// Returns `None` if the verdict does not depend on the answer, or the broker lacks the API.
    async fn look_up<R: Request>(&self, request: &R) -> Result<Option<R::Response>, ClientError> {
        if guard::allows(Effect::Destroys) || !guard::allows(Effect::Changes) {
            return Ok(None);
        }
        match self.connection.call_unguarded(request, self.timeout).await {
            Err(ClientError::Version { .. }) => Ok(None),
            response => response.map(Some),
        }
    }

    async fn of_configs(&self) -> Result<Option<Effect>, ClientError> {
        let Some(body) = self.body::<IncrementalAlterConfigsRequest>() else { return Ok(None) };
        for resource in &body.resources {
            let effect_from = |present: &BTreeMap<&str, &str>| {
                Effect::of(resource.configs.iter().map(|config| Action::Configure {
                    key: &config.name,
                    from: present.get(&*config.name).copied(),
                    to: config.value.as_deref().filter(|_| config.config_operation == SET),
                }))
            };
            if effect_from(&BTreeMap::new()) == Effect::Changes {
                continue;
            }
            let wanted = DescribeConfigsResource::default()
                .with_resource_type(resource.resource_type)
                .with_resource_name(resource.resource_name.clone())
                .with_configuration_keys(None);
            let request = DescribeConfigsRequest::default().with_resources(vec![wanted]);
            let described = self.look_up(&request).await?.unwrap_or_default();
            let entries = described.results.iter().flat_map(|result| &result.configs);
            let present = entries.filter_map(|entry| Some((&*entry.name, entry.value.as_deref()?)));
            if effect_from(&present.collect_by_insert()) == Effect::Destroys {
                return Ok(Some(Effect::Destroys));
            }
        }
        Ok(Some(Effect::Changes))
    }

    async fn of_reassignments(&self) -> Result<Option<Effect>, ClientError> {
        let Some(body) = self.body::<AlterPartitionReassignmentsRequest>() else { return Ok(None) };
        let names = body.topics.iter().map(|topic| Some(topic.name.clone()));
        let topics = names.map(|name| MetadataRequestTopic::default().with_name(name));
        let request = MetadataRequest::default()
            .with_topics(Some(topics.collect()))
            .with_allow_auto_topic_creation(false);
        let metadata = self.look_up(&request).await?.unwrap_or_default();
        let request = ListPartitionReassignmentsRequest::default().with_topics(None);
        let moves = self.look_up(&request).await?.unwrap_or_default();
        let mut counts = BTreeMap::new();
        for topic in &metadata.topics {
            let Some(name) = &topic.name else { continue };
            for partition in &topic.partitions {
                counts.insert((name, partition.partition_index), partition.replica_nodes.len());
            }
        }
        // While a partition moves, Metadata has the new replicas beside the old ones.
        for topic in &moves.topics {
            for moving in &topic.partitions {
                let before = moving.replicas.len().saturating_sub(moving.adding_replicas.len());
                counts.insert((&topic.name, moving.partition_index), before);
            }
        }
        let mut actions = Vec::new();
        for topic in &body.topics {
            for partition in &topic.partitions {
                let from = counts.get(&(&topic.name, partition.partition_index)).copied();
                actions.push(match &partition.replicas {
                    Some(replicas) => Action::Reassign { from, to: replicas.len() },
                    None => Action::CancelReassignment,
                });
            }
        }
        Ok(Some(Effect::of(actions)))
    }

    async fn of_passwords(&self) -> Result<Option<Effect>, ClientError> {
        let Some(body) = self.body::<AlterUserScramCredentialsRequest>() else { return Ok(None) };
        let mut actions = vec![Action::RemovePassword; body.deletions.len()];
        for new in &body.upsertions {
            let users = vec![UserName::default().with_name(new.name.clone())];
            let request = DescribeUserScramCredentialsRequest::default().with_users(Some(users));
            let described = self.look_up(&request).await?.unwrap_or_default();
            let is_told = |code| code == 0 || code == ErrorCode::ResourceNotFound.code();
            let user = described.results.first().filter(|user| is_told(user.error_code));
            let replaces = user
                .map(|user| user.credential_infos.iter().any(|old| old.mechanism == new.mechanism));
            actions.push(Action::SetPassword { replaces });
        }
        Ok(Some(Effect::of(actions)))
    }
}

fn of_acls(body: CreateAclsRequest) -> Effect {
    let permissions = body.creations.iter().map(|acl| Permission::try_from(acl.permission_type));
    Effect::of(permissions.map(|permission| permission.map_or(Action::Unknown, Action::AddAcl)))
}

fn of_quotas(body: AlterClientQuotasRequest) -> Effect {
    let operations = body.entries.iter().flat_map(|entry| &entry.ops);
    Effect::of(operations.map(|op| if op.remove { Action::RemoveQuota } else { Action::SetQuota }))
}
