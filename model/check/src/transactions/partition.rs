//! A partition in which the producers write: what its leader knows, and what is in its log.

use kraft_model::Offset;
use kraft_model::replica::small_log::SmallRecord;
use kraft_model::replica::{Origin, ProducerStanding};

use super::answer::{Answer, Found, Written};
use super::bounds::Bits;
use super::offsets::Offsets;
use super::records::Records;
use crate::Mutated;
use crate::shared::Shared;

/// The number of records that fit into the log.
pub(super) const ROOM: usize = 8;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Partition {
    pub leader: Shared<Leader>,
    /// The transactions whose record waits for the other replicas.
    pub waits: Bits,
    /// The transaction whose first record waits for the coordinator's response.
    pub asks: Option<Ask>,
}

/// The leader's state and log. The other replicas have a beginning of this log.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Leader {
    Records(Records),
    /// A group's coordinator.
    Offsets(Offsets),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Ask {
    pub transaction: u8,
    /// The producer's state at the leader before the coordinator was asked.
    pub(crate) standing: ProducerStanding,
    /// With which the record may be appended now.
    pub origin: Option<Origin>,
}

impl Partition {
    /// An empty partition.
    pub fn new(leader: Leader) -> Partition {
        Partition { leader: Shared::new(leader), waits: 0, asks: None }
    }

    /// Whether it has records of a transaction without a marker.
    pub(crate) fn is_open(&self) -> bool {
        self.leader.found().written.contains(&Written::Open)
    }
}

impl Leader {
    /// The producer's state at the leader. `None` if only its answer to a record shows this.
    pub(crate) fn standing(&self, epoch: u8) -> Option<ProducerStanding> {
        match self {
            Leader::Records(it) => Some(it.standing(epoch)),
            Leader::Offsets(_) => None,
        }
    }

    pub fn append(&mut self, request: u64, record: SmallRecord, origin: Origin) -> Vec<Answer> {
        match self {
            Leader::Records(it) => it.append(request, record, origin),
            Leader::Offsets(it) => it.append(request, record, origin),
        }
    }

    /// The other replicas have fetched all records.
    pub(crate) fn replicate(&mut self) -> Vec<Answer> {
        match self {
            Leader::Records(it) => it.replicate(),
            Leader::Offsets(it) => it.replicate(),
        }
    }

    /// Another replica becomes the leader. It has fetched `kept` of the uncommitted records. Returns the last
    /// answers of the old leader.
    pub fn fail_over(&mut self, rules: Mutated, kept: u8) -> Vec<Answer> {
        match self {
            Leader::Records(it) => it.fail_over(rules, kept),
            Leader::Offsets(it) => it.fail_over(rules, kept),
        }
    }

    pub fn end(&self) -> Offset {
        match self {
            Leader::Records(it) => it.end(),
            Leader::Offsets(it) => it.end(),
        }
    }

    pub fn committed(&self) -> Offset {
        match self {
            Leader::Records(it) => it.committed(),
            Leader::Offsets(it) => it.committed(),
        }
    }

    /// The number of records that other replicas may not have.
    pub(crate) fn uncommitted(&self) -> u8 {
        self.end().since(self.committed()) as u8
    }

    pub fn found(&self) -> Found {
        match self {
            Leader::Records(it) => it.found,
            Leader::Offsets(it) => it.found(),
        }
    }
}
