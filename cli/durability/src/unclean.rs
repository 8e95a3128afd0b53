//! The default of `unclean.leader.election.enable`. The file of the active controller decides it, which need not be a broker.

use std::collections::BTreeMap;
use std::path::Path;

use kraft_client::{Client, ConfigEntry};
use kraft_local::cluster::Cluster;
use kraft_local::configuration::configuration;
use kraft_model::metadata::config::{UNCLEAN_LEADER_ELECTION as KEY, parse_bool};
use kraft_output::{Context, Failure, Gap, list};

use crate::brokers::Brokers;
use crate::quorum::Quorum;

/// What the nodes that can become the active controller say.
pub(crate) struct ControllerDefault {
    /// These allow unclean elections.
    allowing: Vec<i32>,
    /// Some do not tell.
    has_unknown: bool,
}

pub(crate) enum Correction {
    Made(String),
    Unknown(Gap),
}

impl ControllerDefault {
    /// `local` is the directory of a cluster on this machine, whose controllers' files can be read.
    pub(crate) fn read(brokers: &Brokers, quorum: &Quorum, local: Option<&Path>) -> Self {
        let entries = brokers.entries(KEY);
        // A value for all brokers is in the metadata, and comes before any file.
        if entries.values().any(|entry| entry.source == "dynamic-default") {
            return ControllerDefault { allowing: Vec::new(), has_unknown: false };
        }
        let (controllers, mut has_unknown) = match quorum {
            Quorum::Voters(voters) => (Vec::from_iter(voters.keys()), false),
            // With ZooKeeper any broker can be the controller.
            Quorum::NotShown => (Vec::from_iter(brokers.0.keys()), false),
            Quorum::Unreadable(_) => (Vec::from_iter(brokers.0.keys()), true),
        };
        let mut allowing = Vec::new();
        for &id in controllers {
            let shown = entries.get(&id).and_then(|entry| entry.value.as_deref());
            let shown = shown.or_else(|| quorum.value(id, KEY)).and_then(parse_bool);
            match shown.or_else(|| in_file(local?, id)) {
                Some(true) => allowing.push(id),
                Some(false) => {}
                None => has_unknown = true,
            }
        }
        ControllerDefault { allowing, has_unknown }
    }

    /// Corrects the values that a broker has `shown` for the topics, and says why, or that it cannot tell.
    pub(crate) async fn correct(
        &self,
        client: &Client,
        shown: &mut BTreeMap<String, bool>,
    ) -> Result<Option<Correction>, Failure> {
        if self.allowing.is_empty() && !self.has_unknown {
            return Ok(None);
        }
        let clean = shown.iter().filter(|(_, unclean)| !**unclean).map(|(name, _)| name.as_str());
        let asked = client.topic_configs(&Vec::from_iter(clean)).await;
        let mut by_default = asked.doing(|| format!("cannot read {KEY}"))?;
        let has_own = |own: &Vec<ConfigEntry>| own.iter().any(|entry| entry.name == KEY);
        by_default.retain(|_, own| !own.as_ref().is_ok_and(has_own));
        if by_default.is_empty() {
            return Ok(None);
        }
        if self.allowing.is_empty() {
            let what = format!(
                "{KEY}=false is only a broker's default. The active controller's file decides, and cannot be read from here"
            );
            let gap = Gap::new("controller-settings", what)
                .next("set the key for the topic, or for all brokers");
            return Ok(Some(Correction::Unknown(gap)));
        }
        shown.extend(by_default.into_keys().map(|name| (name, true)));
        Ok(Some(Correction::Made(format!(
            "the file of controller {} has {KEY}=true. That counts for topics without a value of their own, whatever a broker shows",
            list(&self.allowing)
        ))))
    }
}

fn in_file(dir: &Path, id: i32) -> Option<bool> {
    let file = Cluster::load(dir).ok()?.node(id).ok()?.config(dir);
    let config = configuration(&file, &[]).ok()?;
    config.topic_defaults.get(KEY).map_or(Some(false), |value| parse_bool(value))
}
