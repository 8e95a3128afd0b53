//! Reads configured values by key. A key that is never read leads to a warning, so that no key is
//! accepted and then ignored.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::Duration;

use kraft_model::collect::CollectByInsert;
use kraft_model::metadata::config::{
    NodeKey, did_you_mean, elements, listener_key, nearest, node_key, node_keys, parse_bool, unused,
};
use kraft_platform::stand_in::locate_for_writing;

use super::error::{ConfigError, Warning};
use super::secrets::{HIDDEN, is_secret};

/// A value and its source.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Given {
    pub value: String,
    pub origin: String,
}

/// A way to log in that a listener asks for, and that kraft lacks.
pub(crate) struct LackingLogin {
    pub listener: String,
    pub mechanism: &'static str,
    /// The listener's `sasl.enabled.mechanisms`.
    pub enabled: String,
    pub why: String,
}

/// The configured values, and the errors so far. Reading a value never fails: an invalid one was
/// reported already, and its default is used until loading ends.
#[derive(Default)]
pub(super) struct Reader {
    given: BTreeMap<String, Given>,
    asked: RefCell<BTreeSet<&'static str>>,
    /// Keys for one listener that were read.
    asked_of_listeners: RefCell<BTreeSet<String>>,
    /// The values of keys without effect, except for secrets.
    pub unused: BTreeMap<String, String>,
    pub errors: Vec<ConfigError>,
    pub warnings: Vec<Warning>,
    /// Those of the errors that are no mistakes for Kafka.
    pub lacking_logins: Vec<LackingLogin>,
}

impl Reader {
    /// Reports unknown keys, invalid values and keys without effect. They are removed, so that
    /// their defaults are used.
    pub(crate) fn new(
        mut given: BTreeMap<String, Given>,
        mut errors: Vec<ConfigError>,
        mut warnings: Vec<Warning>,
    ) -> Reader {
        let mut unused = BTreeMap::new();
        given.retain(|key, given| {
            given.value = given.value.trim().to_owned();
            match judge(key, given) {
                Ok(None) => true,
                Ok(Some(why)) => {
                    let message = format!("has no effect: {why}");
                    let origin = given.origin.clone();
                    warnings.push(Warning { key: key.clone(), origin, message });
                    let shown = if is_secret(key) { HIDDEN } else { &given.value };
                    unused.insert(key.clone(), shown.to_owned());
                    false
                }
                Err(error) => {
                    errors.push(error);
                    false
                }
            }
        });
        let (asked, asked_of_listeners) = (RefCell::default(), RefCell::default());
        Reader {
            given,
            asked,
            asked_of_listeners,
            unused,
            errors,
            warnings,
            lacking_logins: Vec::new(),
        }
    }

    /// All configured values except for secrets, with a warning for each key that was not read, because
    /// another key takes precedence.
    pub(crate) fn finish(&mut self) -> BTreeMap<String, String> {
        let (asked, of_listeners) = (self.asked.take(), self.asked_of_listeners.take());
        let given = std::mem::take(&mut self.given);
        for (key, Given { origin, .. }) in &given {
            if !asked.contains(key.as_str()) && !of_listeners.contains(key) {
                let message = "has no effect together with the other keys".to_owned();
                self.warnings.push(Warning { key: key.clone(), origin: origin.clone(), message });
            }
        }
        let shown = |key: &str, value| if is_secret(key) { HIDDEN.to_owned() } else { value };
        given
            .into_iter()
            .map(|(key, given)| (key.clone(), shown(&key, given.value)))
            .collect_by_insert()
    }

    /// The value in force and its source.
    fn value(&self, key: &'static str) -> Option<Given> {
        let default = |value: &str| Given { value: value.to_owned(), origin: "default".to_owned() };
        let row = self.ask(key);
        self.given.get(key).cloned().or_else(|| row.default.map(default))
    }

    #[cfg(test)]
    pub(crate) fn asked(&self) -> BTreeSet<&'static str> {
        self.asked.borrow().clone()
    }

    fn ask(&self, key: &'static str) -> NodeKey {
        self.asked.borrow_mut().insert(key);
        node_key(key).expect("the loader reads only registered keys")
    }

    pub(crate) fn is_given(&self, key: &'static str) -> bool {
        self.ask(key);
        self.given.contains_key(key)
    }

    pub(crate) fn has_default(&self, key: &'static str) -> bool {
        let default = self.ask(key).default.unwrap_or_default();
        self.given.get(key).is_none_or(|given| given.value.eq_ignore_ascii_case(default))
    }

    /// The value, unless it is empty.
    pub(crate) fn text(&self, key: &'static str) -> Option<String> {
        self.value(key).map(|given| given.value).filter(|value| !value.is_empty())
    }

    /// The value for one listener: its own, or that of all listeners.
    pub(crate) fn of_listener(&self, listener: &str, key: &'static str) -> Option<String> {
        self.only_of_listener(listener, key).unwrap_or_else(|| self.text(key))
    }

    /// The value that is set for this mechanism of this listener only.
    pub(crate) fn of_mechanism(
        &self,
        listener: &str,
        mechanism: &str,
        key: &'static str,
    ) -> Option<String> {
        let place = format!("{listener}.{mechanism}");
        self.ask(key);
        self.only_of_listener(&place, key).flatten()
    }

    /// The value that is set for this listener only. It may be empty, which is `Some(None)`.
    pub(crate) fn only_of_listener(
        &self,
        listener: &str,
        key: &'static str,
    ) -> Option<Option<String>> {
        let own = format!("listener.name.{}.{key}", listener.to_ascii_lowercase());
        let value = self.given.get(&own).map(|given| given.value.clone());
        self.asked_of_listeners.borrow_mut().insert(own);
        value.map(|value| Some(value).filter(|value| !value.is_empty()))
    }

    /// Refuses keys for listeners that do not exist, in lower case.
    pub(crate) fn check_listeners(&mut self, exists: impl Fn(&str) -> bool) {
        for (key, Given { origin, .. }) in &self.given {
            if let Some((listener, _)) = listener_key(key).filter(|(listener, _)| !exists(listener))
            {
                let (key, origin, listener) = (key.clone(), origin.clone(), listener.to_owned());
                self.errors.push(ConfigError::NoListener { key, origin, listener });
            }
        }
    }

    /// Makes a warning of each error about a key that Kafka ignores. The settings of a container were
    /// written for Kafka, so such a key must not stop its node.
    pub(crate) fn accept_ignored_keys(&mut self) {
        for error in std::mem::take(&mut self.errors) {
            let warning = match error {
                ConfigError::Unknown { key, origin, .. } => {
                    Warning { message: unknown_variable(&key), key, origin }
                }
                ConfigError::NoListener { key, origin, listener } => {
                    self.given.remove(&key);
                    let message = format!("has no effect: there is no listener '{listener}'");
                    Warning { key, origin, message }
                }
                ConfigError::NoValue { origin } => {
                    let message = "has no effect: expected key=value".to_owned();
                    Warning { key: "this line".to_owned(), origin, message }
                }
                other => {
                    self.errors.push(other);
                    continue;
                }
            };
            self.warnings.push(warning);
        }
    }

    pub(crate) fn flag(&self, key: &'static str) -> bool {
        self.text(key).and_then(|value| parse_bool(&value)).unwrap_or_default()
    }

    /// The value as a number; 0 if there is none.
    pub(crate) fn number(&self, key: &'static str) -> i64 {
        self.text(key).and_then(|value| value.parse().ok()).unwrap_or_default()
    }

    /// As [`Reader::number`], but at least 0.
    pub(crate) fn count(&self, key: &'static str) -> usize {
        usize::try_from(self.number(key)).unwrap_or_default()
    }

    pub(crate) fn millis(&self, key: &'static str) -> Duration {
        Duration::from_millis(u64::try_from(self.number(key)).unwrap_or_default())
    }

    pub(crate) fn list(&self, key: &'static str) -> Vec<String> {
        let value = self.text(key).unwrap_or_default();
        elements(&value).map(str::to_owned).collect()
    }

    /// Where the node writes into a directory that this key names. Each such path comes through
    /// here, so that a stand-in keeps to its container.
    pub(crate) fn directory(&mut self, key: &'static str, named: &str) -> PathBuf {
        locate_for_writing(named).unwrap_or_else(|error| {
            self.conflict(key, error.to_string());
            PathBuf::new()
        })
    }

    /// The same for a directory with files that the node appends to, so that none of them is a mount.
    pub(crate) fn directory_for_logs(&mut self, key: &'static str, named: &str) -> PathBuf {
        let dir = self.directory(key, named);
        let mut files = std::fs::read_dir(&dir).into_iter().flatten().flatten();
        if let Some(error) = files.find_map(|file| locate_for_writing(file.path()).err()) {
            self.conflict(key, format!("a mount is in this directory, and {error}"));
        }
        dir
    }

    /// The parsed elements of a list. Invalid ones are reported with the expected `form`.
    pub(crate) fn parsed<T>(
        &mut self,
        key: &'static str,
        form: &str,
        parse: impl Fn(&str) -> Option<T>,
    ) -> Vec<T> {
        let mut all = Vec::new();
        for element in self.list(key) {
            match parse(&element) {
                Some(value) => all.push(value),
                None => {
                    let origin = self.origin(key);
                    let (key, expected) = (key.to_owned(), form.to_owned());
                    let error = ConfigError::Invalid { key, value: element, origin, expected };
                    self.errors.push(error);
                }
            }
        }
        all
    }

    /// Reports a missing key, unless an invalid value was reported for it.
    pub(crate) fn missing(&mut self, key: &'static str, why: &str) {
        let concerns = |error: &ConfigError| matches!(error, ConfigError::Invalid { key: wrong, .. } if wrong == key);
        if !self.errors.iter().any(concerns) {
            self.errors.push(ConfigError::Missing { key, why: why.to_owned() });
        }
    }

    pub(crate) fn conflict(&mut self, key: &'static str, why: impl Into<String>) {
        let value = self.text(key).unwrap_or_default();
        let value = if is_secret(key) { HIDDEN.to_owned() } else { value };
        let origin = self.origin(key);
        self.errors.push(ConfigError::Conflict { key, value, origin, why: why.into() });
    }

    /// A conflict at one listener, with the value and the source that count there.
    pub(crate) fn conflict_at(&mut self, listener: &str, key: &'static str, why: &str) {
        let prefix = format!("listener.name.{}.", listener.to_ascii_lowercase());
        let is_own = |name: &String| name.starts_with(&prefix) && name.ends_with(key);
        let own = self.given.iter().find(|(name, _)| is_own(name)).map(|(_, given)| given.clone());
        let why = format!("{listener}: {why}");
        let Some(Given { value, origin }) = own else { return self.conflict(key, why) };
        let value = if is_secret(key) { HIDDEN.to_owned() } else { value };
        self.errors.push(ConfigError::Conflict { key, value, origin, why });
    }

    pub(crate) fn warn(&mut self, key: &'static str, message: impl Into<String>) {
        let (key, origin) = (key.to_owned(), self.origin(key));
        self.warnings.push(Warning { key, origin, message: message.into() });
    }

    /// Reads keys whose mistakes must not keep a node from starting. Returns these beside the result.
    pub(crate) fn tolerate<T>(
        &mut self,
        read: impl FnOnce(&mut Reader) -> T,
    ) -> (T, Vec<ConfigError>) {
        let (errors, warnings) = (self.errors.len(), self.warnings.len());
        let value = read(self);
        // Some keys are read twice.
        for warning in self.warnings.split_off(warnings) {
            if !self.warnings.contains(&warning) {
                self.warnings.push(warning);
            }
        }
        (value, self.errors.split_off(errors))
    }

    fn origin(&self, key: &'static str) -> String {
        self.value(key).map_or_else(|| "default".to_owned(), |given| given.origin)
    }
}

/// Why the key has no effect, or `None` if it has one.
fn judge(key: &str, Given { value, origin }: &Given) -> Result<Option<&'static str>, ConfigError> {
    let general = listener_key(key).map_or(key, |(_, key)| key);
    let (key, origin) = (key.to_owned(), origin.clone());
    let Some(known) = node_key(general) else {
        if let Some(why) = unused::refusal(&key, value) {
            return Err(ConfigError::Unprotected { key, origin, why });
        }
        return match unused::why(general) {
            Some(why) => Ok(Some(why)),
            // The "key" may be a line of a private key, in Base64.
            None if !key.contains('.') && matches!(value.as_str(), "" | "=") => {
                Err(ConfigError::NoValue { origin })
            }
            None => {
                let nearest = nearest(&key, node_keys().map(|key| key.name));
                Err(ConfigError::Unknown { key, origin, nearest })
            }
        };
    };
    if let Err(expected) = known.kind.check(value) {
        let value = if is_secret(&key) { HIDDEN.to_owned() } else { value.clone() };
        return Err(ConfigError::Invalid { key, value, origin, expected });
    }
    // If the value is the default, there is no need for a warning.
    Ok(known.unused.filter(|_| known.default != Some(value)))
}

/// Whether the key exists in Kafka or kraft.
pub(super) fn is_known(key: &str) -> bool {
    let key = listener_key(key).map_or(key, |(_, key)| key);
    node_key(key).is_some() || unused::why(key).is_some()
}

/// The warning for an environment variable that matches no key.
pub(super) fn unknown_variable(key: &str) -> String {
    let nearest = nearest(key, node_keys().map(|key| key.name));
    format!("neither Kafka nor kraft has such a key{}", did_you_mean(nearest))
}
