//! The settings that a command needs to reach a cluster besides addresses: Kafka's properties for clients, and
//! certificates for the protocol between nodes.

use std::fmt;
use std::path::Path;

use kraft_client::{ClientOptions, Login, Security};
use kraft_node::config::{PeerTls, parse_properties};
use kraft_node::peer::Credentials;

use crate::report::{Context, Failure};

/// The default reaches clusters without encryption.
#[derive(Clone, Default)]
pub struct Access {
    security: Security,
    /// For controllers, with `kraft quorum` and its like.
    pub credentials: Option<Credentials>,
}

impl Access {
    /// Reads a file with the keys of Kafka's clients, and `peer.tls.*` as nodes have it.
    pub fn read(path: &Path) -> Result<Access, Failure> {
        let failed = || format!("cannot use {}", path.display());
        let text = std::fs::read_to_string(path).doing(failed)?;
        let properties = parse_properties(&text).map_err(|(line, why)| {
            Failure::usage(failed()).because(format!("line {line}: {why}"))
        })?;
        let value = |key: &str| {
            let (_, value) = properties.iter().rfind(|(known, _)| known == key)?;
            Some(value.clone())
        };
        let wrong = |invalid: kraft_client::Invalid| Failure::usage(failed()).because(invalid);
        let file = |key| value(key).filter(|path| !path.is_empty()).map(Into::into);
        let files = match ["peer.tls.ca", "peer.tls.certificate", "peer.tls.key"].map(file) {
            [Some(ca), Some(certificate), Some(key)] => {
                Some(PeerTls { ca, certificate, key, is_optional: false })
            }
            _ => None,
        };
        Ok(Access {
            security: Security::read(&|key| value(key)).map_err(wrong)?,
            credentials: files.as_ref().map(Credentials::load).transpose().map_err(wrong)?,
        })
    }

    /// The user and the password, if the client logs in.
    pub fn login(&self) -> Option<&Login> {
        self.security.login.as_deref()
    }

    /// Whether the client may have an identity, by a certificate or a login.
    pub fn is_secured(&self) -> bool {
        self.security.tls.is_some() || self.security.login.is_some()
    }

    /// The options of a client for these brokers.
    pub fn options(&self, bootstrap: Vec<String>) -> ClientOptions {
        ClientOptions { security: self.security.clone(), ..ClientOptions::new(bootstrap) }
    }
}

impl fmt::Debug for Access {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Access")
    }
}

/// It is no part of a cluster's description, which tests compare.
impl PartialEq for Access {
    fn eq(&self, _: &Access) -> bool {
        true
    }
}

impl Eq for Access {}
