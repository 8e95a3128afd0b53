//! The file has a table `[[accepted]]` for each known finding. `--accept` rewrites these tables, and
//! leaves all else as it is, also the comments above those that stay.

use std::os::unix::fs::MetadataExt;
use std::path::Path;

use kraft_crash::{Acceptance, Scenario};
use kraft_local::stored;
use kraft_output::{Context, Failure};
use serde::de::DeserializeOwned;
use toml_edit::{Array, ArrayOfTables, Item, Table, value};

use super::options::Form;
use super::syntax::{Mistake, document, values};

pub(super) const ACCEPTED: &str = "accepted";
const SCENARIOS: &str = "scenarios";
const BY_CHANCE: &str = "by-chance";
const KEYS: [&str; 4] = ["kind", "cause", SCENARIOS, BY_CHANCE];
const COMMENT: &str = "
# A known finding does not fail the test in the scenarios that have shown it, nor in those of
# by-chance, where it depends on timing. After a fix, run 'kraft crash-test --accept' again.
";

pub(super) fn read(item: &Item) -> Result<Vec<Acceptance>, Mistake> {
    let Some(tables) = item.as_array_of_tables() else {
        return Err(Mistake::at(
            item.span(),
            "each accepted finding is a table that begins with [[accepted]]",
        ));
    };
    tables.iter().map(acceptance).collect()
}

fn acceptance(table: &Table) -> Result<Acceptance, Mistake> {
    if let Some((key, _)) = table.iter().find(|(key, _)| !KEYS.contains(key)) {
        let why = format!(
            "[[accepted]] has no key '{key}', only {}. An option belongs above the first table",
            KEYS.join(", ")
        );
        return Err(mistake(table, key, why));
    }
    let acceptance = Acceptance {
        kind: named(table, "kind")?,
        cause: named(table, "cause")?,
        scenarios: scenarios(table, SCENARIOS)?,
        by_chance: scenarios(table, BY_CHANCE)?,
    };
    if acceptance.scenarios.is_empty() && acceptance.by_chance.is_empty() {
        return Err(mistake(table, SCENARIOS, "[[accepted]] names no scenario".to_owned()));
    }
    Ok(acceptance)
}

fn mistake(table: &Table, key: &str, why: String) -> Mistake {
    Mistake::at(table.key(key).and_then(|key| key.span()).or(table.span()), why)
}

fn named<T: DeserializeOwned>(table: &Table, key: &str) -> Result<T, Mistake> {
    let Some(name) = table.get(key).and_then(Item::as_str) else {
        return Err(mistake(table, key, format!("[[accepted]] needs {key}, as a text in quotes")));
    };
    serde_json::from_value(name.into())
        .map_err(|why| mistake(table, key, why.to_string().replace("variant", key)))
}

fn scenarios(table: &Table, key: &str) -> Result<Vec<Scenario>, Mistake> {
    let Some(item) = table.get(key) else { return Ok(Vec::new()) };
    let parse = |name: String| {
        match name.parse::<Scenario>()? {
        scenario if scenario.is_undisturbed() => {
            Err("a finding of the undisturbed runs cannot be accepted, because no scenario runs after it".to_owned())
        }
        scenario => Ok(scenario),
    }
    };
    let names = values(item, Form::List, key);
    names
        .and_then(|names| names.into_iter().map(parse).collect())
        .map_err(|why| mistake(table, key, why))
}

/// Replaces the accepted findings of the file. It is read anew, because a test takes minutes.
pub(in crate::crash_test) fn write(path: &Path, accepted: &[Acceptance]) -> Result<(), Failure> {
    let document = document(path)?;
    let old_text = document.raw().to_owned();
    let mut document = document.into_mut();
    let old = document
        .remove(ACCEPTED)
        .and_then(|item| item.into_array_of_tables().ok())
        .unwrap_or_default();
    let mut old = Vec::from_iter(old);
    let mut tables = ArrayOfTables::new();
    for Acceptance { kind, cause, scenarios, by_chance } in accepted {
        let is_same = |table: &Table| {
            acceptance(table).is_ok_and(|old| (old.kind, old.cause) == (*kind, *cause))
        };
        let mut table =
            old.iter().position(is_same).map(|index| old.remove(index)).unwrap_or_else(|| {
                let mut table = Table::from_iter([("kind", kind.name()), ("cause", &cause.name())]);
                table.decor_mut().set_prefix(if tables.is_empty() { COMMENT } else { "\n" });
                table
            });
        for (key, scenarios) in [(SCENARIOS, scenarios), (BY_CHANCE, by_chance)] {
            if scenarios.is_empty() {
                table.remove(key);
            } else {
                update(&mut table[key], Vec::from_iter(scenarios.iter().map(Scenario::to_string)));
            }
        }
        tables.push(table);
    }
    if !tables.is_empty() {
        document.insert(ACCEPTED, Item::ArrayOfTables(tables));
    }
    let mut text = document.to_string();
    if old_text.contains("\r\n") {
        text = text.replace("\r\n", "\n").replace('\n', "\r\n");
    }
    if text == old_text {
        return Ok(());
    }
    // A signal or a full disk must not leave half of the user's file.
    let replace = || {
        let path = path.canonicalize()?;
        stored::write(&path, text.as_bytes(), path.metadata()?.mode())
    };
    replace().doing(|| format!("cannot write '{}'", path.display()))
}

/// Gives a list these names. Those that it has already keep their places and their comments.
fn update(list: &mut Item, mut names: Vec<String>) {
    let Some(array) = list.as_array_mut() else {
        *list = value(Array::from_iter(names));
        return;
    };
    array.retain(|known| names.iter().any(|name| known.as_str() == Some(name)));
    names.retain(|name| array.iter().all(|known| known.as_str() != Some(name)));
    array.extend(names);
}
