//! `kafka-acls`.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufRead, Read};

use kraft_admin::block_on;
use kraft_client::Client;
use kraft_model::access::{
    ANY, Acl, AclFilter, CLUSTER, Entry, Operation, Pattern, PatternFilter, PatternType,
    Permission, Principal, ResourceType,
};
use kraft_model::collect::CollectByInsert;
use kraft_output::{Failure, line, visible};

use super::connect::Connect;
use super::fault::{Fault, exception, said};

const NOT_WITH_ROLES: [&str; 4] = ["list", "operation", "deny_principal", "deny_host"];

/// Kafka's kafka-acls, by kraft
#[derive(Debug, clap::Parser)]
#[command(name = "kafka-acls")]
#[group(id = "action", required = true, multiple = false)]
pub(crate) struct Args {
    /// List the ACLs of the given resources, or all ACLs
    #[arg(long, group = "action")]
    list: bool,
    /// Add ACLs
    #[arg(long, group = "action")]
    add: bool,
    /// Remove ACLs
    #[arg(long, group = "action")]
    remove: bool,
    /// A topic as the resource, or * for all topics
    #[arg(long)]
    topic: Vec<String>,
    /// A consumer group as the resource, or * for all groups
    #[arg(long)]
    group: Vec<String>,
    /// The cluster as a whole
    #[arg(long)]
    cluster: bool,
    /// A transactional id as the resource, or * for all of them
    #[arg(long, value_name = "ID")]
    transactional_id: Vec<String>,
    /// A delegation token as the resource, or * for all of them
    #[arg(long, value_name = "ID")]
    delegation_token: Vec<String>,
    /// A user as the resource, for operations on delegation tokens
    #[arg(long, value_name = "User:NAME")]
    user_principal: Vec<String>,
    /// How names match: literal or prefixed. To list or remove also any, or match for all that
    /// apply to the name
    #[arg(long, value_name = "TYPE", default_value = "literal", value_parser = pattern_type)]
    resource_pattern_type: PatternFilter,
    /// An operation, such as Read, Write or DescribeConfigs [default: All]
    #[arg(long, value_parser = operation)]
    operation: Vec<Operation>,
    /// The principal that is allowed the operations
    #[arg(long, value_name = "User:NAME", conflicts_with = "list")]
    allow_principal: Vec<String>,
    /// The principal that is denied the operations
    #[arg(long, value_name = "User:NAME", conflicts_with = "list")]
    deny_principal: Vec<String>,
    /// Limit --allow-principal to this address
    #[arg(long, value_name = "IP", conflicts_with = "list")]
    allow_host: Vec<String>,
    /// Limit --deny-principal to this address
    #[arg(long, value_name = "IP", conflicts_with = "list")]
    deny_host: Vec<String>,
    /// With --list: only the ACLs of this principal
    #[arg(long, value_name = "User:NAME", conflicts_with_all = ["add", "remove"])]
    principal: Vec<String>,
    /// Write, Describe and Create on --topic
    #[arg(long, requires = "topic", conflicts_with_all = NOT_WITH_ROLES)]
    producer: bool,
    /// With --producer: also IdempotentWrite on the cluster
    #[arg(long, requires = "producer")]
    idempotent: bool,
    /// Read and Describe on --topic, and Read on --group
    #[arg(long, requires_all = ["topic", "group"], conflicts_with_all = NOT_WITH_ROLES)]
    consumer: bool,
    /// Remove without asking
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    connect: Connect,
}

fn pattern_type(text: &str) -> Result<PatternFilter, &'static str> {
    Ok(match text.to_ascii_lowercase().as_str() {
        "literal" => PatternFilter::Only(PatternType::Literal),
        "prefixed" => PatternFilter::Only(PatternType::Prefixed),
        "any" => PatternFilter::Any,
        "match" => PatternFilter::Match,
        _ => return Err("expected literal, prefixed, any or match"),
    })
}

fn operation(text: &str) -> Result<Operation, String> {
    let name = |operation: &Operation| operation.name().replace('_', "").to_ascii_lowercase();
    let found = Operation::ALL.iter().find(|it| name(it).eq_ignore_ascii_case(text.trim()));
    let names = || Operation::ALL.iter().map(name).collect::<Vec<_>>().join(", ");
    found.copied().ok_or_else(|| format!("expected one of {}", names()))
}

/// What can be allowed on a resource, besides everything.
fn operations_on(resource: ResourceType) -> &'static [Operation] {
    use Operation::*;
    match resource {
        ResourceType::Topic => {
            &[Read, Write, Create, Describe, Delete, Alter, DescribeConfigs, AlterConfigs]
        }
        ResourceType::Group => &[Read, Describe, Delete, DescribeConfigs, AlterConfigs],
        ResourceType::Cluster => &[
            Create,
            ClusterAction,
            DescribeConfigs,
            AlterConfigs,
            IdempotentWrite,
            Alter,
            Describe,
        ],
        ResourceType::TransactionalId => &[Describe, Write, TwoPhaseCommit],
        ResourceType::DelegationToken => &[Describe],
        ResourceType::User => &[CreateTokens, DescribeTokens],
    }
}

/// A name, and the patterns that it stands for.
type Resource = (ResourceType, String, PatternFilter);

impl Args {
    pub(crate) fn run(&self) -> Result<(), Failure> {
        if self.consumer && !self.producer && (self.cluster || !self.transactional_id.is_empty()) {
            return Err(Failure::usage(
                "--consumer takes neither --cluster nor --transactional-id",
            ));
        }
        let client = self.connect.client()?;
        block_on(async {
            let done =
                if self.list { self.list(&client).await } else { self.change(&client).await };
            done.map_err(|fault| match fault {
                Fault::Other(failure) => failure,
                // Kafka's tool leaves standard error empty.
                fault => {
                    fault.announced("Error while executing ACL command: ", exception);
                    Failure::Command(1)
                }
            })
        })
    }

    fn resources(&self) -> Vec<Resource> {
        let (pattern, literal) =
            (self.resource_pattern_type, PatternFilter::Only(PatternType::Literal));
        let named = [
            (ResourceType::Topic, &self.topic),
            (ResourceType::Group, &self.group),
            (ResourceType::TransactionalId, &self.transactional_id),
            (ResourceType::DelegationToken, &self.delegation_token),
            (ResourceType::User, &self.user_principal),
        ];
        let named = named
            .into_iter()
            .flat_map(|(kind, names)| names.iter().map(move |it| (kind, it.trim())));
        let named: BTreeSet<_> = named.collect_by_insert();
        let named = named.into_iter().map(|(kind, name)| (kind, name.to_owned(), pattern));
        let has_cluster = self.idempotent || (self.cluster && pattern == literal);
        named
            .chain(has_cluster.then(|| (ResourceType::Cluster, CLUSTER.to_owned(), literal)))
            .collect()
    }

    async fn list(&self, client: &Client) -> Result<(), Fault> {
        let mut filters: Vec<_> =
            self.resources().iter().map(|it| filter(Some(it), None)).collect();
        if filters.is_empty() {
            filters.push(filter(None, None));
        }
        let (wanted, mut acls) = (principals(&self.principal)?, Vec::new());
        for filter in &filters {
            acls.extend(client.acls(filter).await?);
        }
        if wanted.is_empty() {
            print_acls(acls.iter())?;
        }
        for principal in wanted {
            line(&format!("ACLs for principal `{}`", visible(principal.as_str())))?;
            print_acls(acls.iter().filter(|acl| acl.entry.principal == principal))?;
        }
        Ok(())
    }

    async fn change(&self, client: &Client) -> Result<(), Fault> {
        let usage = |text: String| Err(Failure::usage(text).into());
        let mut changes = Vec::new();
        for resource in self.resources() {
            let (operations, valid) = (self.operations(resource.0), operations_on(resource.0));
            let entries = self.entries(&operations)?;
            if entries
                .iter()
                .any(|it| it.operation != Operation::All && !valid.contains(&it.operation))
            {
                let valid = valid.iter().map(|it| it.name()).collect::<Vec<_>>().join(", ");
                return usage(format!(
                    "a {} has only the operations {valid} and ALL",
                    resource.0.name()
                ));
            }
            changes.extend((!operations.is_empty()).then_some((resource, entries)));
        }
        if changes.is_empty() {
            return usage(
                "name a resource: --topic, --group, --cluster or --transactional-id".to_owned(),
            );
        }
        for (resource, entries) in changes {
            match (self.add, self.resource_pattern_type, resource.2) {
                (false, ..) => self.remove(client, &resource, &entries).await?,
                _ if entries.is_empty() => {
                    return usage("--add needs --allow-principal or --deny-principal".to_owned());
                }
                (_, PatternFilter::Only(_), PatternFilter::Only(pattern)) => {
                    add(
                        client,
                        Pattern { resource: resource.0, pattern, name: resource.1 },
                        entries,
                    )
                    .await?;
                }
                _ => {
                    return usage(
                        "--add needs a --resource-pattern-type of literal or prefixed".to_owned(),
                    );
                }
            }
        }
        Ok(())
    }

    /// Those of `--operation`, or of the roles.
    fn operations(&self, resource: ResourceType) -> Vec<Operation> {
        use Operation::*;
        if !self.producer && !self.consumer {
            return if self.operation.is_empty() { vec![All] } else { self.operation.clone() };
        }
        let (of_producer, of_consumer): (&[_], &[_]) = match resource {
            ResourceType::Topic => (&[Write, Describe, Create], &[Read, Describe]),
            ResourceType::Group => (&[], &[Read]),
            ResourceType::TransactionalId => (&[Write, Describe], &[]),
            ResourceType::Cluster if self.idempotent => (&[IdempotentWrite], &[]),
            _ => (&[], &[]),
        };
        let of_producer = of_producer.iter().filter(|_| self.producer);
        of_producer.chain(of_consumer.iter().filter(|_| self.consumer)).copied().collect()
    }

    /// Each operation for each principal from each host.
    fn entries(&self, operations: &[Operation]) -> Result<BTreeSet<Entry>, Fault> {
        let (mut entries, any) = (BTreeSet::new(), vec![ANY.to_owned()]);
        for (permission, names, hosts) in [
            (Permission::Allow, &self.allow_principal, &self.allow_host),
            (Permission::Deny, &self.deny_principal, &self.deny_host),
        ] {
            for principal in principals(names)? {
                for host in if hosts.is_empty() { &any } else { hosts } {
                    entries.extend(operations.iter().map(|&operation| {
                        let (principal, host) = (principal.clone(), host.trim().to_owned());
                        Entry { principal, host, operation, permission }
                    }));
                }
            }
        }
        Ok(entries)
    }

    /// Without entries: all ACLs of the resource.
    async fn remove(
        &self,
        client: &Client,
        on: &Resource,
        entries: &BTreeSet<Entry>,
    ) -> Result<(), Fault> {
        if !self.force {
            let on = resource_text(on);
            line(&match entries.is_empty() {
                true => format!(
                    "Are you sure you want to delete all ACLs for resource filter `{on}`? (y/n)"
                ),
                false => format!(
                    "Are you sure you want to remove ACLs: \n {}\n from resource filter `{on}`? (y/n)",
                    entry_lines(entries)
                ),
            })?;
            let Some(Ok(answer)) = io::stdin().lock().take(100).lines().next() else {
                return said("nobody has answered; pass --force");
            };
            if !answer.trim().eq_ignore_ascii_case("y") {
                return Ok(());
            }
        }
        for entry in entries.iter().map(Some).chain(entries.is_empty().then_some(None)) {
            client.delete_acls(&filter(Some(on), entry)).await?;
        }
        Ok(())
    }
}

async fn add(client: &Client, on: Pattern, entries: BTreeSet<Entry>) -> Result<(), Fault> {
    let resource = resource_of(&on);
    let (existing, name) =
        (client.acls(&filter(Some(&resource), None)).await?, resource_text(&resource));
    let is_old = |entry: &Entry| existing.iter().any(|acl| acl.entry == *entry);
    let (old, new): (BTreeSet<_>, BTreeSet<_>) = entries.into_iter().partition(is_old);
    for entry in &old {
        line(&format!("Acl (pattern={name}, entry={}) already exists.", entry_text(entry)))?;
    }
    if !new.is_empty() {
        line(&format!("Adding ACLs for resource `{name}`: \n {}\n", entry_lines(&new)))?;
        let acls: Vec<_> = new.into_iter().map(|entry| Acl { on: on.clone(), entry }).collect();
        client.create_acls(&acls).await?;
    }
    Ok(())
}

fn principals(names: &[String]) -> Result<BTreeSet<Principal>, Fault> {
    let principal = |name: &String| {
        let expected = "expected a string in format principalType:principalName but got";
        Principal::try_from(name.trim().to_owned())
            .map_err(|_| Fault::Said(format!("{expected} {name}")))
    };
    names.iter().map(principal).collect()
}

fn filter(on: Option<&Resource>, entry: Option<&Entry>) -> AclFilter {
    AclFilter {
        resource: on.map(|on| on.0),
        name: on.map(|on| on.1.clone()),
        pattern: on.map_or(PatternFilter::Any, |on| on.2),
        principal: entry.map(|entry| entry.principal.to_string()),
        host: entry.map(|entry| entry.host.clone()),
        operation: entry.map(|entry| entry.operation),
        permission: entry.map(|entry| entry.permission),
    }
}

fn print_acls<'a>(acls: impl Iterator<Item = &'a Acl>) -> Result<(), Failure> {
    let mut resources: BTreeMap<&Pattern, BTreeSet<Entry>> = BTreeMap::new();
    for acl in acls {
        resources.entry(&acl.on).or_default().insert(acl.entry.clone());
    }
    resources.iter().try_for_each(|(on, entries)| {
        let on = resource_text(&resource_of(on));
        line(&format!("Current ACLs for resource `{on}`:\n{}\n", entry_lines(entries)))
    })
}

fn resource_of(on: &Pattern) -> Resource {
    (on.resource, on.name.clone(), PatternFilter::Only(on.pattern))
}

fn resource_text((kind, name, pattern): &Resource) -> String {
    let pattern = match pattern {
        PatternFilter::Any => "ANY",
        PatternFilter::Match => "MATCH",
        PatternFilter::Only(pattern) => pattern.name(),
    };
    visible(&format!(
        "ResourcePattern(resourceType={}, name={name}, patternType={pattern})",
        kind.name()
    ))
}

fn entry_text(Entry { principal, host, operation, permission }: &Entry) -> String {
    let (operation, permission) = (operation.name(), permission.name());
    visible(&format!(
        "(principal={principal}, host={host}, operation={operation}, permissionType={permission})"
    ))
}

fn entry_lines(entries: &BTreeSet<Entry>) -> String {
    entries.iter().map(|entry| format!("\t{}", entry_text(entry))).collect::<Vec<_>>().join("\n")
}
