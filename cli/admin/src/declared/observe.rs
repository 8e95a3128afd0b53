//! Asks a cluster for its topics, ACLs and quotas.

use std::collections::{BTreeMap, BTreeSet};

use kraft_client::{Client, ClientError, within};
use kraft_model::ErrorCode;
use kraft_model::access::Acl;
use kraft_model::quota::{Entity, Name, QuotaKind, Rate};
use kraft_output::{Context, Failure, notice, visible};

use super::declaration::{Declaration, Part, Place, Placed, Topic, is_internal, is_of_a_move};
use crate::requests::{acls, quotas};

pub struct Observed {
    pub declaration: Declaration,
    /// What it lacks, each with the reason.
    pub gaps: Vec<String>,
}

/// All that the client may see of these parts. `is_wanted` chooses topics by their names.
pub async fn export(
    client: &Client,
    parts: &[Part],
    is_wanted: &dyn Fn(&str) -> bool,
) -> Result<Observed, Failure> {
    let (mut declaration, mut gaps) = (Declaration::default(), Vec::new());
    if parts.contains(&Part::Topics) {
        let is_exported = |name: &str| is_wanted(name) && !is_internal(name);
        let mut found = topics(client, &is_exported, &mut gaps).await?;
        found.retain(|name, _| is_exported(name));
        for config in found.values_mut().filter_map(|topic| topic.config.as_mut()) {
            config.retain(|key, _| !is_of_a_move(key));
        }
        for (name, topic) in &found {
            gaps.extend(topic.fewer_replicas.map(|count| format!(
                "some partitions of topic '{name}' have a replication factor of only {count}, or are moving from or to that"
            )));
        }
        declaration.topics = Some(found);
    }
    if parts.contains(&Part::Acls) {
        declaration.acls = unless_refused(acls(client).await, "ACLs", &mut gaps)?.flatten();
    }
    if parts.contains(&Part::Quotas) {
        declaration.quotas = unless_refused(quotas(client, &mut gaps).await, "quotas", &mut gaps)?;
    }
    Ok(Observed { declaration, gaps })
}

/// A refusal is a gap. An error that may pass is a failure, because another attempt would print more.
fn unless_refused<T>(
    result: Result<T, ClientError>,
    what: &str,
    gaps: &mut Vec<String>,
) -> Result<Option<T>, Failure> {
    match result {
        Err(error)
            if !error.is_retriable()
                && (error.code().is_some() || matches!(error, ClientError::Version { .. })) =>
        {
            gaps.push(format!("the {what} are missing: {error}"));
            Ok(None)
        }
        result => result.map(Some).doing(|| format!("cannot list the {what}")),
    }
}

/// All topics. Only those that `needs_config` chooses have their settings.
pub(super) async fn topics(
    client: &Client,
    needs_config: &dyn Fn(&str) -> bool,
    gaps: &mut Vec<String>,
) -> Result<BTreeMap<String, Topic>, Failure> {
    let failed = || "cannot list the topics".to_owned();
    // The first connection may take the whole timeout.
    client.metadata(Some(&[])).await.doing(failed)?;
    // Managed services, users with few rights and clusters without a quorum show no moves.
    let moves = within(client.options().total_timeout / 6, client.reassignments()).await;
    let metadata = client.metadata(None).await.doing(failed)?;
    let names = Vec::from_iter(
        metadata.topics.keys().map(String::as_str).filter(|name| needs_config(name)),
    );
    let mut configs = client.topic_configs(&names).await.doing(failed)?;
    let mut topics = BTreeMap::new();
    for (name, found) in &metadata.topics {
        let mut factors = BTreeSet::new();
        for partition in &found.partitions {
            let without = |ids: &[i32]| {
                partition.replicas.iter().filter(|id| !ids.contains(id)).count() as i16
            };
            match moves.as_ref().ok().and_then(|moves| moves.get(&(name.clone(), partition.index)))
            {
                Some(moving) => {
                    factors.extend([without(&moving.adding), without(&moving.removing)])
                }
                None => factors.extend([without(&[])]),
            }
        }
        if let Err(error) = &moves
            && factors.len() > 1
        {
            factors = factors.into_iter().take(1).collect();
            notice(&visible(&format!(
                "warning: the lowest replication factor in topic '{name}' counts, because it is unknown whether the other partitions move: {error}"
            )));
        }
        let mut topic = Topic {
            partitions: Some(found.partitions.len() as i32),
            replication_factor: factors.pop_last(),
            fewer_replicas: factors.pop_first(),
            ..Topic::default()
        };
        match configs.remove(name) {
            None => {}
            Some(Err(error)) => {
                gaps.push(format!("the settings of topic '{name}' are missing: {error}"))
            }
            Some(Ok(entries)) => {
                let config = topic.config.insert(BTreeMap::new());
                for entry in entries {
                    match entry.value {
                        Some(value) => {
                            _ = config.insert(entry.name, Placed { value, place: Place::new() })
                        }
                        None => gaps.push(format!(
                            "{} of topic '{name}' is missing: the broker hides it",
                            entry.name
                        )),
                    }
                }
            }
        }
        topics.insert(name.clone(), topic);
    }
    Ok(topics)
}

/// Returns `None` for a cluster without an authorizer.
pub(super) async fn acls(client: &Client) -> Result<Option<BTreeMap<Acl, Place>>, ClientError> {
    match client.acls(&acls::EVERY).await {
        Err(error) if error.code() == Some(ErrorCode::SecurityDisabled.code()) => Ok(None),
        found => Ok(Some(found?.into_iter().map(|acl| (acl, Place::new())).collect())),
    }
}

pub(super) async fn quotas(
    client: &Client,
    gaps: &mut Vec<String>,
) -> Result<BTreeMap<(Entity, QuotaKind), Placed<Rate>>, ClientError> {
    let mut found = BTreeMap::new();
    for (entity, rates) in client.quotas().await?.iter() {
        if entity
            .parts()
            .filter_map(|(_, name)| name.text())
            .any(|text| quotas::name(text) == Name::Default)
        {
            gaps.push(format!(
                "the quotas of {entity} are missing: in a file, that name means the default"
            ));
            continue;
        }
        for (kind, rate) in rates.iter() {
            found.insert((entity.clone(), *kind), Placed { value: *rate, place: Place::new() });
        }
    }
    Ok(found)
}
