//! The HTTP client of all commands, with one request for each connection. A command asks a few times, so it needs no pool.

use std::error::Error;
use std::io::{self, ErrorKind};
use std::pin::pin;
use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use futures_util::future::{BoxFuture, Either, select};
use http_body_util::{BodyExt, Full};
use hyper::client::conn::http1;
use hyper::http::request;
use hyper::{Request, Response, header};
use hyper_util::rt::TokioIo;
use kraft_client::{Login, Security};
use kraft_model::Secret;
use kraft_platform::{Connection, FileLimit};
use kraft_sasl::Mechanism;
use kraft_text::HostPort;

const MEDIA_TYPE: &str = "application/vnd.schemaregistry.v1+json";
const REGISTRY_RESPONSE: FileLimit = FileLimit { mebibytes: 64, of: "a response of the registry" };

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
        let line = |login: &Secret| {
            format!("Authorization: {}\r\n", String::from_utf8_lossy(login.expose()))
        };
        self.login.as_ref().map(line).unwrap_or_default()
    }

    pub async fn connect(&self) -> io::Result<Connection> {
        let Server { authority, tls, .. } = self;
        let usual_port = if tls.is_some() { 443 } else { 80 };
        let address =
            HostPort::with_default_port(authority, usual_port).map_err(io::Error::other)?;
        let mut stream = kraft_platform::connect_to(&address.to_string()).await?;
        if let Some(tls) = tls {
            stream = tls.secure(&address.host, stream).await?.0;
        }
        Ok(stream)
    }

    /// Sends JSON as a client of a schema registry does, and returns the status and the body of the response.
    pub async fn exchange(
        &self,
        method: &str,
        path: &str,
        body: &str,
    ) -> io::Result<(u16, Vec<u8>)> {
        let response = self.respond_to(method, path, body).await?;
        Ok((response.status().as_u16(), response.into_body()))
    }

    /// As [`Server::exchange`], with the headers of the response.
    pub(crate) async fn respond_to(
        &self,
        method: &str,
        path: &str,
        body: &str,
    ) -> io::Result<Response<Vec<u8>>> {
        let mut request = Request::builder()
            .method(method)
            .uri(format!("{}{path}", self.path))
            .header(header::HOST, &self.authority)
            .header(header::ACCEPT, format!("{MEDIA_TYPE}, application/json"))
            .header(header::CONTENT_TYPE, MEDIA_TYPE)
            .header(header::CONNECTION, "close");
        if let Some(login) = &self.login {
            request = request.header(header::AUTHORIZATION, login.expose());
        }
        send(self.connect().await?, request, body.into(), REGISTRY_RESPONSE).await
    }
}

/// Sends one request, and reads its whole response, whose body may be as large as `limit`.
///
/// The future is boxed so that hyper's client is compiled once, and not in each crate that calls this.
pub fn send(
    stream: Connection,
    request: request::Builder,
    body: Vec<u8>,
    limit: FileLimit,
) -> BoxFuture<'static, io::Result<Response<Vec<u8>>>> {
    Box::pin(async move {
        // hyper leaves the length out if it is 0, and some proxies refuse such a POST.
        let length = body.len().into();
        let mut request = request.body(Full::new(Bytes::from(body))).map_err(io::Error::other)?;
        request.headers_mut().insert(header::CONTENT_LENGTH, length);
        let mut options = http1::Builder::new();
        let handshake = options.title_case_headers(true).handshake(TokioIo::new(stream));
        let (mut sender, connection) = handshake.await.map_err(explained)?;
        let receiving = async move {
            let (head, mut frames) =
                sender.send_request(request).await.map_err(explained)?.into_parts();
            let mut body = Vec::new();
            while let Some(frame) = frames.frame().await {
                if let Ok(data) = frame.map_err(explained)?.into_data() {
                    body.extend_from_slice(&data);
                    limit.check(body.len() as u64)?;
                }
            }
            Ok(Response::from_parts(head, body))
        };
        // The connection does the reading and writing. Its errors also reach the response, so its own result is not needed.
        match select(pin!(receiving), connection).await {
            Either::Left((response, _)) => response,
            Either::Right((ended, receiving)) => {
                drop(ended);
                receiving.await
            }
        }
    })
}

/// Says what went wrong in words that follow the server's address.
fn explained(error: hyper::Error) -> io::Error {
    let cause = error.source().and_then(|cause| cause.downcast_ref::<io::Error>());
    let kind = cause.map(io::Error::kind);
    let is_bad_chunk = matches!(kind, Some(ErrorKind::InvalidInput));
    if error.is_parse() || is_bad_chunk {
        return io::Error::other("its answer is not HTTP");
    }
    match cause {
        Some(cause) if cause.kind() != ErrorKind::UnexpectedEof => {
            io::Error::new(cause.kind(), cause.to_string())
        }
        _ => io::Error::other("it has closed the connection before the end of its answer"),
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::{TcpListener, TcpStream};

    use super::*;

    /// Returns what the client makes of a server that sends `answer` and closes the connection.
    fn body_of(answer: &str) -> Result<String, String> {
        let exchange = async {
            let listener = TcpListener::bind("127.0.0.1:0").await?;
            let client = TcpStream::connect(listener.local_addr()?).await?;
            let serving = async {
                let (mut server, mut request) = (listener.accept().await?.0, Vec::new());
                while !request.ends_with(b"\r\n\r\n") {
                    request.push(server.read_u8().await?);
                }
                server.write_all(answer.as_bytes()).await
            };
            let limit = FileLimit { mebibytes: 1, of: "a test" };
            tokio::join!(send(client.into(), Request::get("/"), Vec::new(), limit), serving).0
        };
        let response = crate::block_on(async { Ok(exchange.await) }).expect("it has a runtime");
        let body = response.map_err(|error| error.to_string())?.into_body();
        Ok(String::from_utf8(body).expect("it is text"))
    }

    #[test]
    fn a_response_is_whole_by_its_length_its_chunks_or_its_end() {
        for whole in [
            "HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\n[1]",
            "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n2\r\n[1\r\n1\r\n]\r\n0\r\n\r\n",
            "HTTP/1.0 200 OK\r\n\r\n[1]",
        ] {
            assert_eq!(body_of(whole).as_deref(), Ok("[1]"), "{whole}");
        }
    }

    #[test]
    fn a_response_that_is_cut_short_is_an_error() {
        let whole = "HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\n[1]";
        for length in 0..whole.len() {
            let error = body_of(&whole[..length]).expect_err("it is not whole");
            assert_eq!(
                error, "it has closed the connection before the end of its answer",
                "{length}"
            );
        }
    }

    #[test]
    fn another_protocol_and_an_endless_body_are_refused() {
        for wrong in ["SSH-2.0\r\n", "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\nzz\r\n"]
        {
            assert_eq!(body_of(wrong), Err("its answer is not HTTP".to_owned()), "{wrong}");
        }
        let large = format!("HTTP/1.0 200 OK\r\n\r\n{}", "a".repeat(2 << 20));
        assert!(body_of(&large).expect_err("it is above the limit").contains("a test"));
    }
}
