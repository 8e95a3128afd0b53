//! Makes certificates for local clusters. Keys have rcgen's default algorithm, ECDSA P-384.

use std::time::{Duration, SystemTime};

use rcgen::string::Ia5String;
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose, SanType,
};

use crate::Secret;

const DAY: Duration = Duration::from_secs(24 * 60 * 60);
/// Clocks of other computers may be late.
const BEFORE: Duration = DAY;
const LIFE: Duration = Duration::from_secs(10 * 365 * 24 * 60 * 60);

/// An authority that issues certificates. Its key is forgotten with it.
pub struct Authority {
    issuer: Issuer<'static, KeyPair>,
    /// Its own certificate in PEM.
    pub certificate: String,
}

/// A certificate and its key in PEM.
pub struct Issued {
    pub certificate: String,
    pub key: Secret,
}

pub use rcgen::Error;

type Result<T> = std::result::Result<T, Error>;

impl Authority {
    /// # Errors
    /// If this computer has no random numbers.
    pub fn new(name: &str) -> Result<Authority> {
        let (params, key) = (params_of_authority(name), KeyPair::generate()?);
        let certificate = params.self_signed(&key)?.pem();
        Ok(Authority { issuer: Issuer::new(params, key), certificate })
    }

    /// An authority that was made before with this name.
    ///
    /// # Errors
    /// If the key cannot be read.
    pub fn open(name: &str, key: &str, certificate: String) -> Result<Authority> {
        let issuer = Issuer::new(params_of_authority(name), KeyPair::from_pem(key)?);
        Ok(Authority { issuer, certificate })
    }

    /// The authority's key in PEM.
    pub fn key(&self) -> Secret {
        Secret::new(self.issuer.key().serialize_pem())
    }

    /// A certificate for these host names, addresses and URIs. It serves both sides of a connection.
    ///
    /// # Errors
    /// If a name is invalid.
    pub fn issue(&self, subject: &str, names: &[String]) -> Result<Issued> {
        let names = names.iter().map(|name| match (name.parse(), name.contains("://")) {
            (Ok(address), _) => Ok(SanType::IpAddress(address)),
            (Err(_), true) => Ia5String::try_from(name.as_str()).map(SanType::URI),
            (Err(_), false) => Ia5String::try_from(name.as_str()).map(SanType::DnsName),
        });
        let mut params = params(subject, names.collect::<Result<_>>()?);
        params.use_authority_key_identifier_extension = true;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages =
            vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        let key = KeyPair::generate()?;
        let certificate = params.signed_by(&key, &self.issuer)?.pem();
        Ok(Issued { certificate, key: Secret::new(key.serialize_pem()) })
    }
}

fn params_of_authority(name: &str) -> CertificateParams {
    let mut params = params(name, Vec::new());
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    params
}

fn params(name: &str, names: Vec<SanType>) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.distinguished_name.push(DnType::CommonName, name);
    params.subject_alt_names = names;
    let now = SystemTime::now();
    params.not_before = (now - BEFORE).into();
    params.not_after = (now + LIFE).into();
    params
}
