//! Properties from a file and from `--property key=value`. As in Kafka, keys that nothing reads are ignored.

use std::collections::BTreeMap;
use std::path::Path;
use std::str::FromStr;

use kraft_admin::access::properties;
use kraft_output::Failure;

pub(crate) struct Properties(pub BTreeMap<String, String>);

impl Properties {
    /// `given` overrides the file. A key without `=` has an empty value.
    pub(crate) fn of(file: Option<&Path>, given: &[String]) -> Result<Properties, Failure> {
        let mut all = BTreeMap::from_iter(file.map(properties).transpose()?.unwrap_or_default());
        for text in given {
            let (key, value) = text.split_once('=').unwrap_or((text, ""));
            all.insert(key.to_owned(), value.to_owned());
        }
        Ok(Properties(all))
    }

    pub(crate) fn get(&self, key: &str) -> Option<&str> {
        self.0.get(key).map(String::as_str)
    }

    pub(crate) fn text(&self, key: &str, default: &str) -> String {
        self.get(key).unwrap_or(default).to_owned()
    }

    pub(crate) fn flag(&self, key: &str, default: bool) -> bool {
        self.get(key).map_or(default, |value| value.trim().eq_ignore_ascii_case("true"))
    }

    pub(crate) fn number<T: FromStr>(&self, key: &str) -> Result<Option<T>, Failure> {
        let wrong = |value| Failure::usage(format!("{key} cannot be '{value}'; expected a number"));
        self.get(key).map(|value| value.trim().parse().map_err(|_| wrong(value))).transpose()
    }
}
