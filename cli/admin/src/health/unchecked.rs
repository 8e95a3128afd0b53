//! Hints for what the cluster has not let `health` see.

use std::fmt::Display;

use kraft_client::ClientError;
use kraft_model::metadata::config::MIN_INSYNC_REPLICAS;
use kraft_output::counted;

use super::finding::{Finding, finding};
use crate::placement::Survey;
use crate::system::{Fact, System, Vendor};

pub(super) const DISKS: &str = "unchecked-disks";
const QUORUM: &str = "unchecked-quorum";
const ASK_REDPANDA: &str = "ask Redpanda's own tool: rpk cluster health";

/// Returns a hint for each thing that the survey lacks. A broker that withholds its logs no longer counts as silent.
pub(super) fn in_survey(survey: &mut Survey) -> Vec<Finding> {
    let (disks, system) = (&mut survey.disks, &survey.system);
    let refusals = Vec::from_iter(disks.withheld.iter().filter_map(|id| disks.silent.remove(id)));
    let mut hints = Vec::from_iter(replicas(system));
    hints.extend(refusals.first().map(|why| withheld(DISKS, "disks and logs", why)));
    hints
        .extend(survey.without_moves.as_ref().map(|why| withheld("unchecked-moves", "moves", why)));
    if survey.without_configs > 0 {
        let topics = counted(survey.without_configs, "topic");
        let what = format!("{MIN_INSYNC_REPLICAS} of {topics} is not checked");
        let next = match system.vendor {
            Vendor::Unknown => {
                "ask for the permission DescribeConfigs, if this system has that key"
            }
            _ => "ask for the permission DescribeConfigs",
        };
        hints.push(finding("unchecked-topics", what, next));
    }
    let hides_defaults =
        |id: &&i32| survey.brokers.get(id).is_some_and(|it| it.topic_defaults.is_empty());
    if disks.dirs.len() > 1 && disks.dirs.keys().any(|id| hides_defaults(&id)) {
        let what = "it is not checked whether the brokers have the same retention".to_owned();
        hints.push(finding(
            "unchecked-defaults",
            what,
            "ask for the permission DescribeConfigs on the cluster",
        ));
    }
    hints
}

fn replicas(system: &System) -> Option<Finding> {
    let next = match system.vendor {
        Vendor::Redpanda => ASK_REDPANDA,
        _ => "see the vendor's own monitoring",
    };
    Some(finding("unchecked-replicas", system.doubt_of_isr()?, next))
}

/// No permission helps where the system has no quorum to describe.
pub(super) fn quorum(system: &System, why: &ClientError) -> Finding {
    let (cause, next) = match system.vendor {
        Vendor::Redpanda => ("Redpanda does not describe them", ASK_REDPANDA),
        _ if system.has_zookeeper == Fact::Yes => {
            ("this cluster has ZooKeeper", "ask ZooKeeper's servers, for example with 'srvr'")
        }
        _ => return withheld(QUORUM, "the controllers", why),
    };
    finding(QUORUM, format!("the controllers are not checked: {cause}"), next)
}

pub(super) fn withheld(kind: &'static str, things: &str, why: &dyn Display) -> Finding {
    let next = "this check needs the permission Describe on the cluster, and a cluster that answers this request";
    finding(kind, format!("{things} are not checked: {why}"), next)
}
