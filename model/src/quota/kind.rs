//! The kinds of quotas, and their values.

use std::fmt;

use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum QuotaKind {
    /// Bytes of Produce requests per second.
    Produce,
    /// Bytes of Fetch responses per second.
    Fetch,
    /// Percent of one thread's time.
    Request,
    /// Created and deleted partitions per second.
    Mutation,
    /// New connections per second. Addresses have only this kind, and only addresses have it.
    Connection,
}

impl QuotaKind {
    pub const ALL: [QuotaKind; 5] =
        [Self::Produce, Self::Fetch, Self::Request, Self::Mutation, Self::Connection];

    /// Kafka's key.
    pub fn name(self) -> &'static str {
        match self {
            QuotaKind::Produce => "producer_byte_rate",
            QuotaKind::Fetch => "consumer_byte_rate",
            QuotaKind::Request => "request_percentage",
            QuotaKind::Mutation => "controller_mutation_rate",
            QuotaKind::Connection => "connection_creation_rate",
        }
    }

    /// # Errors
    /// A message with the valid keys.
    pub fn from_name(name: &str) -> Result<QuotaKind, String> {
        QuotaKind::ALL.into_iter().find(|kind| kind.name() == name).ok_or_else(|| {
            let known = QuotaKind::ALL.map(QuotaKind::name).join(", ");
            format!("Invalid configuration key {name}; expected one of {known}")
        })
    }

    /// # Errors
    /// A message with the valid values.
    pub fn check(self, rate: Rate) -> Result<(), String> {
        let (name, value) = (self.name(), rate.get());
        if !value.is_finite() || value <= 0.0 {
            return Err(format!("Quota {name} must be a number greater than 0"));
        }
        let most = match self {
            QuotaKind::Request | QuotaKind::Mutation => return Ok(()),
            QuotaKind::Produce | QuotaKind::Fetch => i64::MAX,
            QuotaKind::Connection => i32::MAX.into(),
        };
        match value.fract() == 0.0 && value <= most as f64 {
            true => Ok(()),
            false => Err(format!("Quota {name} must be a whole number of at most {most}")),
        }
    }
}

/// The value of a quota. It holds the bits of an `f64`, so that records can be compared and hashed.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Rate(u64);

impl Rate {
    pub fn new(value: f64) -> Rate {
        Rate(value.to_bits())
    }

    pub fn get(self) -> f64 {
        f64::from_bits(self.0)
    }
}

impl fmt::Debug for Rate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.get())
    }
}
