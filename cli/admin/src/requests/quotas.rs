//! The quotas of users, client ids and addresses.

use kraft_client::Client;
use kraft_model::access::stored_address;
use kraft_model::collect::CollectByInsert;
use kraft_model::quota::{Entity, EntityFilter, Name, QuotaChange, QuotaKind, Rate};
use serde::Serialize;

use crate::units::bytes;
use kraft_output::{Context, Failure};

/// The name of a default, in arguments and in lists.
pub const DEFAULT: &str = "*";

#[derive(Serialize)]
pub struct Row {
    pub user: Option<String>,
    pub client_id: Option<String>,
    pub ip: Option<String>,
    pub quota: &'static str,
    pub value: Option<f64>,
}

impl Row {
    pub fn of(entity: &Entity, kind: QuotaKind, rate: Option<Rate>) -> Row {
        let text = |name: &Option<Name>| Some(name.as_ref()?.text().unwrap_or(DEFAULT).to_owned());
        let [user, client_id, ip] = [&entity.user, &entity.client_id, &entity.ip].map(text);
        Row { user, client_id, ip, quota: kind.name(), value: rate.map(Rate::get) }
    }
}

pub async fn list(client: &Client, wanted: &Entity) -> Result<Vec<Row>, Failure> {
    let quotas = client.quotas().await.doing(|| "cannot list the quotas".to_owned())?;
    let parts =
        stored(wanted).parts().map(|(of, name)| (of, Some(name.clone()))).collect_by_insert();
    let filter = EntityFilter { parts, is_strict: false };
    let selected = quotas.iter().filter(|(entity, _)| filter.selects(&stored(entity)));
    let rows = selected.flat_map(|(entity, rates)| {
        rates.iter().map(move |(kind, rate)| Row::of(entity, *kind, Some(*rate)))
    });
    Ok(rows.collect())
}

/// Returns the entity with its address in the notation of kraft's brokers.
pub fn stored(entity: &Entity) -> Entity {
    let address = entity.ip.as_ref().and_then(Name::text).and_then(stored_address);
    Entity { ip: address.map(Name::Exact).or_else(|| entity.ip.clone()), ..entity.clone() }
}

/// A name as people write it. Kafka's tools print the default as `<default>`.
pub fn name(text: &str) -> Name {
    Name::new((text != DEFAULT && text != "<default>").then_some(text))
}

/// A rate of bytes may have a unit, as in `1MB` or `1MiB/s`.
pub fn rate(kind: QuotaKind, text: &str) -> Result<Rate, String> {
    let is_of_bytes = matches!(kind, QuotaKind::Produce | QuotaKind::Fetch);
    let with_unit = bytes(text.trim_end_matches("/s")).filter(|_| is_of_bytes);
    let value = text.parse().ok().or(with_unit.map(|bytes| bytes as f64));
    let rate = Rate::new(value.ok_or_else(|| format!("'{text}' is not a number"))?);
    kind.check(rate).map(|()| rate)
}

pub async fn alter(client: &Client, change: &QuotaChange, is_dry_run: bool) -> Result<(), Failure> {
    let result = if is_dry_run {
        client.validate_quotas(change).await
    } else {
        client.alter_quotas(change).await
    };
    result.doing(|| format!("cannot change the quotas of {}", change.entity))
}
