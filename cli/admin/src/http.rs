//! An HTTP client with one request for each connection. A command asks a few times, so it needs no pool.

use std::io;
use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use kraft_client::{Login, Security};
use kraft_model::Secret;
use kraft_platform::Connection;
use kraft_sasl::Mechanism;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::input::FileLimit;

const MEDIA_TYPE: &str = "application/vnd.schemaregistry.v1+json";
const RESPONSE: FileLimit = FileLimit { mebibytes: 64, of: "a response of the registry" };

pub struct Server {
    /// `HOST` or `HOST:PORT`, as in a URL.
    pub authority: String,
    /// Without a slash at its end.
    pub(crate) path: String,
    pub(crate) tls: Option<Arc<kraft_tls::Client>>,
    /// The value of the header `Authorization`.
    pub(crate) login: Option<Secret>,
}

/// The login for `USER:PASSWORD`.
pub(crate) fn basic(pair: &[u8]) -> Secret {
    Secret::new(format!("Basic {}", STANDARD.encode(pair)))
}

impl Server {
    /// With the TLS and the login of a Kafka client.
    pub fn new(authority: String, security: &Security) -> Server {
        let login = |Login { mechanism, user, password }: &Login| match mechanism {
            Mechanism::OAuthBearer => Secret::new([b"Bearer ", password.expose()].concat()),
            _ => basic(&[user.as_bytes(), b":", password.expose()].concat()),
        };
        let (tls, login) = (security.tls.clone(), security.login.as_deref().map(login));
        Server { authority, path: String::new(), tls, login }
    }

    /// The line of a request's head that logs in. It is empty without a login.
    pub fn authorization(&self) -> String {
        let line =
            |it: &Secret| format!("Authorization: {}\r\n", String::from_utf8_lossy(it.expose()));
        self.login.as_ref().map(line).unwrap_or_default()
    }

    pub async fn connect(&self) -> io::Result<Connection> {
        let Server { authority, tls, .. } = self;
        let usual_port = if tls.is_some() { "443" } else { "80" };
        let (host, port) = authority
            .rsplit_once(':')
            .filter(|it| !it.1.ends_with(']'))
            .unwrap_or((authority, usual_port));
        let mut stream = kraft_platform::connect_to(&format!("{host}:{port}")).await?;
        if let Some(tls) = tls {
            stream = tls.secure(host.trim_matches(['[', ']']), stream).await?.0;
        }
        Ok(stream)
    }

    /// Returns the status and the body.
    pub async fn exchange(
        &self,
        method: &str,
        path: &str,
        body: &str,
    ) -> io::Result<(u16, Vec<u8>)> {
        let (authority, mut stream) = (&self.authority, self.connect().await?);
        let head = format!(
            "{method} {}{path} HTTP/1.1\r\nHost: {authority}\r\nAccept: {MEDIA_TYPE}, application/json\r\nContent-Type: {MEDIA_TYPE}\r\n\
             Content-Length: {}\r\nConnection: close\r\n{}\r\n",
            self.path,
            body.len(),
            self.authorization()
        );
        stream.write_all((head + body).as_bytes()).await?;
        stream.flush().await?;
        let mut received = Vec::new();
        loop {
            let has_ended = stream.read_buf(&mut received).await? == 0;
            RESPONSE.check(received.len() as u64)?;
            match response(&received, has_ended)
                .map_err(|_| io::Error::other("its answer is not HTTP"))?
            {
                Some(whole) => return Ok(whole),
                None if has_ended => {
                    return Err(io::Error::other(
                        "it has closed the connection before the end of its answer",
                    ));
                }
                None => {}
            }
        }
    }
}

/// The status and the body, when they are whole.
fn response(received: &[u8], has_ended: bool) -> Result<Option<(u16, Vec<u8>)>, httparse::Error> {
    let mut headers = [httparse::EMPTY_HEADER; 100];
    let mut head = httparse::Response::new(&mut headers);
    let httparse::Status::Complete(length) = head.parse(received)? else { return Ok(None) };
    let header = |name| {
        str::from_utf8(head.headers.iter().find(|it| it.name.eq_ignore_ascii_case(name))?.value)
            .ok()
    };
    let (status, mut rest) = (head.code.unwrap_or_default(), &received[length..]);
    if header("transfer-encoding").is_none() {
        let body = header("content-length")
            .and_then(|it| it.trim().parse().ok())
            .map_or(has_ended.then_some(rest), |it: usize| rest.get(..it));
        return Ok(body.map(|it| (status, it.to_vec())));
    }
    let mut chunks = Vec::new();
    while let httparse::Status::Complete((start, size)) =
        httparse::parse_chunk_size(rest).map_err(|_| httparse::Error::Token)?
    {
        if size == 0 {
            return Ok(Some((status, chunks.concat())));
        }
        let Some((chunk, [_, _, behind @ ..])) = rest[start..].split_at_checked(size as usize)
        else {
            break;
        };
        chunks.push(chunk);
        rest = behind;
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_response_is_whole_by_its_length_its_chunks_or_its_end() {
        for whole in [
            "HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\n[1]",
            "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n2\r\n[1\r\n1\r\n]\r\n0\r\n",
        ] {
            assert!(
                (0..whole.len())
                    .all(|length| response(&whole.as_bytes()[..length], false) == Ok(None))
            );
            assert_eq!(response(whole.as_bytes(), false), Ok(Some((200, b"[1]".into()))));
        }
        assert_eq!(
            [false, true].map(|it| response(b"HTTP/1.0 200 OK\r\n\r\n1", it)),
            [Ok(None), Ok(Some((200, b"1".into())))]
        );
    }
}
