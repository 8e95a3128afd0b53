//! Gives a cluster for tests the topics of a file that was written for a larger one, or for another vendor's.

use std::collections::BTreeSet;

use kraft_client::{Client, ResourceKind};
use kraft_model::metadata::config::{MIN_INSYNC_REPLICAS, TOPIC_KEYS, checked, nearest, topic_key};
use kraft_output::{Context, Failure, command, counted, notice, warn};

use super::declaration::{Declaration, Topic};
use super::difference::Difference;
use super::doubts::Doubts;
use super::make::Run;
use super::observe::{self, Observed, Surroundings};
use crate::requests::acls::has_valid_host;
use crate::system::{System, Vendor};

/// With `keeps_topics`, those that exist stay as they are: a fixture has made them.
pub async fn apply_to_local(
    client: &Client,
    mut wanted: Declaration,
    keeps_topics: bool,
) -> Result<(), Failure> {
    let failed = || "cannot apply the file".to_owned();
    let present = client.metadata(None).await.doing(failed)?;
    let mut left_out = BTreeSet::new();
    for (name, topic) in wanted.topics.iter_mut().flatten() {
        fit(topic, present.brokers.len() as i16, &mut left_out);
        let Some(found) = present.topics.get(name) else { continue };
        if keeps_topics {
            notice(&format!(
                "topic '{name}' exists beside a fixture, so --apply leaves it as it is"
            ));
            *topic = Topic::default();
        }
        let replicas = found.partitions.first().map_or(0, |first| first.replicas.len());
        if let Some(factor) =
            topic.replication_factor.take().filter(|factor| *factor as usize != replicas)
        {
            // Still true: a test cluster gets production's file as far as it fits, and keeps its records.
            warn(format!(
                "topic '{name}' keeps its replication factor of {replicas}; {:#} changes it",
                command!("kraft topics alter {} --replication-factor {}", name, factor)
            ));
        }
    }
    if !left_out.is_empty() {
        // Still true: these are keys of other vendors, which mean nothing here.
        warn(format!(
            "--apply leaves out settings that kraft does not accept: {}",
            Vec::from_iter(left_out).join(", ")
        ));
    }
    let acl_count = wanted.acls.as_ref().map_or(0, |acls| acls.len());
    if acl_count > 0 && observe::acls(client, false).await.doing(failed)?.is_none() {
        notice(&format!(
            "--apply leaves out {}, because this cluster has no authorizer; --secure gives it one",
            counted(acl_count, "ACL")
        ));
        wanted.acls = None;
    }
    if let Some(acls) = &mut wanted.acls {
        for acl in acls.keys().filter(|acl| !has_valid_host(acl)) {
            // Still true: in Kafka such an ACL matches no client either.
            warn(format!("--apply leaves out the ACL {acl}, because kraft needs an IP address"));
        }
        acls.retain(|acl, _| has_valid_host(acl));
    }
    let system = System::of_vendor(Vendor::Kraft);
    let observed = Observed::of(client, &system, &wanted, &[]).await?;
    let steps = Difference::between(&wanted, &observed, &[])?.steps;
    Doubts::of(&wanted, &observed, &Surroundings::default(), &steps).print();
    let run = Run::new(client, &system, &wanted, &[], &steps);
    run.check(false).await?;
    run.make(async |_| unreachable!("existing topics keep their replicas")).await
}

fn fit(topic: &mut Topic, brokers: i16, left_out: &mut BTreeSet<String>) {
    // Production has the topic, although its file no longer changes it.
    topic.is_unmanaged = false;
    topic.replication_factor = topic.replication_factor.map(|factor| factor.min(brokers));
    let Some(config) = &mut topic.config else { return };
    if let Some(least) = config.get_mut(MIN_INSYNC_REPLICAS)
        && least.value.parse().is_ok_and(|least: i16| least > brokers)
    {
        least.value = brokers.to_string();
    }
    config.retain(|key, setting| {
        let is_foreign = is_of_other_brokers(key, &setting.value);
        left_out.extend(is_foreign.then(|| format!("{key}={}", setting.value)));
        !is_foreign
    });
}

/// Whether kraft refuses a setting that another vendor or an older Kafka accepts. A probable typing error is none.
fn is_of_other_brokers(key: &str, value: &str) -> bool {
    match key {
        _ if checked(ResourceKind::Topic, key, value).is_ok() => false,
        "remote.storage.enable" => value.eq_ignore_ascii_case("true"),
        "segment.bytes" => value.parse::<u32>().is_ok(),
        "message.timestamp.difference.max.ms" => true,
        _ => {
            topic_key(key).is_none()
                && nearest(key, TOPIC_KEYS.iter().map(|key| key.name)).is_none()
        }
    }
}
