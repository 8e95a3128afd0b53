//! This module reads the keys of `kraft-crash.toml`, and refuses each mistake with its line.

use std::path::{Path, PathBuf};

use kraft_crash::{Acceptance, has_secret};
use kraft_output::{Context, Failure, notice};
use toml_edit::{Document, Item, Value};

use super::accepted::{self, ACCEPTED};
use super::options::{Definitions, Form, Given, NOT_IN_FILE};
use super::syntax::{Mistake, document, line_of, values};

/// `--init` writes `{ choose = [A, B] }` for a value that it cannot decide.
pub(super) const CHOOSE: &str = "choose";
/// The file has these keys beside the options.
const OWN_KEYS: [&str; 4] = ["command", "directory", "secrets", ACCEPTED];

#[derive(Default)]
pub(super) struct TestFile {
    /// The options that the command line does not override.
    pub options: Vec<Given>,
    pub command: Vec<String>,
    /// The absolute directory in which the test runs.
    pub directory: PathBuf,
    pub accepted: Vec<Acceptance>,
}

impl TestFile {
    /// Reads the file for a command line with the `given` options.
    pub(super) fn read(path: &Path, given: &[Given]) -> Result<TestFile, Failure> {
        let document = document(path)?;
        let absolute =
            std::path::absolute(path).doing(|| format!("cannot read '{}'", path.display()))?;
        let mut file = TestFile {
            directory: absolute.parent().unwrap_or(&absolute).to_owned(),
            ..TestFile::default()
        };
        file.fill(&document, given).map_err(|mistake| mistake.failure(path, document.raw()))?;
        for (key, item) in document.iter() {
            let values = values(item, Form::List, key).unwrap_or_default();
            if key == "command" && has_secret(&values.join(" "))
                || (Given { name: key.to_owned(), values }).has_secret()
            {
                let line = line_of(document.key(key).and_then(|key| key.span()), document.raw());
                // Still true: the file is the user's own, and no output shows the value.
                notice(&format!(
                    "warning: line {line} of '{}' seems to have a secret. Export it as a variable, and name that in 'secrets'",
                    path.display()
                ));
            }
        }
        Ok(file)
    }

    fn fill(&mut self, document: &Document<String>, given: &[Given]) -> Result<(), Mistake> {
        let place_of = |key: &str| document.key(key).and_then(|key| key.span());
        if let Some(item) = document.get("directory") {
            self.directory.extend(
                values(item, Form::Single, "directory")
                    .map_err(|why| Mistake::at(place_of("directory"), why))?,
            );
        }
        self.directory = self.directory.canonicalize().map_err(|why| {
            Mistake::at(place_of("directory"), format!("cannot use that directory: {why}"))
        })?;
        let definitions = Definitions::new();
        // Overridden options are checked, too, so that a mistake does not wait for the next run.
        let mut all = Vec::new();
        for (key, item) in document.iter() {
            let mistake = |why: String| Mistake::at(place_of(key), why);
            let is_overridden = given.iter().any(|option| definitions.overrides(&option.name, key));
            if let Some(choices) =
                item.get(CHOOSE).and_then(Item::as_array).filter(|choices| !choices.is_empty())
            {
                if is_overridden {
                    continue;
                }
                let choice =
                    |choice: &Value| format!("{key} = {}", choice.clone().decorated("", ""));
                let choices = Vec::from_iter(choices.iter().map(choice)).join(", or ");
                return Err(mistake(format!("{key} is still open"))
                    .next(format!("read the comment above it, and write {choices}")));
            }
            // TOML takes each key below a heading such as `[env]` for a part of that table.
            let mut inner = item.as_table().into_iter().flat_map(|table| table.iter());
            if let Some((name, inner)) = inner
                .find(|(name, _)| definitions.names().chain(OWN_KEYS).any(|known| known == *name))
            {
                return Err(Mistake::at(
                    inner.span(),
                    format!("{name} is below [{key}], and so a part of that table"),
                )
                .next("move it above the first table"));
            }
            match key {
                "directory" => {}
                ACCEPTED => self.accepted = accepted::read(item)?,
                "command" if item.is_str() => {
                    return Err(mistake("command is a list of words".to_owned()).next(
                        r#"write command = ["python", "app.py"], or ["sh", "-c", "SCRIPT"]"#,
                    ));
                }
                "command" => self.command = values(item, Form::List, key).map_err(mistake)?,
                "secrets" => {
                    let names = values(item, Form::List, key).map_err(mistake)?;
                    self.add_secrets(names, given).map_err(|name| {
                        mistake(format!("the variable {name} is not set"))
                            .next("export it, as a secret of your CI")
                    })?;
                }
                _ => {
                    let Some(form) = definitions.form_of(key) else {
                        return Err(mistake(format!("there is no key '{key}'"))
                            .next(advice_on(key, &definitions)));
                    };
                    let option = Given {
                        name: key.to_owned(),
                        values: values(item, form, key).map_err(mistake)?,
                    };
                    if option.values.is_empty() && item.as_bool() != Some(true) {
                        continue;
                    }
                    all.push(option.clone());
                    if let Some(why) = definitions.mistake_in(&all) {
                        return Err(mistake(why));
                    }
                    if let Some(path) =
                        option.missing_file(&self.directory).filter(|_| !is_overridden)
                    {
                        return Err(mistake(format!(
                            "there is no file '{path}' in '{}'",
                            self.directory.display()
                        )));
                    }
                    if !is_overridden {
                        self.options.push(option);
                    }
                }
            }
        }
        Ok(())
    }

    /// Passes these variables on as `--env` does, so that other options can expand them. The error
    /// is the name of one that is missing.
    fn add_secrets(&mut self, names: Vec<String>, given: &[Given]) -> Result<(), String> {
        let env =
            given.iter().filter(|option| option.name == "env").flat_map(|option| &option.values);
        let env = Vec::from_iter(env.filter_map(|assignment| assignment.split_once('=')));
        let mut values = Vec::new();
        for name in names {
            let given =
                env.iter().rfind(|(own, _)| *own == name).map(|(_, value)| (*value).to_owned());
            let Some(value) = given.or_else(|| std::env::var(&name).ok()) else { return Err(name) };
            values.push(format!("{name}={value}"));
        }
        if !values.is_empty() {
            self.options.insert(0, Given { name: "env".to_owned(), values });
        }
        Ok(())
    }
}

fn advice_on(key: &str, definitions: &Definitions) -> String {
    let key = key.to_lowercase().replace('_', "-");
    let distances =
        definitions.names().chain(OWN_KEYS).map(|name| (strsim::osa_distance(&key, name), name));
    match distances.min() {
        _ if NOT_IN_FILE.contains(&key.as_str()) => format!("--{key} belongs on the command line"),
        Some((..=2, name)) => format!("did you mean '{name}'?"),
        _ => "a key is an option of 'kraft crash-test --help', without its dashes".to_owned(),
    }
}
