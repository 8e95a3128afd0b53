//! What a request's method, path and query ask for.

use kraft_base::http::percent::decode;
use kraft_base::registry::ApiRequest;
use kraft_model::schemas::{DEFAULT_CONTEXT, GLOBAL_SCOPE, in_context, split_context};
use kraft_schemas::wire::SchemaId;
use serde_json::Value as Json;

use super::error::Error;
use crate::identity::parse_guid;

/// Subjects and scopes have their context. A version of `None` is the latest.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Route {
    Root,
    Types,
    ClusterId,
    ServerVersion,
    Contexts,
    Schemas,
    Schema(SchemaId, Part),
    Subjects,
    Versions(String),
    Version(String, Option<i32>, Part),
    Register(String),
    LookUp(String),
    /// Against one version, or as a registration would.
    Check(String, Option<Option<i32>>),
    DeleteSubject(String),
    DeleteVersion(String, Option<i32>),
    Config(String, Verb),
    Mode(String, Verb),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Part {
    Whole,
    Text,
    Subjects,
    Versions,
    Ids,
    Referrers,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verb {
    Get,
    Put,
    Delete,
}

pub struct Call {
    pub route: Route,
    /// That of a path below `/contexts/NAME`.
    pub(super) context: Option<String>,
    query: Vec<(String, String)>,
}

impl Route {
    pub fn is_change(&self) -> bool {
        match self {
            Route::Config(_, verb) | Route::Mode(_, verb) => *verb != Verb::Get,
            _ => matches!(
                self,
                Route::Register(_) | Route::DeleteSubject(_) | Route::DeleteVersion(..)
            ),
        }
    }
}

impl Call {
    /// # Errors
    /// There is no such route, or a part of the path is invalid.
    pub fn of(ApiRequest { method, target, .. }: &ApiRequest) -> Result<Call, Error> {
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        // A subject can have `%2F`.
        let parts = Vec::from_iter(path.split('/').filter(|it| !it.is_empty()).map(decode));
        let parts = Vec::from_iter(parts.iter().map(String::as_str));
        let (context, parts) = match &parts[..] {
            ["contexts", name, rest @ ..] if !rest.is_empty() => {
                (Some(format!(".{}", name.trim_matches(':').trim_start_matches('.'))), rest)
            }
            all => (None, all),
        };
        let within = context.as_deref().unwrap_or(DEFAULT_CONTEXT);
        let is_known = || {
            ["GET", "POST", "PUT", "DELETE"]
                .iter()
                .any(|it| route(it, parts, within).transpose().is_some())
        };
        let route = route(method, parts, within)?.ok_or_else(|| match is_known() {
            true => Error::new(405, "HTTP 405 Method Not Allowed"),
            false => Error::no_route(),
        })?;
        let pairs = query.split('&').filter_map(|it| it.split_once('='));
        let query = pairs.map(|it| (it.0.to_owned(), decode(&it.1.replace('+', " ")))).collect();
        Ok(Call { route, context, query })
    }

    /// Whether its response may need a parsed schema.
    pub fn parses(&self) -> bool {
        match self.route {
            Route::Register(_) | Route::LookUp(_) | Route::Check(..) => true,
            Route::Schema(..) | Route::Version(..) => {
                matches!(self.parameter("format"), Some("serialized" | "resolved"))
            }
            _ => false,
        }
    }

    pub fn parameter(&self, name: &str) -> Option<&str> {
        self.query.iter().find(|it| it.0 == name).map(|it| &*it.1)
    }

    pub(super) fn flag(&self, name: &str) -> bool {
        self.parameter(name).is_some_and(|it| it.eq_ignore_ascii_case("true"))
    }

    /// A parameter that names a subject, or its beginning.
    pub(super) fn subject(&self, name: &str) -> String {
        in_context(
            self.context.as_deref().unwrap_or(DEFAULT_CONTEXT),
            self.parameter(name).unwrap_or_default(),
        )
    }

    /// The items that `offset` and `limit` choose.
    pub(super) fn page<T: Into<Json>>(&self, items: impl IntoIterator<Item = T>) -> Json {
        let number = |name| self.parameter(name)?.parse::<usize>().ok().filter(|it| *it > 0);
        items
            .into_iter()
            .skip(number("offset").unwrap_or(0))
            .take(number("limit").unwrap_or(usize::MAX))
            .collect()
    }
}

fn route(method: &str, parts: &[&str], context: &str) -> Result<Option<Route>, Error> {
    let subject = |name| subject(name, context);
    let verb = [("GET", Verb::Get), ("PUT", Verb::Put), ("DELETE", Verb::Delete)];
    Ok(Some(match (method, parts) {
        ("GET" | "HEAD" | "POST", []) => Route::Root,
        ("GET", ["schemas", "types"]) => Route::Types,
        ("GET", ["v1", "metadata", "id"]) => Route::ClusterId,
        ("GET", ["v1", "metadata", "version"]) => Route::ServerVersion,
        ("GET", ["contexts"]) => Route::Contexts,
        ("GET", ["schemas"]) => Route::Schemas,
        ("GET", ["schemas", kind @ ("ids" | "guids"), id, rest @ ..]) => {
            let part = match rest {
                [] => Part::Whole,
                ["schema"] => Part::Text,
                ["subjects"] => Part::Subjects,
                ["versions"] => Part::Versions,
                ["ids"] => Part::Ids,
                _ => return Ok(None),
            };
            let parsed = if *kind == "ids" {
                id.parse().ok().map(SchemaId::Number)
            } else {
                parse_guid(id).map(SchemaId::Guid)
            };
            Route::Schema(
                parsed.ok_or_else(|| Error::new(40403, format!("Schema {id} not found")))?,
                part,
            )
        }
        ("GET", ["subjects"]) => Route::Subjects,
        ("POST", ["subjects", name]) => Route::LookUp(subject(name)?),
        ("DELETE", ["subjects", name]) => Route::DeleteSubject(subject(name)?),
        ("GET", ["subjects", name, "versions"]) => Route::Versions(subject(name)?),
        ("POST", ["subjects", name, "versions"]) => Route::Register(subject(name)?),
        ("DELETE", ["subjects", name, "versions", which]) => {
            Route::DeleteVersion(subject(name)?, version(which)?)
        }
        ("GET", ["subjects", name, "versions", which, rest @ ..]) => {
            let part = match rest {
                [] => Part::Whole,
                ["schema"] => Part::Text,
                ["referencedby"] => Part::Referrers,
                _ => return Ok(None),
            };
            Route::Version(subject(name)?, version(which)?, part)
        }
        ("POST", ["compatibility", "subjects", name, "versions", which @ ..])
            if which.len() < 2 =>
        {
            Route::Check(subject(name)?, which.first().copied().map(version).transpose()?)
        }
        (_, [kind @ ("config" | "mode"), name @ ..]) if name.len() < 2 => {
            let Some((_, verb)) = verb.into_iter().find(|it| it.0 == method) else {
                return Ok(None);
            };
            let scope = scope(name.first().copied().unwrap_or_default(), context)?;
            if *kind == "config" { Route::Config(scope, verb) } else { Route::Mode(scope, verb) }
        }
        _ => return Ok(None),
    }))
}

fn scope(name: &str, context: &str) -> Result<String, Error> {
    let scope = in_context(context, name);
    match scope.contains(|it: char| it.is_control() || it == char::REPLACEMENT_CHARACTER)
        || ["__GLOBAL", "__EMPTY"].contains(&split_context(&scope).1)
    {
        true => Err(Error::new(
            42208,
            format!(
                "The specified subject {name:?} is not valid: it is reserved, no UTF-8, or has a control character"
            ),
        )),
        false => Ok(scope),
    }
}

fn subject(name: &str, context: &str) -> Result<String, Error> {
    let subject = scope(name, context)?;
    match split_context(&subject).1.is_empty() || subject.starts_with(GLOBAL_SCOPE) {
        true => Err(Error::new(
            42208,
            format!("The specified subject {name:?} is not valid: it names only a context"),
        )),
        false => Ok(subject),
    }
}

fn version(text: &str) -> Result<Option<i32>, Error> {
    match text.trim().parse() {
        Ok(number @ 1..) => Ok(Some(number)),
        Ok(-1) => Ok(None),
        _ if text.trim().eq_ignore_ascii_case("latest") => Ok(None),
        _ => Err(Error::new(
            42202,
            format!(
                "The specified version '{text}' is not a valid version id. Use 1 to 2147483647, or \"latest\""
            ),
        )),
    }
}
