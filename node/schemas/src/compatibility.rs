//! The seven levels of compatibility.

use std::str::FromStr;

use crate::problem::Problem;
use crate::schema::Schema;

const NAMES: [&str; 7] = [
    "NONE",
    "BACKWARD",
    "FORWARD",
    "FULL",
    "BACKWARD_TRANSITIVE",
    "FORWARD_TRANSITIVE",
    "FULL_TRANSITIVE",
];

/// The default is `BACKWARD`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Level(Option<&'static str>);

impl FromStr for Level {
    type Err = String;

    fn from_str(text: &str) -> Result<Level, String> {
        let name = NAMES.into_iter().find(|it| it.eq_ignore_ascii_case(&text.replace('-', "_")));
        name.map(|it| Level(Some(it).filter(|it| *it != NAMES[1])))
            .ok_or_else(|| format!("a level is one of {}", NAMES.join(", ")))
    }
}

impl Level {
    pub fn name(self) -> &'static str {
        self.0.unwrap_or(NAMES[1])
    }

    /// Those of the earlier versions, the oldest first, against which a new one is checked.
    pub fn relevant<T>(self, earlier: &[T]) -> &[T] {
        match self.name() {
            "NONE" => &[],
            name if name.ends_with("_TRANSITIVE") => earlier,
            _ => &earlier[earlier.len().saturating_sub(1)..],
        }
    }

    /// Why `new` may not follow `old`, as sentences. `name` is that of `old`, such as "version 3".
    pub fn problems(self, new: &Schema, old: &Schema, name: &str) -> Vec<String> {
        let directions = [
            ("BACKWARD", new, old, format!("the new schema cannot read the data of {name}")),
            ("FORWARD", old, new, format!("{name} cannot read the data of the new schema")),
        ];
        let checked = directions
            .into_iter()
            .filter(|it| self.name().starts_with(it.0) || self.name().starts_with("FULL"));
        let sentences = |(_, reader, writer, what): (_, &Schema, _, String)| {
            reader
                .problems_reading(writer)
                .into_iter()
                .map(move |it: Problem| format!("{what}: {it}"))
        };
        checked.flat_map(sentences).collect()
    }
}
