//! This module expands `$NAME` and `${NAME}` in `--env`, `--url`, `--header` and `--template`.
//!
//! It knows only the variables that kraft sets. Any other `$` stays, because passwords and the
//! placeholders of frameworks have it, too. An unknown name that begins with `KRAFT_` is a mistake.

use std::collections::BTreeMap;

/// The variables that kraft sets for one process.
#[derive(Clone, Default)]
pub(in crate::engine) struct Variables(BTreeMap<String, String>);

impl Variables {
    pub(in crate::engine) fn set(&mut self, name: &str, value: impl ToString) {
        self.0.insert(name.to_owned(), value.to_string());
    }

    pub(in crate::engine) fn iter(&self) -> impl Iterator<Item = (&String, &String)> {
        self.0.iter()
    }

    /// Returns the value that the process will have, which may come from kraft's own environment.
    pub(in crate::engine) fn inherited(&self, name: &str) -> Option<String> {
        self.0.get(name).cloned().or_else(|| std::env::var(name).ok())
    }

    pub(in crate::engine) fn expand(&self, text: &str) -> Result<String, String> {
        let mut parts = text.split('$');
        let mut expanded = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            let (name, rest) = split_name(part);
            match self.0.get(name) {
                Some(value) => expanded.extend([value, rest]),
                None if name.starts_with("KRAFT_") => return Err(self.unknown(name)),
                None => expanded.extend(["$", part]),
            }
        }
        Ok(expanded)
    }

    fn unknown(&self, name: &str) -> String {
        let names = self.0.keys().map(String::as_str);
        let known: Vec<&str> = names.filter(|known| known.starts_with("KRAFT_")).collect();
        format!("there is no variable {name} here, only {}", known.join(", "))
    }
}

/// Splits what follows a `$` into a name and the rest. The default in `${NAME:default}` is
/// dropped, because kraft expands only names that have a value.
fn split_name(text: &str) -> (&str, &str) {
    let ends_name = |letter: char| !letter.is_ascii_alphanumeric() && letter != '_';
    let Some(braced) = text.strip_prefix('{') else {
        return text.split_at(text.find(ends_name).unwrap_or(text.len()));
    };
    let (inner, rest) = braced.split_once('}').unwrap_or(("", text));
    (inner.split(':').next().unwrap_or_default(), rest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_known_names_are_expanded_and_a_misspelt_one_is_an_error() {
        let mut variables = Variables::default();
        variables.set("KRAFT_PORT", 7);
        let others = "pa$$word $HOME ${PORT:80} ${ $";
        assert_eq!(variables.expand(":$KRAFT_PORT/${KRAFT_PORT:-80}0").as_deref(), Ok(":7/70"));
        assert_eq!(variables.expand(others).as_deref(), Ok(others));
        assert!(variables.expand("$KRAFT_PROT").is_err_and(|why| why.contains("only KRAFT_PORT")));
    }
}
