//! The quotas of users, client ids and addresses.

use kraft_client::Client;
use kraft_model::quota::{Entity, EntityFilter, Name, QuotaChange};
use serde::Serialize;

use kraft_output::{Context, Failure};

/// The name of a default, in arguments and in lists.
pub const DEFAULT: &str = "*";

#[derive(Serialize)]
pub struct Row {
    pub user: Option<String>,
    pub client_id: Option<String>,
    pub ip: Option<String>,
    pub quota: &'static str,
    pub value: f64,
}

pub async fn list(client: &Client, wanted: &Entity) -> Result<Vec<Row>, Failure> {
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

pub async fn alter(client: &Client, change: &QuotaChange) -> Result<(), Failure> {
    client
        .alter_quotas(change)
        .await
        .doing(|| format!("cannot change the quotas of {}", change.entity))
}
