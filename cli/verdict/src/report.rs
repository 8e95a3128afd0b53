//! The report as its readers get it. The fields of these types are the JSON of `kraft report`.

use kraft_base::tap::NamedPartition;
use serde::{Deserialize, Serialize};

use crate::kinds::{Kind, Level};

#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct Report {
    /// The findings, the worst first.
    pub findings: Vec<Finding>,
    pub clients: Vec<ClientSummary>,
    pub recoveries: Vec<Recovery>,
}

/// One kind of mistake of one client in one group, however often it was made.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Finding {
    pub kind: Kind,
    pub level: Level,
    /// The client id.
    pub client: String,
    /// The group id, which is empty if the finding is about no group.
    pub group: String,
    /// The number of records, members or whatever else `what` counts.
    pub count: i64,
    /// A sentence for people, such as "3 records written twice by a retry".
    pub what: String,
    /// The first few cases, for people. A program reads `subjects` instead.
    pub evidence: String,
    pub cure: String,
    /// What each case is about, in the order of the evidence, also for the cases that it leaves
    /// out. The JSON lacks this, so a finding that was read from JSON has no subjects.
    #[serde(skip)]
    pub subjects: Vec<Subject>,
}

/// What a case of a finding is about.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Subject {
    Topic(String),
    Partition {
        topic: String,
        index: i32,
    },
    TransactionalId(String),
    /// A subject of the schema registry, such as `orders-value`.
    RegistrySubject(String),
    /// The case is about the finding's client as a whole, or about its members in the group.
    Client,
    /// The case is about the report itself, which is incomplete.
    Report,
}

/// What one client id has done.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct ClientSummary {
    pub client: String,
    pub groups: Vec<String>,
    /// The number of its records that were acknowledged.
    pub produced: i64,
    /// The number of different records that were delivered to it.
    pub fetched: i64,
}

/// How one client has got over one fault.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Recovery {
    pub fault: String,
    pub client: String,
    /// The time until its next success where the fault has hit it, or `None` if it has had none.
    pub ms: Option<i64>,
}

impl Report {
    /// Adds the report of another cluster.
    pub fn add(&mut self, other: Report) {
        self.findings.extend(other.findings);
        self.findings.sort_by_key(|finding| (finding.level, finding.kind));
        self.clients.extend(other.clients);
        self.recoveries.extend(other.recoveries);
    }
}

impl Subject {
    pub(crate) fn partition(place: &NamedPartition) -> Subject {
        Subject::Partition { topic: place.topic.clone(), index: place.id.partition }
    }
}
