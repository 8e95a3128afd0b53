//! The terms in which a payload of any format is edited, as masking needs it.
//!
//! An edit without changes lists the *leaves* of a payload. A second one changes some of them, by
//! their positions in that list. All other leaves keep their bytes.

use std::collections::BTreeMap;

use fastrand::Rng;
use serde::{Deserialize, Serialize};

use crate::json::Json;

/// So many random values are tried for one leaf.
const ATTEMPTS: usize = 30;

/// A value that has no parts, and is not null.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Scalar {
    Text(String),
    /// A number has the digits with which it was written.
    Number(String),
    Bool(bool),
    /// These bytes are no text.
    Bytes(Vec<u8>),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Role {
    Value,
    /// It is a symbol of an enum in Avro or Protobuf.
    Symbol,
    /// It is the name of a member in JSON, or the key in a map. Its path is that of its object.
    Name,
    /// It describes the data, as the `schema` of Kafka Connect does, and is not to be changed.
    Description,
    /// It is a message of an unknown type. Any change empties it.
    Foreign,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Leaf {
    /// The names from the root on, without the indexes of arrays.
    pub path: Vec<String>,
    pub role: Role,
    pub value: Scalar,
}

/// A leaf gets the first preferred value that its schema allows. If there is none, it gets a random
/// one from the seed, or else it stays.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Change {
    pub preferred: Vec<Scalar>,
    pub seed: Option<u64>,
}

/// The changes by the positions of their leaves.
pub type Changes = BTreeMap<usize, Change>;

#[derive(Debug, Serialize, Deserialize)]
pub struct Edited {
    pub payload: Vec<u8>,
    /// All leaves, with their new values.
    pub leaves: Vec<Leaf>,
    /// The paths of Protobuf's messages that have lost fields which their schema lacks.
    pub dropped: Vec<Vec<String>>,
}

impl Scalar {
    pub fn of_bytes(bytes: &[u8]) -> Scalar {
        let is_binary = |character: char| character.is_control() && !"\t\r\n".contains(character);
        match str::from_utf8(bytes) {
            Ok(text) if !text.contains(is_binary) => Scalar::Text(text.to_owned()),
            _ => Scalar::Bytes(bytes.to_vec()),
        }
    }

    /// The characters of a string or a number.
    pub fn as_text(&self) -> Option<&str> {
        if let Scalar::Text(text) | Scalar::Number(text) = self { Some(text) } else { None }
    }

    /// A boolean has no bytes.
    pub fn as_bytes(&self) -> &[u8] {
        match self {
            Scalar::Bytes(bytes) => bytes,
            _ => self.as_text().unwrap_or_default().as_bytes(),
        }
    }

    pub(crate) fn of_json(json: Json) -> Option<Scalar> {
        match json {
            Json::Text(text) => Some(Scalar::Text(text)),
            Json::Number(digits) => Some(Scalar::Number(digits)),
            Json::Bool(is_true) => Some(Scalar::Bool(is_true)),
            _ => None,
        }
    }

    /// Bytes become a string with one character for each.
    pub(crate) fn to_json(&self) -> Json {
        match self {
            Scalar::Text(text) => Json::text(text),
            Scalar::Number(digits) => Json::number(digits),
            Scalar::Bool(is_true) => Json::Bool(*is_true),
            Scalar::Bytes(bytes) => Json::Text(bytes.iter().copied().map(char::from).collect()),
        }
    }
}

impl Change {
    /// The values to try in the place of `old`, the best first.
    pub(crate) fn candidates(
        &self,
        old: &Scalar,
        generate: impl Fn(&mut Rng) -> Option<Scalar>,
    ) -> impl Iterator<Item = Scalar> {
        let mut random = self.seed.map(Rng::with_seed);
        let generated = (0..ATTEMPTS).filter_map(move |_| generate(random.as_mut()?));
        self.preferred.iter().cloned().chain(generated).filter(move |new| new != old)
    }
}

/// Collects and changes the leaves that a walk through a binary payload meets.
pub(crate) struct Visit<'a> {
    changes: &'a Changes,
    pub path: Vec<String>,
    pub leaves: Vec<Leaf>,
}

impl<'a> Visit<'a> {
    pub(crate) fn new(changes: &'a Changes) -> Visit<'a> {
        Visit { changes, path: Vec::new(), leaves: Vec::new() }
    }

    /// Returns the new bytes of the next leaf, if it changes. `encode` refuses what does not fit.
    pub(crate) fn leaf(
        &mut self,
        role: Role,
        old: Scalar,
        encode: impl Fn(&Scalar) -> Option<Vec<u8>>,
        generate: impl Fn(&mut Rng) -> Option<Scalar>,
    ) -> Option<Vec<u8>> {
        let chosen = self.changes.get(&self.leaves.len()).and_then(|change| {
            change.candidates(&old, generate).find_map(|new| Some((encode(&new)?, new)))
        });
        let (bytes, new) = chosen.unzip();
        self.leaves.push(Leaf { path: self.path.clone(), role, value: new.unwrap_or(old) });
        bytes
    }
}
