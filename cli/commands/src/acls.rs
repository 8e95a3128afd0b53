//! `kraft acls`.

use std::collections::BTreeSet;

use kraft_admin::requests::acls::{self, Row, operation};
use kraft_admin::requests::preconditions::check_controller;
use kraft_admin::{block_on, typos};
use kraft_client::Client;
use kraft_local::target::{Action, Target};
use kraft_model::access::{
    ANY, Acl, AclFilter, CLUSTER, Entry, Operation, Pattern, PatternFilter, PatternType,
    Permission, Principal, ResourceType,
};
use kraft_model::collect::CollectByInsert;
use kraft_output::{Failure, OutputArgs, table, warn};

/// Show and change what users may do
///
/// The brokers and controllers need authorizer.class.name in their configuration.
///
/// JSON: a list of {permission, principal, host, operation, resource, name, pattern}.
#[derive(Debug, clap::Args)]
pub struct AclsArgs {
    #[command(subcommand)]
    command: AclsCommand,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    output: OutputArgs,
}

#[derive(Debug, clap::Subcommand)]
enum AclsCommand {
    /// List the ACLs
    #[command(visible_alias = "ls")]
    List(Selection),
    /// Allow a user some operations: kraft acls allow ann read --topic orders --group readers
    Allow(New),
    /// Deny a user some operations, whatever else allows them
    Deny(New),
    /// Remove the selected ACLs
    Remove {
        #[command(flatten)]
        selection: Selection,
        /// Remove the prefixed ACLs with this name, instead of the literal ones
        #[arg(long)]
        prefixed: bool,
        /// Only show what would be removed
        #[arg(long)]
        dry_run: bool,
    },
}

#[derive(Debug, clap::Args)]
struct New {
    /// The user's name, or * for every user
    user: String,
    /// The operations, such as read, write, create, describe or all
    #[arg(required = true, value_parser = operation)]
    operations: Vec<Operation>,
    /// Only from this IP address
    #[arg(long, default_value = ANY)]
    host: String,
    /// Match every resource whose name begins with a given name
    #[arg(long)]
    prefixed: bool,
    #[command(flatten)]
    resources: Resources,
    /// Only check whether they could be added
    #[arg(long)]
    dry_run: bool,
}

#[derive(Debug, clap::Args)]
#[group(required = true, multiple = true)]
struct Resources {
    /// A topic, or * for all topics; can be given several times
    #[arg(long, value_name = "NAME")]
    topic: Vec<String>,
    /// A consumer group, or * for all groups; can be given several times
    #[arg(long, value_name = "NAME")]
    group: Vec<String>,
    /// A transactional id, or * for all of them; can be given several times
    #[arg(long, value_name = "ID")]
    transactional_id: Vec<String>,
    /// The cluster as a whole
    #[arg(long)]
    whole_cluster: bool,
}

#[derive(Debug, Default, clap::Args)]
struct Selection {
    /// Only the ACLs of this user
    #[arg(long)]
    user: Option<String>,
    /// Only the ACLs of this principal, of any type: Role:ops
    #[arg(long, value_name = "TYPE:NAME", value_parser = typed_principal, conflicts_with = "user")]
    principal: Option<Principal>,
    /// Only the ACLs of this topic. 'list' shows all ACLs that apply to it
    #[arg(long, value_name = "NAME")]
    topic: Option<String>,
    /// Only the ACLs of this group. 'list' shows all ACLs that apply to it
    #[arg(long, value_name = "NAME", conflicts_with = "topic")]
    group: Option<String>,
    /// Only the ACLs of this transactional id. 'list' shows all ACLs that apply to it
    #[arg(long, value_name = "ID", conflicts_with_all = ["topic", "group"])]
    transactional_id: Option<String>,
    /// Only the ACLs of the cluster as a whole
    #[arg(long, conflicts_with_all = ["topic", "group", "transactional_id"])]
    whole_cluster: bool,
    /// Only the ACLs for this IP address, or with * those for any
    #[arg(long)]
    host: Option<String>,
    /// Only the ACLs that allow something
    #[arg(long)]
    allow: bool,
    /// Only the ACLs that deny something
    #[arg(long, conflicts_with = "allow")]
    deny: bool,
    /// Only the ACLs for this operation, such as read or write
    #[arg(long, value_parser = operation)]
    operation: Option<Operation>,
}

/// Kafka's tools expect `User:ann` for the user `ann`. Some authorizers also have groups or roles. Any other name with a
/// colon, such as an ARN, is a user's.
fn principal(user: &str) -> Principal {
    let has_type = ["User:", "Group:", "RedpandaRole:"].iter().any(|kind| user.starts_with(kind));
    Principal::try_from(user.to_owned()).ok().filter(|_| has_type).unwrap_or(Principal::user(user))
}

/// Whether a user's name begins like the type of a principal, as `Role:ops` does. An ARN, a URL and a certificate's name do not.
fn has_unknown_type(user: &str) -> bool {
    let Some((kind, _)) = user.split_once(':') else { return false };
    let is_like_type =
        kind.starts_with(char::is_uppercase) && kind.chars().all(char::is_alphabetic);
    is_like_type && principal(user).as_str() != user
}

fn typed_principal(text: &str) -> Result<Principal, String> {
    Principal::try_from(text.to_owned())
        .map_err(|_| "TYPE:NAME is expected, such as User:ann".to_owned())
}

pub fn run(args: &AclsArgs) -> Result<(), Failure> {
    let client = args.target.client()?;
    block_on(async {
        match &args.command {
            AclsCommand::List(selection) => {
                let filter = selection.filter(PatternFilter::Match);
                let mut rows = acls::list(&client, &filter).await?;
                if let Some(written) = selection.user_as_principal().filter(|_| rows.is_empty()) {
                    let principal = Some(written.to_owned());
                    rows = acls::list(&client, &AclFilter { principal, ..filter }).await?;
                    if !rows.is_empty() {
                        // Still true: each row has its principal as it is stored.
                        warn(format!(
                            "User:{written} has no such ACL, so these are those of {written}; 'acls remove' selects them with --principal"
                        ));
                    }
                }
                args.output.answer(&rows, |rows| text(rows, None))
            }
            AclsCommand::Remove { selection, .. } if selection.removed(false) == acls::EVERY => {
                Err(Failure::usage("this would remove every ACL")
                    .next("pass --user, --topic, --group or --operation"))
            }
            AclsCommand::Remove { selection, prefixed, dry_run } => {
                let filter = selection.removed(*prefixed);
                selection.warn_of_other_principal(&client, &filter).await?;
                remove(args, &client, &filter, *dry_run).await
            }
            AclsCommand::Allow(new) => add(args, &client, new, Permission::Allow).await,
            AclsCommand::Deny(new) => add(args, &client, new, Permission::Deny).await,
        }
    })
}

async fn add(
    args: &AclsArgs,
    client: &Client,
    new: &New,
    permission: Permission,
) -> Result<(), Failure> {
    let added = new.acls(permission);
    for doubt in added.iter().flat_map(acls::doubts).collect_by_insert::<BTreeSet<_>>() {
        // Still true: the table has the ACLs as they are stored.
        warn(doubt);
    }
    if has_unknown_type(&new.user) {
        // Still true: the table has the ACLs as they are stored.
        warn(format!(
            "'{0}' counts as a user's name, so the principal is User:{0}; 'kraft apply' takes principals of any type",
            new.user
        ));
    }
    let what = format!(
        "add ACLs that {} something to {}",
        permission.name().to_lowercase(),
        principal(&new.user)
    );
    check_controller(client, "add the ACLs").await?;
    typos::warn_of_users(client, &[principal(&new.user).name()]).await;
    if !new.prefixed {
        typos::warn_of_topics(client, &new.resources.topic).await;
    }
    args.target.before_change(Action::AddAcl(permission), &what, new.dry_run)?;
    let rows = acls::add(client, &added, new.dry_run).await?;
    args.output.answer(&rows, |rows| {
        text(rows, Some(if new.dry_run { "could be added" } else { "added" }))
    })
}

async fn remove(
    args: &AclsArgs,
    client: &Client,
    filter: &AclFilter,
    dry_run: bool,
) -> Result<(), Failure> {
    check_controller(client, "remove the ACLs").await?;
    args.target.before_change(
        Action::RemoveAcl,
        &format!("remove the ACLs like {filter}"),
        dry_run,
    )?;
    let rows = acls::remove(client, filter, dry_run).await?;
    if filter.permission.is_none()
        && rows.iter().any(|row| row.permission == Permission::Deny.name())
    {
        // Still true: the filter selects it, and the table has it.
        warn(
            "a DENY is among them, without which its user may do more. --allow selects only the others",
        );
    }
    args.output.answer(&rows, |rows| {
        text(rows, Some(if dry_run { "would be removed" } else { "removed" }))
    })
}

fn text(rows: &[Row], what: Option<&str>) -> String {
    let cells = rows.iter().map(|row| {
        let name =
            if row.pattern == "PREFIXED" { format!("{}...", row.name) } else { row.name.clone() };
        let (permission, operation) = (row.permission.to_owned(), row.operation.to_owned());
        let resource = row.resource.to_owned();
        vec![permission, row.principal.clone(), operation, resource, name, row.host.clone()]
    });
    let header = ["permission", "principal", "operation", "resource", "name", "host"];
    match what {
        _ if rows.is_empty() => "no ACL matches".to_owned(),
        Some(what) => format!("{}\n{} {what}", table(&header, cells), rows.len()),
        None => table(&header, cells),
    }
}

impl Selection {
    fn resource(&self) -> Option<(ResourceType, String)> {
        let named = [
            (ResourceType::Topic, self.topic.clone()),
            (ResourceType::Group, self.group.clone()),
            (ResourceType::TransactionalId, self.transactional_id.clone()),
            (ResourceType::Cluster, self.whole_cluster.then(|| CLUSTER.to_owned())),
        ];
        named.into_iter().find_map(|(resource, name)| Some((resource, name?)))
    }

    /// Without ACLs for other names, although some of them apply to the selected topic or group, too.
    fn removed(&self, prefixed: bool) -> AclFilter {
        let has_name = self.resource().is_some();
        self.filter(match prefixed {
            true => PatternFilter::Only(PatternType::Prefixed),
            false if has_name => PatternFilter::Only(PatternType::Literal),
            false => PatternFilter::Any,
        })
    }

    /// `--user Role:ops` names a user. Returns such a text, which may be meant as a principal of another type.
    fn user_as_principal(&self) -> Option<&str> {
        self.user
            .as_deref()
            .filter(|user| user.contains(':') && principal(user).to_string() != *user)
    }

    /// A removal does not fall back to that principal, because a repeated one would then take another's ACLs.
    async fn warn_of_other_principal(
        &self,
        client: &Client,
        filter: &AclFilter,
    ) -> Result<(), Failure> {
        let Some(written) = self.user_as_principal() else { return Ok(()) };
        let other = AclFilter { principal: Some(written.to_owned()), ..filter.clone() };
        if !acls::list(client, &other).await?.is_empty() {
            // Still true: the table has all that the filter selects.
            warn(format!(
                "--user selects User:{written}, so the ACLs of {written} stay; --principal selects those"
            ));
        }
        Ok(())
    }

    fn filter(&self, pattern: PatternFilter) -> AclFilter {
        let (resource, name) = self.resource().unzip();
        let selected = self.principal.clone().or(self.user.as_deref().map(principal));
        AclFilter {
            resource,
            pattern,
            name,
            principal: selected.as_ref().map(Principal::to_string),
            host: self.host.clone(),
            operation: self.operation,
            permission: self
                .allow
                .then_some(Permission::Allow)
                .or(self.deny.then_some(Permission::Deny)),
        }
    }
}

impl New {
    /// Each operation on each resource.
    fn acls(&self, permission: Permission) -> Vec<Acl> {
        let Resources { topic, group, transactional_id, whole_cluster } = &self.resources;
        let cluster: &[String] = if *whole_cluster { &[CLUSTER.to_owned()] } else { &[] };
        let named = [
            (ResourceType::Topic, &topic[..]),
            (ResourceType::Group, group),
            (ResourceType::TransactionalId, transactional_id),
            (ResourceType::Cluster, cluster),
        ];
        let named =
            named.iter().flat_map(|(resource, names)| names.iter().map(|it| (*resource, it)));
        let acls = named.flat_map(|(resource, name)| {
            let is_prefix = self.prefixed && resource != ResourceType::Cluster;
            let pattern = if is_prefix { PatternType::Prefixed } else { PatternType::Literal };
            let on = Pattern { resource, pattern, name: name.clone() };
            self.operations.iter().map(move |&operation| {
                let (principal, host) = (principal(&self.user), self.host.clone());
                Acl { on: on.clone(), entry: Entry { principal, host, operation, permission } }
            })
        });
        acls.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_name_that_begins_like_an_unknown_type_is_doubted() {
        assert!(has_unknown_type("Role:ops"));
        let meant =
            ["ann", "User:ann", "Group:dev", "arn:aws:iam::1:user/ann", "CN=a:b", "spiffe://a"];
        assert_eq!(meant.map(has_unknown_type), [false; 6]);
    }

    #[test]
    fn acls_for_other_names_are_not_removed() {
        let (user, topic) = (Some("User:ann".to_owned()), Some("orders".to_owned()));
        let selection = Selection { user, topic, ..Selection::default() };
        let acl = |pattern, name: &str| {
            let (principal, host) = (principal("ann"), ANY.to_owned());
            let (operation, permission) = (Operation::Read, Permission::Allow);
            Acl {
                on: Pattern { resource: ResourceType::Topic, pattern, name: name.to_owned() },
                entry: Entry { principal, host, operation, permission },
            }
        };
        use PatternType::{Literal, Prefixed};
        let all = [(Literal, "orders"), (Literal, "*"), (Prefixed, "ord"), (Prefixed, "orders")];
        let all = all.map(|(pattern, name)| acl(pattern, name));
        let selected = |filter: AclFilter| all.each_ref().map(|acl| filter.selects(acl));
        assert_eq!(selected(selection.filter(PatternFilter::Match)), [true; 4]);
        assert_eq!(selected(selection.removed(false)), [true, false, false, false]);
        assert_eq!(selected(selection.removed(true)), [false, false, false, true]);
    }
}
