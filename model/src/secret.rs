//! Passwords and keys: values that no log, message or trace may contain.

use std::fmt;
use std::hash::{Hash, Hasher};

use subtle::ConstantTimeEq;
use zeroize::Zeroizing;

/// Bytes that are printed as `[hidden]`, compared in constant time, and wiped from memory when they are
/// dropped.
///
/// It has no `Serialize`: only a field with `#[serde(with = "secret::exposed")]` is written.
#[derive(Clone, Default)]
pub struct Secret(Zeroizing<Vec<u8>>);

impl Secret {
    pub fn new(bytes: impl Into<Vec<u8>>) -> Secret {
        Secret(Zeroizing::new(bytes.into()))
    }

    /// The bytes, for the code that computes with them or sends them.
    pub fn expose(&self) -> &[u8] {
        &self.0
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Replaces the bytes by one without a meaning. An empty secret stays empty, because decisions can
    /// depend on that.
    pub(crate) fn conceal(&mut self) {
        if !self.is_empty() {
            *self = Secret::new([0]);
        }
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("[hidden]")
    }
}

impl fmt::Display for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("[hidden]")
    }
}

impl PartialEq for Secret {
    fn eq(&self, other: &Secret) -> bool {
        self.0.ct_eq(&other.0).into()
    }
}

impl Eq for Secret {}

/// All secrets have the same hash. So a trace has the same digests with its secrets removed.
impl Hash for Secret {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

/// For fields whose bytes belong into a record or a message to another node.
pub mod exposed {
    use serde::{Deserializer, Serializer};

    use super::Secret;

    pub fn serialize<S: Serializer>(secret: &Secret, serializer: S) -> Result<S::Ok, S::Error> {
        serde_bytes::serialize(secret.expose(), serializer)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Secret, D::Error> {
        serde_bytes::deserialize::<Vec<u8>, D>(deserializer).map(Secret::new)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::digest::Digest;

    #[test]
    fn a_secret_is_neither_printed_nor_part_of_a_digest() {
        let (one, other) = (Secret::new("marked"), Secret::new("another"));
        assert_eq!(format!("{one} {one:?} {:#?}", Some(&one)).matches("[hidden]").count(), 3);
        assert!(!format!("{one} {one:?}").contains("marked"));
        assert_eq!(Digest::of(&one), Digest::of(&other));
        assert!(one != other && one == Secret::new(*b"marked"));
    }
}
