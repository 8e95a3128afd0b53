//! The configurations of topics, brokers and groups. The tables of keys say which values are valid.

use std::collections::BTreeSet;

use kraft_model::ErrorCode::{
    BrokerIdNotRegistered, InvalidConfig, InvalidRequest, PolicyViolation, UnknownTopicOrPartition,
};
use kraft_model::collect::CollectByInsert;
use kraft_model::inline::Nodes;
use kraft_model::limits::{MAX_CONFIGURED_GROUPS, MAX_EDITED_BYTES};
use kraft_model::metadata::config::{self, MIN_INSYNC_REPLICAS, MIN_ISR_OF_ONE_IS_CHOSEN};
use kraft_model::metadata::{ConfigChange, ConfigOp, Configs, Partition, ResourceKind, Response};
use kraft_model::{NodeId, TopicId};

use super::partition::Occasion;
use super::{Answer, Decision, counts, has_repeats, unless, worded};

impl Decision<'_> {
    pub(super) fn alter_configs(&mut self, changes: &[ConfigChange]) -> Response {
        let resources = counts(changes.iter().map(|it| (it.kind, &it.resource)));
        let mut edited = 0;
        let mut alter = |change: &ConfigChange| {
            unless(resources[&(change.kind, &change.resource)] > 1, InvalidRequest)?;
            self.check_resource(change.kind, &change.resource)?;
            self.alter_config(change, &mut edited)
        };
        let results = changes.iter().map(|it| (it.kind, it.resource.clone(), worded(alter(it))));
        let response = Response::AlterConfigs(results.collect());
        self.clear_elrs();
        response
    }

    fn check_resource(&self, kind: ResourceKind, name: &str) -> Answer {
        let told = self.before;
        match (kind, name) {
            (ResourceKind::Topic, _) => {
                told.topic_id(name).map(drop).ok_or(UnknownTopicOrPartition)
            }
            (ResourceKind::Broker, "") => Ok(()),
            (ResourceKind::Broker, _) => {
                let id = name.parse().map_err(|_| InvalidRequest)?;
                told.epoch(NodeId(id)).map(drop).ok_or(BrokerIdNotRegistered)
            }
            (_, "") => Err(InvalidRequest),
            _ if told.configs.contains_key(&(kind, name.to_owned())) => Ok(()),
            _ => {
                let is_full = told.configs.len() >= told.topics.len() + MAX_CONFIGURED_GROUPS;
                unless(is_full, PolicyViolation)
            }
        }
    }

    /// `edited` counts the bytes of the lists that the request has changed.
    fn alter_config(&mut self, change: &ConfigChange, edited: &mut usize) -> Answer {
        let ConfigChange { kind, resource, ops, replace } = change;
        let was = self.before.configs.get(&(*kind, resource.clone())).cloned().unwrap_or_default();
        for (key, op) in ops {
            if let ConfigOp::Append(_) | ConfigOp::Subtract(_) = op {
                *edited += was.get(key).map_or(0, String::len);
            }
        }
        unless(*edited > MAX_EDITED_BYTES, PolicyViolation)?;
        unless(has_repeats(ops.iter().map(|(key, _)| key)), InvalidRequest)?;
        let is_broker = *kind == ResourceKind::Broker;
        let mut is = was.clone();
        is.retain(|key, _| !replace || (is_broker && key.starts_with(MIN_INSYNC_REPLICAS)));
        for (key, op) in ops {
            match value_after(*kind, key, op, &was)? {
                Some(value) => is.insert(key.clone(), stored(*kind, key, &value)?),
                None => is.remove(key),
            };
        }
        // K3: the cluster always has a min.insync.replicas, and a single broker never.
        let min_isr = is.get(MIN_INSYNC_REPLICAS);
        unless(is_broker && min_isr.is_some() != resource.is_empty(), InvalidConfig)?;
        let is_chosen = ops.iter().any(|(key, _)| key == MIN_INSYNC_REPLICAS);
        if is_broker && is_chosen && min_isr.is_some_and(|it| it == "1") {
            is.insert(MIN_ISR_OF_ONE_IS_CHOSEN.to_owned(), "true".to_owned());
        }
        if *kind == ResourceKind::Topic {
            // M1: the source of a mirror topic can only stay or go.
            let [old, new] = [&was, &is].map(|configs| configs.get(config::MIRROR_SOURCE.name));
            unless(new.is_some() && new != old, InvalidConfig)?;
            self.check_lags(&is)?;
        }
        let keys: BTreeSet<&String> = was.keys().chain(is.keys()).collect_by_insert();
        let changes = keys.into_iter().filter(|&key| was.get(key) != is.get(key)).count();
        // One more change may be needed for the ELRs.
        self.check_room(changes + 1)?;
        self.room -= changes;
        self.set_configs(*kind, resource, is);
        Ok(())
    }

    pub(super) fn check_lags(&self, own: &Configs) -> Answer {
        let number = |key| own.get(key).or(self.before.default_of(key))?.parse::<i64>().ok();
        let lags = number("min.compaction.lag.ms").zip(number("max.compaction.lag.ms"));
        unless(lags.is_some_and(|(least, most)| least > most), InvalidConfig)
    }

    pub(super) fn set_configs(&mut self, kind: ResourceKind, resource: &str, configs: Configs) {
        let key = (kind, resource.to_owned());
        match configs.is_empty() {
            true => self.told.configs.remove(&key),
            false => self.told.configs.insert(key, configs),
        };
    }

    /// P6: an ELR ends where the ISR is large enough now. If that is too much for the batch, one record ends them all: the
    /// models' large topic has no other ELRs.
    fn clear_elrs(&mut self) {
        let ids = self.told.partitions_where(|it| !it.isr.is_empty() && !it.elr.is_empty());
        let is_due =
            |&&id: &&_| self.partition(id).isr.len() >= self.min_isr(id, &self.partition(id));
        let due = ids.iter().filter(is_due).count();
        if due > self.room && due == ids.len() {
            return self.drop_elrs(None);
        }
        for id in ids {
            self.change(id, Occasion::default());
        }
    }

    /// In one topic or in all. The epochs stay, and so does the ELR of a partition without an ISR.
    pub(super) fn drop_elrs(&mut self, topic: Option<TopicId>) {
        for id in self.told.partitions_where(|it| !it.isr.is_empty()) {
            if topic.is_none_or(|it| it == id.topic) {
                self.told.set_partition(id, Partition { elr: Nodes::new(), ..self.partition(id) });
            }
        }
    }
}

/// The value as clients are told it.
pub(super) fn stored(kind: ResourceKind, key: &str, value: &str) -> Answer<String> {
    config::checked(kind, key, value).map_err(|refusal| refusal.code)
}

fn value_after(
    kind: ResourceKind,
    key: &str,
    op: &ConfigOp,
    was: &Configs,
) -> Answer<Option<String>> {
    let (added, removed) = match op {
        ConfigOp::Set(value) => return Ok(Some(value.clone())),
        ConfigOp::Delete => return Ok(None),
        ConfigOp::Append(items) => (items.as_str(), ""),
        ConfigOp::Subtract(items) => ("", items.as_str()),
    };
    let default = config::list_default(kind, key).ok_or(InvalidConfig)?;
    let items = config::elements(was.get(key).map_or(default, String::as_str));
    let mut list = Vec::new();
    for item in items.chain(config::elements(added)) {
        if !list.contains(&item) && config::elements(removed).all(|it| it != item) {
            list.push(item);
        }
    }
    Ok(Some(list.join(",")))
}
