//! How a client protects its connections.

use std::sync::Arc;

use kraft_platform::Connection;
use kraft_text::HostPort;
use kraft_tls::{Client, Invalid, Settings};

use crate::error::ClientError;
use crate::login::Login;

/// Shared by all connections of a client. The default protects nothing.
#[derive(Clone, Default, Debug)]
pub struct Security {
    pub tls: Option<Arc<Client>>,
    pub login: Option<Arc<Login>>,
}

impl Security {
    /// Reads the keys of Kafka's clients: `security.protocol`, `ssl.*` and `sasl.*`. `value` returns the value of a
    /// key, if it is set.
    ///
    /// # Errors
    /// The first key whose value cannot be used.
    pub fn read(value: &dyn Fn(&'static str) -> Option<String>) -> Result<Security, Invalid> {
        const KEY: &str = "security.protocol";
        let protocol = value(KEY).unwrap_or_default().to_ascii_uppercase();
        let (encrypts, logs_in) = match protocol.as_str() {
            "" | "PLAINTEXT" => (false, false),
            "SSL" => (true, false),
            "SASL_PLAINTEXT" => (false, true),
            "SASL_SSL" => (true, true),
            _ => {
                let expected = "expected PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL";
                return Err(Invalid::new(KEY, expected));
            }
        };
        let tls = match encrypts {
            true => Some(Arc::new(Client::new(Settings::read(value)?)?)),
            false => None,
        };
        let login = match logs_in {
            true => Some(Arc::new(Login::read(value)?)),
            false => None,
        };
        Ok(Security { tls, login })
    }

    /// With TLS 1.3 a broker refuses a client's certificate after the client's side of the handshake.
    pub(crate) fn explain(&self, error: ClientError) -> ClientError {
        match error {
            ClientError::Closed { address, reason } if reason.contains("fatal alert") => {
                ClientError::Handshake { address, reason }
            }
            error => error,
        }
    }

    /// Encrypts a connection to `address` (`HOST:PORT`), if the client does that.
    pub(crate) async fn protect(
        &self,
        stream: Connection,
        address: &str,
    ) -> Result<Connection, ClientError> {
        let Some(tls) = &self.tls else { return Ok(stream) };
        let (host, _) = HostPort::split(address);
        let (stream, _) = tls.secure(host, stream).await.map_err(|error| {
            let address = address.to_owned();
            match error.kind() {
                // The certificate or the version is refused. The next attempt would fail, too.
                std::io::ErrorKind::InvalidData => {
                    ClientError::Handshake { address, reason: error.to_string() }
                }
                _ => {
                    let reason = format!(
                        "the broker has closed the connection during the TLS handshake: {error}"
                    );
                    ClientError::Connect { address, reason, is_refusal: false }
                }
            }
        })?;
        Ok(stream)
    }
}
