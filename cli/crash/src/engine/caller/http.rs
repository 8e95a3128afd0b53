//! This module makes the HTTP request of `--url`, `--method` and `--header` for a record.

use std::io;
use std::net::IpAddr;

use hyper::header::{ACCEPT, CONNECTION, CONTENT_TYPE, HOST, HeaderName, HeaderValue};
use hyper::{HeaderMap, Method, Request, Uri};
use kraft_base::http::percent;
use kraft_formats::input::FileLimit;
use kraft_formats::records::FileRecord;
use tokio::net::TcpStream;

use super::ledger::Answer;
use crate::engine::wiring::Variables;
use crate::plan::HttpTarget;

const RESPONSE: FileLimit = FileLimit { mebibytes: 64, of: "a response of the application" };

pub(super) struct HttpRequest {
    pub listener: Listener,
    head: hyper::http::request::Builder,
    body: Vec<u8>,
}

/// Where the application takes its requests.
#[derive(Clone)]
pub(in crate::engine) struct Listener {
    host: String,
    pub port: u16,
}

impl Listener {
    pub(in crate::engine) async fn connect(&self) -> io::Result<TcpStream> {
        TcpStream::connect((self.host.as_str(), self.port)).await
    }

    fn of(url: &Uri) -> Result<Listener, String> {
        let (Some("http"), Some(authority)) = (url.scheme_str(), url.authority()) else {
            return Err("the URL must begin with http://. For HTTPS or gRPC, use --send".to_owned());
        };
        if authority.as_str().contains('@') {
            return Err(
                "the URL has a login, which belongs in --header 'Authorization: Basic ...'"
                    .to_owned(),
            );
        }
        let host = authority.host().trim_matches(['[', ']']);
        let is_own = |address: IpAddr| address.is_loopback() || address.is_unspecified();
        if host != "localhost" && !host.parse().is_ok_and(is_own) {
            return Err("the host must be 127.0.0.1 or localhost, because kraft starts the application here".to_owned());
        }
        let port = match authority.port_u16() {
            Some(port @ 1..) => port,
            None if authority.as_str() == authority.host() => 80,
            _ => return Err("the URL needs a port from 1 to 65535, or $KRAFT_PORT in single quotes, which keep it from the shell".to_owned()),
        };
        Ok(Listener { host: host.to_owned(), port })
    }
}

impl HttpRequest {
    pub(super) fn new(
        target: &HttpTarget<'_>,
        variables: &Variables,
        record: &FileRecord,
    ) -> Result<HttpRequest, String> {
        let key = String::from_utf8_lossy(record.key.as_deref().unwrap_or_default());
        let mut variables = variables.clone();
        variables.set("KRAFT_KEY", percent::encode(&key));
        let url: Uri = variables.expand(target.url)?.parse().map_err(|why| {
            format!("the URL is not like http://127.0.0.1:$KRAFT_PORT/orders: {why}")
        })?;
        let listener = Listener::of(&url)?;
        let method = Method::from_bytes(target.method.to_uppercase().as_bytes())
            .map_err(|_| format!("'{}' is no method of HTTP", target.method))?;

        let mut headers = HeaderMap::new();
        let authority = url.authority().map_or("", |authority| authority.as_str());
        for (name, value) in [
            (HOST, authority),
            (ACCEPT, "*/*"),
            (CONTENT_TYPE, "application/json"),
            (CONNECTION, "close"),
        ] {
            set(&mut headers, name.as_ref(), value.as_bytes())?;
        }
        variables.set("KRAFT_KEY", key);
        for (name, value) in target.headers {
            set(&mut headers, name.as_bytes(), variables.expand(value)?.as_bytes())?;
        }
        for (name, value) in record.headers() {
            set(&mut headers, name, value.unwrap_or_default())?;
        }
        let query = url.query().map(|query| format!("?{query}")).unwrap_or_default();
        let mut head = Request::builder().method(method).uri(format!("{}{query}", url.path()));
        for (name, value) in &headers {
            head = head.header(name, value);
        }
        let body = record.value.clone().unwrap_or_default();
        Ok(HttpRequest { listener, head, body })
    }

    /// Returns the status and the body of the response.
    pub(super) async fn send(self, stream: TcpStream) -> io::Result<(u16, String)> {
        let response =
            kraft_admin::http::send(stream.into(), self.head, self.body, RESPONSE).await?;
        Ok((response.status().as_u16(), String::from_utf8_lossy(response.body()).into_owned()))
    }
}

fn set(headers: &mut HeaderMap, name: &[u8], value: &[u8]) -> Result<(), String> {
    let (Ok(valid_name), Ok(valid_value)) =
        (HeaderName::from_bytes(name), HeaderValue::from_bytes(value))
    else {
        return Err(format!(
            "the header '{}' has a character that HTTP forbids",
            String::from_utf8_lossy(name)
        ));
    };
    headers.insert(valid_name, valid_value);
    Ok(())
}

pub(super) fn meaning_of(status: u16) -> Answer {
    match status {
        200..300 => Answer::Success,
        409 => Answer::Conflict,
        // These three ask the client to try again.
        408 | 425 | 429 | 500.. => Answer::Unknown,
        _ => Answer::Invalid,
    }
}
