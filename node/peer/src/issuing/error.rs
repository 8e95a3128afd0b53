//! Why a node gets no certificate. No message contains a token or a key.

use std::fmt::Display;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

/// The issuer's reason, which it sends to the other side.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, thiserror::Error)]
pub enum Refusal {
    #[error("the request has an invalid form: use the same version of kraft on both hosts")]
    Form,
    #[error(
        "the token was changed, or belongs to another authority: make a new one with 'kraft storage token'"
    )]
    Forged,
    #[error(
        "the token names another issuer, or an earlier disk of this one: make a new one with \
         'kraft storage token'"
    )]
    OtherIssuer,
    #[error("the token has expired: make a new one with 'kraft storage token'")]
    Expired,
    #[error(
        "the token was already used with another key: if that was not you, replace the authority; \
         otherwise make a new token with 'kraft storage token'"
    )]
    Used,
    #[error(
        "a renewal needs a valid certificate from an issuer of this cluster: join again with a new token"
    )]
    NotRenewable,
    #[error(
        "the node is neither a registered broker nor a voter: add it to the cluster, or join again with \
         a new token"
    )]
    NoMember,
    #[error("the issuer has failed: look at its log, and try again")]
    Failed,
}

#[derive(Debug, thiserror::Error)]
pub enum IssuingError {
    #[error("{path} cannot be used for the certificates of nodes: {why}")]
    File { path: PathBuf, why: String },
    #[error("no certificate can be made: {0}")]
    Signing(String),
    #[error(
        "{address} does not answer as an issuer: {why}. It must be a running controller that had the \
         authority's key at its start"
    )]
    Unreachable { address: String, why: String },
    #[error(
        "{address} is not the expected issuer: {why}. Check the address, and the clocks of both hosts"
    )]
    Untrusted { address: String, why: String },
    #[error("{address} has refused: {refusal}")]
    Refused { address: String, refusal: Refusal },
    #[error("no controller has renewed it: {0}")]
    NoIssuer(String),
}

impl IssuingError {
    pub(crate) fn file(path: &Path, why: impl Display) -> IssuingError {
        IssuingError::File { path: path.to_owned(), why: why.to_string() }
    }

    pub(crate) fn signing(why: impl Display) -> IssuingError {
        IssuingError::Signing(why.to_string())
    }
}
