//! DescribeAcls, CreateAcls and DeleteAcls.

use kraft_model::access::{Acl, AclFilter, Entry, Operation, Pattern, PatternFilter, Principal};
use proto_kafka::messages::create_acls_request::AclCreation;
use proto_kafka::messages::delete_acls_request::DeleteAclsFilter;
use proto_kafka::messages::delete_acls_response::DeleteAclsFilterResult;
use proto_kafka::messages::{
    ApiKey, CreateAclsRequest, DeleteAclsRequest, DescribeAclsRequest, DescribeClusterRequest,
};
use proto_kafka::protocol::StrBytes;

use crate::error::ClientError;
use crate::fields::text;
use crate::retry::retrying;
use crate::routing::Client;

/// In a filter: every value.
const ANY: i8 = 1;
/// In a filter: the patterns that cover the name.
const MATCH: i8 = 2;

/// Whether the bits of authorized operations have this one. A broker that does not tell sends none, or a negative number.
pub(super) fn includes(operations: i32, operation: Operation) -> Option<bool> {
    (operations > 0).then_some(operations & (1 << operation.code()) != 0)
}

impl Client {
    /// Whether this client may do something with the cluster. Returns `None` if the broker does not tell.
    pub async fn may_on_cluster(&self, operation: Operation) -> Result<Option<bool>, ClientError> {
        let request =
            DescribeClusterRequest::default().with_include_cluster_authorized_operations(true);
        match self.call_any(&request).await {
            Err(ClientError::Version { .. }) => Ok(None),
            response => Ok(includes(response?.cluster_authorized_operations, operation)),
        }
    }

    pub async fn acls(&self, filter: &AclFilter) -> Result<Vec<Acl>, ClientError> {
        let wanted = deletion(filter);
        let request = DescribeAclsRequest::default()
            .with_resource_type_filter(wanted.resource_type_filter)
            .with_resource_name_filter(wanted.resource_name_filter)
            .with_pattern_type_filter(wanted.pattern_type_filter)
            .with_principal_filter(wanted.principal_filter)
            .with_host_filter(wanted.host_filter)
            .with_operation(wanted.operation)
            .with_permission_type(wanted.permission_type);
        let timeout = self.options().request_timeout;
        retrying(self.options(), async || {
            let response = self.any().await?.call(&request, timeout).await?;
            let message = response.error_message.as_deref();
            ClientError::check(ApiKey::DescribeAcls, response.error_code, message)?;
            let acls = response.resources.iter().flat_map(|resource| {
                let on = (resource.resource_type, resource.pattern_type, &resource.resource_name);
                resource.acls.iter().map(move |acl| {
                    let entry = (&acl.principal, &acl.host, acl.operation, acl.permission_type);
                    received(ApiKey::DescribeAcls, on, entry)
                })
            });
            acls.collect()
        })
        .await
    }

    /// Fails if any of the ACLs is refused. The others may have been created then.
    pub async fn create_acls(&self, acls: &[Acl]) -> Result<(), ClientError> {
        self.create_each_acl(acls).await?.into_iter().collect()
    }

    /// Creates the ACLs in one request, and returns the brokers' verdict on each.
    pub async fn create_each_acl(
        &self,
        acls: &[Acl],
    ) -> Result<Vec<Result<(), ClientError>>, ClientError> {
        let creation = |Acl { on, entry }: &Acl| {
            AclCreation::default()
                .with_resource_type(on.resource.code())
                .with_resource_name(text(&on.name))
                .with_resource_pattern_type(on.pattern.code())
                .with_principal(text(entry.principal.as_str()))
                .with_host(text(&entry.host))
                .with_operation(entry.operation.code())
                .with_permission_type(entry.permission.code())
        };
        let request =
            CreateAclsRequest::default().with_creations(acls.iter().map(creation).collect());
        let timeout = self.options().request_timeout;
        retrying(self.options(), async || {
            let response = self.any().await?.call(&request, timeout).await?;
            let results = response.results.iter().map(|result| {
                let message = result.error_message.as_deref();
                ClientError::check(ApiKey::CreateAcls, result.error_code, message)
            });
            final_results(ApiKey::CreateAcls, results.collect(), acls.len())
        })
        .await
    }

    /// Returns the deleted ACLs.
    pub async fn delete_acls(&self, filter: &AclFilter) -> Result<Vec<Acl>, ClientError> {
        self.delete_acls_by_filters(std::slice::from_ref(filter)).await
    }

    /// Deletes the ACLs of all filters in one request, and returns them.
    pub(crate) async fn delete_acls_by_filters(
        &self,
        filters: &[AclFilter],
    ) -> Result<Vec<Acl>, ClientError> {
        let results = self.delete_acls_by_each_filter(filters).await?;
        Ok(results.into_iter().collect::<Result<Vec<_>, _>>()?.concat())
    }

    /// Sends the filters in one request, and returns for each its deleted ACLs or its refusal.
    pub async fn delete_acls_by_each_filter(
        &self,
        filters: &[AclFilter],
    ) -> Result<Vec<Result<Vec<Acl>, ClientError>>, ClientError> {
        let request =
            DeleteAclsRequest::default().with_filters(filters.iter().map(deletion).collect());
        let timeout = self.options().request_timeout;
        retrying(self.options(), async || {
            let response = self.any().await?.call(&request, timeout).await?;
            let results = response.filter_results.iter().map(deleted_by);
            final_results(ApiKey::DeleteAcls, results.collect(), filters.len())
        })
        .await
    }
}

fn deleted_by(filter: &DeleteAclsFilterResult) -> Result<Vec<Acl>, ClientError> {
    let api = ApiKey::DeleteAcls;
    ClientError::check(api, filter.error_code, filter.error_message.as_deref())?;
    let acls = filter.matching_acls.iter().map(|acl| {
        ClientError::check(api, acl.error_code, acl.error_message.as_deref())?;
        let on = (acl.resource_type, acl.pattern_type, &acl.resource_name);
        let entry = (&acl.principal, &acl.host, acl.operation, acl.permission_type);
        received(api, on, entry)
    });
    acls.collect()
}

/// Fails if a result is missing, or is an error that another attempt may overcome.
fn final_results<T>(
    api: ApiKey,
    results: Vec<Result<T, ClientError>>,
    expected: usize,
) -> Result<Vec<Result<T, ClientError>>, ClientError> {
    let mut errors = results.iter().filter_map(|result| result.as_ref().err());
    if let Some(error) = errors.find(|error| error.is_retriable()) {
        return Err(error.clone());
    }
    if results.len() < expected {
        return Err(ClientError::Incomplete { api, what: "the result of each ACL".to_owned() });
    }
    Ok(results)
}

fn deletion(filter: &AclFilter) -> DeleteAclsFilter {
    let some = |value: &Option<String>| value.as_deref().map(text);
    let pattern = match filter.pattern {
        PatternFilter::Any => ANY,
        PatternFilter::Match => MATCH,
        PatternFilter::Only(pattern) => pattern.code(),
    };
    DeleteAclsFilter::default()
        .with_resource_type_filter(filter.resource.map_or(ANY, |it| it.code()))
        .with_resource_name_filter(some(&filter.name))
        .with_pattern_type_filter(pattern)
        .with_principal_filter(some(&filter.principal))
        .with_host_filter(some(&filter.host))
        .with_operation(filter.operation.map_or(ANY, |it| it.code()))
        .with_permission_type(filter.permission.map_or(ANY, |it| it.code()))
}

/// An ACL from a response.
fn received(
    api: ApiKey,
    (resource, pattern, name): (i8, i8, &StrBytes),
    (principal, host, operation, permission): (&StrBytes, &StrBytes, i8, i8),
) -> Result<Acl, ClientError> {
    let unknown = || ClientError::Incomplete { api, what: "an ACL of a known kind".to_owned() };
    let acl = || {
        Some(Acl {
            on: Pattern {
                resource: resource.try_into().ok()?,
                pattern: pattern.try_into().ok()?,
                name: name.to_string(),
            },
            entry: Entry {
                principal: Principal::try_from(principal.to_string()).ok()?,
                host: host.to_string(),
                operation: operation.try_into().ok()?,
                permission: permission.try_into().ok()?,
            },
        })
    };
    acl().ok_or_else(unknown)
}
