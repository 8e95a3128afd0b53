//! `kraft quotas`.

use kraft_client::Client;
use kraft_model::quota::{Entity, EntityFilter, Name, QuotaChange, QuotaKind, Rate};
use serde::Serialize;

use super::{Target, block_on, key_value};
use crate::output::{OutputArgs, line, or_dash, table};
use crate::report::{Context, Failure};

/// List, set and remove the quotas of users, client ids and addresses
///
/// JSON: list: [{user, client_id, ip, quota, value}].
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
    List(Clients),
    /// Set quotas. Each broker allows the whole rate
    Set {
        /// producer_byte_rate, consumer_byte_rate, request_percentage, controller_mutation_rate; for addresses
        /// connection_creation_rate
        #[arg(required = true, value_name = "QUOTA=VALUE", value_parser = rate)]
        rates: Vec<(QuotaKind, Option<Rate>)>,
        #[command(flatten)]
        clients: Clients,
    },
    /// Remove quotas
    Remove {
        /// By default all quotas of the user, client id or address
        #[arg(value_name = "QUOTA", value_parser = QuotaKind::from_name)]
        kinds: Vec<QuotaKind>,
        #[command(flatten)]
        clients: Clients,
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

/// The name of a default, in arguments and in lists.
const DEFAULT: &str = "*";

impl Clients {
    fn entity(&self) -> Entity {
        let name = |text: &Option<String>| {
            text.as_deref().map(|text| Name::new((text != DEFAULT).then_some(text)))
        };
        Entity { user: name(&self.user), client_id: name(&self.client_id), ip: name(&self.ip) }
    }
}

#[derive(Serialize)]
struct Row {
    user: Option<String>,
    client_id: Option<String>,
    ip: Option<String>,
    quota: &'static str,
    value: f64,
}

fn rate(text: &str) -> Result<(QuotaKind, Option<Rate>), String> {
    let (key, value) = key_value(text)?;
    let kind = QuotaKind::from_name(&key)?;
    let rate = Rate::new(value.parse().map_err(|_| format!("'{value}' is not a number"))?);
    kind.check(rate).map(|()| (kind, Some(rate)))
}

pub fn run(args: &QuotasArgs) -> Result<(), Failure> {
    let (entity, rates) = match &args.command {
        QuotasCommand::List(clients) => {
            let rows = block_on(list(&args.target.client()?, &clients.entity()))?;
            return args.output.answer(&rows, |rows| quota_table(rows));
        }
        QuotasCommand::Set { rates, clients } => (clients.entity(), rates.clone()),
        QuotasCommand::Remove { kinds, clients } => {
            let is_removed = |kind: &QuotaKind| match kinds.is_empty() {
                true => (*kind == QuotaKind::Connection) == clients.ip.is_some(),
                false => kinds.contains(kind),
            };
            let removed = QuotaKind::ALL.into_iter().filter(is_removed);
            (clients.entity(), removed.map(|kind| (kind, None)).collect())
        }
    };
    entity.check().map_err(|why| Failure::usage(why).next("pass --user, --client-id or --ip"))?;
    let (client, change) = (args.target.client()?, QuotaChange { entity, rates });
    let failed = || format!("cannot change the quotas of {}", change.entity);
    block_on(async { client.alter_quotas(&change).await.doing(failed) })?;
    line(&change.to_string())
}

async fn list(client: &Client, wanted: &Entity) -> Result<Vec<Row>, Failure> {
    let quotas = client.quotas().await.doing(|| "cannot list the quotas".to_owned())?;
    let parts = wanted.parts().map(|(of, name)| (of, Some(name.clone()))).collect();
    let filter = EntityFilter { parts, is_strict: false };
    let text = |name: &Option<Name>| Some(name.as_ref()?.text().unwrap_or(DEFAULT).to_owned());
    let selected = quotas.iter().filter(|(entity, _)| filter.selects(entity));
    let rows = selected.flat_map(|(entity, rates)| {
        rates.iter().map(move |(kind, rate)| Row {
            user: text(&entity.user),
            client_id: text(&entity.client_id),
            ip: text(&entity.ip),
            quota: kind.name(),
            value: rate.get(),
        })
    });
    Ok(rows.collect())
}

fn quota_table(rows: &[Row]) -> String {
    if rows.is_empty() {
        return "no quotas".to_owned();
    }
    let cells = |row: &Row| {
        let names = [&row.user, &row.client_id, &row.ip].map(|name| or_dash(name.as_ref()));
        names.into_iter().chain([row.quota.to_owned(), row.value.to_string()]).collect()
    };
    table(&["user", "client id", "ip", "quota", "value"], rows.iter().map(cells))
}
