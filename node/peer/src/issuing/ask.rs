//! Asks an issuer for a certificate.

use std::io::{self, ErrorKind};

use kraft_base::limits::{HANDSHAKE_TIME, ISSUER_RESPONSE};
use kraft_platform::Connection;
use kraft_text::HostPort;
use kraft_tls::{Client, Key, Settings, facts, verified};
use tokio::time::timeout;

use super::error::IssuingError;
use super::name::NodeName;
use super::token::{Claims, Token};
use super::wire::{self, Granted, PROTOCOL, Request, Response};
use crate::Endpoint;
use crate::dial::connect;

/// Gets the first certificate for `key` from the issuer that the token names.
///
/// # Errors
/// If the issuer does not answer, is another one than the token names, or refuses.
pub async fn join(token: &Token, key: &Key) -> Result<Granted, IssuingError> {
    let Claims { name, issuer, address, authority, .. } = &token.claims;
    let client = Client::new(Settings::pinned(*authority, PROTOCOL));
    let client = client.map_err(IssuingError::signing)?;
    let request = key.signing_request().map_err(IssuingError::signing)?;
    let issuer = NodeName { node: issuer.id, ..*name };
    let granted = ask(&client, issuer, address, &Request::Join(token.clone(), request)).await?;
    check(&granted.certificate, granted.authorities.as_bytes(), *name, &key.public())
        .map_err(|why| untrusted(address, why))?;
    Ok(granted)
}

/// Sends a request, after the other side has proved that it is `issuer`. Another node could use the token itself.
pub(crate) async fn ask(
    client: &Client,
    issuer: NodeName,
    address: &Endpoint,
    request: &Request,
) -> Result<Granted, IssuingError> {
    let failed = |error: io::Error| match error.kind() {
        ErrorKind::InvalidData => untrusted(address, error.to_string()),
        _ => IssuingError::Unreachable { address: shown(address), why: error.to_string() },
    };
    let asking = async {
        let stream = connect(&address.0, address.1).await?;
        let (stream, certificates) = client.secure("kraft", stream).await?;
        let presented = certificates.first().and_then(|it| facts(it).ok());
        if !presented.is_some_and(|it| it.names.contains(&issuer.uri())) {
            let why = format!("its certificate is not for {}", issuer.uri());
            return Err(io::Error::new(ErrorKind::InvalidData, why));
        }
        exchange(stream, request).await
    };
    let response = timeout(HANDSHAKE_TIME, asking).await.unwrap_or_else(|late| Err(late.into()));
    let refused = |refusal| IssuingError::Refused { address: shown(address), refusal };
    response.map_err(failed)?.map_err(refused)
}

async fn exchange(mut stream: Connection, request: &Request) -> io::Result<Response> {
    wire::send(&mut stream, &request.encode()).await?;
    Ok(serde_json::from_slice(&wire::receive(&mut stream, ISSUER_RESPONSE).await?)?)
}

/// Whether a node can use this certificate. A wrong one in its file would keep it out of the cluster.
pub(crate) fn check(
    certificate: &str,
    authorities: &[u8],
    name: NodeName,
    key: &[u8],
) -> Result<(), String> {
    let facts = verified(certificate.as_bytes(), authorities)
        .map_err(|why| format!("the new certificate is invalid ({why})"))?;
    match NodeName::of_renewable(&facts) == Some(name) && facts.key == key {
        true => Ok(()),
        false => Err("the new certificate is for another node or key".to_owned()),
    }
}

pub(crate) fn untrusted(address: &Endpoint, why: String) -> IssuingError {
    IssuingError::Untrusted { address: shown(address), why }
}

fn shown((host, port): &Endpoint) -> String {
    HostPort::new(host, *port).to_string()
}
