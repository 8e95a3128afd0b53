//! Errors with Confluent's codes. Clients' tests match the beginnings of some messages.

use std::fmt::Display;

use kraft_base::registry::{ApiResponse, REGISTRY_ERRORS};
use kraft_isolation::Error as WorkError;
use kraft_model::ErrorCode;
use kraft_model::schemas::{Change, Mode, Refusal, SCHEMAS_TOPIC};
use serde_json::json;

use crate::codec::mode_name;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Error {
    /// Its first three digits are the status.
    pub code: u32,
    pub message: String,
}

/// A third member would break Java's client.
impl From<Error> for ApiResponse {
    fn from(Error { code, message }: Error) -> ApiResponse {
        let status = if code > 999 { code / 100 } else { code } as u16;
        ApiResponse {
            status,
            body: json!({"error_code": code, "message": message}).to_string().into(),
        }
    }
}

/// Each is a response, so no broker repeats the request at another leader.
impl From<WorkError> for Error {
    fn from(error: WorkError) -> Error {
        match error {
            WorkError::Invalid(why) => Error::invalid(why),
            WorkError::Aborted(why) => {
                tracing::warn!("the schema registry refuses a schema: {why}");
                Error::invalid(why)
            }
            WorkError::Unavailable(_) => {
                tracing::warn!("the schema registry cannot answer: {error}");
                Error::new(500, format!("The schema is not at fault, so try again: {error}"))
            }
        }
    }
}

impl Error {
    pub fn new(code: u32, message: impl Into<String>) -> Error {
        Error { code, message: message.into() }
    }

    /// Whether its status is 500 or above.
    pub(super) fn is_of_server(&self) -> bool {
        matches!(self.code, 500..600 | 50_000..)
    }

    pub(super) fn no_route() -> Error {
        Error::new(404, "HTTP 404 Not Found")
    }

    pub(super) fn no_subject(subject: &str) -> Error {
        Error::new(40401, format!("Subject '{subject}' not found."))
    }

    pub(super) fn no_version(version: Option<i32>) -> Error {
        Error::new(40402, format!("Version {} not found.", version.unwrap_or(-1)))
    }

    pub(super) fn invalid(why: impl Display) -> Error {
        Error::new(42201, format!("Invalid schema: {why}"))
    }

    pub(super) fn dangling((subject, version): &(String, i32)) -> Error {
        Error::invalid(format!(
            "it refers to version {version} of the subject '{subject}', which does not exist or is deleted; register that first"
        ))
    }

    /// The cluster cannot answer now. Clients try again.
    pub fn unavailable(code: ErrorCode) -> Error {
        match code {
            ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge => Error::new(
                42209,
                format!(
                    "The schema is too large for max.message.bytes of the topic {SCHEMAS_TOPIC}"
                ),
            ),
            ErrorCode::RequestTimedOut => Error::new(
                50002,
                format!(
                    "The leader of {SCHEMAS_TOPIC} has not answered in time; a change may still take effect"
                ),
            ),
            ErrorCode::LeaderNotAvailable | ErrorCode::NotLeaderOrFollower => Error::new(
                50004,
                format!("No leader of {SCHEMAS_TOPIC} can be reached; see 'kraft health'"),
            ),
            _ => Error::new(
                50001,
                format!("The topic {SCHEMAS_TOPIC} cannot be used: {code}; see 'kraft health'"),
            ),
        }
    }

    /// That of `kraft answer`.
    pub fn injected(error: ErrorCode) -> Error {
        let code = REGISTRY_ERRORS.iter().find(|it| it.0 == error).map_or(50001, |it| it.1);
        Error::new(code, "This error was ordered with 'kraft answer'")
    }

    pub fn refused(change: &Change, refusal: Refusal) -> Error {
        let (scope, version) = match change {
            Change::Register(it) => (&it.subject, None),
            Change::DeleteVersion { place, .. } => (&place.0, Some(place.1)),
            Change::DeleteSubject { subject: scope, .. }
            | Change::Configure { scope, .. }
            | Change::SetMode { scope, .. } => (scope, None),
        };
        let what = match version {
            Some(version) => format!("Subject '{scope}' Version {version}"),
            None => format!("Subject '{scope}'"),
        };
        let of_deletion = |of_subject: u32| of_subject + 2 * u32::from(version.is_some());
        let (code, message) = match refusal {
            Refusal::NoSubject => return Error::no_subject(scope),
            Refusal::NoVersion => return Error::no_version(version),
            Refusal::Dangling(place) => return Error::dangling(&place),
            Refusal::NotNext(next) => {
                return Error::invalid(format!(
                    "the next version is {next}; another one needs the mode IMPORT"
                ));
            }
            Refusal::Stale | Refusal::NotLeader => {
                return Error::unavailable(ErrorCode::NotLeaderOrFollower);
            }
            Refusal::Deleted => (
                of_deletion(40404),
                format!("{what} was soft deleted. Set permanent=true to delete permanently"),
            ),
            Refusal::NotDeleted => (
                of_deletion(40405),
                format!("{what} was not deleted first before being permanently deleted"),
            ),
            Refusal::Referenced((subject, version)) => (
                42206,
                format!(
                    "{what} cannot be deleted: version {version} of '{subject}' has a reference to it"
                ),
            ),
            Refusal::Mode(Mode::ReadWrite) => (
                42205,
                format!("{what} is not in import mode, so a registration cannot have an id"),
            ),
            Refusal::Mode(Mode::Import) => {
                (42205, format!("{what} is in import mode, so a registration needs an id"))
            }
            Refusal::Mode(mode) => (
                42205,
                format!(
                    "{what} is in read-only mode ({}); PUT /mode changes that",
                    mode_name(mode)
                ),
            ),
            Refusal::NotEmpty => (
                42205,
                "Cannot import since found existing subjects; delete them, or set force=true"
                    .to_owned(),
            ),
            Refusal::IdTaken(id) => (
                42205,
                format!(
                    "Overwrite new schema with id {id} is not permitted: another schema has it"
                ),
            ),
            Refusal::VersionTaken(number) => {
                (42205, format!("{what} has another schema as version {number}"))
            }
            Refusal::Exhausted => (42205, format!("{what} has no id or version left below 2^31")),
        };
        Error::new(code, message)
    }
}
