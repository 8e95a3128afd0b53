//! The records of `_schemas`, without their JSON.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::names::{in_context, split_context};

/// All that gives a schema its id (R1).
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Schema {
    /// A hash of the rest, by which a record's header can name it.
    pub guid: u128,
    /// `AVRO`, `PROTOBUF` or `JSON`, unless another program has stored it.
    pub format: String,
    pub text: String,
    pub references: Vec<Reference>,
    /// JSON that only clients use, as are the rules.
    pub metadata: Option<String>,
    pub rules: Option<String>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Reference {
    pub name: String,
    pub subject: String,
    pub version: i32,
}

/// A subject, and the number of one of its versions.
pub type Place = (String, i32);

impl Reference {
    /// Unless it names a context, it is in that of the subject that has the reference.
    pub fn place(&self, referrer: &str) -> Place {
        (in_context(split_context(referrer).0, &self.subject), self.version)
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Version {
    pub id: i32,
    #[serde(with = "shared")]
    pub schema: Arc<Schema>,
    /// Softly: its id still resolves.
    pub is_deleted: bool,
}

/// The members of a scope's configuration, such as `compatibilityLevel`, each with its JSON.
pub type Settings = BTreeMap<String, String>;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Mode {
    ReadWrite,
    ReadOnly,
    /// Also for the subjects with a mode of their own.
    ReadOnlyOverride,
    /// Registrations bring their ids, and are not compared.
    Import,
}

/// Compaction keeps the last record of each. A *scope* is a subject, or a context with an empty name.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Key {
    Version(Place),
    /// Of a scope.
    Settings(String),
    Mode(String),
    /// Deletes a subject's versions softly, up to a number.
    DeleteSubject(String),
    /// Drops the softly deleted versions of a scope.
    Clear(String),
    /// R2: of a context.
    HighestId(String),
    /// Of another program, and without a meaning here.
    Other,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Value {
    Version(Version),
    Settings(Settings),
    Mode(Mode),
    Number(i32),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Record {
    pub key: Key,
    /// R7: the key's bytes, if they are not those that kraft writes for it.
    pub spelling: Option<Vec<u8>>,
    /// `None` is a tombstone.
    pub value: Option<Value>,
}

impl Record {
    pub fn new(key: Key, value: Value) -> Record {
        Record { key, spelling: None, value: Some(value) }
    }
}

/// A schema that several versions share is written with each.
pub(super) mod shared {
    use serde::{Deserializer, Serializer};

    use super::{Arc, Deserialize, Schema, Serialize};

    pub(crate) fn serialize<S: Serializer>(it: &Arc<Schema>, to: S) -> Result<S::Ok, S::Error> {
        Schema::serialize(it, to)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Arc<Schema>, D::Error> {
        Schema::deserialize(from).map(Arc::new)
    }
}
