//! The public keys of an identity provider (RFC 7517), and the signatures of tokens (RFC 7515).

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ring::signature::{self, RsaPublicKeyComponents, UnparsedPublicKey};
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value;

use super::TokenError;

/// The keys of a JSON Web Key Set that can verify signatures.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct KeySet(Vec<Key>);

#[derive(Clone, PartialEq, Eq, Debug)]
struct Key {
    id: Option<String>,
    /// The only algorithm that the key is for.
    algorithm: Option<String>,
    numbers: Numbers,
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum Numbers {
    Rsa { n: Vec<u8>, e: Vec<u8> },
    P256(Vec<u8>),
    P384(Vec<u8>),
}

/// Keys and addresses of keys in a header are ignored: the sender of the token chooses them.
#[derive(Deserialize)]
struct Header {
    alg: String,
    kid: Option<String>,
    /// Extensions that the recipient must understand. None is supported.
    crit: Option<IgnoredAny>,
}

impl KeySet {
    /// Keys of other types and for other uses are skipped.
    ///
    /// # Errors
    /// If the text is no key set, or has no usable key.
    pub fn parse(json: &[u8]) -> Result<KeySet, String> {
        let set: Value =
            serde_json::from_slice(json).map_err(|why| format!("invalid JSON: {why}"))?;
        let keys = set["keys"].as_array().into_iter().flatten();
        let keys: Vec<Key> = keys.filter_map(Key::read).collect();
        match keys.is_empty() {
            true => Err("expected \"keys\" with an RSA, P-256 or P-384 key for signatures".into()),
            false => Ok(KeySet(keys)),
        }
    }

    /// The claims of a token that one of the keys has signed.
    pub(super) fn verify(&self, token: &str) -> Result<Value, TokenError> {
        let (signed, signature) = token.rsplit_once('.').ok_or(TokenError::Form)?;
        let (header, claims) = signed.split_once('.').ok_or(TokenError::Form)?;
        let header = serde_json::from_slice(&decode(header)?);
        let Ok(Header { alg, kid, crit: None }) = header else { return Err(TokenError::Form) };
        let signature = decode(signature)?;
        let named = self.0.iter().filter(|key| kid.is_none() || key.id == kid);
        match named.filter_map(|key| key.verify(&alg, signed.as_bytes(), &signature)).max() {
            None => Err(TokenError::Key),
            Some(false) => Err(TokenError::Signature),
            Some(true) => serde_json::from_slice(&decode(claims)?).map_err(|_| TokenError::Form),
        }
    }
}

impl Key {
    fn read(key: &Value) -> Option<Key> {
        let text = |name: &str| key[name].as_str();
        // Some providers add padding, or the leading zero of a signed number.
        let bytes = |name| decode(text(name)?.trim_end_matches('=')).ok();
        let number = |name| Some(bytes(name)?.into_iter().skip_while(|&byte| byte == 0).collect());
        // The uncompressed form of SEC 1.
        let point = || Some([vec![4], bytes("x")?, bytes("y")?].concat());
        let numbers = match (text("use").unwrap_or("sig"), text("kty")?, text("crv")) {
            ("sig", "RSA", _) => Numbers::Rsa { n: number("n")?, e: number("e")? },
            ("sig", "EC", Some("P-256")) => Numbers::P256(point()?),
            ("sig", "EC", Some("P-384")) => Numbers::P384(point()?),
            _ => return None,
        };
        let [id, algorithm] = ["kid", "alg"].map(|name| text(name).map(str::to_owned));
        Some(Key { id, algorithm, numbers })
    }

    /// Whether the signature is right. `None` if the key is not for this algorithm: no key is for `none` or for HMAC.
    fn verify(&self, algorithm: &str, signed: &[u8], signature: &[u8]) -> Option<bool> {
        if self.algorithm.as_ref().is_some_and(|only| only != algorithm) {
            return None;
        }
        let (curve, point) = match (&self.numbers, algorithm) {
            (Numbers::P256(point), "ES256") => (&signature::ECDSA_P256_SHA256_FIXED, point),
            (Numbers::P384(point), "ES384") => (&signature::ECDSA_P384_SHA384_FIXED, point),
            (Numbers::Rsa { n, e }, _) => {
                let key = RsaPublicKeyComponents { n, e };
                return Some(key.verify(rsa(algorithm)?, signed, signature).is_ok());
            }
            _ => return None,
        };
        Some(UnparsedPublicKey::new(curve, point).verify(signed, signature).is_ok())
    }
}

fn rsa(algorithm: &str) -> Option<&'static signature::RsaParameters> {
    Some(match algorithm {
        "RS256" => &signature::RSA_PKCS1_2048_8192_SHA256,
        "RS384" => &signature::RSA_PKCS1_2048_8192_SHA384,
        "RS512" => &signature::RSA_PKCS1_2048_8192_SHA512,
        "PS256" => &signature::RSA_PSS_2048_8192_SHA256,
        "PS384" => &signature::RSA_PSS_2048_8192_SHA384,
        "PS512" => &signature::RSA_PSS_2048_8192_SHA512,
        _ => return None,
    })
}

fn decode(text: &str) -> Result<Vec<u8>, TokenError> {
    URL_SAFE_NO_PAD.decode(text).map_err(|_| TokenError::Form)
}
