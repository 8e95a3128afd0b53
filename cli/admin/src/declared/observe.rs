//! Asks a cluster for its topics, ACLs and quotas.

use std::collections::{BTreeMap, BTreeSet};

use kraft_client::{Client, ClientError, ResourceKind, Synonym, within};
use kraft_model::ErrorCode;
use kraft_model::access::{Acl, AclFilter, Operation};
use kraft_model::collect::CollectByInsert;
use kraft_model::metadata::config::MIN_INSYNC_REPLICAS;
use kraft_model::quota::{Entity, Name, QuotaKind, Rate};
use kraft_output::{Context, Failure, Gap, counted};

use super::boundary::Names;
use super::change::{Change, Step};
use super::declaration::{Declaration, Part, Place, Placed, Topic, is_internal};
use super::lockout::{Caller, Identity};
use crate::hidden::{TOPICS_PER_REQUEST, gap_of_hidden};
use crate::pattern::ANY_TOPIC;
use crate::requests::{acls, configs, quotas};
use crate::system::{System, Vendor};
use crate::units::in_unit_of_topics;

/// This source marks a setting of the topic itself.
const OWN_SETTING: &str = "dynamic-topic";
/// The name of a gap.
pub(super) const FACTOR: &str = "replication-factor";
const RETENTION: &str = "retention.ms";
/// A topic's key has the value of the first of its keys that a broker has.
const INHERITED: [(&str, &str); 4] = [
    (MIN_INSYNC_REPLICAS, MIN_INSYNC_REPLICAS),
    (RETENTION, "log.retention.ms"),
    (RETENTION, "log.retention.minutes"),
    (RETENTION, "log.retention.hours"),
];

/// What a cluster has of the parts that some files speak of.
pub struct Observed {
    pub(super) declaration: Declaration,
    pub(super) system: System,
    /// The settings that a topic takes from the brokers, as far as they are known.
    pub(super) defaults: BTreeMap<String, String>,
    /// The client may not describe these topics of the files, so each may exist or not.
    pub(super) hidden: Vec<String>,
    pub(super) warnings: Vec<String>,
    /// Topics that are to be deleted may be hidden from the client.
    pub unlisted: Option<Gap>,
}

impl Observed {
    /// Asks only for the parts that the files have, so it needs no other permissions.
    pub async fn of(
        client: &Client,
        system: &System,
        wanted: &Declaration,
        deleted: &[Part],
    ) -> Result<Observed, Failure> {
        let mut observed = Observed::new(Declaration::default(), system.clone());
        if let Some(declared) = &wanted.topics {
            observed.add_topics(client, declared).await?;
        }
        if deleted.contains(&Part::Topics) {
            let owned = wanted.owns.as_ref().and_then(|owns| owns.topics.as_ref());
            let samples = owned.map_or(vec![ANY_TOPIC], Names::samples);
            let is_owned =
                |name: &str| owned.is_none_or(|it| it.contains(name)) && !is_internal(name);
            observed.unlisted = gap_of_hidden(client, &samples, &is_owned).await?;
        }
        if wanted
            .quotas
            .as_ref()
            .is_some_and(|all| !all.is_empty() || deleted.contains(&Part::Quotas))
        {
            // A quota that no file can name is left alone.
            let found = quotas(client, &mut Vec::new()).await;
            observed.declaration.quotas =
                Some(found.doing(|| "cannot list the quotas".to_owned())?);
        }
        if let Some(declared) = &wanted.acls
            && (!declared.is_empty() || deleted.contains(&Part::Acls))
        {
            // A file with the numbers of Confluent Cloud's accounts is compared with numbers.
            let has_numbers = declared.keys().any(is_of_numbered_account);
            let found = acls(client, system.vendor == Vendor::ConfluentCloud && !has_numbers).await;
            observed.declaration.acls = found.doing(|| "cannot list the ACLs".to_owned())?;
        }
        Ok(observed)
    }

    pub(super) fn new(declaration: Declaration, system: System) -> Observed {
        let (defaults, hidden, warnings) = Default::default();
        Observed { declaration, system, defaults, hidden, warnings, unlisted: None }
    }

    async fn add_topics(
        &mut self,
        client: &Client,
        declared: &BTreeMap<String, Topic>,
    ) -> Result<(), Failure> {
        let failed = "cannot compare the file with the cluster";
        let has_config = |name: &str| {
            declared.get(name).is_some_and(|topic| topic.config.is_some() && !topic.is_unmanaged)
        };
        let mut gaps = Vec::new();
        let present = topics(client, &has_config, &mut gaps).await?;
        let has_factor =
            |name: &String| declared.get(name).is_some_and(|it| it.replication_factor.is_some());
        let compared = present.iter().filter(|(name, _)| has_factor(name));
        self.warnings.extend(compared.filter_map(|(_, topic)| topic.doubt_of_factor.clone()));
        if present.iter().any(|(name, topic)| has_config(name) && topic.config.is_none()) {
            return Err(Failure::new(failed)
                .because(&gaps[0].what)
                .next("that needs the permission DescribeConfigs"));
        }
        let sample = present.keys().find(|name| has_config(name));
        if let Some(name) = sample {
            self.defaults = defaults(client, name).await;
        }
        // A topic with a retention of its own does not show the brokers' default for it.
        let is_of_use =
            sample.is_some() || declared.values().any(|topic| topic.replication_factor.is_some());
        if is_of_use && !self.defaults.contains_key(RETENTION) {
            let of_broker = configs::of_any_broker(client).await;
            for (key, name) in INHERITED {
                if let Some(value) =
                    of_broker.get(name).and_then(|value| in_unit_of_topics(name, value))
                {
                    self.defaults.entry(key.to_owned()).or_insert(value);
                }
            }
        }
        let missing = declared.keys().filter(|name| !present.contains_key(*name));
        for some in Vec::from_iter(missing.map(String::as_str)).chunks(TOPICS_PER_REQUEST) {
            let answers = client.metadata(Some(some)).await.doing(|| failed.to_owned())?.topics;
            let refusal = ErrorCode::TopicAuthorizationFailed.code();
            let refused = answers.into_values().filter(|topic| topic.error == refusal);
            self.hidden.extend(refused.map(|topic| topic.name));
        }
        self.declaration.topics = Some(present);
        Ok(())
    }

    /// Why a comparison with these files may miss a difference.
    pub fn gaps(&self, wanted: &Declaration) -> Vec<Gap> {
        let hidden = self.blind_spot().map(|what| {
            Gap::new("hidden-topics", what)
                .next("that needs the permission Describe on each topic of the file")
        });
        let factors = self.warnings.iter().map(|doubt| Gap::new(FACTOR, doubt));
        let files = wanted.suspicions.iter().map(|doubt| Gap::new("files", doubt));
        hidden.into_iter().chain(self.unlisted.clone()).chain(factors).chain(files).collect()
    }

    pub fn is_hidden(&self, topic: &str) -> bool {
        self.hidden.binary_search_by(|name| name.as_str().cmp(topic)).is_ok()
    }

    /// Says that a comparison cannot be complete, if that is so.
    pub fn blind_spot(&self) -> Option<String> {
        let first = self.hidden.first()?;
        let others = match self.hidden.len() - 1 {
            0 => String::new(),
            more => format!(" and {}", counted(more, "other one")),
        };
        Some(format!("you may not describe topic '{first}'{others}, so it may exist already"))
    }
}

/// What helps to find mistakes in the files. A client that may not ask for it goes without.
#[derive(Default)]
pub struct Surroundings {
    /// These are the cluster's topics, if the comparison has not listed them.
    pub(super) topics: Vec<String>,
    /// Brokers know only the users who log in by SCRAM.
    pub(super) users: Vec<String>,
    pub(super) caller: Caller,
}

impl Surroundings {
    pub async fn of(client: &Client, present: &Observed, steps: &[Step]) -> Surroundings {
        let has = |is_kind: fn(&Change) -> bool| steps.iter().any(|step| is_kind(&step.change));
        let mut found = Surroundings::default();
        if has(|change| matches!(change, Change::AddAcl(_) | Change::Quota(_))) {
            let users = client.users(None).await.unwrap_or_default();
            found.users.extend(users.into_iter().map(|user| user.name));
        }
        if has(|change| matches!(change, Change::AddAcl(_) | Change::RemoveAcl(_))) {
            if present.declaration.topics.is_none() {
                found
                    .topics
                    .extend(client.metadata(None).await.unwrap_or_default().topics.into_keys());
            }
            let may_act_as_broker = client.may_on_cluster(Operation::ClusterAction).await;
            found.caller = Caller {
                identity: Identity::of(&client.options().security, present.system.vendor),
                may_act_as_broker: may_act_as_broker.unwrap_or_default(),
            };
        }
        found
    }
}

/// All topics. Only those that `needs_config` chooses have their settings.
pub(super) async fn topics(
    client: &Client,
    needs_config: &dyn Fn(&str) -> bool,
    gaps: &mut Vec<Gap>,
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
        // A replica that is being added is not in sync.
        let may_move =
            factors.len() > 1 || found.partitions.iter().any(|it| it.isr.len() < it.replicas.len());
        let doubt_of_factor = moves.as_ref().err().filter(|_| may_move).map(|error| {
            format!("the replication factor of topic '{name}' may be wrong, because running reassignments cannot be listed: {error}")
        });
        if doubt_of_factor.is_some() {
            factors = factors.into_iter().take(1).collect_by_insert();
        }
        let mut topic = Topic {
            doubt_of_factor,
            partitions: Some(found.partitions.len() as i32),
            replication_factor: factors.pop_last(),
            fewer_replicas: factors.pop_first(),
            ..Topic::default()
        };
        match configs.remove(name) {
            None => {}
            Some(Err(error)) => gaps.push(Gap::new(
                "settings",
                format!("the settings of topic '{name}' are missing: {error}"),
            )),
            Some(Ok(entries)) => {
                let config = topic.config.insert(BTreeMap::new());
                for entry in entries {
                    match entry.value {
                        Some(value) => {
                            _ = config.insert(entry.name, Placed { value, place: Place::default() })
                        }
                        None => gaps.push(Gap::new(
                            "settings",
                            format!(
                                "{} of topic '{name}' is missing: the broker hides it",
                                entry.name
                            ),
                        )),
                    }
                }
            }
        }
        topics.insert(name.clone(), topic);
    }
    Ok(topics)
}

/// Returns the settings that this topic has, or would have, from the brokers.
async fn defaults(client: &Client, topic: &str) -> BTreeMap<String, String> {
    let inherited = |Synonym { name, value, .. }: Synonym| in_unit_of_topics(&name, &value?);
    let keys = client.describe_configs_with_synonyms(ResourceKind::Topic, topic).await;
    let defaults = keys.unwrap_or_default().into_iter().filter_map(|(entry, synonyms)| {
        let value = match entry.source {
            OWN_SETTING => {
                inherited(synonyms.into_iter().find(|other| other.source != OWN_SETTING)?)
            }
            _ => entry.value,
        };
        Some((entry.name, value?))
    });
    defaults.collect_by_insert()
}

/// Returns `None` for a cluster without an authorizer.
///
/// Confluent Cloud lists an account by a number. With `by_name` it is asked for names such as
/// `User:sa-4kq7x2`, which people write.
pub(super) async fn acls(
    client: &Client,
    by_name: bool,
) -> Result<Option<BTreeMap<Acl, Place>>, ClientError> {
    let mut found = match client.acls(&acls::EVERY).await {
        Err(error) if error.code() == Some(ErrorCode::SecurityDisabled.code()) => return Ok(None),
        found => found?,
    };
    if by_name {
        found.retain(|acl| !is_of_numbered_account(acl));
        let named = AclFilter { principal: Some("UserV2:*".to_owned()), ..acls::EVERY };
        found.extend(client.acls(&named).await?);
    }
    Ok(Some(found.into_iter().map(|acl| (acl, Place::default())).collect_by_insert()))
}

fn is_of_numbered_account(acl: &Acl) -> bool {
    acl.entry.principal.name().parse::<u64>().is_ok()
}

pub(super) async fn quotas(
    client: &Client,
    gaps: &mut Vec<Gap>,
) -> Result<BTreeMap<(Entity, QuotaKind), Placed<Rate>>, ClientError> {
    let mut found = BTreeMap::new();
    for (entity, rates) in client.quotas().await?.iter() {
        if entity
            .parts()
            .filter_map(|(_, name)| name.text())
            .any(|text| quotas::name(text) == Name::Default)
        {
            gaps.push(Gap::new(
                "quotas",
                format!(
                    "the quotas of {entity} are missing: in a file, that name means the default"
                ),
            ));
            continue;
        }
        for (kind, rate) in rates.iter() {
            found.insert((entity.clone(), *kind), Placed { value: *rate, place: Place::default() });
        }
    }
    Ok(found)
}
