//! Dynamic configuration of topics, brokers and groups.

use std::collections::{BTreeMap, BTreeSet};

use crate::collect::CollectByInsert;
use crate::limits::{MAX_CONFIGURED_GROUPS, MAX_EDITED_BYTES};
use crate::metadata::config::{self, MIN_INSYNC_REPLICAS, MIN_ISR_OF_ONE_IS_CHOSEN};
use crate::metadata::{
    ConfigChange, ConfigOp, ConfigRecord, Configs, Image, Record, Refusal, ResourceKind, Response,
};
use crate::{ErrorCode, NodeId, Rules};

use super::scope::{ControllerResult, DecisionContext};
use super::topics::{check_room, count_configured, repeated};

impl<R: Rules> DecisionContext<R> {
    /// All changes of a resource are made, or none.
    pub fn alter_configs(
        &self,
        image: &Image,
        changes: &[ConfigChange],
        validate_only: bool,
    ) -> ControllerResult {
        let mut records = Vec::new();
        let (mut edited, mut written) = (0, 0);
        let mut results = Vec::with_capacity(changes.len());
        let repeated = repeated(changes.iter().map(resource));
        for change in changes {
            let result = if repeated.contains(&resource(change)) {
                refuse(ErrorCode::InvalidRequest, "Each resource must appear at most once.")
            } else {
                alter(image, change, self.defaults.legacy_clients, &mut edited).and_then(|new| {
                    // The batch also needs room for a record that clears ELRs (P6).
                    check_room(records.len() + new.len() + 1, self.rules)?;
                    count_configured(&new, &mut written)?;
                    records.extend(new);
                    Ok(())
                })
            };
            results.push((change.kind, change.resource.clone(), result));
        }
        match self.end_stale_elrs(image, &records) {
            Ok(of_elrs) => records.extend(of_elrs),
            Err(refusal) => {
                records.clear();
                for (.., result) in results.iter_mut().filter(|(.., result)| result.is_ok()) {
                    *result = Err(refusal.clone());
                }
            }
        }
        if validate_only {
            records.clear();
        }
        ControllerResult { records, response: Response::AlterConfigs(results) }
    }
}

fn resource(change: &ConfigChange) -> (ResourceKind, &str) {
    (change.kind, &change.resource)
}

fn refuse<T>(code: ErrorCode, message: impl Into<String>) -> Result<T, Refusal> {
    Err(Refusal::new(code, message))
}

fn alter(
    image: &Image,
    change: &ConfigChange,
    legacy_clients: bool,
    edited: &mut usize,
) -> Result<Vec<Record>, Refusal> {
    check_exists(image, change)?;
    let none = Configs::new();
    let before = image.configs.get(&(change.kind, change.resource.clone()));
    let before = before.map_or(&none, |configs| &**configs);
    check_edited(before, change, edited)?;
    let mut after = altered(before, change, legacy_clients)?;
    check_min_isr(before, &after, change)?;
    if change.kind == ResourceKind::Topic {
        let key = config::MIRROR_SOURCE.name;
        super::mirrors::check_change(before.get(key), after.get(key).and_then(Option::as_ref))?;
        config::check_together(|name| {
            let own = after.get(name).map_or(before.get(name), Option::as_ref);
            let default = || image.config(ResourceKind::Broker, "", config::broker_name(name));
            own.map(String::as_str).or_else(default)
        })?;
    }
    let min_isr =
        after.get(MIN_INSYNC_REPLICAS).and_then(|value| value.as_ref()?.trim().parse().ok());
    if change.kind == ResourceKind::Broker && min_isr == Some(1) {
        after.insert(MIN_ISR_OF_ONE_IS_CHOSEN, Some("true".to_owned()));
    }
    let record = |(name, value): (&&str, &Option<String>)| {
        Record::Config(ConfigRecord {
            kind: change.kind,
            resource: change.resource.clone(),
            name: (*name).to_owned(),
            value: value.clone(),
        })
    };
    let differs = |(name, value): &(&&str, &Option<String>)| before.get(**name) != value.as_ref();
    let (set, removed): (Vec<_>, Vec<_>) =
        after.iter().filter(differs).partition(|(_, value)| value.is_some());
    Ok(removed.into_iter().chain(set).map(record).collect())
}

/// A small request can append to the long lists of many resources, and each list is read and
/// written again. `edited` counts their bytes.
fn check_edited(
    before: &Configs,
    change: &ConfigChange,
    edited: &mut usize,
) -> Result<(), Refusal> {
    let is_edit = |op: &ConfigOp| matches!(op, ConfigOp::Append(_) | ConfigOp::Subtract(_));
    let names = change.ops.iter().filter(|(_, op)| is_edit(op)).map(|(name, _)| name);
    *edited += names.filter_map(|name| before.get(name)).map(String::len).sum::<usize>();
    if *edited <= MAX_EDITED_BYTES {
        return Ok(());
    }
    let message = format!(
        "The request edits lists of more than {MAX_EDITED_BYTES} bytes at once. Ask again with \
         fewer of them"
    );
    refuse(ErrorCode::PolicyViolation, message)
}

fn check_exists(image: &Image, change: &ConfigChange) -> Result<(), Refusal> {
    let resource = change.resource.as_str();
    match change.kind {
        ResourceKind::Topic if image.topic_named(resource).is_some() => Ok(()),
        ResourceKind::Topic => refuse(
            ErrorCode::UnknownTopicOrPartition,
            format!("Topic '{resource}' does not exist."),
        ),
        ResourceKind::Broker if resource.is_empty() => Ok(()),
        ResourceKind::Broker => match resource.parse() {
            Ok(id) if image.broker(NodeId(id)).is_some() => Ok(()),
            Ok(_) => {
                let message = format!("Broker {resource} is not registered.");
                refuse(ErrorCode::BrokerIdNotRegistered, message)
            }
            Err(_) => {
                let message = format!("'{resource}' is not the id of a broker.");
                refuse(ErrorCode::InvalidRequest, message)
            }
        },
        ResourceKind::Group | ResourceKind::ClientMetrics => {
            let is_new = !image.configs.contains_key(&(change.kind, resource.to_owned()));
            if resource.is_empty() {
                refuse(ErrorCode::InvalidRequest, "The name must not be empty.")
            } else if is_new && image.configs.len() >= image.topics.len() + MAX_CONFIGURED_GROUPS {
                let message = format!(
                    "{MAX_CONFIGURED_GROUPS} groups have a configuration: delete those of unused ones."
                );
                refuse(ErrorCode::PolicyViolation, message)
            } else {
                Ok(())
            }
        }
    }
}

/// The new values of the keys in the change, checked; `None` removes a value. If the change
/// replaces the whole configuration, this includes the other keys.
fn altered<'a>(
    before: &'a Configs,
    change: &'a ConfigChange,
    legacy_clients: bool,
) -> Result<BTreeMap<&'a str, Option<String>>, Refusal> {
    let mut after = BTreeMap::new();
    if change.replace {
        let replaced = before.keys().filter(|name| !is_kept(change.kind, name));
        after.extend(replaced.map(|name| (name.as_str(), None)));
    }
    let mut seen = BTreeSet::new();
    for (name, op) in &change.ops {
        if !seen.insert(name) {
            let message = format!("Config {name} is in the request more than once.");
            return refuse(ErrorCode::InvalidRequest, message);
        }
        let value = match op {
            ConfigOp::Set(value) => Some(value.clone()),
            ConfigOp::Delete => None,
            ConfigOp::Append(items) => Some(edit_list(change.kind, name, before, items, true)?),
            ConfigOp::Subtract(items) => Some(edit_list(change.kind, name, before, items, false)?),
        };
        let value =
            value.map(|value| config::checked_with(legacy_clients, change.kind, name, &value));
        after.insert(name, value.transpose()?);
    }
    Ok(after)
}

/// Whether a value stays although the configuration is replaced. The cluster's min.insync.replicas
/// must always exist.
fn is_kept(kind: ResourceKind, name: &str) -> bool {
    let is_of_min_isr = [MIN_INSYNC_REPLICAS, MIN_ISR_OF_ONE_IS_CHOSEN].contains(&name);
    kind == ResourceKind::Broker && (is_of_min_isr || config::CLUSTER_STATE_KEYS.contains(&name))
}

/// The list with the new items appended, or with the given items removed. A list that is not set
/// begins as Kafka's default.
fn edit_list(
    kind: ResourceKind,
    name: &str,
    before: &Configs,
    items: &str,
    append: bool,
) -> Result<String, Refusal> {
    let Some(default) = config::list_default(kind, name) else {
        let message =
            format!("Config value of {name} is not a list: it can only be set or deleted.");
        return refuse(ErrorCode::InvalidConfig, message);
    };
    let now = before.get(name).map_or(default, String::as_str);
    let mut list: Vec<&str> = config::elements(now).collect();
    // The set has the items and not the list, because one short request can name many long lists.
    let mut named: BTreeSet<&str> = config::elements(items).collect_by_insert();
    if append {
        for item in &list {
            named.remove(item);
        }
        list.extend(config::elements(items).filter(|item| named.remove(item)));
    } else {
        list.retain(|item| !named.contains(item));
    }
    Ok(list.join(","))
}

/// Topics and the whole cluster can have a min.insync.replicas, but not a single broker: the
/// controller would use another value (KAFKA-16540). For the same reason the cluster's value cannot
/// be removed.
fn check_min_isr(
    before: &Configs,
    after: &BTreeMap<&str, Option<String>>,
    change: &ConfigChange,
) -> Result<(), Refusal> {
    if change.kind != ResourceKind::Broker {
        return Ok(());
    }
    let was = before.get(MIN_INSYNC_REPLICAS);
    let now = after.get(MIN_INSYNC_REPLICAS).map_or(was, |value| value.as_ref());
    let fault = if !change.resource.is_empty() && now.is_some() {
        "cannot be set for a single broker; set it for a topic, or as the default of all brokers"
    } else if was.is_some() && now.is_none() {
        "cannot be removed as the default of all brokers; set another value"
    } else {
        return Ok(());
    };
    refuse(ErrorCode::InvalidConfig, format!("{MIN_INSYNC_REPLICAS} {fault}"))
}
