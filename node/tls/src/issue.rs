//! Makes certificates, for local clusters and for nodes that join.

use std::time::{Duration, SystemTime};

use rcgen::string::Ia5String;
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose, SanType, SerialNumber, SubjectPublicKeyInfo,
};
use ring::rand::{SecureRandom, SystemRandom};
use rustls::pki_types::CertificateDer;

use crate::Secret;
use crate::certificate::{Fingerprint, facts, fingerprint};
use crate::key::Key;
use crate::store::pem_certificates;
use crate::verify::check_chain;

const DAY: Duration = Duration::from_secs(24 * 60 * 60);
/// Clocks of other computers may be late.
const BEFORE: Duration = DAY;
const LIFE: Duration = Duration::from_secs(10 * 365 * 24 * 60 * 60);

/// An authority that issues certificates. Its key is forgotten with it.
pub struct Authority {
    issuer: Issuer<'static, KeyPair>,
    /// Its own certificate in PEM. If it was opened, other authorities may be beside it.
    pub certificate: String,
    own: CertificateDer<'static>,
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
        let (params, key) = (params_of_authority(name), Key::generate()?.into_pair());
        let own = params.self_signed(&key)?;
        Ok(Authority { issuer: Issuer::new(params, key), certificate: own.pem(), own: own.into() })
    }

    /// An authority that was made before. `certificate` may contain others, too.
    ///
    /// # Errors
    /// If the key cannot be read, or no certificate is for it.
    pub fn open(key: &[u8], certificate: String) -> std::result::Result<Authority, String> {
        let key = Key::from_pem(key).map_err(|_| "the key is no unencrypted PKCS#8 in PEM")?;
        let (all, public) = (pem_certificates(certificate.as_bytes())?, key.public());
        let own = all.iter().find(|it| facts(it).is_ok_and(|it| it.key == public));
        let own = own.ok_or("the key belongs to none of the authority's certificates")?;
        let issuer = Issuer::from_ca_cert_der(own, key.into_pair()).map_err(|it| it.to_string())?;
        Ok(Authority { issuer, own: own.clone(), certificate })
    }

    /// The hash of its own certificate.
    pub fn fingerprint(&self) -> Fingerprint {
        fingerprint(&self.own)
    }

    /// Whether this authority has issued a certificate that is valid now.
    pub fn has_issued(&self, certificate: &CertificateDer<'_>) -> bool {
        check_chain(certificate, &[], vec![self.own.clone()]).is_ok()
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
        let key = Key::generate()?.into_pair();
        let certificate = params_of_holder(subject, names)?.signed_by(&key, &self.issuer)?.pem();
        Ok(Issued { certificate, key: Secret::new(key.serialize_pem()) })
    }

    /// The same for a public key whose private key is elsewhere. It is valid for `life` from `now`.
    ///
    /// # Errors
    /// If a name or the key is invalid.
    pub fn certify(
        &self,
        (subject, names): (&str, &[String]),
        key: &[u8],
        now: SystemTime,
        life: Duration,
    ) -> Result<String> {
        let mut params = params_of_holder(subject, names)?;
        (params.not_before, params.not_after) = ((now - BEFORE).into(), (now + life).into());
        // The default is a hash of the key, which a renewed certificate would repeat.
        let mut serial = [0; 16];
        SystemRandom::new().fill(&mut serial).map_err(|_| Error::RingUnspecified)?;
        params.serial_number = Some(SerialNumber::from_slice(&serial));
        Ok(params.signed_by(&SubjectPublicKeyInfo::from_der(key)?, &self.issuer)?.pem())
    }
}

fn params_of_holder(subject: &str, names: &[String]) -> Result<CertificateParams> {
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
    Ok(params)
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
