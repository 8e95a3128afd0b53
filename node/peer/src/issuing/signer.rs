//! The authority with its key: signs tokens and the certificates of nodes.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

use kraft_base::limits::{CERTIFICATE_LIFE, TOKEN_LIFE};
use kraft_config::PeerTls;
use kraft_model::{NodeId, ReplicaKey, Secret};
use kraft_storage::{MetaProperties, read_if_there};
use kraft_tls::issue::Authority;
use kraft_tls::{Facts, PeerCertificates, facts};
use ring::{hkdf, hmac};

use super::error::IssuingError;
use super::name::NodeName;
use super::token::{Claims, Token};

pub struct Signer {
    authority: Authority,
    /// Derived from the authority's key, so that there is no second secret to protect.
    for_tokens: hmac::Key,
}

impl Signer {
    /// `None` if this host does not have the authority's key.
    ///
    /// # Errors
    /// If the key cannot be read, is readable for other users, or belongs to another authority.
    pub fn open(files: &PeerTls) -> Result<Option<Signer>, IssuingError> {
        let path = files.issuer_key();
        let key = read_if_there(&path).map_err(|error| unreadable(&path, &error))?;
        let Some(key) = key.map(Secret::new) else { return Ok(None) };
        if std::fs::metadata(&path).is_ok_and(|file| file.permissions().mode() & 0o007 != 0) {
            let why =
                "other users can read this key, and so become any node; run 'chmod 600' on it";
            return Err(IssuingError::file(&path, why));
        }
        let ca = kraft_platform::FileLimit::SETTINGS
            .read_to_string(&files.ca)
            .map_err(|error| unreadable(&files.ca, &error))?;
        let authority = Authority::open(key.expose(), ca).map_err(|why| {
            let why = format!("{why}; replace it by the key of peer.tls.ca, or remove it");
            IssuingError::file(&path, why)
        })?;
        let secret = hkdf::Salt::new(hkdf::HKDF_SHA256, &[]).extract(authority.key().expose());
        let for_tokens = secret.expand(&[b"kraft join token"], hmac::HMAC_SHA256);
        let for_tokens = for_tokens.map_err(IssuingError::signing)?.into();
        Ok(Some(Signer { authority, for_tokens }))
    }

    /// The content of `peer.tls.ca`.
    pub(super) fn authorities(&self) -> &str {
        &self.authority.certificate
    }

    /// A token for `node`. It is accepted only by the issuer whose metadata directory has the properties `issuer`.
    pub fn token(
        &self,
        node: NodeId,
        issuer: &MetaProperties,
        address: (String, u16),
        now: SystemTime,
    ) -> Token {
        let claims = Claims {
            id: uuid::Uuid::new_v4().as_u128(),
            name: NodeName { cluster: issuer.cluster, node },
            issuer: ReplicaKey { id: issuer.node, directory: issuer.directory },
            address,
            authority: self.authority.fingerprint(),
            expires: (now + TOKEN_LIFE).duration_since(UNIX_EPOCH).unwrap_or_default().as_secs(),
        };
        Token::sign(claims, &self.for_tokens)
    }

    pub(super) fn has_signed(&self, token: &Token) -> bool {
        token.is_signed_by(&self.for_tokens)
    }

    /// The first of these certificates, if it is valid now and from this authority. Others in `peer.tls.ca` do not count:
    /// a stolen certificate must not be renewed by the authority that replaces its own.
    pub(super) fn issued(&self, certificates: &PeerCertificates) -> Option<Facts> {
        facts(certificates.first().filter(|it| self.authority.has_issued(it))?).ok()
    }

    /// A node's certificate for a public key, in PEM.
    ///
    /// # Errors
    /// If the key is of an unknown kind.
    pub fn certify(
        &self,
        name: NodeName,
        key: &[u8],
        now: SystemTime,
    ) -> Result<String, IssuingError> {
        let (subject, names) = (name.common_name(), [name.uri()]);
        let certificate = self.authority.certify((&subject, &names), key, now, CERTIFICATE_LIFE);
        certificate.map_err(IssuingError::signing)
    }
}

fn unreadable(path: &Path, error: &std::io::Error) -> IssuingError {
    IssuingError::file(path, format!("{error}; the node's user must be able to read it"))
}
