//! The form in which other crates see an [`Endpoint`]. Released programs match on it, so its variants
//! cannot get named fields. The handlers of this crate use the endpoint itself.

use kraft_schemas::wire::SchemaId;

use super::endpoint::{Against, Endpoint, Part, Verb, WhichVersion};

/// What a request asks for. Each `String` is a subject or a scope, with its context. Each `Option<i32>`
/// is the number of a version, or `None` for the latest.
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
    /// It checks compatibility with the given version, or else with those that the level chooses.
    Check(String, Option<Option<i32>>),
    DeleteSubject(String),
    DeleteVersion(String, Option<i32>),
    Config(String, Verb),
    Mode(String, Verb),
    DeleteContext(String),
}

impl Route {
    /// Whether the request may change the registry, and so needs the permission to write.
    pub fn is_change(&self) -> bool {
        match self {
            Route::Register(_)
            | Route::DeleteSubject(_)
            | Route::DeleteVersion(..)
            | Route::DeleteContext(_) => true,
            Route::Config(_, verb) | Route::Mode(_, verb) => *verb != Verb::Get,
            _ => false,
        }
    }

    pub(super) fn of(endpoint: Endpoint) -> Route {
        match endpoint {
            Endpoint::Root => Route::Root,
            Endpoint::SchemaTypes => Route::Types,
            Endpoint::ClusterId => Route::ClusterId,
            Endpoint::ServerVersion => Route::ServerVersion,
            Endpoint::ListContexts => Route::Contexts,
            Endpoint::ListSchemas => Route::Schemas,
            Endpoint::ListSubjects => Route::Subjects,
            Endpoint::ListVersions { subject } => Route::Versions(subject),
            Endpoint::SchemaById { id, part } => Route::Schema(id, part),
            Endpoint::SubjectVersion { subject, version, part } => {
                Route::Version(subject, number_of(version), part)
            }
            Endpoint::Register { subject } => Route::Register(subject),
            Endpoint::LookUp { subject } => Route::LookUp(subject),
            Endpoint::CheckCompatibility { subject, against } => match against {
                Against::VersionsOfLevel => Route::Check(subject, None),
                Against::Version(version) => Route::Check(subject, Some(number_of(version))),
            },
            Endpoint::DeleteContext { context } => Route::DeleteContext(context),
            Endpoint::DeleteSubject { subject } => Route::DeleteSubject(subject),
            Endpoint::DeleteVersion { subject, version } => {
                Route::DeleteVersion(subject, number_of(version))
            }
            Endpoint::Config { scope, verb } => Route::Config(scope, verb),
            Endpoint::Mode { scope, verb } => Route::Mode(scope, verb),
        }
    }
}

fn number_of(version: WhichVersion) -> Option<i32> {
    match version {
        WhichVersion::Latest => None,
        WhichVersion::Number(number) => Some(number),
    }
}
