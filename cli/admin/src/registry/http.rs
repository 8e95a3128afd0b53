//! One request for each connection. A command asks a few times, so it needs no pool.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use kraft_client::Security;
use kraft_model::Secret;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::input::FileLimit;
use crate::percent;
use crate::report::Failure;
use crate::visible::visible;

const MEDIA_TYPE: &str = "application/vnd.schemaregistry.v1+json";
const RESPONSE: FileLimit = FileLimit { mebibytes: 64, of: "a response of the registry" };
const USER_KEYS: [&str; 2] = ["schema.registry.basic.auth.user.info", "basic.auth.user.info"];

#[derive(Clone)]
pub struct Registry {
    /// The first that answers counts.
    servers: Arc<[Server]>,
    timeout: Duration,
    /// Nobody has named it, so records that it cannot decode are no reason to fail.
    is_optional: bool,
}

struct Server {
    /// `HOST` or `HOST:PORT`, as in the URL.
    authority: String,
    /// Without a slash at its end.
    path: String,
    /// Has no TLS for `http:`.
    security: Security,
    login: Option<Secret>,
}

impl Server {
    /// No error repeats the URL, which may have a password.
    fn of(url: &str, value: &dyn Fn(&str) -> Option<String>) -> Result<Server, String> {
        let (scheme, rest) = url.trim().split_once("://").unwrap_or(("http", url.trim()));
        let (authority, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
        let (user, authority) = authority
            .rsplit_once('@')
            .map_or((None, authority), |it| (Some(percent::decode(it.0)), it.1));
        let port = authority
            .rsplit_once(':')
            .filter(|it| !it.1.ends_with(']'))
            .map(|it| it.1.parse::<u16>());
        if !["http", "https"].contains(&scheme)
            || authority.is_empty()
            || port.is_some_and(|it| it.is_err())
            || !rest.bytes().all(|it| it.is_ascii_graphic())
        {
            return Err("it is not like http://HOST:PORT or https://USER:PASSWORD@HOST".to_owned());
        }
        let of_tls = |key| match key {
            "security.protocol" => (scheme == "https").then(|| "SSL".to_owned()),
            key => value(&format!("schema.registry.{key}")),
        };
        let login = user.or_else(|| USER_KEYS.into_iter().find_map(value));
        Ok(Server {
            authority: authority.to_owned(),
            path: path.trim_end_matches('/').to_owned(),
            security: Security::read(&of_tls).map_err(|why| format!("schema.registry.{why}"))?,
            login: login.map(|it| Secret::new(STANDARD.encode(it))),
        })
    }

    async fn exchange(&self, method: &str, path: &str, body: &str) -> io::Result<(u16, Vec<u8>)> {
        let Server { authority, security, .. } = self;
        let usual_port = if security.tls.is_some() { "443" } else { "80" };
        let (host, port) = authority
            .rsplit_once(':')
            .filter(|it| !it.1.ends_with(']'))
            .unwrap_or((authority, usual_port));
        let mut stream = kraft_platform::connect_to(&format!("{host}:{port}")).await?;
        if let Some(tls) = &security.tls {
            stream = tls.secure(host.trim_matches(['[', ']']), stream).await?.0;
        }
        let login = self
            .login
            .as_ref()
            .map(|it| format!("Authorization: Basic {}\r\n", String::from_utf8_lossy(it.expose())));
        let head = format!(
            "{method} {}{path} HTTP/1.1\r\nHost: {authority}\r\nAccept: {MEDIA_TYPE}, application/json\r\nContent-Type: {MEDIA_TYPE}\r\n\
             Content-Length: {}\r\nConnection: close\r\n{}\r\n",
            self.path,
            body.len(),
            login.unwrap_or_default()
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

impl std::fmt::Debug for Registry {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(self.servers.iter().map(|it| &it.authority)).finish()
    }
}

impl Registry {
    /// `urls` are separated by commas. `properties` are those of a Kafka client, for the login and for TLS.
    pub fn at(
        urls: &str,
        properties: &[(String, String)],
        timeout: Duration,
    ) -> Result<Registry, Failure> {
        let value =
            |key: &str| properties.iter().rfind(|it| it.0 == key).map(|it| it.1.trim().to_owned());
        let servers: Result<_, _> = urls.split(',').map(|it| Server::of(it, &value)).collect();
        Ok(Registry {
            servers: servers.map_err(|why| {
                Failure::usage("cannot use the URL of the schema registry").because(why)
            })?,
            timeout,
            is_optional: false,
        })
    }

    #[must_use]
    pub fn optional(self) -> Registry {
        Registry { is_optional: true, ..self }
    }

    #[must_use]
    pub fn required(self) -> Registry {
        Registry { is_optional: false, ..self }
    }

    /// With at most this time for a request.
    #[must_use]
    pub fn within(self, timeout: Duration) -> Registry {
        Registry { timeout: timeout.min(self.timeout), ..self }
    }

    /// Whether the client may have an identity, by a certificate or a login.
    pub fn is_secured(&self) -> bool {
        self.servers.iter().any(|it| it.login.is_some() || it.security.tls.is_some())
    }

    /// Without a login.
    pub(super) fn address(&self) -> &str {
        self.servers.first().map_or("", |it| &it.authority)
    }

    pub fn is_optional(&self) -> bool {
        self.is_optional
    }

    /// `None` if the registry has no such subject, version or schema. `failed` begins the report of any other failure.
    pub(super) async fn call<T: DeserializeOwned>(
        &self,
        method: &str,
        path: &str,
        body: Option<&Value>,
        failed: &str,
    ) -> Result<Option<T>, Failure> {
        let (body, mut tried) = (body.map(Value::to_string).unwrap_or_default(), Vec::new());
        for server in &*self.servers {
            match tokio::time::timeout(self.timeout, server.exchange(method, path, &body)).await {
                Ok(Ok((status, answer))) => return understood(status, &answer, failed),
                Ok(Err(error)) => tried.push(format!("{}: {error}", server.authority)),
                Err(_) => tried.push(format!(
                    "{}: no response in {} ms",
                    server.authority,
                    self.timeout.as_millis()
                )),
            }
        }
        Err(Failure::new(failed)
            .because(format!("no schema registry has answered ({})", tried.join("; ")))
            .next("check its URL, and that it runs"))
    }
}

fn understood<T: DeserializeOwned>(
    status: u16,
    answer: &[u8],
    failed: &str,
) -> Result<Option<T>, Failure> {
    let error: Value =
        serde_json::from_slice(if status < 300 { b"" } else { answer }).unwrap_or_default();
    let refusal = |why: String| Failure::new(failed).because(visible(&why));
    match (status, error["error_code"].as_u64(), error["message"].as_str()) {
        (..300, ..) => serde_json::from_slice(answer)
            .map(Some)
            .map_err(|why| refusal(format!("its answer is not that of a schema registry: {why}"))),
        (404, Some(40_400..), _) => Ok(None),
        (401 | 403, ..) => Err(refusal(format!(
            "the registry refuses this user with the status {status}"
        ))
        .next(format!(
            "put USER:PASSWORD@ into the URL, or {} into --command-config",
            USER_KEYS[1]
        ))),
        (409, Some(code), Some(message)) => Err(refusal(format!(
            "the registry answers {code}: {message}"
        ))
        .next("change the schema, or use another subject; 'kraft schemas check' tries a change")),
        (_, Some(code), Some(message)) => {
            Err(refusal(format!("the registry answers {code}: {message}")))
        }
        _ => Err(refusal(format!(
            "the server answers with the status {status}, and not as a schema registry"
        ))
        .next("check its URL")),
    }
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
