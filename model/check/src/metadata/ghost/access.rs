//! ACLs and the permissions that follow from them (A41, A42, A46), passwords, and quotas.

use std::collections::BTreeSet;

use kraft_model::ErrorCode::{
    ClusterAuthorizationFailed, DuplicateResource, GroupAuthorizationFailed, InvalidRequest,
    PolicyViolation, ResourceNotFound, TopicAuthorizationFailed, UnacceptableCredential,
};
use kraft_model::access::Operation::{Alter, AlterConfigs, Create, Delete};
use kraft_model::access::{Acl, AclFilter, CLUSTER, Operation, Permission, ResourceType};
use kraft_model::collect::CollectByInsert;
use kraft_model::limits::{
    MAX_ACLS_BYTES, MAX_QUOTA_ENTITIES, MAX_RECORDS_PER_BATCH, MAX_SALT, MAX_USER_NAME,
};
use kraft_model::metadata::{
    AlterUsers, OfClient, Request, ResourceKind, Response, TopicRef, UserChange,
};
use kraft_model::quota::{QuotaChange, QuotaKind};

use super::{Answer, Decision, counts, has_repeats, unless, worded};

impl Decision<'_> {
    /// The operations and resources are those of Kafka's `ControllerApis` and `AclApis`. Kafka refuses single entries. Here
    /// the client's broker has done that, and a denial since then refuses the whole request.
    pub(super) fn permit(&self, asked: &OfClient) -> Answer {
        let needs = |operation, resource, name: &str, code| {
            unless(!self.allows(asked, operation, resource, name), code)
        };
        let cluster = |it| needs(it, ResourceType::Cluster, CLUSTER, ClusterAuthorizationFailed);
        let topic = |it, name: &str| needs(it, ResourceType::Topic, name, TopicAuthorizationFailed);
        match &asked.request {
            Request::CreateTopics { topics, .. } => {
                cluster(Create).or(topics.iter().try_for_each(|it| topic(Create, &it.name)))
            }
            Request::DeleteTopics { topics } => {
                cluster(Delete).or(topics.iter().try_for_each(|it| topic(Delete, self.name_of(it))))
            }
            Request::CreatePartitions { topics, .. } => {
                topics.iter().try_for_each(|it| topic(Alter, &it.topic))
            }
            Request::AlterConfigs { changes, .. } => changes.iter().try_for_each(|it| {
                let (name, denied) = (&it.resource, GroupAuthorizationFailed);
                match it.kind {
                    ResourceKind::Topic => topic(AlterConfigs, name),
                    ResourceKind::Group => needs(AlterConfigs, ResourceType::Group, name, denied),
                    ResourceKind::Broker | ResourceKind::ClientMetrics => cluster(AlterConfigs),
                }
            }),
            Request::AlterQuotas { .. } => cluster(AlterConfigs),
            Request::ElectLeaders(_)
            | Request::ReassignPartitions { .. }
            | Request::UnregisterBroker { .. }
            | Request::AlterUsers(_)
            | Request::CreateAcls { .. }
            | Request::DeleteAcls { .. }
            | Request::UpdateFeatures { .. } => cluster(Alter),
            _ => Err(ClusterAuthorizationFailed),
        }
    }

    fn name_of<'a>(&'a self, topic: &'a TopicRef) -> &'a str {
        match topic {
            TopicRef::Name(name) => name,
            TopicRef::Id(id) => self.told.topics.get(id).map_or("", |it| &it.name),
        }
    }

    fn allows(&self, asked: &OfClient, to: Operation, resource: ResourceType, name: &str) -> bool {
        let acls = self.told.acls.iter();
        let about = acls.filter(|it| it.on.resource == resource && it.on.covers(name));
        let has = |permission| {
            about.clone().any(|Acl { entry, .. }| {
                (&entry.principal, entry.permission) == (&asked.client.principal, permission)
                    && [to, Operation::All].contains(&entry.operation)
            })
        };
        let is_open = asked.allow_without_acl && about.clone().next().is_none();
        is_open || (has(Permission::Allow) && !has(Permission::Deny))
    }

    pub(super) fn create_acls(&mut self, acls: &[Acl]) -> Response {
        let mut bytes: usize = self.told.acls.iter().map(Acl::bytes).sum();
        let mut create = |acl: &Acl| {
            let is_other_cluster =
                acl.on.resource == ResourceType::Cluster && acl.on.name != CLUSTER;
            unless(acl.on.name.is_empty() || is_other_cluster, InvalidRequest)?;
            if !self.told.acls.contains(acl) {
                self.check_room(1)?;
                unless(bytes + acl.bytes() > MAX_ACLS_BYTES, PolicyViolation)?;
                (self.room, bytes) = (self.room - 1, bytes + acl.bytes());
                self.told.acls.insert(acl.clone());
            }
            Ok(())
        };
        Response::CreateAcls(acls.iter().map(|it| worded(create(it))).collect())
    }

    pub(super) fn delete_acls(&mut self, filters: &[AclFilter]) -> Answer<Vec<Vec<Acl>>> {
        let acls = self.before.acls.iter();
        let left = acls.clone().filter(|acl| !filters.iter().any(|it| it.selects(acl)));
        let left: BTreeSet<Acl> = left.cloned().collect_by_insert();
        unless(acls.len() - left.len() > MAX_RECORDS_PER_BATCH, InvalidRequest)?;
        self.told.acls = left;
        let selected =
            |it: &AclFilter| acls.clone().filter(|acl| it.selects(acl)).cloned().collect();
        Ok(filters.iter().map(selected).collect())
    }

    /// The response has each user once, in the order of their names.
    pub(super) fn alter_users(&mut self, asked: &AlterUsers) -> Response {
        let users = counts(asked.changes.iter().map(|it| &it.user));
        let mut changes: Vec<&UserChange> = asked.changes.iter().collect();
        changes.sort_by_key(|it| &it.user);
        changes.dedup_by_key(|it| &it.user);
        let mut alter = |change: &UserChange| {
            // One more change may be needed for the secret.
            self.check_room(2)?;
            unless(users[&change.user] > 1, DuplicateResource)?;
            self.alter_user(change)?;
            self.room -= 1;
            if change.credential.is_some() && self.told.salt_secret.is_empty() {
                self.told.salt_secret = asked.salt_secret.clone();
            }
            Ok(())
        };
        Response::AlterUsers(
            changes.iter().map(|it| (it.user.clone(), worded(alter(it)))).collect(),
        )
    }

    fn alter_user(&mut self, UserChange { user, mechanism, credential }: &UserChange) -> Answer {
        unless(user.is_empty(), UnacceptableCredential)?;
        let key = (user.clone(), *mechanism);
        let Some(credential) = credential else {
            return self.told.users.remove(&key).map(drop).ok_or(ResourceNotFound);
        };
        let is_valid = (4_096..=16_384).contains(&credential.iterations)
            && user.len() <= MAX_USER_NAME
            && credential.salt.len() <= MAX_SALT;
        unless(!is_valid, UnacceptableCredential)?;
        self.told.users.insert(key, credential.clone());
        Ok(())
    }

    pub(super) fn alter_quotas(&mut self, changes: &[QuotaChange]) -> Response {
        let entities = counts(changes.iter().map(|it| &it.entity));
        let mut alter = |change: &QuotaChange| {
            unless(entities[&change.entity] > 1 || !is_valid(change), InvalidRequest)?;
            self.check_room(change.rates.len())?;
            self.alter_quota(change)
        };
        Response::AlterQuotas(changes.iter().map(|it| worded(alter(it))).collect())
    }

    fn alter_quota(&mut self, QuotaChange { entity, rates }: &QuotaChange) -> Answer {
        let mut own = self.told.quotas.remove(entity).unwrap_or_default();
        for &(kind, rate) in rates {
            let was = match rate {
                Some(rate) => own.insert(kind, rate),
                None => own.remove(&kind),
            };
            self.room -= usize::from(was != rate);
        }
        if !own.is_empty() {
            unless(self.told.quotas.len() >= MAX_QUOTA_ENTITIES, PolicyViolation)?;
            self.told.quotas.insert(entity.clone(), own);
        }
        Ok(())
    }
}

/// Whether Kafka demands CLUSTER_ACTION for the request. Here only the broker that it names may send it, and no client.
pub(crate) fn is_cluster_action(request: &Request) -> bool {
    matches!(
        request,
        Request::RegisterBroker(_)
            | Request::RegisterWithLogs(..)
            | Request::Heartbeat(_)
            | Request::AlterPartition(_)
            | Request::AllocateProducerIds { .. }
            | Request::ReportLogs(_)
            | Request::ReportSpace(_)
    )
}

/// Addresses have only quotas of connections, and only addresses have them.
fn is_valid(QuotaChange { entity, rates }: &QuotaChange) -> bool {
    let mut set = rates.iter().filter_map(|&(kind, rate)| Some((kind, rate?)));
    entity.check().is_ok()
        && !has_repeats(rates.iter().map(|(kind, _)| kind))
        && set.all(|(kind, rate)| {
            kind.check(rate).is_ok() && (kind == QuotaKind::Connection) == entity.ip.is_some()
        })
}
