//! What a node or a tool without `peer.tls.*` shows at a listener with TLS or SASL.

use std::sync::Arc;

use kraft_base::limits::HANDSHAKE_TIME;
use kraft_config::{OwnLogin, PeerListener};
use kraft_platform::Connection;
use kraft_tls::{Client, check_own_certificate};

use super::credentials::{LOGIN_PROTOCOL, PROTOCOL};
use super::handshake::{self, HandshakeError, Stream, Wire};
use super::hello::Hello;
use super::{dial, login};

/// By the second one listeners tell a node from a client.
const PROTOCOLS: &[&[u8]] = &[LOGIN_PROTOCOL, PROTOCOL];

/// The TLS and the login for one listener of other nodes.
#[derive(Clone, Debug)]
pub struct Pass {
    pub tls: Option<Arc<Client>>,
    pub login: Option<OwnLogin>,
}

/// A node's passes. There is none for a listener with PLAINTEXT.
#[derive(Clone, Debug, Default)]
pub struct Passes {
    pub to_controllers: Option<Pass>,
    pub to_brokers: Option<Pass>,
}

impl Pass {
    /// # Errors
    /// What the node's configuration lacks.
    pub fn of_node(listener: &PeerListener) -> Result<Pass, String> {
        let tls = listener.tls.clone().map(|tls| Client::new(tls.settings.of_node(PROTOCOLS)));
        Ok(Pass {
            tls: tls.transpose().map_err(|why| why.to_string())?.map(Arc::new),
            login: listener.login.clone().transpose()?,
        })
    }

    /// Checks that nodes with the same settings accept the certificate of this one, which listens at `host`.
    ///
    /// # Errors
    /// Why they do not.
    pub fn check_certificate(listener: &PeerListener, host: &str) -> Result<(), String> {
        let Some(tls) = listener.tls.clone() else { return Ok(()) };
        check_own_certificate(&tls.settings.of_node(PROTOCOLS), host).map_err(|why| why.to_string())
    }

    /// As [`crate::identify`].
    ///
    /// # Errors
    /// If no kraft node answers there, or it refuses this pass.
    pub async fn identify(&self, (host, port): (&str, u16)) -> Result<Hello, HandshakeError> {
        let ask = async {
            let stream = self.encrypt(host, dial::connect(host, port).await?).await?;
            let mut wire = Wire::dialled(stream).await?;
            self.log_in(&mut wire).await?;
            handshake::who_listens(wire).await
        };
        tokio::time::timeout(HANDSHAKE_TIME, ask).await.map_err(|_| HandshakeError::Slow)?
    }

    pub(super) async fn encrypt(
        &self,
        host: &str,
        stream: Connection,
    ) -> std::io::Result<Connection> {
        let Some(client) = &self.tls else { return Ok(stream) };
        // If the new files cannot be used, the earlier ones remain. The watcher of the listener reports that.
        let _ = client.reload();
        Ok(client.secure(host, stream).await?.0)
    }

    pub(super) async fn log_in<S: Stream>(&self, wire: &mut Wire<S>) -> Result<(), HandshakeError> {
        match &self.login {
            Some(own) => login::log_in(wire, own).await,
            None => Ok(()),
        }
    }
}
