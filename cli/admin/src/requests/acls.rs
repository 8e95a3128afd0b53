//! The ACLs of a cluster.

use kraft_client::Client;
use kraft_model::access::{
    ANY, Acl, AclFilter, Operation, PatternFilter, PatternType, Permission, ResourceType,
    stored_host,
};
use serde::Serialize;

use super::preconditions::check_cluster_permission;
use crate::system::{System, Vendor};
use crate::templates::is_placeholder;
use crate::typos::Known;
use kraft_output::{Context, Failure};

/// Apache Kafka's controller searches all ACLs for each one that is removed.
pub(crate) const REMOVALS_PER_REQUEST: usize = 500;

#[derive(Serialize)]
pub struct Row {
    pub permission: &'static str,
    pub principal: String,
    pub host: String,
    pub operation: &'static str,
    pub resource: &'static str,
    pub name: String,
    pub pattern: &'static str,
}

pub async fn list(client: &Client, filter: &AclFilter) -> Result<Vec<Row>, Failure> {
    let acls = client.acls(filter).await.doing(|| "cannot list the ACLs".to_owned())?;
    Ok(acls.iter().map(row).collect())
}

pub async fn add(client: &Client, acls: &[Acl], is_dry_run: bool) -> Result<Vec<Row>, Failure> {
    let failed = || "cannot add the ACLs".to_owned();
    // A broker would add the others.
    if acls.iter().any(|acl| acl.on.name.is_empty()) {
        return Err(Failure::new(failed())
            .because("the name of a resource is empty")
            .next("for all names, write '*'"));
    }
    if is_dry_run {
        validate_change(client, "add the ACLs").await?;
        let system = System::of(client).await?;
        acls.iter().try_for_each(|acl| check_host(&system, acl))?;
    } else {
        client.create_acls(acls).await.doing(failed)?;
    }
    Ok(acls.iter().map(row).collect())
}

/// Returns the removed ACLs.
pub async fn remove(
    client: &Client,
    filter: &AclFilter,
    is_dry_run: bool,
) -> Result<Vec<Row>, Failure> {
    let failed = || "cannot remove the ACLs".to_owned();
    if is_dry_run {
        validate_change(client, "remove the ACLs").await?;
        return list(client, filter).await;
    }
    let mut rows = Vec::new();
    for some in client.acls(filter).await.doing(failed)?.chunks(REMOVALS_PER_REQUEST) {
        let filters = Vec::from_iter(some.iter().map(only));
        for removed in client.delete_acls_by_each_filter(&filters).await.doing(failed)? {
            rows.extend(removed.doing(failed)?.iter().map(row));
        }
    }
    Ok(rows)
}

/// Fails if the cluster has no authorizer, or says that this client may not change ACLs.
pub(crate) async fn validate_change(client: &Client, what: &str) -> Result<(), Failure> {
    check_cluster_permission(client, Operation::Alter, what).await?;
    let of_cluster = AclFilter { resource: Some(ResourceType::Cluster), ..EVERY };
    client.acls(&of_cluster).await.map(drop).doing(|| format!("cannot {what}"))
}

/// Apache Kafka stores any text as a host, and kraft only an address.
pub(crate) fn check_host(system: &System, acl: &Acl) -> Result<(), Failure> {
    if !has_valid_host(acl) && system.vendor == Vendor::Kraft {
        return Err(Failure::new("cannot add the ACLs")
            .because(format!("'{}' is not an IP address", acl.entry.host))
            .next("give one, or * for every host"));
    }
    Ok(())
}

pub(crate) fn has_valid_host(Acl { entry, .. }: &Acl) -> bool {
    stored_host(&entry.host).is_some()
}

/// Whoever removes such an ACL may be unable to bring it back.
pub(crate) fn permits_changing_acls(Acl { on, entry }: &Acl) -> bool {
    on.resource == ResourceType::Cluster
        && entry.permission == Permission::Allow
        && [Operation::Alter, Operation::All].contains(&entry.operation)
}

pub const EVERY: AclFilter = AclFilter {
    resource: None,
    pattern: PatternFilter::Any,
    name: None,
    principal: None,
    host: None,
    operation: None,
    permission: None,
};

/// The filter for just one ACL.
pub fn only(Acl { on, entry }: &Acl) -> AclFilter {
    AclFilter {
        resource: Some(on.resource),
        pattern: PatternFilter::Only(on.pattern),
        name: Some(on.name.clone()),
        principal: Some(entry.principal.to_string()),
        host: Some(entry.host.clone()),
        operation: Some(entry.operation),
        permission: Some(entry.permission),
    }
}

/// Reads `describe-configs`, `DESCRIBE_CONFIGS` or `DescribeConfigs`.
pub fn operation(text: &str) -> Result<Operation, String> {
    let name = text.replace(['-', '_'], "").to_ascii_uppercase();
    let found = Operation::ALL.iter().copied().find(|known| known.name().replace('_', "") == name);
    found.ok_or_else(|| {
        let names =
            Operation::ALL.iter().map(|known| known.name().to_ascii_lowercase().replace('_', "-"));
        format!("expected one of {}", names.collect::<Vec<_>>().join(", "))
    })
}

/// The reasons why the names in an ACL are probably mistyped, or not yet filled in.
pub(crate) fn slips(Acl { on, entry }: &Acl) -> Vec<String> {
    let mut doubts = Vec::new();
    for name in [on.name.as_str(), entry.principal.name()] {
        if is_placeholder(name) {
            doubts.push(format!("'{name}' looks like a template that was not filled in"));
        } else if name.trim() != name {
            doubts.push(format!("the white space in '{name}' is a part of the name"));
        }
    }
    let is_legal = |letter: char| letter.is_ascii_alphanumeric() || "._-*".contains(letter);
    if on.resource == ResourceType::Topic && doubts.is_empty() && !on.name.chars().all(is_legal) {
        doubts.push(format!("'{}' is one name, which no topic can have", on.name));
    }
    if on.name == ANY && on.pattern == PatternType::Prefixed {
        doubts.push("* means all names only in an ACL that is not prefixed".to_owned());
    } else if on.name != ANY && on.name.contains('*') {
        doubts.push(format!(
            "the * in '{}' is an ordinary letter: leave it out, and make the ACL prefixed",
            on.name
        ));
    }
    if let Some((kind, _)) = entry.principal.as_str().split_once(':')
        && Known::of(["User"]).meant_by(kind).is_some()
    {
        doubts.push(format!("'{}' must begin with exactly 'User:'", entry.principal));
    }
    if entry.principal.name().to_lowercase().starts_with("user:") {
        doubts.push(format!("the user's name is '{}', with that prefix", entry.principal.name()));
    }
    doubts
}

/// The reasons why an ACL probably does not do what its author means.
pub fn doubts(acl @ Acl { entry, .. }: &Acl) -> Vec<String> {
    let mut doubts = slips(acl);
    if !has_valid_host(acl) {
        doubts.push(format!(
            "the host '{}' is no IP address, so Kafka's own authorizer finds no client there",
            entry.host
        ));
    }
    if !entry.principal.as_str().starts_with("User:") {
        doubts.push(format!(
            "Kafka's own authorizer knows only principals like User:NAME, and not '{}'",
            entry.principal
        ));
    }
    doubts
}

fn row(Acl { on, entry }: &Acl) -> Row {
    Row {
        permission: entry.permission.name(),
        principal: entry.principal.to_string(),
        host: entry.host.clone(),
        operation: entry.operation.name(),
        resource: on.resource.name(),
        name: on.name.clone(),
        pattern: on.pattern.name(),
    }
}
