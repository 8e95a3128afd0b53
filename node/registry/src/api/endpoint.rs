//! The endpoints of the REST API, and the method and the path of each.

use kraft_model::schemas::{GLOBAL_SCOPE, in_context, split_context};
use kraft_schemas::wire::SchemaId;

use super::code;
use super::error::Error;
use crate::guid::parse_guid;

/// What a request asks for. Subjects and scopes are in their stored form, with their context.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Endpoint {
    Root,
    SchemaTypes,
    ClusterId,
    ServerVersion,
    ListContexts,
    ListSchemas,
    ListSubjects,
    ListVersions {
        subject: String,
    },
    SchemaById {
        id: SchemaId,
        part: Part,
    },
    SubjectVersion {
        subject: String,
        version: WhichVersion,
        part: Part,
    },
    Register {
        subject: String,
    },
    /// It finds the version of a subject that has the schema in the body.
    LookUp {
        subject: String,
    },
    CheckCompatibility {
        subject: String,
        against: Against,
    },
    DeleteContext {
        context: String,
    },
    DeleteSubject {
        subject: String,
    },
    DeleteVersion {
        subject: String,
        version: WhichVersion,
    },
    Config {
        scope: String,
        verb: Verb,
    },
    Mode {
        scope: String,
        verb: Verb,
    },
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum WhichVersion {
    Latest,
    Number(i32),
}

impl WhichVersion {
    /// The error for a subject that lacks this version.
    pub(super) fn not_found(self) -> Error {
        match self {
            WhichVersion::Number(number) => Error::no_version(number),
            WhichVersion::Latest => Error::no_version(-1),
        }
    }
}

/// The versions that a check of compatibility compares a schema with.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Against {
    /// The subject's compatibility level chooses them, as it does for a registration.
    VersionsOfLevel,
    Version(WhichVersion),
}

/// What a request wants to know about a schema or a version.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Part {
    Whole,
    /// It wants only the schema's text, without JSON around it.
    Text,
    /// It wants the subjects that have the schema.
    Subjects,
    /// It wants each subject and version that has the schema.
    Versions,
    /// It wants the schema's id in each context.
    Ids,
    /// It wants the ids of the schemas that refer to the version.
    Referrers,
}

/// What a request does with the settings or the mode of a scope.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verb {
    Get,
    Put,
    Delete,
}

impl Endpoint {
    /// Whether the request may change the registry, and so needs the permission to write.
    pub(crate) fn is_change(&self) -> bool {
        match self {
            Endpoint::Register { .. }
            | Endpoint::DeleteSubject { .. }
            | Endpoint::DeleteVersion { .. }
            | Endpoint::DeleteContext { .. } => true,
            Endpoint::Config { verb, .. } | Endpoint::Mode { verb, .. } => *verb != Verb::Get,
            _ => false,
        }
    }

    /// Finds the endpoint for the segments of a path. Subjects without a context are in `context`.
    pub(super) fn of(method: &str, path: &[&str], context: &str) -> Result<Endpoint, Error> {
        if let Some(endpoint) = find(method, path, context)? {
            return Ok(endpoint);
        }
        for other_method in ["GET", "POST", "PUT", "DELETE"] {
            // An error says that the path exists too, with an invalid subject or version.
            if let Ok(Some(_)) | Err(_) = find(other_method, path, context) {
                return Err(Error::new(code::METHOD_NOT_ALLOWED, "HTTP 405 Method Not Allowed"));
            }
        }
        Err(Error::no_route())
    }
}

/// Returns `None` if no endpoint has this method and path, and an error if a segment is invalid.
fn find(method: &str, path: &[&str], context: &str) -> Result<Option<Endpoint>, Error> {
    let subject = |name| parse_subject(name, context);
    let endpoint = match (method, path) {
        ("GET" | "HEAD" | "POST", []) => Endpoint::Root,
        ("GET", ["schemas", "types"]) => Endpoint::SchemaTypes,
        ("GET", ["v1", "metadata", "id"]) => Endpoint::ClusterId,
        ("GET", ["v1", "metadata", "version"]) => Endpoint::ServerVersion,
        ("GET", ["contexts"]) => Endpoint::ListContexts,
        ("DELETE", ["contexts", name]) => Endpoint::DeleteContext { context: context_named(name) },
        ("GET", ["schemas"]) => Endpoint::ListSchemas,
        ("GET", ["schemas", kind @ ("ids" | "guids"), id, rest @ ..]) => {
            let Some(part) = Part::of_schema(rest) else { return Ok(None) };
            Endpoint::SchemaById { id: parse_schema_id(kind, id)?, part }
        }
        ("GET", ["subjects"]) => Endpoint::ListSubjects,
        ("POST", ["subjects", name]) => Endpoint::LookUp { subject: subject(name)? },
        ("DELETE", ["subjects", name]) => Endpoint::DeleteSubject { subject: subject(name)? },
        ("GET", ["subjects", name, "versions"]) => {
            Endpoint::ListVersions { subject: subject(name)? }
        }
        ("POST", ["subjects", name, "versions"]) => Endpoint::Register { subject: subject(name)? },
        ("DELETE", ["subjects", name, "versions", version]) => {
            Endpoint::DeleteVersion { subject: subject(name)?, version: parse_version(version)? }
        }
        ("GET", ["subjects", name, "versions", version, rest @ ..]) => {
            let Some(part) = Part::of_version(rest) else { return Ok(None) };
            let subject = subject(name)?;
            Endpoint::SubjectVersion { subject, version: parse_version(version)?, part }
        }
        ("POST", ["compatibility", "subjects", name, "versions"]) => {
            let subject = subject(name)?;
            Endpoint::CheckCompatibility { subject, against: Against::VersionsOfLevel }
        }
        ("POST", ["compatibility", "subjects", name, "versions", version]) => {
            let subject = subject(name)?;
            let against = Against::Version(parse_version(version)?);
            Endpoint::CheckCompatibility { subject, against }
        }
        (_, [kind @ ("config" | "mode"), rest @ ..]) if rest.len() <= 1 => {
            let Some(verb) = Verb::of(method) else { return Ok(None) };
            // Without a name the scope is the whole context.
            let scope = parse_scope(rest.first().unwrap_or(&""), context)?;
            match *kind {
                "config" => Endpoint::Config { scope, verb },
                _ => Endpoint::Mode { scope, verb },
            }
        }
        _ => return Ok(None),
    };
    Ok(Some(endpoint))
}

impl Part {
    fn of_schema(rest_of_path: &[&str]) -> Option<Part> {
        match rest_of_path {
            [] => Some(Part::Whole),
            ["schema"] => Some(Part::Text),
            ["subjects"] => Some(Part::Subjects),
            ["versions"] => Some(Part::Versions),
            ["ids"] => Some(Part::Ids),
            _ => None,
        }
    }

    fn of_version(rest_of_path: &[&str]) -> Option<Part> {
        match rest_of_path {
            [] => Some(Part::Whole),
            ["schema"] => Some(Part::Text),
            ["referencedby"] => Some(Part::Referrers),
            _ => None,
        }
    }
}

impl Verb {
    fn of(method: &str) -> Option<Verb> {
        match method {
            "GET" => Some(Verb::Get),
            "PUT" => Some(Verb::Put),
            "DELETE" => Some(Verb::Delete),
            _ => None,
        }
    }
}

/// `kind` is the segment before the id: `ids` or `guids`.
fn parse_schema_id(kind: &str, text: &str) -> Result<SchemaId, Error> {
    let id = match kind {
        "ids" => text.parse().ok().map(SchemaId::Number),
        _ => parse_guid(text).map(SchemaId::Guid),
    };
    id.ok_or_else(|| Error::no_schema(text))
}

/// A path may spell the context `.test` as `test`, `.test` or `:.test:`.
pub(super) fn context_named(name: &str) -> String {
    format!(".{}", name.trim_matches(':').trim_start_matches('.'))
}

fn parse_scope(name: &str, context: &str) -> Result<String, Error> {
    let scope = in_context(context, name);
    let (_, within_context) = split_context(&scope);
    let is_reserved = matches!(within_context, "__GLOBAL" | "__EMPTY");
    // Percent-decoding has replaced the bytes that are no UTF-8.
    let is_garbled = scope.contains(char::REPLACEMENT_CHARACTER);
    if is_reserved || is_garbled || scope.contains(char::is_control) {
        return Err(invalid_subject(name, "it is reserved, no UTF-8, or has a control character"));
    }
    Ok(scope)
}

fn parse_subject(name: &str, context: &str) -> Result<String, Error> {
    let subject = parse_scope(name, context)?;
    let (_, within_context) = split_context(&subject);
    if within_context.is_empty() || subject.starts_with(GLOBAL_SCOPE) {
        return Err(invalid_subject(name, "it names only a context"));
    }
    Ok(subject)
}

fn invalid_subject(name: &str, why: &str) -> Error {
    Error::new(code::INVALID_SUBJECT, format!("The specified subject {name:?} is not valid: {why}"))
}

fn parse_version(text: &str) -> Result<WhichVersion, Error> {
    match text.trim().parse() {
        Ok(number @ 1..) => Ok(WhichVersion::Number(number)),
        Ok(-1) => Ok(WhichVersion::Latest),
        _ if text.trim().eq_ignore_ascii_case("latest") => Ok(WhichVersion::Latest),
        _ => {
            let message = format!(
                "The specified version '{text}' is not a valid version id. Use 1 to 2147483647, or \"latest\""
            );
            Err(Error::new(code::INVALID_VERSION, message))
        }
    }
}
