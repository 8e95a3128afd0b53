//! The changes that make a cluster what a file declares.

use std::collections::{BTreeMap, BTreeSet};

use kraft_client::{AlterOp, Client, NewTopic};
use kraft_model::access::{Acl, PatternType, ResourceType, stored_address};
use kraft_model::metadata::config::{Kind, MIN_INSYNC_REPLICAS, topic_key};
use kraft_model::quota::QuotaChange;
use kraft_output::{Context, Failure};

use super::change::{Change, Step};
use super::declaration::{Declaration, Part, Topic, is_internal, is_of_a_move};
use super::moves::NewFactor;
use super::observe;
use crate::requests::acls::is_kraft;
use crate::requests::{min_isr, quotas};
use crate::typos;

pub struct Difference {
    /// They are in the order in which they are made.
    pub steps: Vec<Step>,
    /// What only the cluster has, and stays.
    pub undeclared: Vec<(Part, String)>,
    /// Of these parts, what only the cluster has is deleted.
    deleted: Vec<Part>,
    /// These say why a changed topic is probably not what the file's author means.
    pub doubts: Vec<String>,
}

impl Difference {
    /// Asks the cluster only for the parts that the file has, so it needs no other permissions.
    pub async fn of(
        client: &Client,
        wanted: &Declaration,
        deleted: &[Part],
    ) -> Result<Difference, Failure> {
        for part in deleted {
            let (key, is_declared) = match part {
                Part::Topics | Part::Settings => ("topics", wanted.topics.is_some()),
                Part::Acls => ("acls", wanted.acls.is_some()),
                Part::Quotas => ("quotas", wanted.quotas.is_some()),
            };
            if !is_declared {
                return Err(Failure::usage(format!(
                    "cannot delete the {} that the file lacks",
                    part.name()
                ))
                .because(format!("it has no '{key}:' at all"))
                .next(format!("if there are to be none, write '{key}: []'")));
            }
        }
        let mut difference = Difference {
            steps: Vec::new(),
            undeclared: Vec::new(),
            deleted: deleted.to_vec(),
            doubts: Vec::new(),
        };
        if let Some(topics) = &wanted.topics {
            difference.compare_topics(client, topics).await?;
        }
        difference.compare_quotas(client, wanted).await?;
        difference.compare_acls(client, wanted).await?;
        difference.steps.sort_by_key(|step| step.change.turn());
        Ok(difference)
    }

    /// Warns of a new topic that resembles one which the file lacks, and of a new ACL or quota whose topic or user resembles another.
    pub async fn warn_of_typing_errors(&self, client: &Client, wanted: &Declaration) {
        let users = self.steps.iter().filter_map(|step| match &step.change {
            Change::AddAcl(acl) => acl.entry.principal.as_str().strip_prefix("User:"),
            Change::Quota(quota) if step.change.action() != "delete" => {
                quota.entity.user.as_ref()?.text()
            }
            _ => None,
        });
        typos::warn_of_users(client, &Vec::from_iter(BTreeSet::from_iter(users))).await;
        let mut others = Vec::from_iter(
            self.undeclared.iter().filter(|(part, _)| *part == Part::Topics).map(|(_, name)| name),
        );
        let (mut created, mut in_acls) = (Vec::new(), BTreeSet::new());
        for step in &self.steps {
            match &step.change {
                Change::DeleteTopic(name) => others.push(name),
                Change::CreateTopic(topic) => created.push(&topic.name),
                Change::AddAcl(Acl { on, .. })
                    if (on.resource, on.pattern) == (ResourceType::Topic, PatternType::Literal) =>
                {
                    in_acls.insert(on.name.clone());
                }
                _ => {}
            }
        }
        let Some(declared) = &wanted.topics else {
            // The comparison has not listed the cluster's topics.
            return typos::warn_of_topics(client, &Vec::from_iter(in_acls)).await;
        };
        created.iter().for_each(|name| typos::warn("topic", name, others.iter().copied()));
        others.extend(declared.keys());
        in_acls.iter().for_each(|name| typos::warn("topic", name, others.iter().copied()));
    }

    fn add(&mut self, change: Change, place: &str, text: String) {
        self.steps.push(Step { change, place: place.to_owned(), text, settings: Vec::new() });
    }

    /// Whether something that only the cluster has is to be deleted. Otherwise it is noted.
    fn deletes(&mut self, part: Part, name: &str) -> bool {
        if !self.deleted.contains(&part) {
            self.undeclared.push((part, name.to_owned()));
        }
        self.deleted.contains(&part)
    }

    async fn compare_topics(
        &mut self,
        client: &Client,
        wanted: &BTreeMap<String, Topic>,
    ) -> Result<(), Failure> {
        let mut gaps = Vec::new();
        let has_config = |name: &str| wanted.get(name).is_some_and(|topic| topic.config.is_some());
        let present = observe::topics(client, &has_config, &mut gaps).await?;
        if present.iter().any(|(name, topic)| has_config(name) && topic.config.is_none()) {
            return Err(Failure::new("cannot compare the file with the cluster")
                .because(&gaps[0])
                .next("that needs the permission DescribeConfigs"));
        }
        for (name, topic) in wanted {
            let first_step = self.steps.len();
            match present.get(name) {
                Some(found) => self.compare_topic(name, topic, found),
                None => self.create(name, topic),
            }
            if self.steps.len() > first_step {
                self.doubts.extend(doubt_of_minimum(name, topic, present.get(name)));
            }
            for step in &mut self.steps[first_step..] {
                step.settings.extend(
                    topic
                        .config
                        .iter()
                        .flatten()
                        .map(|(key, setting)| (key.clone(), setting.place.clone())),
                );
            }
        }
        for name in present.keys().filter(|name| !wanted.contains_key(*name) && !is_internal(name))
        {
            if self.deletes(Part::Topics, name) {
                self.add(
                    Change::DeleteTopic(name.clone()),
                    "",
                    format!("topic {name}, with its records"),
                );
            }
        }
        Ok(())
    }

    fn create(&mut self, name: &str, topic: &Topic) {
        let Topic { partitions, replication_factor, .. } = *topic;
        let configs = Vec::from_iter(
            topic
                .config
                .iter()
                .flatten()
                .map(|(key, setting)| (key.clone(), setting.value.clone())),
        );
        let mut text = format!("topic {name}");
        text.extend(partitions.map(|count| format!(", partitions {count}")));
        text.extend(replication_factor.map(|count| format!(", replication_factor {count}")));
        text.extend(configs.iter().map(|(key, value)| format!(", {key} {value}")));
        self.add(
            Change::CreateTopic(NewTopic {
                name: name.to_owned(),
                partitions,
                replication_factor,
                configs,
            }),
            &topic.place,
            text,
        );
    }

    fn compare_topic(&mut self, name: &str, wanted: &Topic, present: &Topic) {
        let topic = || name.to_owned();
        if let Some((from, count)) =
            present.partitions.zip(wanted.partitions).filter(|(from, to)| from != to)
        {
            self.add(
                Change::Partitions { topic: topic(), count },
                &wanted.place,
                format!("topic {name}: partitions {from} -> {count}"),
            );
        }
        let settings = self.compare_settings(name, wanted, present);
        if let Some((most, to)) = present.replication_factor.zip(wanted.replication_factor)
            && (most != to || present.fewer_replicas.is_some())
        {
            let from = present
                .fewer_replicas
                .map_or(most.to_string(), |fewest| format!("{fewest} to {most}"));
            self.add(
                Change::Replicas(NewFactor {
                    topic: topic(),
                    factor: to.unsigned_abs().into(),
                    settings,
                }),
                &wanted.place,
                format!("topic {name}: replication_factor {from} -> {to}"),
            );
        }
    }

    /// Returns the changes that are made before any moves.
    fn compare_settings(&mut self, name: &str, wanted: &Topic, present: &Topic) -> Vec<AlterOp> {
        let Some((settings, found)) = wanted.config.as_ref().zip(present.config.as_ref()) else {
            return Vec::new();
        };
        let (mut changes, mut texts) = (Vec::new(), Vec::new());
        for (key, setting) in settings {
            let before = found.get(key).map(|setting| setting.value.as_str());
            if before.is_none_or(|before| normal(key, before) != normal(key, &setting.value)) {
                changes.push(AlterOp::Set(key.clone(), setting.value.clone()));
                texts.push(format!("{key} {} -> {}", before.unwrap_or("(default)"), setting.value));
            }
        }
        for (key, before) in
            found.iter().filter(|(key, _)| !settings.contains_key(*key) && !is_of_a_move(key))
        {
            if self.deletes(Part::Settings, &format!("{key} of {name}")) {
                changes.push(AlterOp::Delete(key.clone()));
                texts.push(format!("{key} {} -> (default)", before.value));
            }
        }
        let follows_moves = needs_new_replicas(wanted, present);
        if !changes.is_empty() {
            self.add(
                Change::Settings {
                    topic: name.to_owned(),
                    changes: changes.clone(),
                    follows_moves,
                },
                &wanted.place,
                format!("topic {name}: {}", texts.join(", ")),
            );
        }
        if follows_moves { Vec::new() } else { changes }
    }

    async fn compare_quotas(
        &mut self,
        client: &Client,
        wanted: &Declaration,
    ) -> Result<(), Failure> {
        let is_needed =
            |quotas: &&BTreeMap<_, _>| !quotas.is_empty() || self.deleted.contains(&Part::Quotas);
        let Some(wanted) = wanted.quotas.as_ref().filter(is_needed) else { return Ok(()) };
        // A quota that no file can name is left alone.
        let mut present = observe::quotas(client, &mut Vec::new())
            .await
            .doing(|| "cannot list the quotas".to_owned())?;
        let mut places = BTreeMap::new();
        for (key @ (entity, kind), rate) in wanted {
            let stored = (quotas::stored(entity), *kind);
            if let Some(other) = places.insert(stored.clone(), &rate.place)
                && is_kraft(client).await?
            {
                return Err(Failure::new(format!("cannot apply {}", rate.place))
                    .because(format!(
                        "{} of {entity} is also declared in {other}, in another notation",
                        kind.name()
                    ))
                    .next("keep one of the two"));
            }
            let before = present.remove(key).or_else(|| present.remove(&stored));
            let before = before.map(|before| before.value.get());
            if before != Some(rate.value.get()) {
                let before = before.map_or("(none)".to_owned(), |before| before.to_string());
                let change =
                    QuotaChange { entity: entity.clone(), rates: vec![(*kind, Some(rate.value))] };
                self.add(
                    Change::Quota(change),
                    &rate.place,
                    format!("quota of {entity}: {} {before} -> {}", kind.name(), rate.value.get()),
                );
            }
        }
        for (entity, kind) in present.into_keys() {
            let name = format!("{} of {entity}", kind.name());
            if self.deletes(Part::Quotas, &name) {
                self.add(
                    Change::Quota(QuotaChange { entity, rates: vec![(kind, None)] }),
                    "",
                    format!("quota {name}"),
                );
            }
        }
        Ok(())
    }

    async fn compare_acls(&mut self, client: &Client, wanted: &Declaration) -> Result<(), Failure> {
        let is_needed =
            |acls: &&BTreeMap<_, _>| !acls.is_empty() || self.deleted.contains(&Part::Acls);
        let Some(wanted) = wanted.acls.as_ref().filter(is_needed) else { return Ok(()) };
        let mut present = observe::acls(client)
            .await
            .doing(|| "cannot list the ACLs".to_owned())?
            .unwrap_or_default();
        let mut seen = BTreeSet::new();
        for (acl, place) in wanted {
            let mut stored = acl.clone();
            // To Apache Kafka, two notations of one address are two hosts.
            if let Some(host) = stored_address(&acl.entry.host)
                && host != acl.entry.host
                && is_kraft(client).await?
            {
                stored.entry.host = host;
            }
            if seen.insert(stored.clone()) && present.remove(&stored).is_none() {
                self.add(Change::AddAcl(acl.clone()), place, format!("ACL {acl}"));
            }
        }
        for acl in present.into_keys() {
            let text = acl.to_string();
            if self.deletes(Part::Acls, &text) {
                self.add(Change::RemoveAcl(acl), "", format!("ACL {text}"));
            }
        }
        Ok(())
    }
}

/// Whether the file's `min.insync.replicas` counts on replicas that the same file adds. It is then set after the moves.
fn needs_new_replicas(wanted: &Topic, present: &Topic) -> bool {
    let minimum = wanted
        .config
        .as_ref()
        .and_then(|config| config.get(MIN_INSYNC_REPLICAS)?.value.trim().parse().ok());
    let fewest = present.fewer_replicas.or(present.replication_factor);
    fewest < minimum && minimum <= wanted.replication_factor
}

/// Returns a warning if the file's `min.insync.replicas` is above the replicas that the topic will have.
fn doubt_of_minimum(name: &str, wanted: &Topic, present: Option<&Topic>) -> Option<String> {
    let minimum = wanted.config.as_ref()?.get(MIN_INSYNC_REPLICAS)?;
    let fewest = present.and_then(|topic| topic.fewer_replicas.or(topic.replication_factor));
    let replicas = usize::try_from(wanted.replication_factor.or(fewest)?).ok()?;
    let doubt = min_isr::doubt(name, &minimum.value, replicas)?;
    Some(format!("{}: {doubt}", minimum.place))
}

/// Returns one text for all values with the same meaning: `.5` is `0.5`, and `delete,compact` is `compact,delete`.
fn normal(key: &str, value: &str) -> String {
    let Some(key) = topic_key(key) else { return value.trim().to_owned() };
    let described = key.kind.normal(value);
    match key.kind {
        Kind::ListOf(_) => Vec::from_iter(BTreeSet::from_iter(described.split(','))).join(","),
        _ => described,
    }
}
