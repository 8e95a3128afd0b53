//! The token with which one node gets its first certificate: `kraft1.`, then its claims and their HMAC in Base64.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use bytes::{Buf, BufMut};
use kraft_model::{ClusterId, DirectoryId, NodeId, ReplicaKey, Secret};
use kraft_tls::Fingerprint;
use ring::hmac;

use super::name::NodeName;

/// The bytes of an HMAC with SHA-256.
const TAG: usize = 32;

/// The permissions of a token. Without the HMAC none of them is secret.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Claims {
    /// A random number, by which the issuer recognises a used token.
    pub id: u128,
    /// The node that joins.
    pub name: NodeName,
    /// The only issuer that accepts the token, with the directory that stores its used tokens.
    pub issuer: ReplicaKey,
    /// The issuer's host and port.
    pub address: (String, u16),
    pub authority: Fingerprint,
    /// Seconds since 1970.
    pub expires: u64,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Token {
    pub claims: Claims,
    tag: Secret,
}

impl Claims {
    pub(super) fn has_expired(&self, now: SystemTime) -> bool {
        now.duration_since(UNIX_EPOCH).unwrap_or_default() >= Duration::from_secs(self.expires)
    }

    fn to_bytes(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        bytes.put_u128(self.id);
        bytes.put_u128(self.name.cluster.0);
        bytes.put_i32(self.name.node.0);
        bytes.put_i32(self.issuer.id.0);
        bytes.put_u128(self.issuer.directory.0);
        bytes.put_u64(self.expires);
        bytes.put_u16(self.address.1);
        bytes.put_slice(&self.authority);
        bytes.put_slice(self.address.0.as_bytes());
        bytes
    }

    fn from_bytes(mut bytes: &[u8]) -> Option<Claims> {
        let id = bytes.try_get_u128().ok()?;
        let cluster = ClusterId(bytes.try_get_u128().ok()?);
        let name = NodeName { cluster, node: NodeId(bytes.try_get_i32().ok()?) };
        let issuer = NodeId(bytes.try_get_i32().ok()?);
        let issuer = ReplicaKey { id: issuer, directory: DirectoryId(bytes.try_get_u128().ok()?) };
        let (expires, port) = (bytes.try_get_u64().ok()?, bytes.try_get_u16().ok()?);
        let (&authority, host) = bytes.split_first_chunk()?;
        let address = (String::from_utf8(host.to_vec()).ok()?, port);
        Some(Claims { id, name, issuer, address, authority, expires })
    }
}

impl Token {
    pub(crate) const PREFIX: &str = "kraft1.";

    pub(super) fn sign(claims: Claims, key: &hmac::Key) -> Token {
        Token { tag: Secret::new(hmac::sign(key, &claims.to_bytes()).as_ref()), claims }
    }

    pub(super) fn is_signed_by(&self, key: &hmac::Key) -> bool {
        hmac::verify(key, &self.claims.to_bytes(), self.tag.expose()).is_ok()
    }

    /// Reads the result of [`Token::expose`]. Only the issuer can check the HMAC.
    pub fn parse(text: &str) -> Option<Token> {
        let bytes = URL_SAFE_NO_PAD.decode(text.trim().strip_prefix(Token::PREFIX)?).ok()?;
        let (claims, tag) = bytes.split_last_chunk::<TAG>()?;
        Some(Token { claims: Claims::from_bytes(claims)?, tag: Secret::new(*tag) })
    }

    /// The secret text, for the operator and for the issuer.
    pub fn expose(&self) -> String {
        let bytes = [&self.claims.to_bytes(), self.tag.expose()].concat();
        format!("{}{}", Token::PREFIX, URL_SAFE_NO_PAD.encode(bytes))
    }
}
