//! The model's name, its bounds and its steps in words.

use std::fmt::Write;

use kraft_model::schemas::{Key, Record, Value};

use super::actions::Action;
use super::config::SchemasModel;
use super::invariants::INVARIANTS;
use super::state::{Broken, State};
use super::wish::Wish;
use crate::Checked;
use crate::frame::rule_of;

impl Checked for SchemasModel {
    fn name(&self) -> &'static str {
        self.name
    }

    fn bounds(&self) -> String {
        let SchemasModel { clients, changes, failovers, foreign, compactions, .. } = self;
        format!(
            "{clients} clients, {changes} changes, {failovers} failovers, {foreign} registrations by another \
             registry, {compactions} compactions"
        )
    }

    fn describe_step(&self, before: &State, action: &Action, after: &State) -> String {
        let mut text = sentence(*action);
        for record in after.log.iter().skip(before.log.len()).flatten() {
            let _ = write!(text, "\nappended: {}", meaning(record));
        }
        for (id, schema) in after.told.iter().filter(|it| !before.told.contains_key(it.0)) {
            let _ = write!(text, "\nacknowledged: schema {schema} has the id {id}");
        }
        text
    }

    fn evidence(&self, state: &State) -> Vec<String> {
        let sentence = |broken| match broken {
            Broken::SecondSchema => {
                "a client is told an id that was given for another schema before"
            }
            Broken::Lost => "the log lacks a change that was acknowledged",
            Broken::Unchecked => {
                "the subject's versions have changed since the client's schema was compared with them"
            }
            Broken::StaleRead => {
                "a read is answered from a part of the log that lacks an acknowledged change"
            }
            Broken::Compaction => {
                "a leader that reads the compacted log gets another registry than before"
            }
        };
        state.broken.into_iter().map(|broken| sentence(broken).to_owned()).collect()
    }

    fn rule_of(&self, property: &str) -> &'static str {
        rule_of(INVARIANTS, property)
    }
}

fn meaning(record: &Record) -> String {
    match (&record.key, &record.value) {
        (Key::Version((subject, number)), Some(Value::Version(version))) => {
            let (schema, id) = (version.schema.guid, version.id);
            let deleted = if version.is_deleted { ", softly deleted" } else { "" };
            format!("version {number} of {subject} is schema {schema} with the id {id}{deleted}")
        }
        (Key::Version((subject, number)), None) => {
            format!("a tombstone for version {number} of {subject}")
        }
        (Key::DeleteSubject(subject), Some(Value::Number(last))) => {
            format!("{subject} is softly deleted up to version {last}")
        }
        (Key::HighestId(_), Some(Value::Number(id))) => format!("the highest id is {id}"),
        _ => "a record that no client has asked for".to_owned(),
    }
}

fn sentence(action: Action) -> String {
    match action {
        Action::Ask(client, wish) => format!("client {client} asks to {}", wanted(wish)),
        Action::Repeat(client) => format!("the change of client {client} is judged again"),
        Action::Decide(client) => format!("the leader decides on the change of client {client}"),
        Action::Append => "the decision reaches the log".to_owned(),
        Action::Commit => "the log is committed".to_owned(),
        Action::Failover { keeps_tail: true } => "another broker leads".to_owned(),
        Action::Failover { .. } => {
            "another broker leads, without the uncommitted records".to_owned()
        }
        Action::ReadFromDeposed { in_sync } => {
            format!("the old leader answers a read; it knows {in_sync} of 3 replicas as in sync")
        }
        Action::Foreign => "another registry registers schema 3".to_owned(),
        Action::Compact => "the log is compacted".to_owned(),
    }
}

fn wanted(wish: Wish) -> String {
    match wish {
        Wish::Register(schema) => format!("register schema {schema} in address"),
        Wish::RegisterReferrer => {
            "register schema 9, which refers to version 1 of address".to_owned()
        }
        Wish::DeleteFirstVersion => "delete version 1 of address".to_owned(),
        Wish::DeleteSubject { is_permanent: false } => "delete address".to_owned(),
        Wish::DeleteSubject { .. } => "delete address permanently".to_owned(),
    }
}
