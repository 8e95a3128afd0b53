//! The schema registry's decisions. `registry.txt` has the scenarios, and says what its commands mean.

use std::collections::BTreeMap;
use std::sync::Arc;

use kraft_model::coordinator::Fold;
use kraft_model::schemas::{
    Basis, Change, Effect, Event, Key, Mode, Place, Record, Reference, Registrar, Registration,
    Registry, RegistryService, Schema, Settings, Value, Version,
};
use kraft_model::{Epoch, Offset, Shipped};

use crate::script::{self, Command, World};

#[test]
fn the_registry_answers_as_its_script_says() {
    script::check::<Leader>("schemas/registry.txt");
}

/// The leader of `_schemas`, and its log. Records are committed at once.
struct Leader {
    registrar: Registrar,
    log: Vec<Record>,
    /// What `judge` has read, by the schema's text.
    verdicts: BTreeMap<String, Basis>,
}

impl Default for Leader {
    fn default() -> Leader {
        let mut registrar = Registrar::of(RegistryService, Shipped);
        registrar.step(Event::Lead { epoch: Epoch(1), next: Offset::ZERO }, &mut Vec::new());
        Leader { registrar, log: Vec::new(), verdicts: BTreeMap::new() }
    }
}

impl World for Leader {
    fn run(&mut self, command: &mut Command) -> Vec<String> {
        let request = match command.word().as_str() {
            "show" => return self.show(),
            "inherited" => return vec![self.inherited(&scope(command))],
            "foreign" => return self.append_foreign(foreign_record(command)),
            "judge" => {
                let (subject, schema) = (scope(command), schema(command));
                self.verdicts.insert(schema.text.clone(), self.registry().basis(&subject, &schema));
                return Vec::new();
            }
            "resign" => return self.step(Event::LostLeadership),
            "register" => Change::Register(self.registration(command)),
            "delete" => deletion(command),
            "configure" => {
                let (scope, members) = (scope(command), settings(command));
                Change::Configure { scope, members: (!members.is_empty()).then_some(members) }
            }
            "mode" => {
                let (is_forced, scope) = (command.flag("forced"), scope(command));
                Change::SetMode { scope, mode: mode(&command.word()), is_forced }
            }
            other => panic!("{other} is no command"),
        };
        self.step(Event::Request { id: 0, request, entropy: 0 })
    }
}

impl Leader {
    fn registry(&self) -> &Registry {
        self.registrar.committed()
    }

    fn end(&self) -> Offset {
        Offset(self.log.len() as i64)
    }

    fn step(&mut self, event: Event) -> Vec<String> {
        let (mut effects, mut output) = (Vec::new(), Vec::new());
        self.registrar.step(event, &mut effects);
        for effect in effects {
            match effect {
                Effect::Append { records, .. } => {
                    output.extend(records.iter().map(record_in_words));
                    output.extend(self.commit(records));
                }
                Effect::Reply { response, .. } => output.push(format!("{response:?}")),
                other => panic!("{other:?}"),
            }
        }
        output
    }

    fn commit(&mut self, records: Vec<Record>) -> Vec<String> {
        let base = self.end();
        self.log.extend(records.clone());
        let output = self.step(Event::Committed { base, records, end: self.end() });
        assert_eq!(self.registry().end(), self.end());
        output
    }

    fn append_foreign(&mut self, record: Record) -> Vec<String> {
        self.step(Event::LostLeadership);
        self.commit(vec![record]);
        self.step(Event::Lead { epoch: Epoch(1), next: self.end() })
    }

    fn registration(&mut self, command: &mut Command) -> Registration {
        let (subject, schema) = (scope(command), schema(command));
        let verdict = self.verdicts.remove(&schema.text);
        let basis = verdict.unwrap_or_else(|| self.registry().basis(&subject, &schema));
        let (id, version) = (command.option("id"), command.option("version"));
        Registration { subject, schema, id, version, basis }
    }

    fn inherited(&self, scope: &str) -> String {
        format!("{:?}, {:?}", self.registry().mode(scope), self.registry().settings(scope))
    }

    /// R2, R7: the next leader shows the same, if compaction has left only the last record of each key.
    fn show(&self) -> Vec<String> {
        let mut last = BTreeMap::new();
        for (offset, record) in (0..).map(Offset).zip(&self.log) {
            last.insert((&record.key, &record.spelling), (offset, record));
        }
        let left = last.into_values().filter(|(_, record)| record.value.is_some());
        let mut compacted = Registry::default();
        for (offset, record) in BTreeMap::from_iter(left) {
            let Ok(()) = compacted.replay(offset, record);
        }
        compacted.skip_to(self.end());
        assert_eq!(compacted.end(), self.registry().end());
        assert_eq!(contents(&compacted), contents(self.registry()), "after compaction");
        contents(self.registry())
    }
}

/// What readers get.
fn contents(registry: &Registry) -> Vec<String> {
    let mut lines = Vec::new();
    for subject in registry.subjects() {
        for (number, version) in registry.versions(subject) {
            let place = (subject.to_owned(), number);
            let mut line = format!("{subject}/{number}: {}", version_in_words(version));
            line.extend(registry.referrers(&place).map(|(by, at)| format!(", used by {by}/{at}")));
            assert!(registry.with_guid(version.schema.guid).any(|it| *it == place), "{line}");
            lines.push(line);
        }
    }
    for context in registry.contexts() {
        let highest = registry.highest_id(context);
        let mut line = format!("context {context} has had ids up to {highest}");
        for id in 1..=highest.min(9) {
            let Some(schema) = registry.schema(context, id) else { continue };
            let versions = registry.with_id(context, id).count();
            line += &format!("; {id} is {} in {versions}", schema.text);
        }
        lines.push(line);
    }
    lines
}

fn scope(command: &mut Command) -> String {
    command.word().replace("default-context", "")
}

fn place(word: &str) -> Place {
    let (subject, number) = word.split_once('/').expect("SUBJECT/VERSION");
    (subject.to_owned(), number.parse().expect("a version"))
}

fn schema(command: &mut Command) -> Arc<Schema> {
    let mut schema = Schema { text: command.word(), ..Schema::default() };
    schema.guid = schema.text.as_bytes()[0].into();
    for (subject, version) in command.list("uses").iter().flatten().map(|word| place(word)) {
        schema.references.push(Reference { name: String::new(), subject, version });
    }
    Arc::new(schema)
}

fn settings(command: &mut Command) -> Settings {
    let member = |name: &str| Some((name.to_owned(), command.option(name)?));
    ["level", "normalize"].into_iter().filter_map(member).collect()
}

fn mode(word: &str) -> Option<Mode> {
    let modes = [Mode::ReadWrite, Mode::ReadOnly, Mode::ReadOnlyOverride, Mode::Import];
    let found = modes.into_iter().find(|mode| format!("{mode:?}") == word);
    assert!(found.is_some() || word == "none", "{word} is no mode");
    found
}

fn deletion(command: &mut Command) -> Change {
    let (is_permanent, subject) = (command.flag("permanently"), command.word());
    match subject.contains('/') {
        true => Change::DeleteVersion { place: place(&subject), is_permanent },
        false => Change::DeleteSubject { subject, is_permanent },
    }
}

fn foreign_record(command: &mut Command) -> Record {
    let spelling = command.option::<String>("spelling").map(String::into_bytes);
    let is_tombstone = command.flag("tombstone");
    let (key, value) = match command.word().as_str() {
        "version" => {
            let (is_deleted, place) = (command.flag("deleted"), place(&command.word()));
            let (id, schema) = (command.option("id").expect("an id"), schema(command));
            (Key::Version(place), Value::Version(Version { id, schema, is_deleted }))
        }
        "settings" => (Key::Settings(scope(command)), Value::Settings(settings(command))),
        "delete-subject" => {
            let (subject, last) = place(&command.word());
            (Key::DeleteSubject(subject), Value::Number(last))
        }
        "clear" => (Key::Clear(scope(command)), Value::Number(0)),
        other => panic!("{other} is no record"),
    };
    Record { key, spelling, value: (!is_tombstone).then_some(value) }
}

fn version_in_words(Version { id, schema, is_deleted }: &Version) -> String {
    format!("{} with id {id}{}", schema.text, if *is_deleted { ", deleted" } else { "" })
}

fn record_in_words(Record { key, spelling, value }: &Record) -> String {
    let mut key = match key {
        Key::Version((subject, number)) => format!("{subject}/{number}"),
        other => format!("{other:?}"),
    };
    key.extend(spelling.iter().map(|it| format!(" spelled {}", String::from_utf8_lossy(it))));
    match value {
        None => format!("log: tombstone of {key}"),
        Some(Value::Version(version)) => format!("log: {key} = {}", version_in_words(version)),
        Some(Value::Settings(settings)) => format!("log: {key} = {settings:?}"),
        Some(Value::Mode(mode)) => format!("log: {key} = {mode:?}"),
        Some(Value::Number(number)) => format!("log: {key} = {number}"),
    }
}
