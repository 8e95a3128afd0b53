//! A private key that stays on its host, and the request with which it gets a certificate (PKCS#10).

use rcgen::{CertificateParams, CertificateSigningRequestParams, Error, KeyPair, PublicKeyData};

use crate::Secret;

pub struct Key(KeyPair);

impl Key {
    /// An ECDSA P-256 key. With rcgen's default, P-384, handshakes would take half of the processor time of a cluster's start.
    ///
    /// # Errors
    /// If this computer has no random numbers.
    pub fn generate() -> Result<Key, Error> {
        KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).map(Key)
    }

    /// # Errors
    /// If the text is no unencrypted key in PKCS#8.
    pub fn from_pem(pem: &[u8]) -> Result<Key, Error> {
        let pem = std::str::from_utf8(pem).map_err(|_| Error::CouldNotParseKeyPair)?;
        // An error of the parser may quote the text.
        KeyPair::from_pem(pem).map(Key).map_err(|_| Error::CouldNotParseKeyPair)
    }

    pub fn to_pem(&self) -> Secret {
        Secret::new(self.0.serialize_pem())
    }

    /// The public key, as [`crate::Facts::key`] has it.
    pub fn public(&self) -> Vec<u8> {
        self.0.subject_public_key_info()
    }

    /// A signing request in DER.
    ///
    /// # Errors
    /// If this computer has no random numbers.
    pub fn signing_request(&self) -> Result<Vec<u8>, Error> {
        Ok(CertificateParams::default().serialize_request(&self.0)?.der().to_vec())
    }

    pub(crate) fn into_pair(self) -> KeyPair {
        self.0
    }
}

/// The public key of a signing request. The names and usages that it asks for are ignored.
///
/// # Errors
/// If the request is damaged, or its own key has not signed it.
pub fn requested_key(request: &[u8]) -> Result<Vec<u8>, Error> {
    let request = CertificateSigningRequestParams::from_der(&request.into())?;
    Ok(request.public_key.subject_public_key_info())
}
