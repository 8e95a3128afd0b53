//! JSON whose members keep their order, and whose numbers keep their digits.

use std::collections::BTreeMap;
use std::fmt;

use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;

use crate::limits::DEPTH;
use crate::problem::{Problem, wrong};

/// Begins the name of a member that is no field, but says which branch of a union has its value.
pub(crate) const BRANCH: &str = "\0branch ";

pub(crate) type Members = Vec<(String, Json)>;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Json {
    Null,
    Bool(bool),
    Number(String),
    Text(String),
    Array(Vec<Json>),
    Object(Members),
}

struct Entries<'a>(Vec<(String, &'a RawValue)>);

impl<'de> Deserialize<'de> for Entries<'de> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Entries<'de>, D::Error> {
        from.deserialize_map(Entries(Vec::new()))
    }
}

impl<'de> Visitor<'de> for Entries<'de> {
    type Value = Entries<'de>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    /// As in Java, a name that comes again replaces the value, and keeps its first place.
    fn visit_map<A: MapAccess<'de>>(mut self, mut map: A) -> Result<Entries<'de>, A::Error> {
        let mut places = BTreeMap::new();
        while let Some((name, value)) = map.next_entry::<String, _>()? {
            let place = *places.entry(name.clone()).or_insert(self.0.len());
            self.0.splice(place..self.0.len().min(place + 1), [(name, value)]);
        }
        Ok(self)
    }
}

impl Json {
    pub(crate) fn parse(text: &str) -> Result<Json, Problem> {
        Json::of(parsed(text)?, 0)
    }

    fn of(raw: &RawValue, depth: usize) -> Result<Json, Problem> {
        let (text, inner) = (raw.get(), |raw| Json::of(raw, depth + 1));
        Ok(match text.as_bytes()[0] {
            _ if depth > DEPTH => {
                return wrong(format!("its JSON has more than {DEPTH} levels, which is the limit"));
            }
            b'{' => Json::Object(
                parsed::<Entries<'_>>(text)?
                    .0
                    .into_iter()
                    .map(|it| Ok((it.0, inner(it.1)?)))
                    .collect::<Result<_, _>>()?,
            ),
            b'[' => Json::Array(
                parsed::<Vec<_>>(text)?.into_iter().map(inner).collect::<Result<_, _>>()?,
            ),
            b'"' => Json::Text(parsed(text)?),
            b'n' => Json::Null,
            b't' | b'f' => Json::Bool(text == "true"),
            _ => Json::Number(text.to_owned()),
        })
    }

    pub(crate) fn text(text: impl Into<String>) -> Json {
        Json::Text(text.into())
    }

    pub(crate) fn number(number: impl ToString) -> Json {
        Json::Number(number.to_string())
    }

    pub(crate) fn get(&self, name: &str) -> Option<&Json> {
        find(self.members(), name)
    }

    /// None unless it is an object.
    pub(crate) fn members(&self) -> &[(String, Json)] {
        if let Json::Object(members) = self { members } else { &[] }
    }

    /// None unless it is an array.
    pub(crate) fn items(&self) -> &[Json] {
        if let Json::Array(items) = self { items } else { &[] }
    }

    pub(crate) fn as_text(&self) -> Option<&str> {
        if let Json::Text(text) = self { Some(text) } else { None }
    }

    pub(crate) fn as_number<T: std::str::FromStr>(&self) -> Option<T> {
        if let Json::Number(digits) = self { digits.parse().ok() } else { None }
    }

    /// Calls `change` with each value, the inner ones first.
    pub(crate) fn each(&mut self, change: &dyn Fn(&mut Json)) {
        match self {
            Json::Array(items) => items.iter_mut().for_each(|it| it.each(change)),
            Json::Object(members) => members.iter_mut().for_each(|it| it.1.each(change)),
            _ => {}
        }
        change(self);
    }

    pub(crate) fn sorted(mut self) -> Json {
        self.each(&|it| {
            if let Json::Object(members) = it {
                members.sort();
            }
        });
        self
    }

    /// For a message.
    pub(crate) fn brief(&self) -> String {
        let text = self.to_string();
        text.char_indices().nth(60).map_or(text.clone(), |(at, _)| format!("{}...", &text[..at]))
    }
}

pub(crate) fn find<'a>(members: &'a [(String, Json)], name: &str) -> Option<&'a Json> {
    members.iter().find(|it| it.0 == name).map(|it| &it.1)
}

fn parsed<'a, T: Deserialize<'a>>(text: &'a str) -> Result<T, Problem> {
    serde_json::from_str(text).map_err(|error| Problem::new(format!("it is not JSON: {error}")))
}

fn quoted(f: &mut fmt::Formatter<'_>, text: &str) -> fmt::Result {
    f.write_str(&serde_json::to_string(text).map_err(|_| fmt::Error)?)
}

/// Without spaces.
impl fmt::Display for Json {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let comma = |index| if index > 0 { "," } else { "" };
        match self {
            Json::Null => f.write_str("null"),
            Json::Bool(value) => value.fmt(f),
            Json::Number(digits) => f.write_str(digits),
            Json::Text(text) => quoted(f, text),
            Json::Array(items) => {
                f.write_str("[")?;
                items
                    .iter()
                    .enumerate()
                    .try_for_each(|(at, item)| write!(f, "{}{item}", comma(at)))?;
                f.write_str("]")
            }
            Json::Object(members) => {
                f.write_str("{")?;
                for (at, (name, value)) in members.iter().enumerate() {
                    f.write_str(comma(at))?;
                    quoted(f, name)?;
                    write!(f, ":{value}")?;
                }
                f.write_str("}")
            }
        }
    }
}
