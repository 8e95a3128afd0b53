//! The model's name, its bounds and its steps in words.

use std::fmt::Write;

use kraft_model::metadata::{FormatLevel, Record};

use crate::Checked;
use crate::frame::rule_of;

use super::actions::{Action, Wish};
use super::config::LevelsModel;
use super::invariants::INVARIANTS;
use super::state::State;

const NAMES: [&str; 3] = ["the active controller", "the other voter", "the broker"];

impl Checked for LevelsModel {
    fn name(&self) -> &'static str {
        self.name
    }

    fn bounds(&self) -> String {
        let LevelsModel { old, stops, batches, .. } = self;
        format!(
            "2 voters and 1 broker, upgraded from format level {old}, {stops} stops, {batches} batches"
        )
    }

    fn describe_step(&self, before: &State, action: &Action, after: &State) -> String {
        let mut text = sentence(*action);
        for record in after.log.iter().skip(before.log.len()).flatten() {
            let _ = write!(text, "\nappended, of level {}: {}", record.level(), meaning(record));
        }
        text
    }

    fn evidence(&self, state: &State) -> Vec<String> {
        let nodes = NAMES.iter().zip(&state.nodes).map(|(name, node)| match node.release {
            Some(release) => format!("{name} runs the release of level {release}"),
            None => format!("{name} is down"),
        });
        nodes.collect()
    }

    fn rule_of(&self, property: &str) -> &'static str {
        rule_of(INVARIANTS, property)
    }
}

fn meaning(record: &Record) -> String {
    match record {
        Record::RegisterBroker(broker) => {
            let level = FormatLevel::supported_by(&broker.features);
            format!("the broker is registered, and supports level {level}")
        }
        Record::UnregisterBroker { .. } => "the broker is unregistered".to_owned(),
        Record::BrokerRegistrationChange(_) => "the broker's registration changes".to_owned(),
        Record::FeatureLevel { name, level } => format!("{name} is {level}"),
        Record::Config(_) => "a configuration changes".to_owned(),
        Record::ClientQuota { .. } => "a quota changes".to_owned(),
        _ => "another metadata record".to_owned(),
    }
}

fn sentence(action: Action) -> String {
    match action {
        Action::Stop { node, keeps_log: true } => format!("{} stops", NAMES[node]),
        Action::Stop { node, .. } => {
            format!("{} stops; its uncommitted records are lost", NAMES[node])
        }
        Action::Start { node, release } => {
            format!("{} starts with the release of level {release}", NAMES[node])
        }
        Action::Link(node) => format!("{} connects to the active controller", NAMES[node]),
        Action::Replay(node) => format!("{} replays the committed records", NAMES[node]),
        Action::Register => "the broker registers".to_owned(),
        Action::Commit => "a batch is committed".to_owned(),
        Action::Ask(wish) => format!("an operator asks to {}", wanted(wish)),
    }
}

fn wanted(wish: Wish) -> &'static str {
    match wish {
        Wish::Raise => "raise the format level",
        Wish::LowerTransactionVersion => "lower transaction.version",
        Wish::RaiseAndLower => "raise the format level and lower transaction.version",
        Wish::SetQuota => "set a quota",
        Wish::ConfigureGroup => "configure a group",
        Wish::Unregister => "unregister the broker",
    }
}
