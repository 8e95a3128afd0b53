//! Users who log in by SCRAM (RFC 5802, KIP-554).
//!
//! The metadata contains no password, but two keys that are derived from it. With them a broker
//! verifies a login and proves its own identity. They are not enough to log in.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::Secret;

/// A user can have one password for each mechanism.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(try_from = "i8", into = "i8")]
pub enum ScramMechanism {
    Sha256,
    Sha512,
}

impl ScramMechanism {
    pub const ALL: [ScramMechanism; 2] = [ScramMechanism::Sha256, ScramMechanism::Sha512];

    /// The number in Kafka's requests and records.
    pub fn number(self) -> i8 {
        match self {
            ScramMechanism::Sha256 => 1,
            ScramMechanism::Sha512 => 2,
        }
    }

    pub fn from_number(number: i8) -> Option<ScramMechanism> {
        ScramMechanism::ALL.into_iter().find(|mechanism| mechanism.number() == number)
    }

    /// The name in a login and in the configuration.
    pub fn name(self) -> &'static str {
        match self {
            ScramMechanism::Sha256 => "SCRAM-SHA-256",
            ScramMechanism::Sha512 => "SCRAM-SHA-512",
        }
    }

    pub fn from_name(name: &str) -> Option<ScramMechanism> {
        ScramMechanism::ALL.into_iter().find(|mechanism| mechanism.name() == name)
    }
}

impl From<ScramMechanism> for i8 {
    fn from(mechanism: ScramMechanism) -> i8 {
        mechanism.number()
    }
}

impl TryFrom<i8> for ScramMechanism {
    type Error = String;

    fn try_from(number: i8) -> Result<Self, String> {
        ScramMechanism::from_number(number).ok_or_else(|| format!("mechanism {number} is unknown"))
    }
}

impl fmt::Display for ScramMechanism {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// The part of a user's password that brokers need.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct ScramCredential {
    #[serde(with = "serde_bytes")]
    pub salt: Vec<u8>,
    pub iterations: i32,
    /// The hash of the key with which the client proves that it has the password.
    #[serde(with = "crate::secret::exposed")]
    pub stored_key: Secret,
    /// The key with which the broker proves that it is a broker of this cluster.
    #[serde(with = "crate::secret::exposed")]
    pub server_key: Secret,
}

/// A user's new password for one mechanism.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct UserChange {
    pub user: String,
    pub mechanism: ScramMechanism,
    /// `None` removes the password.
    pub credential: Option<ScramCredential>,
}
