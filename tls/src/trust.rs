//! The settings that server and client configurations share: cipher suites, versions, trusted authorities.

use std::sync::Arc;

use rustls::crypto::{self, CryptoProvider};
use rustls::pki_types::CertificateDer;
use rustls::{CipherSuite, RootCertStore, SupportedProtocolVersion, version};

use crate::settings::{Invalid, Settings};

const SUITES: &str = "ssl.cipher.suites";

/// Deprecated only because it lacks key exchanges that resist quantum computers. rustls has these with
/// another library, which is in C.
#[expect(deprecated)]
pub fn ring() -> CryptoProvider {
    crypto::ring::default_provider()
}

/// The algorithms. AES-128 comes first: it costs a fifth less than AES-256, and is not known to be weaker in
/// practice.
pub fn provider(settings: &Settings) -> Result<Arc<CryptoProvider>, Invalid> {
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

pub fn versions(settings: &Settings) -> Vec<&'static SupportedProtocolVersion> {
    let tls13 = settings.versions.tls13.then_some(&version::TLS13);
    tls13.into_iter().chain(settings.versions.tls12.then_some(&version::TLS12)).collect()
}

pub fn roots(trusted: Vec<CertificateDer<'static>>) -> Result<Arc<RootCertStore>, String> {
    let mut roots = RootCertStore::empty();
    let (added, _) = roots.add_parsable_certificates(trusted);
    if added == 0 {
        return Err("none of the certificates can be used".to_owned());
    }
    Ok(Arc::new(roots))
}

/// The authorities that this computer trusts, as Java's clients use those of their runtime.
pub fn roots_of_system() -> Result<Arc<RootCertStore>, String> {
    let found = rustls_native_certs::load_native_certs();
    roots(found.certs)
        .map_err(|_| "is not set, and this computer has no list of authorities".to_owned())
}
