//! Authorization: which operations a client may perform on which resources, in the terms of Kafka's
//! ACLs.
//!
//! Every request asks an [`Authorizer`] in this file. The functions that carry the request out need
//! the [`Granted`] value, so no API can skip the check.

use std::ops::Deref;

use kraft_model::ErrorCode;
use kraft_model::access::{CLUSTER, Client, ResourceType};

pub use kraft_model::access::Operation;

use Operation::*;

const OF_TOPICS: &[Operation] =
    &[Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs];
const OF_GROUPS: &[Operation] = &[Read, Delete, Describe, DescribeConfigs, AlterConfigs];
const OF_TRANSACTIONAL_IDS: &[Operation] = &[Write, Describe];
const OF_CLUSTER: &[Operation] =
    &[Create, Alter, Describe, ClusterAction, DescribeConfigs, AlterConfigs, IdempotentWrite];

/// The resource of an operation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Resource<'a> {
    Topic(&'a str),
    Group(&'a str),
    TransactionalId(&'a str),
    Cluster,
}

impl<'a> Resource<'a> {
    /// The resource as ACLs name it.
    pub fn named(self) -> (ResourceType, &'a str) {
        match self {
            Resource::Topic(name) => (ResourceType::Topic, name),
            Resource::Group(name) => (ResourceType::Group, name),
            Resource::TransactionalId(id) => (ResourceType::TransactionalId, id),
            Resource::Cluster => (ResourceType::Cluster, CLUSTER),
        }
    }
}

/// Decides which operations clients may perform.
pub trait Authorizer {
    fn allows(&self, client: &Client, operation: Operation, resource: Resource<'_>) -> bool;

    /// Whether the client may perform the operation on at least one topic (A43).
    fn allows_any_topic(&self, client: &Client, operation: Operation) -> bool;
}

/// The answer to an operation that a client has requested by name.
#[derive(Clone, Copy, Hash, Debug)]
pub(crate) struct Decision<'a> {
    pub operation: Operation,
    pub resource: Resource<'a>,
    /// The resource whose ACLs have decided: the same one, or the cluster.
    pub by: Resource<'a>,
    pub is_allowed: bool,
}

/// Receives the decisions for the audit log.
pub(crate) trait Auditor {
    fn decided(&self, decision: Decision<'_>);
}

/// An authorizer and the client of a connection.
#[derive(Clone, Copy)]
pub(crate) struct Asking<'a> {
    pub authorizer: &'a dyn Authorizer,
    pub client: &'a Client,
    pub auditor: Option<&'a dyn Auditor>,
}

impl Asking<'_> {
    /// For filters and alternatives, whose denials are no attempts of the client.
    pub(crate) fn allows(&self, operation: Operation, resource: Resource<'_>) -> bool {
        self.authorizer.allows(self.client, operation, resource)
    }

    fn require(&self, operation: Operation, resource: Resource<'_>) -> bool {
        let is_allowed = self.allows(operation, resource);
        self.report(Decision { operation, resource, by: resource, is_allowed });
        is_allowed
    }

    fn report(&self, decision: Decision<'_>) {
        if let Some(auditor) = self.auditor {
            auditor.decided(decision);
        }
    }
}

/// A resource for which the client is authorized. Only the functions of this file, which ask the authorizer, create one.
/// The type does not prove that the operation was the right one: a test compares that with docs/compatibility.md.
#[derive(Clone, Copy, Debug)]
pub struct Granted<T>(T);

/// The resource of requests that concern the whole cluster.
#[derive(Clone, Copy, Debug)]
pub struct WholeCluster;

impl<T> Granted<T> {
    /// Replaces the resource by a value that belongs to it, such as the records to append.
    pub fn with<U>(self, value: U) -> Granted<U> {
        Granted(value)
    }

    pub fn into_inner(self) -> T {
        self.0
    }
}

impl<T> Deref for Granted<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0
    }
}

/// # Errors
/// TOPIC_AUTHORIZATION_FAILED, whether the topic exists or not.
pub(crate) fn authorize_topic<'a>(
    asking: Asking<'_>,
    operation: Operation,
    name: &'a str,
) -> Result<Granted<&'a str>, ErrorCode> {
    match asking.require(operation, Resource::Topic(name)) {
        true => Ok(Granted(name)),
        false => Err(ErrorCode::TopicAuthorizationFailed),
    }
}

/// The operation on the cluster allows it for every topic.
///
/// # Errors
/// TOPIC_AUTHORIZATION_FAILED, whether the topic exists or not.
pub(crate) fn authorize_cluster_or_topic<'a>(
    asking: Asking<'_>,
    operation: Operation,
    name: &'a str,
) -> Result<Granted<&'a str>, ErrorCode> {
    let (resource, by) = (Resource::Topic(name), Resource::Cluster);
    if !asking.allows(operation, by) {
        return authorize_topic(asking, operation, name);
    }
    asking.report(Decision { operation, resource, by, is_allowed: true });
    Ok(Granted(name))
}

/// # Errors
/// GROUP_AUTHORIZATION_FAILED, whether the group exists or not.
pub(crate) fn authorize_group<'a>(
    asking: Asking<'_>,
    operation: Operation,
    name: &'a str,
) -> Result<Granted<&'a str>, ErrorCode> {
    match asking.require(operation, Resource::Group(name)) {
        true => Ok(Granted(name)),
        false => Err(ErrorCode::GroupAuthorizationFailed),
    }
}

/// # Errors
/// TRANSACTIONAL_ID_AUTHORIZATION_FAILED, whether the id exists or not.
pub(crate) fn authorize_transactional_id<'a>(
    asking: Asking<'_>,
    operation: Operation,
    id: &'a str,
) -> Result<Granted<&'a str>, ErrorCode> {
    match asking.require(operation, Resource::TransactionalId(id)) {
        true => Ok(Granted(id)),
        false => Err(ErrorCode::TransactionalIdAuthorizationFailed),
    }
}

/// # Errors
/// CLUSTER_AUTHORIZATION_FAILED
pub(crate) fn authorize_cluster(
    asking: Asking<'_>,
    operation: Operation,
) -> Result<Granted<WholeCluster>, ErrorCode> {
    match asking.require(operation, Resource::Cluster) {
        true => Ok(Granted(WholeCluster)),
        false => Err(ErrorCode::ClusterAuthorizationFailed),
    }
}

/// # Errors
/// CLUSTER_AUTHORIZATION_FAILED
pub(crate) fn authorize_idempotence(
    asking: Asking<'_>,
) -> Result<Granted<WholeCluster>, ErrorCode> {
    match asking.authorizer.allows_any_topic(asking.client, Write) {
        true => Ok(Granted(WholeCluster)),
        false => authorize_cluster(asking, IdempotentWrite),
    }
}

/// All operations that the client may perform on the resource, as a bit field (KIP-430).
pub(crate) fn authorized_operations(asking: Asking<'_>, resource: Resource<'_>) -> i32 {
    let all = match resource {
        Resource::Topic(_) => OF_TOPICS,
        Resource::Group(_) => OF_GROUPS,
        Resource::TransactionalId(_) => OF_TRANSACTIONAL_IDS,
        Resource::Cluster => OF_CLUSTER,
    };
    let allowed = all.iter().filter(|&&operation| asking.allows(operation, resource));
    allowed.fold(0, |bits, &operation| bits | 1 << operation.code())
}
