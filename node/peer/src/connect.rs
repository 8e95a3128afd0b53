//! How links are established: dialled, accepted by a listener that clients use as well, or by one
//! for nodes only.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use kraft_model::NodeId;
use kraft_platform::{Connection, Socket};
use kraft_tls::Opening;
use tracing::warn;

use super::arriving::Arriving;
use super::handshake::{self, HandshakeError};
use super::hello::Hello;
use super::known::Endpoint;
use super::life;
use super::links::Links;

/// The pause after an accept that failed because no file descriptor was free.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

impl Links {
    /// Keeps a link to `peer` until [`Links::forget`], and dials again when it breaks. A new
    /// endpoint replaces the old one.
    pub fn ensure(&self, peer: NodeId, endpoint: Endpoint) {
        if peer == self.shared.local.node {
            return;
        }
        let wanted = self.shared.table().want(peer, endpoint);
        if let Some(endpoint) = wanted {
            let thread = self.shared.dialling_thread();
            thread.spawn(life::keep_dialled(self.shared.clone(), peer, endpoint));
            self.shared.known.send_replace(());
        }
    }

    /// The Hello of the controller at `endpoint`, which is asked with this node's certificate or pass.
    ///
    /// # Errors
    /// If no kraft node answers there, or it refuses this one.
    pub async fn identify(&self, endpoint: (&str, u16)) -> Result<Hello, HandshakeError> {
        let credentials = self.shared.local.credentials.as_ref();
        let identified = match self.shared.pass(true).filter(|_| credentials.is_none()) {
            None => handshake::identify(endpoint, credentials).await,
            Some(pass) => pass.identify(endpoint).await,
        };
        if let Err(error) = &identified
            && (error.is_about_encryption() || matches!(error, HandshakeError::RefusedByPeer(_)))
            && self.shared.warned.now()
        {
            let ((host, port), error) = (endpoint, life::report(error));
            warn!(host, port, error, "a bootstrap server does not accept this node");
        }
        identified
    }

    /// Handles a connection that began with [`super::PREFACE`]. `first` contains the bytes that
    /// were already read. The link stays on this thread.
    pub fn accept(&self, stream: impl Into<Connection>, from: IpAddr, first: Bytes) {
        let arriving = Arriving::Plain(stream.into(), first);
        // The error has been logged.
        tokio::spawn(life::accepted(self.clone(), arriving, from));
    }

    /// Handles an encrypted connection whose client wants [`super::PROTOCOL`].
    pub fn accept_encrypted(&self, opening: Opening, from: IpAddr) {
        let arriving = Arriving::Encrypted(opening);
        // The error has been logged.
        tokio::spawn(life::accepted(self.clone(), arriving, from));
    }

    /// Accepts connections until the future is dropped. Only the limit for handshakes applies, not
    /// those for clients.
    ///
    /// # Errors
    /// If the socket cannot listen.
    pub async fn listen(&self, name: Arc<str>, socket: impl Into<Socket>) -> std::io::Result<()> {
        let socket = socket.into().listen()?;
        loop {
            match socket.accept().await {
                Ok((stream, address)) => {
                    let (links, name) = (self.clone(), name.clone());
                    tokio::spawn(async move {
                        if stream.set_nodelay().is_err() {
                            // The connection may already be closed.
                            return;
                        }
                        let arriving = Arriving::Plain(stream, Bytes::new());
                        let accepted = life::accepted(links, arriving, address.ip()).await;
                        if let Err(HandshakeError::Preface) = accepted {
                            warn!(listener = %name, %address, "this listener accepts the peer protocol only; clients connect to brokers");
                        }
                    });
                }
                Err(error) => {
                    warn!(listener = %name, %error, "accepting a connection failed");
                    tokio::time::sleep(ACCEPT_PAUSE).await;
                }
            }
        }
    }
}
