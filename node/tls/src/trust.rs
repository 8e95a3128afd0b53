//! The settings that server and client configurations share: cipher suites, versions, trusted authorities.

use std::sync::Arc;

use rustls::crypto::{self, CryptoProvider};
use rustls::pki_types::CertificateDer;
use rustls::{CipherSuite, RootCertStore, SupportedProtocolVersion, version};
use x509_parser::prelude::{FromDer, X509Certificate, X509Version};

use crate::settings::{Invalid, Settings};

const SUITES: &str = "ssl.cipher.suites";

/// Deprecated only because it lacks key exchanges that resist quantum computers. rustls has these with
/// another library, which is in C.
#[expect(deprecated)]
pub(crate) fn ring() -> CryptoProvider {
    crypto::ring::default_provider()
}

/// The algorithms. AES-128 comes first: it costs a fifth less than AES-256, and is not known to be weaker in
/// practice.
pub(crate) fn provider(settings: &Settings) -> Result<Arc<CryptoProvider>, Invalid> {
    let mut provider = ring();
    if !settings.suites.is_empty() {
        let is_wanted = |suite: CipherSuite| settings.suites.contains(&javas_name(suite));
        provider.cipher_suites.retain(|it| is_wanted(it.suite()));
        if provider.cipher_suites.is_empty() {
            let all = ring().cipher_suites;
            let all: Vec<String> = all.iter().map(|it| javas_name(it.suite())).collect();
            return Err(Invalid::new(SUITES, format!("expected some of {}", all.join(", "))));
        }
    }
    provider.cipher_suites.sort_by_key(|it| !javas_name(it.suite()).contains("AES_128"));
    Ok(Arc::new(provider))
}

/// `TLS_AES_128_GCM_SHA256`, where rustls writes `TLS13_AES_128_GCM_SHA256`.
fn javas_name(suite: CipherSuite) -> String {
    format!("{suite:?}").replacen("TLS13_", "TLS_", 1)
}

pub(crate) fn versions(settings: &Settings) -> Vec<&'static SupportedProtocolVersion> {
    let tls13 = settings.versions.tls13.then_some(&version::TLS13);
    tls13.into_iter().chain(settings.versions.tls12.then_some(&version::TLS12)).collect()
}

/// Whether a certificate of a truststore vouches for others, by Java's rule. A client's own one does not.
pub(crate) fn may_issue(certificate: &X509Certificate<'_>) -> bool {
    let may_sign =
        certificate.key_usage().is_ok_and(|it| it.is_none_or(|it| it.value.key_cert_sign()));
    certificate.version() != X509Version::V3 || certificate.is_ca() && may_sign
}

pub(crate) fn roots(trusted: Vec<CertificateDer<'static>>) -> Result<Arc<RootCertStore>, String> {
    let mut roots = RootCertStore::empty();
    for certificate in trusted {
        let issues = X509Certificate::from_der(&certificate).is_ok_and(|(_, it)| may_issue(&it));
        if roots.add(certificate).is_ok()
            && let Some(anchor) = roots.roots.last_mut().filter(|_| !issues)
        {
            // Its name stays, because clients choose their certificates by the names that a server sends.
            anchor.subject_public_key_info = Vec::new().into();
        }
    }
    if roots.is_empty() {
        return Err("none of the certificates can be used".to_owned());
    }
    Ok(Arc::new(roots))
}

/// The authorities that this computer trusts, as Java's clients use those of their runtime.
pub(crate) fn roots_of_system() -> Result<Arc<RootCertStore>, String> {
    #[cfg(not(target_os = "macos"))]
    let found = rustls_native_certs::load_native_certs().certs;
    #[cfg(target_os = "macos")]
    let found = in_pem_file(std::env::var_os("SSL_CERT_FILE"));
    roots(found).map_err(|_| "is not set, and this computer has no list of authorities".to_owned())
}

/// The certificates in the file `named`, or else in that of macOS. Its keychain is not read: that needs
/// Apple's frameworks, and the program could then be linked only on a Mac.
#[cfg(any(target_os = "macos", test))]
fn in_pem_file(named: Option<std::ffi::OsString>) -> Vec<CertificateDer<'static>> {
    let bytes = kraft_platform::FileLimit::SETTINGS
        .read(named.unwrap_or_else(|| "/etc/ssl/cert.pem".into()));
    crate::store::pem_certificates(&bytes.unwrap_or_default()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::issue::Authority;

    #[test]
    fn all_authorities_in_a_pem_file_with_comments_are_trusted() {
        let dir = tempfile::tempdir().expect("a directory for the test");
        let path = dir.path().join("cert.pem");
        assert!(roots(in_pem_file(Some(path.clone().into()))).is_err());
        let entry = |name| {
            let pem = Authority::new(name).expect("a key can be made").certificate;
            format!("### {name}\n\n=== /CN={name}\nCertificate:\n    Data:\n{pem}")
        };
        std::fs::write(&path, entry("first") + &entry("second")).expect("it is writable");
        assert_eq!(roots(in_pem_file(Some(path.into()))).expect("both are valid").len(), 2);
    }
}
