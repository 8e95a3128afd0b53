//! The errors of the REST API, and the one for each failure of a worker, the cluster or a change.
//!
//! They have Confluent's codes. Some messages also begin as Confluent's do, because the tests of clients
//! match these beginnings.

use std::fmt::{self, Display};

use kraft_base::registry::{ApiResponse, REGISTRY_ERRORS};
use kraft_isolation::Error as WorkError;
use kraft_model::ErrorCode;
use kraft_model::schemas::{Change, Mode, Place, Refusal, SCHEMAS_TOPIC};
use serde_json::json;

use super::code;
use crate::json::mode_name;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Error {
    /// Its first three digits are the status.
    pub code: u32,
    pub message: String,
}

/// The body has just these two members. A third would break Java's client.
impl From<Error> for ApiResponse {
    fn from(Error { code, message }: Error) -> ApiResponse {
        let body = json!({"error_code": code, "message": message});
        ApiResponse { status: status_of(code), body: body.to_string().into() }
    }
}

fn status_of(code: u32) -> u16 {
    let status = if code > 999 { code / 100 } else { code };
    status as u16
}

/// A worker's failure becomes a response, so no broker repeats the request at another leader.
impl From<WorkError> for Error {
    fn from(error: WorkError) -> Error {
        match error {
            WorkError::Invalid(why) => Error::invalid_schema(why),
            WorkError::Aborted(why) => {
                tracing::warn!("the schema registry refuses a schema: {why}");
                Error::invalid_schema(why)
            }
            WorkError::Unavailable(_) => {
                tracing::warn!("the schema registry cannot answer: {error}");
                Error::new(
                    code::INTERNAL_SERVER_ERROR,
                    format!("The schema is not at fault, so try again: {error}"),
                )
            }
        }
    }
}

impl Error {
    pub fn new(code: u32, message: impl Into<String>) -> Error {
        Error { code, message: message.into() }
    }

    /// Whether the server is at fault, so that the same request may succeed later.
    pub(crate) fn is_of_server(&self) -> bool {
        status_of(self.code) >= 500
    }

    pub(super) fn no_route() -> Error {
        Error::new(code::NOT_FOUND, "HTTP 404 Not Found")
    }

    pub(super) fn no_subject(subject: &str) -> Error {
        Error::new(code::SUBJECT_NOT_FOUND, format!("Subject '{subject}' not found."))
    }

    /// The number of the latest version is -1, as in a request.
    pub(super) fn no_version(number: i32) -> Error {
        Error::new(code::VERSION_NOT_FOUND, format!("Version {number} not found."))
    }

    pub(super) fn no_schema(id: impl Display) -> Error {
        Error::new(code::SCHEMA_NOT_FOUND, format!("Schema {id} not found"))
    }

    pub(super) fn invalid_schema(why: impl Display) -> Error {
        Error::new(code::INVALID_SCHEMA, format!("Invalid schema: {why}"))
    }

    pub(super) fn dangling_reference((subject, version): &Place) -> Error {
        Error::invalid_schema(format!(
            "it refers to version {version} of the subject '{subject}', which does not exist or is deleted; register that first"
        ))
    }

    /// The error for a request that no leader has answered. Clients try again, unless it is too large.
    pub(crate) fn unavailable(cause: ErrorCode) -> Error {
        match cause {
            ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge => Error::new(
                code::SCHEMA_TOO_LARGE,
                format!(
                    "The schema is too large for max.message.bytes of the topic {SCHEMAS_TOPIC}"
                ),
            ),
            ErrorCode::RequestTimedOut => Error::new(
                code::OPERATION_TIMEOUT,
                format!(
                    "The leader of {SCHEMAS_TOPIC} has not answered in time; a change may still take effect"
                ),
            ),
            ErrorCode::LeaderNotAvailable | ErrorCode::NotLeaderOrFollower => Error::new(
                code::UNKNOWN_LEADER,
                format!("No leader of {SCHEMAS_TOPIC} can be reached; see 'kraft health'"),
            ),
            _ => Error::new(
                code::STORE_ERROR,
                format!("The topic {SCHEMAS_TOPIC} cannot be used: {cause}; see 'kraft health'"),
            ),
        }
    }

    /// The error that `kraft answer` has ordered by the name of one of Kafka's.
    pub fn injected(ordered: ErrorCode) -> Error {
        let code = match REGISTRY_ERRORS.iter().find(|(of_kafka, _)| *of_kafka == ordered) {
            Some((_, of_registry)) => *of_registry,
            None => code::STORE_ERROR,
        };
        Error::new(code, "This error was ordered with 'kraft answer'")
    }

    /// The error for a change that the model has refused.
    pub(crate) fn refused(change: &Change, refusal: Refusal) -> Error {
        let target = Target::of(change);
        let not_permitted = |message: String| Error::new(code::OPERATION_NOT_PERMITTED, message);
        match refusal {
            Refusal::NoSubject => Error::no_subject(target.scope),
            Refusal::NoVersion => Error::no_version(target.version.unwrap_or(-1)),
            Refusal::Dangling(place) => Error::dangling_reference(&place),
            Refusal::NotNext(next) => Error::invalid_schema(format!(
                "the next version is {next}; another one needs the mode IMPORT"
            )),
            Refusal::Stale | Refusal::NotLeader => {
                Error::unavailable(ErrorCode::NotLeaderOrFollower)
            }
            Refusal::Deleted => target.already_soft_deleted(),
            Refusal::NotDeleted => target.not_soft_deleted(),
            Refusal::Referenced((subject, version)) => {
                let message = format!(
                    "{target} cannot be deleted: version {version} of '{subject}' has a reference to it"
                );
                Error::new(code::REFERENCE_EXISTS, message)
            }
            Refusal::Mode(Mode::ReadWrite) => not_permitted(format!(
                "{target} is not in import mode, so a registration cannot have an id"
            )),
            Refusal::Mode(Mode::Import) => {
                not_permitted(format!("{target} is in import mode, so a registration needs an id"))
            }
            Refusal::Mode(read_only) => not_permitted(format!(
                "{target} is in read-only mode ({}); PUT /mode changes that",
                mode_name(read_only)
            )),
            Refusal::NotEmpty => not_permitted(
                "Cannot import since found existing subjects; delete them, or set force=true"
                    .into(),
            ),
            Refusal::IdTaken(id) => not_permitted(format!(
                "Overwrite new schema with id {id} is not permitted: another schema has it"
            )),
            Refusal::VersionTaken(number) => {
                not_permitted(format!("{target} has another schema as version {number}"))
            }
            Refusal::Exhausted => {
                not_permitted(format!("{target} has no id or version left below 2^31"))
            }
        }
    }
}

/// What a change is about: a subject or a context, and perhaps one version.
struct Target<'a> {
    scope: &'a str,
    version: Option<i32>,
}

impl<'a> Target<'a> {
    fn of(change: &'a Change) -> Target<'a> {
        match change {
            Change::Register(registration) => {
                Target { scope: &registration.subject, version: None }
            }
            Change::DeleteVersion { place: (subject, number), .. } => {
                Target { scope: subject, version: Some(*number) }
            }
            Change::DeleteSubject { subject: scope, .. }
            | Change::Configure { scope, .. }
            | Change::SetMode { scope, .. } => Target { scope, version: None },
        }
    }

    fn already_soft_deleted(&self) -> Error {
        let code = match self.version {
            Some(_) => code::VERSION_SOFT_DELETED,
            None => code::SUBJECT_SOFT_DELETED,
        };
        Error::new(
            code,
            format!("{self} was soft deleted. Set permanent=true to delete permanently"),
        )
    }

    fn not_soft_deleted(&self) -> Error {
        let code = match self.version {
            Some(_) => code::VERSION_NOT_SOFT_DELETED,
            None => code::SUBJECT_NOT_SOFT_DELETED,
        };
        Error::new(code, format!("{self} was not deleted first before being permanently deleted"))
    }
}

impl Display for Target<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.version {
            Some(version) => write!(f, "Subject '{}' Version {version}", self.scope),
            None => write!(f, "Subject '{}'", self.scope),
        }
    }
}
