//! What clients want to change, and the answers.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::record::{Mode, Place, Record, Schema, Settings};

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Change {
    Register(Registration),
    DeleteVersion {
        place: Place,
        is_permanent: bool,
    },
    DeleteSubject {
        subject: String,
        is_permanent: bool,
    },
    /// Sets these members, and keeps the others. `None` removes all.
    Configure {
        scope: String,
        members: Option<Settings>,
    },
    /// `None` removes the scope's own mode.
    SetMode {
        scope: String,
        mode: Option<Mode>,
        is_forced: bool,
    },
}

/// A schema that the node has parsed, and found to be compatible.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Registration {
    pub subject: String,
    #[serde(with = "super::record::shared")]
    pub schema: Arc<Schema>,
    /// Only for an import.
    pub id: Option<i32>,
    pub version: Option<i32>,
    pub basis: Basis,
}

/// R4: what the node's verdict on a schema depends on.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Basis {
    pub(super) settings: Settings,
    pub(super) mode: Mode,
    /// The GUIDs of the subject's live versions.
    pub(super) versions: Vec<u128>,
    /// The GUID at each reference, if that version is live.
    pub(super) referenced: Vec<Option<u128>>,
}

/// Without records the registry is as the change wants it already.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Decision {
    pub records: Vec<Record>,
    pub outcome: Outcome,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Outcome {
    Registered {
        id: i32,
        version: i32,
    },
    /// The numbers of the versions.
    Deleted(Vec<i32>),
    Set,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Refusal {
    NoSubject,
    NoVersion,
    /// The subject, or the version, is softly deleted already.
    Deleted,
    /// A permanent deletion needs a soft one first.
    NotDeleted,
    /// By this live version.
    Referenced(Place),
    /// The version at a reference is not live.
    Dangling(Place),
    /// The mode in force forbids it.
    Mode(Mode),
    /// An import begins without live subjects.
    NotEmpty,
    /// Another schema has this id.
    IdTaken(i32),
    VersionTaken(i32),
    /// The wanted version is not this one, which is the next.
    NotNext(i32),
    /// The id or the version would be above 2³¹ − 1.
    Exhausted,
    /// The [`Basis`] has changed. The node must judge the schema again.
    Stale,
    NotLeader,
}
