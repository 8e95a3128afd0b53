//! DescribeAcls, CreateAcls and DeleteAcls (KIP-140, KIP-290).

use kraft_messages::{
    AclCreation, AclCreationResult, AclDescription, CreateAclsRequest, CreateAclsResponse,
    DeleteAclsFilter, DeleteAclsFilterResult, DeleteAclsMatchingAcl, DeleteAclsRequest,
    DeleteAclsResponse, DescribeAclsRequest, DescribeAclsResource, DescribeAclsResponse,
};
use kraft_model::ErrorCode;
use kraft_model::access::{
    Acl, AclFilter, Entry, Operation as Allowed, Pattern, PatternFilter, PatternType, Permission,
    Principal, ResourceType, stored_host,
};
use kraft_model::metadata::Refusal;
use proto_kafka::protocol::StrBytes;

use super::wire::{invalid, string};
use super::{Api, Call, Granted, Operation, Versions, WholeCluster};

/// In a filter: every value.
const ANY: i8 = 1;
/// In a filter: the patterns that cover the name.
const MATCH: i8 = 2;

fn authorize(call: &Call, operation: Operation) -> Result<Granted<WholeCluster>, Refusal> {
    let granted = call.authorize_cluster(operation)?;
    match call.config().access {
        Some(_) => Ok(granted),
        None => {
            let message = "this cluster has no authorizer: set authorizer.class.name";
            Err(Refusal::new(ErrorCode::SecurityDisabled, message))
        }
    }
}

/// One of the numbers of a request.
fn number<T>(code: i8, what: &str, of: impl Fn(i8) -> Option<T>) -> Result<T, Refusal> {
    of(code).ok_or_else(|| invalid(format!("{code} is no {what}")))
}

/// As [`number`], in a filter.
fn wanted<T>(code: i8, what: &str, of: impl Fn(i8) -> Option<T>) -> Result<Option<T>, Refusal> {
    if code == ANY { Ok(None) } else { number(code, what, of).map(Some) }
}

fn message(refusal: &Refusal) -> Option<StrBytes> {
    Some(string(&refusal.message))
}

fn filter(request: &DescribeAclsRequest) -> Result<AclFilter, Refusal> {
    let pattern = match request.pattern_type_filter {
        ANY => PatternFilter::Any,
        MATCH => PatternFilter::Match,
        code => PatternFilter::Only(number(code, "pattern type", PatternType::from_code)?),
    };
    let text = |text: &Option<StrBytes>| text.as_ref().map(ToString::to_string);
    Ok(AclFilter {
        resource: wanted(request.resource_type_filter, "resource type", ResourceType::from_code)?,
        pattern,
        name: text(&request.resource_name_filter),
        principal: text(&request.principal_filter),
        host: request
            .host_filter
            .as_deref()
            .map(|host| stored_host(host).unwrap_or_else(|| host.to_owned())),
        operation: wanted(request.operation, "operation", Allowed::from_code)?,
        permission: wanted(request.permission_type, "permission type", Permission::from_code)?,
    })
}

fn describe(call: &Call, request: &DescribeAclsRequest) -> Result<Vec<Acl>, Refusal> {
    let granted = authorize(call, Operation::Describe)?;
    Ok(call.cluster().acls(granted, &filter(request)?))
}

impl Api for DescribeAclsRequest {
    const SERVED: Versions = 1..=3;
    const LEGACY_FROM: i16 = 0;

    fn answer_bytes(&self, call: &Call) -> usize {
        call.cluster().acl_bytes()
    }

    async fn answer(self, call: &Call) -> DescribeAclsResponse {
        let acls = match describe(call, &self) {
            Ok(acls) => acls,
            Err(refusal) => {
                return DescribeAclsResponse::default()
                    .with_error_code(refusal.code.code())
                    .with_error_message(message(&refusal));
            }
        };
        let resources = acls.chunk_by(|one, next| one.on == next.on).map(|acls| {
            let on = &acls[0].on;
            DescribeAclsResource::default()
                .with_resource_type(on.resource.code())
                .with_resource_name(string(&on.name))
                .with_pattern_type(on.pattern.code())
                .with_acls(acls.iter().map(|acl| described(&acl.entry)).collect())
        });
        DescribeAclsResponse::default().with_resources(resources.collect())
    }
}

fn described(entry: &Entry) -> AclDescription {
    AclDescription::default()
        .with_principal(string(entry.principal.as_str()))
        .with_host(string(&entry.host))
        .with_operation(entry.operation.code())
        .with_permission_type(entry.permission.code())
}

fn acl(creation: &AclCreation) -> Result<Acl, Refusal> {
    let host = stored_host(&creation.host).ok_or_else(|| {
        let host = &creation.host;
        invalid(format!("'{host}' is not an IP address; give one, or * for every host"))
    })?;
    let principal = Principal::try_from(creation.principal.to_string());
    let resource = number(creation.resource_type, "resource type", ResourceType::from_code)?;
    let pattern = creation.resource_pattern_type;
    let pattern = number(pattern, "pattern type", PatternType::from_code)?;
    let permission = number(creation.permission_type, "permission type", Permission::from_code)?;
    Ok(Acl {
        on: Pattern { resource, pattern, name: creation.resource_name.to_string() },
        entry: Entry {
            principal: principal.map_err(|wrong| invalid(wrong.to_string()))?,
            host,
            operation: number(creation.operation, "operation", Allowed::from_code)?,
            permission,
        },
    })
}

/// The result of each creation. Malformed ones do not reach the controller.
async fn create(
    call: &Call,
    creations: &[AclCreation],
) -> Result<Vec<Result<(), Refusal>>, Refusal> {
    let granted = authorize(call, Operation::Alter)?;
    let acls: Vec<Result<Acl, Refusal>> = creations.iter().map(acl).collect();
    let formed = acls.iter().filter_map(|acl| acl.as_ref().ok().cloned()).collect();
    let mut results = call.create_acls(granted.with(formed)).await?.into_iter();
    let result = |acl: Result<Acl, Refusal>| {
        acl.and_then(|_| {
            results.next().unwrap_or_else(|| Err(ErrorCode::UnknownServerError.into()))
        })
    };
    Ok(acls.into_iter().map(result).collect())
}

impl Api for CreateAclsRequest {
    const SERVED: Versions = 1..=3;
    const LEGACY_FROM: i16 = 0;
    const FOR_CONTROLLER: bool = true;

    async fn answer(self, call: &Call) -> CreateAclsResponse {
        let results = match create(call, &self.creations).await {
            Ok(results) => results,
            Err(refusal) => vec![Err(refusal); self.creations.len()],
        };
        let result = |result: Result<(), Refusal>| match result {
            Ok(()) => AclCreationResult::default(),
            Err(refusal) => AclCreationResult::default()
                .with_error_code(refusal.code.code())
                .with_error_message(message(&refusal)),
        };
        CreateAclsResponse::default().with_results(results.into_iter().map(result).collect())
    }
}

/// The filter has the same fields as that of DescribeAcls.
fn deletion(wanted: &DeleteAclsFilter) -> Result<AclFilter, Refusal> {
    let request = DescribeAclsRequest::default()
        .with_resource_type_filter(wanted.resource_type_filter)
        .with_resource_name_filter(wanted.resource_name_filter.clone())
        .with_pattern_type_filter(wanted.pattern_type_filter)
        .with_principal_filter(wanted.principal_filter.clone())
        .with_host_filter(wanted.host_filter.clone())
        .with_operation(wanted.operation)
        .with_permission_type(wanted.permission_type);
    filter(&request)
}

/// The deleted ACLs of each filter. If one is malformed, nothing is deleted.
async fn delete(call: &Call, filters: &[DeleteAclsFilter]) -> Result<Vec<Vec<Acl>>, Refusal> {
    let granted = authorize(call, Operation::Alter)?;
    let filters = filters.iter().map(deletion).collect::<Result<_, _>>()?;
    call.delete_acls(granted.with(filters)).await
}

impl Api for DeleteAclsRequest {
    const SERVED: Versions = 1..=3;
    const LEGACY_FROM: i16 = 0;
    const FOR_CONTROLLER: bool = true;

    fn answer_bytes(&self, call: &Call) -> usize {
        call.cluster().acl_bytes()
    }

    async fn answer(self, call: &Call) -> DeleteAclsResponse {
        let results = match delete(call, &self.filters).await {
            Ok(deleted) => {
                let result = |acls: Vec<Acl>| {
                    let acls = acls.iter().map(matching).collect();
                    DeleteAclsFilterResult::default()
                        .with_error_message(None)
                        .with_matching_acls(acls)
                };
                deleted.into_iter().map(result).collect()
            }
            Err(refusal) => {
                let result = DeleteAclsFilterResult::default()
                    .with_error_code(refusal.code.code())
                    .with_error_message(message(&refusal));
                vec![result; self.filters.len()]
            }
        };
        DeleteAclsResponse::default().with_filter_results(results)
    }
}

fn matching(acl: &Acl) -> DeleteAclsMatchingAcl {
    DeleteAclsMatchingAcl::default()
        .with_error_message(None)
        .with_resource_type(acl.on.resource.code())
        .with_resource_name(string(&acl.on.name))
        .with_pattern_type(acl.on.pattern.code())
        .with_principal(string(acl.entry.principal.as_str()))
        .with_host(string(&acl.entry.host))
        .with_operation(acl.entry.operation.code())
        .with_permission_type(acl.entry.permission.code())
}
