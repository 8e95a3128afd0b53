//! The requests and responses of Docker's API.
//!
//! All of them have one type of body, so that any request can be answered here or passed on.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::future::ready;
use std::io;

use futures_util::{Stream, StreamExt};
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt, Full, StreamBody};
use hyper::StatusCode;
use hyper::body::{Bytes, Frame, Incoming};
use hyper::header::HeaderValue;
use serde_json::{Value, json};

pub(crate) type Body = UnsyncBoxBody<Bytes, Infallible>;
pub(crate) type Request = hyper::Request<Body>;
pub(crate) type Response = hyper::Response<Body>;
/// The result of a route. An error becomes the status 500, or 400 if its kind is `InvalidInput`.
pub(crate) type Answer = io::Result<Response>;

/// A request's method, and the parts of its path without the version: `GET`, `["images", "json"]`.
#[derive(Clone, Copy)]
pub(crate) struct Route<'a> {
    pub method: &'a str,
    pub path: &'a [&'a str],
}

pub(crate) fn no_body() -> Body {
    whole("")
}

/// A body whose bytes are all there.
pub(crate) fn whole(bytes: impl Into<Bytes>) -> Body {
    Full::new(bytes.into()).boxed_unsync()
}

/// A body whose parts are sent as they come.
pub(crate) fn streamed(parts: impl Stream<Item = Bytes> + Send + 'static) -> Body {
    StreamBody::new(parts.map(|part| Ok(Frame::data(part)))).boxed_unsync()
}

/// A body from a connection. If the connection breaks, the body ends there.
pub(crate) fn received(body: Incoming) -> Body {
    if hyper::body::Body::is_end_stream(&body) {
        return no_body();
    }
    let until_error = body.into_data_stream().scan((), |(), part| ready(part.ok()));
    streamed(until_error)
}

/// Reads a whole body, and leaves a copy in its place, which can still be passed on.
pub(crate) async fn peek_bytes(body: &mut Body) -> Bytes {
    let Ok(collected) = (&mut *body).collect().await;
    let bytes = collected.to_bytes();
    *body = whole(bytes.clone());
    bytes
}

/// Reads a body as [`peek_bytes`] does, and parses it. What is no JSON becomes `null`.
pub(crate) async fn peek_json(body: &mut Body) -> Value {
    serde_json::from_slice(&peek_bytes(body).await).unwrap_or_default()
}

pub(crate) fn response(status: u16, content_type: &'static str, body: Body) -> Response {
    let mut response = Response::new(body);
    *response.status_mut() = StatusCode::from_u16(status).expect("it has three digits");
    response.headers_mut().insert("content-type", HeaderValue::from_static(content_type));
    response
}

pub(crate) fn empty(status: u16) -> Answer {
    Ok(response(status, "text/plain", no_body()))
}

pub(crate) fn with_json(status: u16, value: &Value) -> Answer {
    Ok(response(status, "application/json", whole(format!("{value}\n"))))
}

/// An error in Docker's form, whose message clients show to their users.
pub(crate) fn refusal(status: u16, why: &str) -> Response {
    response(status, "application/json", whole(json!({ "message": why }).to_string()))
}

/// The parameters behind the `?` of a request.
pub(crate) struct Query {
    parameters: BTreeMap<String, String>,
}

impl Query {
    pub(crate) fn of(request: &Request) -> Query {
        let query = request.uri().query().unwrap_or_default();
        Query { parameters: form_urlencoded::parse(query.as_bytes()).into_owned().collect() }
    }

    /// The value of a parameter, which is empty if the request lacks it.
    pub(crate) fn get(&self, name: &str) -> &str {
        self.parameters.get(name).map_or("", String::as_str)
    }

    /// A parameter that has a time in seconds, which may have a fraction.
    pub(crate) fn time_ms(&self, name: &str) -> Option<u64> {
        self.get(name).parse().ok().map(|seconds: f64| (seconds * 1000.0) as u64)
    }

    /// Whether a parameter is true, in the spelling of any client.
    pub(crate) fn is_set(&self, name: &str) -> bool {
        matches!(self.get(name), "1" | "true" | "True")
    }
}
