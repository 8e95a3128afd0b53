//! Takes the target of a request apart, into its context, its endpoint and its query.

use kraft_base::http::percent::decode;
use kraft_base::registry::ApiRequest;
use kraft_model::schemas::{DEFAULT_CONTEXT, in_context};
use serde_json::Value as Json;

use super::endpoint::{Endpoint, context_named};
use super::error::Error;

/// A request without its body.
pub struct Call {
    pub endpoint: Endpoint,
    /// Any path may begin with `/contexts/NAME`, which puts its subjects into that context.
    pub(super) context: Option<String>,
    query: Vec<Parameter>,
}

struct Parameter {
    name: String,
    value: String,
}

impl Call {
    /// # Errors
    /// There is no such route, or a part of the path is invalid.
    pub fn of(ApiRequest { method, target, .. }: &ApiRequest) -> Result<Call, Error> {
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        // The path is split before it is decoded, because a subject can have `%2F`.
        let decoded = Vec::from_iter(path.split('/').filter(|part| !part.is_empty()).map(decode));
        let segments = Vec::from_iter(decoded.iter().map(String::as_str));
        let (context, path) = match &segments[..] {
            ["contexts", name, rest @ ..] if !rest.is_empty() => (Some(context_named(name)), rest),
            whole => (None, whole),
        };
        let endpoint = Endpoint::of(method, path, context.as_deref().unwrap_or(DEFAULT_CONTEXT))?;
        Ok(Call { endpoint, context, query: parse_query(query) })
    }

    /// Whether its response may need a parsed schema, and so a worker.
    pub(crate) fn parses(&self) -> bool {
        match self.endpoint {
            Endpoint::Register { .. }
            | Endpoint::LookUp { .. }
            | Endpoint::CheckCompatibility { .. } => true,
            Endpoint::SchemaById { .. } | Endpoint::SubjectVersion { .. } => {
                matches!(self.parameter("format"), Some("serialized" | "resolved"))
            }
            _ => false,
        }
    }

    /// Whether it asks for one schema by its id, as it is stored.
    pub(crate) fn is_plain_fetch_by_id(&self) -> bool {
        matches!(self.endpoint, Endpoint::SchemaById { .. }) && self.parameter("format").is_none()
    }

    /// The decoded value of the query's first parameter with this name.
    pub fn parameter(&self, name: &str) -> Option<&str> {
        let parameter = self.query.iter().find(|parameter| parameter.name == name)?;
        Some(&parameter.value)
    }

    /// Whether the query has `NAME=true`.
    pub(super) fn flag(&self, name: &str) -> bool {
        self.parameter(name).is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }

    /// Reads a parameter that names a subject, or the beginning of one, within the path's context.
    pub(super) fn subject_parameter(&self, name: &str) -> String {
        let context = self.context.as_deref().unwrap_or(DEFAULT_CONTEXT);
        in_context(context, self.parameter(name).unwrap_or_default())
    }

    /// Makes a list of the items that `offset` and `limit` choose.
    pub(super) fn page<T: Into<Json>>(&self, items: impl IntoIterator<Item = T>) -> Json {
        let offset = self.positive_number("offset").unwrap_or(0);
        let limit = self.positive_number("limit").unwrap_or(usize::MAX);
        items.into_iter().skip(offset).take(limit).collect()
    }

    /// Clients send 0 or -1 for "no limit".
    fn positive_number(&self, name: &str) -> Option<usize> {
        self.parameter(name)?.parse().ok().filter(|number| *number > 0)
    }
}

fn parse_query(query: &str) -> Vec<Parameter> {
    let pairs = form_urlencoded::parse(query.as_bytes()).into_owned();
    pairs.map(|(name, value)| Parameter { name, value }).collect()
}
