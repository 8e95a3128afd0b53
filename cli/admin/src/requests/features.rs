//! The features of a cluster, its format level among them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use kraft_client::{Client, ClientError, Features};
use kraft_model::collect::CollectByInsert;
use kraft_model::metadata::{FORMAT_FEATURE, FeatureUpdate, FormatLevel};
use serde::Serialize;

use kraft_output::{Context, Failure, list, warn};

/// How long brokers may need to replay a change.
const REPLAY: Duration = Duration::from_secs(5);
const POLL: Duration = Duration::from_millis(10);

#[derive(Serialize)]
pub struct Row {
    pub name: String,
    pub level: i16,
    /// The levels that the newest broker supports.
    pub min: i16,
    pub max: i16,
    /// The brokers that do not support `max`.
    pub old_brokers: Vec<i32>,
}

#[derive(Serialize)]
pub struct Change {
    pub name: String,
    pub from: i16,
    pub to: i16,
}

pub async fn describe(client: &Client) -> Result<Vec<Row>, Failure> {
    let failed = || "cannot describe the features".to_owned();
    let registered = client.describe_cluster().await.doing(failed)?.brokers;
    let features = client.features().await.doing(failed)?;
    let ids = registered.iter().map(|broker| broker.broker_id.0);
    let missing = ids.filter(|id| !features.contains_key(id)).collect_by_insert::<BTreeSet<_>>();
    if !missing.is_empty() {
        // Still true: the levels in force are the cluster's, and the answer has them.
        warn(format!(
            "the features of broker {} are unknown: fenced, or no response",
            list(&missing)
        ));
    }
    Ok(rows(&features))
}

fn rows(brokers: &BTreeMap<i32, Features>) -> Vec<Row> {
    let names: BTreeSet<&String> =
        brokers.values().flat_map(|it| it.supported.keys()).collect_by_insert();
    let row = |name: &String| {
        let max = |features: &Features| features.supported.get(name).map(|levels| *levels.end());
        let newest = brokers.values().max_by_key(|it| (max(it), it.epoch))?;
        let old = brokers.iter().filter(|(_, features)| max(features) < max(newest));
        let levels = newest.supported.get(name)?;
        Some(Row {
            name: name.clone(),
            level: newest.finalized.get(name).copied().unwrap_or(0),
            min: *levels.start(),
            max: *levels.end(),
            old_brokers: old.map(|(id, _)| *id).collect(),
        })
    };
    names.into_iter().filter_map(row).collect()
}

/// The update to the newest format level that a broker supports.
pub async fn newest_format(client: &Client) -> Result<FeatureUpdate, Failure> {
    let brokers = client.features().await.doing(|| "cannot describe the features".to_owned())?;
    match rows(&brokers).into_iter().find(|row| row.name == FORMAT_FEATURE) {
        Some(row) => Ok(FeatureUpdate { name: row.name, level: row.max, is_downgrade: false }),
        None => Err(Failure::new("cannot raise the format level")
            .because(format!(
                "no broker has a release with format level {} (brokers: {})",
                FormatLevel::NEWEST,
                list(brokers.keys())
            ))
            .next("upgrade all nodes first; for Apache Kafka name the features, as FEATURE=LEVEL")),
    }
}

/// Returns when all brokers that respond have the new levels.
pub async fn update(
    client: &Client,
    updates: &[FeatureUpdate],
    is_dry_run: bool,
) -> Result<Vec<Change>, Failure> {
    let before = describe(client).await?;
    // Brokers accept level 0 for any name, which would hide a typing error.
    if let Some(unknown) = updates.iter().find(|it| before.iter().all(|row| row.name != it.name)) {
        return Err(Failure::new(format!("the cluster has no feature {}", unknown.name))
            .next("list the features with 'kraft features describe'"));
    }
    let updated = client.update_features(updates, is_dry_run).await;
    let is_open = !is_dry_run && updated.as_ref().is_err_and(ClientError::is_retriable);
    let outcome = if is_open { "the features may still change" } else { "no feature was changed" };
    updated.doing(|| outcome.to_owned())?;
    if !is_dry_run {
        wait_for_brokers(client, updates).await;
    }
    let change = |update: &FeatureUpdate| Change {
        name: update.name.clone(),
        from: before.iter().find(|row| row.name == update.name).map_or(0, |row| row.level),
        to: update.level,
    };
    Ok(updates.iter().map(change).collect())
}

/// The change is committed, so a broker that stays behind is no failure.
async fn wait_for_brokers(client: &Client, updates: &[FeatureUpdate]) {
    let has = |features: &Features, update: &FeatureUpdate| {
        !features.supported.contains_key(&update.name)
            || features.finalized.get(&update.name).copied().unwrap_or(0) == update.level
    };
    let has_all = |features: &Features| updates.iter().all(|update| has(features, update));
    let end = Instant::now() + REPLAY;
    let wait = async {
        while client.features().await.is_ok_and(|all| !all.values().all(has_all)) {
            tokio::time::sleep(POLL).await;
        }
    };
    drop(tokio::time::timeout_at(end.into(), wait).await);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_broker_describes_a_feature_and_the_others_are_named() {
        let new = |level, epoch| Features {
            supported: [("f".to_owned(), 1..=3)].into(),
            finalized: [("f".to_owned(), level)].into(),
            epoch,
        };
        let old = Features { epoch: 9, ..Features::default() };
        let rows = rows(&[(4, new(2, 7)), (5, old), (6, new(3, 8))].into());
        let [Row { level: 3, min: 1, max: 3, old_brokers, .. }] = &rows[..] else { panic!() };
        assert_eq!(old_brokers, &[5]);
    }
}
