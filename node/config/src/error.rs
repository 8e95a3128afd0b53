//! Errors and warnings of a configuration.

use std::fmt;
use std::path::PathBuf;

use kraft_model::metadata::config::did_you_mean;

/// An error. It names the key, the value, its source and what would be valid.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    #[error("cannot read {}", path.display())]
    Read {
        path: PathBuf,
        #[source]
        source: std::io::Error,
    },
    #[error("{origin}: {problem}")]
    Syntax { origin: String, problem: String },
    #[error("{origin}: neither Kafka nor kraft has a key '{key}'{}", did_you_mean(*nearest))]
    Unknown { key: String, origin: String, nearest: Option<&'static str> },
    #[error("{origin}: {key}: there is no listener '{listener}'")]
    NoListener { key: String, origin: String, listener: String },
    /// It does not quote the line, which may be a part of a private key.
    #[error(
        "{origin}: expected key=value; a value continues in the next line only after a backslash"
    )]
    NoValue { origin: String },
    #[error("{origin}: {key}={value}: expected {expected}")]
    Invalid { key: String, value: String, origin: String, expected: String },
    #[error(
        "{origin}: {key} would have no effect, so nothing would be protected: {why}. Remove the key to do without it"
    )]
    Unprotected { key: String, origin: String, why: &'static str },
    #[error("{origin}: cannot replace the placeholder in {key}: {why}")]
    Placeholder { key: String, origin: String, why: String },
    /// Another error, without the values of placeholders.
    #[error("{0}")]
    Redacted(String),
    #[error("{key} is missing: {why}")]
    Missing { key: &'static str, why: String },
    /// A valid value that cannot be combined with another key.
    #[error("{origin}: {key}={value}: {why}")]
    Conflict { key: &'static str, value: String, origin: String, why: String },
}

/// All errors of a configuration.
#[derive(Debug)]
pub struct ConfigErrors(pub Vec<ConfigError>);

impl fmt::Display for ConfigErrors {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const SHOWN: usize = 20;
        for (index, error) in self.0.iter().take(SHOWN).enumerate() {
            if index > 0 {
                writeln!(f)?;
            }
            write!(f, "{error}")?;
            if let Some(cause) = std::error::Error::source(error) {
                write!(f, ": {cause}")?;
            }
        }
        if self.0.len() > SHOWN {
            write!(f, "\nand {} more errors", self.0.len() - SHOWN)?;
        }
        Ok(())
    }
}

impl std::error::Error for ConfigErrors {}

/// A configuration that works, though perhaps not as intended.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Warning {
    pub key: String,
    pub origin: String,
    pub message: String,
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}: {}", self.origin, self.key, self.message)
    }
}
