//! The messages between a node and an issuer: one request and one response, each after its length in four bytes.

use std::io::{self, ErrorKind};

use kraft_platform::Connection;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::error::Refusal;
use super::token::Token;

/// The protocol inside of TLS. Its connections carry nothing else.
pub const PROTOCOL: &[u8] = b"kraft-issuer/1";

#[derive(PartialEq, Eq, Debug)]
pub enum Request {
    /// The token, a line feed, and a signing request in DER.
    Join(Token, Vec<u8>),
    /// An empty message: identity and key are those of the connection's certificate.
    Renew,
}

/// A response is this or a refusal, in JSON.
pub(crate) type Response = Result<Granted, Refusal>;

/// The contents of `peer.tls.certificate` and `peer.tls.ca`.
#[derive(Debug, Serialize, Deserialize)]
pub struct Granted {
    pub certificate: String,
    pub authorities: String,
}

impl Request {
    pub fn encode(&self) -> Vec<u8> {
        match self {
            Request::Join(token, request) => [token.expose().as_bytes(), b"\n", request].concat(),
            Request::Renew => Vec::new(),
        }
    }

    pub fn decode(bytes: &[u8]) -> Option<Request> {
        if bytes.is_empty() {
            return Some(Request::Renew);
        }
        let mut parts = bytes.splitn(2, |&byte| byte == b'\n');
        let token = Token::parse(std::str::from_utf8(parts.next()?).ok()?)?;
        Some(Request::Join(token, parts.next()?.to_vec()))
    }
}

pub(crate) async fn send(stream: &mut Connection, message: &[u8]) -> io::Result<()> {
    let length = u32::try_from(message.len()).map_err(io::Error::other)?;
    stream.write_all(&[&length.to_be_bytes(), message].concat()).await?;
    stream.flush().await
}

/// Reads a message of at most `most` bytes.
pub(crate) async fn receive(stream: &mut Connection, most: usize) -> io::Result<Vec<u8>> {
    let length = stream.read_u32().await? as usize;
    if length > most {
        let why = format!("a message has {length} bytes, and the limit is {most}");
        return Err(io::Error::new(ErrorKind::InvalidData, why));
    }
    let mut message = vec![0; length];
    stream.read_exact(&mut message).await?;
    Ok(message)
}
