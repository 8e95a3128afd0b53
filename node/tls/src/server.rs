//! The accepting side of an encrypted connection.

use std::io;
use std::sync::Arc;

use kraft_platform::Connection;
use rustls::ServerConfig;
use rustls::crypto::CryptoProvider;
use rustls::crypto::ring::Ticketer;
use rustls::server::danger::ClientCertVerifier;
use rustls::server::{Acceptor, ServerSessionMemoryCache, WebPkiClientVerifier};
use tokio_rustls::server::StartHandshake;
use tokio_rustls::{LazyConfigAcceptor, TlsStream};

use crate::certificate::Facts;
use crate::live::Live;
use crate::own;
use crate::refusal::explained;
use crate::settings::{ClientAuth, Invalid, Settings};
use crate::store::Identity;
use crate::stream::{Ahead, PeerCertificates, finished};
use crate::trust;
use crate::verify::OfClients;

/// Sessions that clients can resume without a whole handshake.
const SESSIONS: usize = 4096;

/// The certificates and rules with which connections are accepted.
pub struct Server(Live<ServerConfig>);

/// A connection after its handshake.
pub type Accepted = (Connection, PeerCertificates);

impl Server {
    /// # Errors
    /// The key whose value or file cannot be used.
    pub fn new(settings: Settings) -> Result<Server, Invalid> {
        Live::new(settings, config).map(Server)
    }

    /// Reads the files again if they have changed. Open connections are not affected.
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
}

fn config(settings: &Settings, identity: Option<Identity>) -> Result<ServerConfig, Invalid> {
    const KEY: &str = "ssl.keystore.location";
    let Some(Identity { mut chain, key }) = identity else {
        return Err(Invalid::new(
            KEY,
            "is missing: it names the file with the node's key and certificate",
        ));
    };
    if settings.sends_authorities {
        chain.extend(settings.trusted()?.unwrap_or_default());
    }
    let provider = trust::provider(settings)?;
    let shown = own::shown(Identity { chain, key }, &provider)?;
    let builder = ServerConfig::builder_with_provider(provider.clone())
        .with_protocol_versions(&trust::versions(settings))
        .map_err(|_| Invalid::new("ssl.cipher.suites", "no suite fits to ssl.enabled.protocols"))?;
    let builder = match verifier(settings, provider)? {
        None => builder.with_no_client_auth(),
        Some(verifier) => builder.with_client_cert_verifier(verifier),
    };
    let mut config = builder.with_cert_resolver(shown);
    // Clients prefer AES-256, which costs more.
    config.ignore_client_order = true;
    config.session_storage = ServerSessionMemoryCache::new(SESSIONS);
    if let Ok(ticketer) = Ticketer::new() {
        config.ticketer = ticketer;
    }
    config.alpn_protocols = settings.protocol.iter().map(|it| it.to_vec()).collect();
    Ok(config)
}

/// Checks the certificates of clients, if they are asked for one.
pub(crate) fn verifier(
    settings: &Settings,
    provider: Arc<CryptoProvider>,
) -> Result<Option<Arc<dyn ClientCertVerifier>>, Invalid> {
    const KEY: &str = "ssl.truststore.location";
    if settings.client_auth == ClientAuth::None {
        return Ok(None);
    }
    let why = "is missing: it names the authorities of the clients' certificates";
    let trusted = settings.trusted()?.ok_or_else(|| Invalid::new(KEY, why))?;
    let roots = trust::roots(trusted.clone()).map_err(|why| Invalid::new(KEY, why))?;
    let verifier = WebPkiClientVerifier::builder_with_provider(roots, provider);
    let verifier = match settings.client_auth {
        ClientAuth::Requested => verifier.allow_unauthenticated(),
        _ => verifier,
    };
    let verifier = verifier.build().map_err(|error| Invalid::new(KEY, error.to_string()))?;
    Ok(Some(Arc::new(OfClients::new(trusted, verifier))))
}

/// Whether a connection that begins with these bytes is encrypted: a record of type 22 (handshake), version 3.x.
pub fn is_handshake(first: &[u8]) -> bool {
    matches!(first, [22, 3, ..])
}

/// A connection whose client has begun a handshake.
pub struct Opening(StartHandshake<Ahead>);

impl Opening {
    /// Reads the client's first message. `first` was already read from the stream.
    ///
    /// # Errors
    /// If the stream fails, or has no such message.
    pub async fn read(first: &[u8], stream: Connection) -> io::Result<Opening> {
        LazyConfigAcceptor::new(Acceptor::default(), Ahead::new(first, stream)).await.map(Opening)
    }

    /// Whether the client wants this protocol inside of TLS (ALPN).
    pub fn wants(&self, protocol: &[u8]) -> bool {
        self.0.client_hello().alpn().is_some_and(|mut wanted| wanted.any(|it| it == protocol))
    }

    /// # Errors
    /// If the handshake fails.
    pub async fn accept(self, server: &Server) -> io::Result<Accepted> {
        let config: Arc<ServerConfig> = server.0.config();
        finished(TlsStream::from(self.0.into_stream(config).await.map_err(explained)?))
    }
}
