//! What the user can state about a place of results, by `--expect`.

use std::str::FromStr;

use serde::Serialize;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Expected {
    /// Each id of the input has a result here.
    EveryId,
    /// Each id has a result in one of the places with this expectation.
    OneOf,
    /// It gets dead letters. A record that has one needs no other result.
    AfterFailure,
    /// Only the baseline judges it, as it does totals and what a filter has passed.
    NotById,
}

/// A value of `--expect`.
#[derive(Clone, Debug)]
pub struct Statement {
    pub place: String,
    pub expected: Expected,
}

impl Expected {
    const ALL: [Expected; 4] =
        [Expected::EveryId, Expected::OneOf, Expected::AfterFailure, Expected::NotById];

    pub fn name(self) -> &'static str {
        match self {
            Expected::EveryId => "every-id",
            Expected::OneOf => "one-of",
            Expected::AfterFailure => "after-failure",
            Expected::NotById => "not-by-id",
        }
    }

    pub fn is_by_id(self) -> bool {
        matches!(self, Expected::EveryId | Expected::OneOf)
    }
}

impl FromStr for Statement {
    type Err = String;

    fn from_str(text: &str) -> Result<Statement, String> {
        let (place, name) = text.rsplit_once('=').unwrap_or_default();
        match Expected::ALL.into_iter().find(|expected| expected.name() == name.trim()) {
            Some(expected) => Ok(Statement { place: place.trim().to_owned(), expected }),
            None => Err(format!(
                "write PLACE=WHAT, where WHAT is {}",
                Expected::ALL.map(Expected::name).join(", ")
            )),
        }
    }
}

impl Statement {
    /// A name without its kind stands for a topic and a table alike.
    pub(super) fn is_about(&self, place: &str) -> bool {
        place == self.place || place.split_once(' ').is_some_and(|(_, name)| name == self.place)
    }
}
