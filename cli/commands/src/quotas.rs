//! `kraft quotas`.

use kraft_admin::requests::preconditions::check_controller;
use kraft_admin::requests::quotas::{self, DEFAULT, Row};
use kraft_admin::{block_on, key_value, typos};
use kraft_client::Client;
use kraft_local::target::{Effect, Target};
use kraft_model::quota::{Entity, Name, QuotaChange, QuotaKind, Rate};
use kraft_output::{Failure, OutputArgs, or_dash, table, visible, warn};

/// List, set and remove the quotas of users, client ids and addresses
///
/// JSON: list: [{user, client_id, ip, quota, value}]; set and remove: the same for the changed quotas, whose value is null if they are removed.
#[derive(Debug, clap::Args)]
pub struct QuotasArgs {
    #[command(subcommand)]
    command: QuotasCommand,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    output: OutputArgs,
}

#[derive(Debug, clap::Subcommand)]
enum QuotasCommand {
    /// List all quotas, or those of a user, client id or address
    #[command(visible_alias = "ls")]
    List(Clients),
    /// Set quotas. Each broker allows the whole rate
    Set {
        /// The quotas to set: producer_byte_rate, consumer_byte_rate, request_percentage,
        /// controller_mutation_rate; for addresses connection_creation_rate. Bytes may have a unit, such as 1MB
        #[arg(required = true, value_name = "QUOTA=VALUE", value_parser = rate)]
        rates: Vec<(QuotaKind, Option<Rate>)>,
        #[command(flatten)]
        clients: Clients,
        /// Only check whether the change is valid
        #[arg(long)]
        dry_run: bool,
    },
    /// Remove quotas
    Remove {
        /// The quotas to remove. By default these are all quotas of the user, client id or address
        #[arg(value_name = "QUOTA", value_parser = QuotaKind::from_name)]
        kinds: Vec<QuotaKind>,
        #[command(flatten)]
        clients: Clients,
        /// Only check whether the change is valid
        #[arg(long)]
        dry_run: bool,
    },
}

#[derive(Debug, clap::Args)]
struct Clients {
    /// A user, or '*' for each user without a quota of its own
    #[arg(long, value_name = "NAME")]
    user: Option<String>,
    /// A client id, or '*' for each one without a quota of its own
    #[arg(long, value_name = "ID")]
    client_id: Option<String>,
    /// An IP address, or '*' for each one without a quota of its own
    #[arg(long, value_name = "ADDRESS", conflicts_with_all = ["user", "client_id"])]
    ip: Option<String>,
}

impl Clients {
    /// `User:ann` is the user `ann`, as in ACLs.
    fn entity(&self) -> Entity {
        let user = self.user.as_deref().map(|user| user.strip_prefix("User:").unwrap_or(user));
        let [user, client_id, ip] = [user, self.client_id.as_deref(), self.ip.as_deref()]
            .map(|text| text.map(quotas::name));
        Entity { user, client_id, ip }
    }

    /// The entity for a removal. A name such as `User:ann` counts as it is written, if there are quotas under it.
    async fn existing(&self, client: &Client) -> Entity {
        let name = |text: &Option<String>| {
            text.as_deref().map(|text| Name::new((text != DEFAULT).then_some(text)))
        };
        let written =
            Entity { user: name(&self.user), client_id: name(&self.client_id), ip: name(&self.ip) };
        let stored = quotas::stored(&self.entity());
        // A removal needs no permission to list.
        match client.quotas().await {
            Ok(all) if all.contains(&written) => return written,
            Ok(all) if all.contains(&stored) => return stored,
            Ok(all) if !all.contains(&self.entity()) => {
                // Still true: it has none of these quotas afterwards, as the user has asked.
                warn(format!("{} has no quotas", self.entity()))
            }
            _ => {}
        }
        self.entity()
    }
}

fn rate(text: &str) -> Result<(QuotaKind, Option<Rate>), String> {
    let (key, value) = key_value(text)?;
    let kind = QuotaKind::from_name(&key)?;
    Ok((kind, Some(quotas::rate(kind, &value)?)))
}

pub fn run(args: &QuotasArgs) -> Result<(), Failure> {
    let (clients, rates, dry_run) = match &args.command {
        QuotasCommand::List(clients) => {
            let rows = block_on(quotas::list(&args.target.client()?, &clients.entity()))?;
            return args.output.answer(&rows, |rows| quota_table(rows));
        }
        QuotasCommand::Set { rates, clients, dry_run } => (clients, rates.clone(), *dry_run),
        QuotasCommand::Remove { kinds, clients, dry_run } => {
            let is_removed = |kind: &QuotaKind| match kinds.is_empty() {
                true => (*kind == QuotaKind::Connection) == clients.ip.is_some(),
                false => kinds.contains(kind),
            };
            let removed = QuotaKind::ALL.into_iter().filter(is_removed);
            (clients, removed.map(|kind| (kind, None)).collect(), *dry_run)
        }
    };
    let mut change = QuotaChange { entity: clients.entity(), rates };
    change
        .entity
        .check()
        .map_err(|why| Failure::usage(why).next("pass --user, --client-id or --ip"))?;
    let client = args.target.client()?;
    block_on(async {
        if let QuotasCommand::Remove { .. } = args.command {
            change.entity = clients.existing(&client).await;
        }
        let what = format!("change the quotas of {}", change.entity);
        check_controller(&client, &what).await?;
        if let Some(Name::Exact(user)) = &change.entity.user {
            typos::warn_of_users(&client, &[user]).await;
        }
        args.target.before_change(Effect::of_quotas(&change), &what, dry_run)?;
        quotas::alter(&client, &change, dry_run).await
    })?;
    let rows = Vec::from_iter(
        change.rates.iter().map(|(kind, rate)| Row::of(&change.entity, *kind, *rate)),
    );
    args.output.answer(&rows, |_| {
        format!(
            "{}{}",
            if dry_run { "could be changed: " } else { "" },
            visible(&change.to_string())
        )
    })
}

fn quota_table(rows: &[Row]) -> String {
    if rows.is_empty() {
        return "no quotas".to_owned();
    }
    let cells = |row: &Row| {
        let names = [&row.user, &row.client_id, &row.ip].map(|name| or_dash(name.as_ref()));
        names.into_iter().chain([row.quota.to_owned(), or_dash(row.value)]).collect()
    };
    table(&["user", "client id", "ip", "quota", "value"], rows.iter().map(cells))
}
