//! Requests and responses of Docker's API.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::io;

use futures_util::{Stream, StreamExt};
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt, Full, StreamBody};
use hyper::StatusCode;
use hyper::body::{Bytes, Frame, Incoming};
use hyper::header::HeaderValue;
use kraft_admin::percent::decode;
use serde_json::{Value, json};

pub(crate) type Body = UnsyncBoxBody<Bytes, Infallible>;
pub(crate) type Request = hyper::Request<Body>;
pub(crate) type Response = hyper::Response<Body>;
/// An error becomes the status 500, or 400 for invalid input.
pub(crate) type Answer = io::Result<Response>;

pub(crate) fn whole(bytes: impl Into<Bytes>) -> Body {
    Full::new(bytes.into()).boxed_unsync()
}

pub(crate) fn streamed(parts: impl Stream<Item = Bytes> + Send + 'static) -> Body {
    StreamBody::new(parts.map(|part| Ok(Frame::data(part)))).boxed_unsync()
}

/// It ends where its connection breaks.
pub(crate) fn received(body: Incoming) -> Body {
    if hyper::body::Body::is_end_stream(&body) {
        return whole("");
    }
    streamed(body.into_data_stream().scan((), |(), part| std::future::ready(part.ok())))
}

/// Reads a body, and leaves it in place to be passed on.
pub(crate) async fn bytes(body: &mut Body) -> Bytes {
    let Ok(bytes) = (&mut *body).collect().await.map(|it| it.to_bytes());
    *body = whole(bytes.clone());
    bytes
}

/// The same as JSON, or null.
pub(crate) async fn value(body: &mut Body) -> Value {
    serde_json::from_slice(&bytes(body).await).unwrap_or_default()
}

pub(crate) fn response(status: u16, content_type: &'static str, body: Body) -> Response {
    let mut response = Response::new(body);
    *response.status_mut() = StatusCode::from_u16(status).expect("it has three digits");
    response.headers_mut().insert("content-type", HeaderValue::from_static(content_type));
    response
}

pub(crate) fn empty(status: u16) -> Answer {
    Ok(response(status, "text/plain", whole("")))
}

pub(crate) fn with_json(status: u16, value: &Value) -> Answer {
    Ok(response(status, "application/json", whole(format!("{value}\n"))))
}

pub(crate) fn refusal(status: u16, why: &str) -> Response {
    response(status, "application/json", whole(json!({ "message": why }).to_string()))
}

/// The parameters of a request.
pub(crate) struct Query(BTreeMap<String, String>);

impl Query {
    pub(crate) fn of(request: &Request) -> Query {
        let pairs = request
            .uri()
            .query()
            .unwrap_or_default()
            .split('&')
            .filter_map(|pair| pair.split_once('='));
        Query(
            pairs
                .map(|(name, value)| (name.to_owned(), decode(&value.replace('+', " "))))
                .collect(),
        )
    }

    /// The value, or an empty text.
    pub(crate) fn get(&self, name: &str) -> &str {
        self.0.get(name).map_or("", String::as_str)
    }

    pub(crate) fn is_set(&self, name: &str) -> bool {
        matches!(self.get(name), "1" | "true" | "True")
    }

    /// Whether a container or a network passes the filters of a list. `others`: more filters, each with a value that passes.
    pub(crate) fn selects(
        &self,
        id: &str,
        name: &str,
        labels: &Value,
        others: &[(&str, &str)],
    ) -> bool {
        let has_label = |label: &str| match label.split_once('=') {
            Some((key, value)) => labels[key] == value,
            None => labels[label].is_string(),
        };
        let has_name = |pattern: &str| {
            kraft_admin::pattern::Pattern::new(&format!(".*{pattern}.*"))
                .is_ok_and(|it| it.matches(name) || it.matches(&format!("/{name}")))
        };
        entries(&serde_json::from_str(self.get("filters")).unwrap_or_default()).all(
            |(filter, values)| {
                // A list, or a map to `true`.
                let mut values = texts(values).into_iter().chain(entries(values).map(|it| it.0));
                match filter {
                    "label" => values.all(has_label),
                    "id" => values.any(|it| id.starts_with(it)),
                    "name" => values.any(has_name),
                    _ => values.any(|it| others.contains(&(filter, it))),
                }
            },
        )
    }
}

pub(crate) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// A list of texts, or a single one.
pub(crate) fn texts(value: &Value) -> Vec<&str> {
    value.as_array().into_iter().flatten().chain([value]).filter_map(Value::as_str).collect()
}

pub(crate) fn entries(value: &Value) -> impl Iterator<Item = (&str, &Value)> {
    value.as_object().into_iter().flatten().map(|(key, value)| (key.as_str(), value))
}
