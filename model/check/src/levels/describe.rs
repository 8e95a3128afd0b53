//! The model's name, its bounds and its steps in words.

use std::fmt::Write;

use kraft_model::metadata::{FormatLevel, Record};

use crate::Checked;
use crate::frame::rule_of;

use super::actions::Action;
use super::config::LevelsModel;
use super::invariants::INVARIANTS;
use super::state::State;

const NAMES: [&str; 3] = ["the active controller", "the other voter", "the broker"];

impl Checked for LevelsModel {
    fn name(&self) -> &'static str {
        self.name
    }

    fn bounds(&self) -> String {
        let LevelsModel { stops, batches, .. } = self;
        format!(
            "2 voters and 1 broker, upgraded to the next format level, {stops} stops, {batches} batches"
        )
    }

    fn describe_step(&self, before: &State, action: &Action, after: &State) -> String {
        let mut text = sentence(*action);
        for record in after.log.iter().skip(before.log.len()).flatten() {
            let _ = write!(text, "\nappended: {}", meaning(record));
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
        Action::Raise => "an operator asks to raise the format level".to_owned(),
        Action::Unregister => "an operator asks to unregister the broker".to_owned(),
    }
}
