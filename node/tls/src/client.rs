//! The dialling side of an encrypted connection.

use std::fmt;
use std::io;
use std::sync::Arc;

use kraft_platform::Connection;
use rustls::ClientConfig;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::ServerName;
use tokio_rustls::{TlsConnector, TlsStream};

use crate::certificate::Facts;
use crate::live::Live;
use crate::own;
use crate::refusal::explained;
use crate::server::Accepted;
use crate::settings::{Invalid, Settings};
use crate::store::Identity;
use crate::stream::{Ahead, finished};
use crate::trust;
use crate::verify::OfServers;

/// The certificates and rules with which this process dials.
pub struct Client(Live<ClientConfig>);

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Client")
    }
}

impl Client {
    /// # Errors
    /// The key whose value or file cannot be used.
    pub fn new(settings: Settings) -> Result<Client, Invalid> {
        Live::new(settings, config).map(Client)
    }

    /// As [`crate::Server::reload`].
    ///
    /// # Errors
    /// Why the new files are not used.
    pub fn reload(&self) -> Result<bool, String> {
        self.0.reload()
    }

    /// Its own certificate.
    pub fn certificate(&self) -> Option<Facts> {
        self.0.facts()
    }

    /// Encrypts a connection to `host`, whose certificate must have this name.
    ///
    /// # Errors
    /// If the handshake fails.
    pub async fn secure(&self, host: &str, stream: Connection) -> io::Result<Accepted> {
        let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
        let connector = TlsConnector::from(self.0.config());
        let stream = connector.connect(name, Ahead::new(&[], stream)).await;
        finished(TlsStream::from(stream.map_err(explained)?))
    }
}

fn config(settings: &Settings, identity: Option<Identity>) -> Result<ClientConfig, Invalid> {
    let provider = trust::provider(settings)?;
    let verifier = Arc::new(verifier(settings, &provider)?);
    let shown = identity.map(|identity| own::shown(identity, &provider)).transpose()?;
    let builder = ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(&trust::versions(settings))
        .map_err(|_| Invalid::new("ssl.cipher.suites", "no suite fits to ssl.enabled.protocols"))?;
    let builder = builder.dangerous().with_custom_certificate_verifier(verifier);
    let mut config = match shown {
        Some(shown) => builder.with_client_cert_resolver(shown),
        None => builder.with_no_client_auth(),
    };
    config.alpn_protocols = settings.protocol.iter().map(|it| it.to_vec()).collect();
    Ok(config)
}

fn verifier(settings: &Settings, provider: &CryptoProvider) -> Result<OfServers, Invalid> {
    if let Some(authority) = settings.pinned {
        return Ok(OfServers::pinned(authority, provider));
    }
    let trusted = settings.trusted()?;
    let authorities = match &trusted {
        Some(trusted) => trust::roots(trusted.clone()),
        None => trust::roots_of_system(),
    };
    let authorities = authorities.map_err(|why| Invalid::new("ssl.truststore.location", why))?;
    Ok(OfServers::new(trusted.unwrap_or_default(), authorities, provider, settings.any_name))
}
