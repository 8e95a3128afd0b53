//! Runs commands, and notes their exit codes and the fields of their JSON. It also notes metrics.

use std::time::{Duration, Instant};

use kraft_tests::http;
use kraft_tests::local::Local;
use kraft_tests::wait::PATIENCE;
use serde_json::Value;

use super::Items;
use crate::releases::engine::NO_REAL_ENGINE;
use crate::releases::program::{printed, words};

pub struct Observer<'a> {
    pub local: Local,
    pub items: Items,
    /// The promised items, some of which appear only after a while.
    wanted: &'a Items,
    /// Of all waits together, so that many missing items do not take long.
    patience: Duration,
    /// Variables for all commands.
    pub environment: Vec<(&'static str, std::ffi::OsString)>,
}

impl<'a> Observer<'a> {
    pub fn new(wanted: &'a Items) -> Observer<'a> {
        let environment =
            vec![("KRAFT_OUTPUT", "json".into()), ("DOCKER_HOST", NO_REAL_ENGINE.into())];
        let (local, items) = (Local::empty(), Items::new());
        Observer { local, items, wanted, patience: PATIENCE, environment }
    }

    /// Runs a command once. Its JSON is listed under the words before `|`. Returns its first document.
    pub fn run(&mut self, step: &str) -> Value {
        self.run_with(step, "")
    }

    /// The same with further arguments, such as ports, that are not listed.
    pub fn run_with(&mut self, step: &str, more: &str) -> Value {
        let (label, line) = parts(step);
        let mut command = self.local.command(&words(&format!("{line} {more}")));
        let output = command.envs(self.environment.clone()).output().expect("kraft runs");
        let (code, text) = (output.status.code().expect("it ends by itself"), printed(&output));
        if code != 0 {
            println!("kraft {line}: exit code {code}: {}", text.lines().next().unwrap_or_default());
        }
        self.items.insert(format!("exit {code}: {line}"));
        let documents = serde_json::Deserializer::from_slice(&output.stdout).into_iter();
        let documents: Vec<Value> = documents.map_while(Result::ok).collect();
        documents.iter().for_each(|document| self.note_json(label, "", document));
        documents.into_iter().next().unwrap_or_default()
    }

    pub fn run_all(&mut self, steps: &[&str]) {
        steps.iter().for_each(|step| drop(self.run(step)));
    }

    /// Repeats commands that change nothing, because a broker may not know the latest change yet. No other step may have
    /// their labels.
    pub fn ask(&mut self, steps: &[&str]) {
        for step in steps {
            let (label, line) = parts(step);
            let (json, exit) = (format!("json {label}: "), format!(": {line}"));
            let is_own = |item: &str| item.starts_with(&json) || item.ends_with(&exit);
            self.repeat(is_own, |observer| drop(observer.run(step)));
        }
    }

    /// Looks until the wanted ones of these items are found.
    pub fn repeat(&mut self, is_own: impl Fn(&str) -> bool, mut look: impl FnMut(&mut Self)) {
        look(self);
        while !self.patience.is_zero() && self.wanted.difference(&self.items).any(|it| is_own(it)) {
            let began = Instant::now();
            look(self);
            self.patience = self.patience.saturating_sub(began.elapsed());
        }
    }

    /// Notes the names in a list of things of this kind.
    pub fn note_names(&mut self, kind: &str, list: &Value) {
        let things = list.as_array().into_iter().flatten();
        let names = things.filter_map(|thing| thing["name"].as_str());
        self.items.extend(names.map(|name| format!("name {kind} {name}")));
    }

    /// Notes each metric with its type, and each of its labels.
    pub fn note_metrics(&mut self, address: &str) {
        let text = http::get(address, "/metrics").expect("the node has metrics").body;
        for line in text.lines() {
            if let Some(name_and_type) = line.strip_prefix("# TYPE ") {
                self.items.insert(format!("metric {name_and_type}"));
            } else if !line.starts_with('#')
                && let Some((name, labels)) = line.split_once('{')
            {
                for (label, _) in labels.split("\",").filter_map(|label| label.split_once('=')) {
                    self.items.insert(format!("metric {name} {{{label}}}"));
                }
            }
        }
    }

    /// Notes each field, and its type unless it is null.
    pub fn note_json(&mut self, label: &str, path: &str, value: &Value) {
        let kind = match value {
            Value::Null => None,
            Value::Bool(_) => Some("boolean"),
            Value::Number(_) => Some("number"),
            Value::String(_) => Some("string"),
            Value::Array(items) => {
                items.iter().for_each(|item| self.note_json(label, &format!("{path}[]"), item));
                Some("array")
            }
            Value::Object(fields) => {
                for (name, value) in fields {
                    self.note_json(label, &format!("{path}.{name}"), value);
                }
                Some("object")
            }
        };
        if !path.is_empty() {
            let field = format!("json {label}: {path}");
            let typed = kind.map(|kind| format!("{field} {kind}"));
            // A field that is listed without a type may have any.
            let is_wanted = typed.is_none() || self.wanted.contains(&field);
            self.items.extend(typed.into_iter().chain(is_wanted.then_some(field)));
        }
    }
}

/// The label of a step, and its command line.
fn parts(step: &str) -> (&str, String) {
    (step.split(" | ").next().unwrap_or(step), step.replace(" | ", " "))
}
