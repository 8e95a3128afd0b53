//! `kraft quotas`.

use kraft_admin::requests::quotas::{self, DEFAULT, Row};
use kraft_admin::{block_on, key_value};
use kraft_local::target::Target;
use kraft_model::quota::{Entity, Name, QuotaChange, QuotaKind, Rate};
use kraft_output::{Failure, OutputArgs, line, or_dash, table, visible};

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
    #[command(alias = "ls")]
    List(Clients),
    /// Set quotas. Each broker allows the whole rate
    Set {
        /// The quotas to set: producer_byte_rate, consumer_byte_rate, request_percentage,
        /// controller_mutation_rate; for addresses connection_creation_rate
        #[arg(required = true, value_name = "QUOTA=VALUE", value_parser = rate)]
        rates: Vec<(QuotaKind, Option<Rate>)>,
        #[command(flatten)]
        clients: Clients,
    },
    /// Remove quotas
    Remove {
        /// The quotas to remove. By default these are all quotas of the user, client id or address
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

impl Clients {
    fn entity(&self) -> Entity {
        let name = |text: &Option<String>| {
            text.as_deref().map(|text| Name::new((text != DEFAULT).then_some(text)))
        };
        Entity { user: name(&self.user), client_id: name(&self.client_id), ip: name(&self.ip) }
    }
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
            let rows = block_on(quotas::list(&args.target.client()?, &clients.entity()))?;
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
    block_on(quotas::alter(&client, &change))?;
    line(&visible(&change.to_string()))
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
