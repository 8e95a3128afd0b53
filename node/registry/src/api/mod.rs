//! The REST API as a function: from the registry's state and a request to a [`Plan`]. It neither waits
//! for a broker nor changes anything, so tests need no cluster. docs/schema-registry.md lists the routes.
//!
//! ```text
//!   request ──▶ Call (its Endpoint, its query) ──▶ dispatch ─┬─ reads          subjects, versions, schemas
//!                                                            ├─ registration   register, look up, check
//!                                                            ├─ deletion       subjects, versions
//!                                                            └─ settings       /config, /mode
//! ```
//!
//! Read `endpoint` first. A registration reads its `body` as a `proposal`, completes its `metadata`, and
//! is compared with the subject's `versions`. The [`Parser`] has schemas parsed by workers, together
//! with their `imports`. Every failure is an [`Error`] with one of Confluent's codes.
//!
//! A *subject* is a name under which schemas have versions. A *context* is a namespace of subjects with
//! ids of its own. A *scope* is what settings apply to: a subject, or a whole context.

mod body;
mod call;
pub(crate) mod code;
mod deletion;
mod endpoint;
mod error;
mod imports;
mod metadata;
mod parser;
mod proposal;
mod reads;
mod registration;
mod settings;
#[cfg(test)]
mod tests;
mod versions;

use kraft_base::registry::{ApiRequest, ApiResponse};
use kraft_model::Shipped;
use kraft_model::schemas::{Change, Outcome, Registry};
use serde_json::{Value as Json, json};

pub use call::Call;
pub use endpoint::Endpoint;
pub use error::Error;
pub use parser::Parser;

/// What the leader must do to answer a request.
pub enum Plan {
    /// No later change makes this response wrong for its client, so even a deposed leader may give it.
    Lasting(ApiResponse),
    /// This response is right only if the state was current, so the leader must first confirm that it
    /// still leads (R6).
    Current(ApiResponse),
    /// The leader must commit this change. The function then makes the body of the response.
    Change(Change, Box<dyn FnOnce(Outcome) -> Json + Send>),
}

impl Plan {
    fn current(json: Json) -> Plan {
        Plan::Current(ok(&json))
    }
}

/// All that a handler works with.
#[derive(Clone, Copy)]
struct Request<'a> {
    registry: &'a Registry,
    call: &'a Call,
    body: &'a [u8],
    parser: &'a Parser,
}

/// A response with the status 200.
pub fn ok(json: &Json) -> ApiResponse {
    ApiResponse { status: 200, body: json.to_string().into() }
}

/// Responds to a request that needs no state, and so no leader. Returns `None` for all others.
pub(crate) fn constant(endpoint: &Endpoint, cluster: &str) -> Option<ApiResponse> {
    let body = match endpoint {
        Endpoint::Root => json!({}),
        Endpoint::SchemaTypes => json!(["JSON", "PROTOBUF", "AVRO"]),
        Endpoint::ClusterId => json!({"id": "", "scope": {
            "path": [], "clusters": {"kafka-cluster": cluster, "schema-registry-cluster": "schema-registry"},
        }}),
        Endpoint::ServerVersion => {
            json!({"version": env!("CARGO_PKG_VERSION"), "commitId": "kraft"})
        }
        _ => return None,
    };
    Some(ok(&body))
}

/// Plans a request. This blocks while a worker parses or compares schemas.
pub fn plan(registry: &Registry, request: &ApiRequest, parser: &Parser) -> Plan {
    let plan = Call::of(request)
        .and_then(|call| dispatch(Request { registry, call: &call, body: &request.body, parser }));
    // An error such as "not found" may come from an old state too.
    plan.unwrap_or_else(|error| Plan::Current(error.into()))
}

fn dispatch(request: Request<'_>) -> Result<Plan, Error> {
    match &request.call.endpoint {
        Endpoint::ListContexts => Ok(reads::list_contexts(request)),
        Endpoint::ListSchemas => Ok(reads::list_schemas(request)),
        Endpoint::ListSubjects => Ok(reads::list_subjects(request)),
        Endpoint::ListVersions { subject } => reads::list_versions(request, subject),
        Endpoint::SchemaById { id, part } => reads::schema_by_id(request, *id, *part),
        Endpoint::SubjectVersion { subject, version, part } => {
            reads::subject_version(request, subject, *version, *part)
        }
        Endpoint::Register { subject } => registration::register(request, subject),
        Endpoint::LookUp { subject } => registration::look_up(request, subject),
        Endpoint::CheckCompatibility { subject, against } => {
            registration::check_compatibility(request, subject, *against)
        }
        Endpoint::DeleteContext { context } => deletion::delete_context(request, context),
        Endpoint::DeleteSubject { subject } => deletion::delete_subject(request, subject),
        Endpoint::DeleteVersion { subject, version } => {
            deletion::delete_version(request, subject, *version)
        }
        Endpoint::Config { scope, verb } => settings::config(request, scope, *verb),
        Endpoint::Mode { scope, verb } => settings::mode(request, scope, *verb),
        // The router answers these by `constant`.
        Endpoint::Root | Endpoint::SchemaTypes | Endpoint::ClusterId | Endpoint::ServerVersion => {
            Err(Error::no_route())
        }
    }
}

/// Tries a change on the state as it is. One that is refused, or needs no records, is answered like a
/// read, without the leader's lock.
fn plan_change(
    registry: &Registry,
    change: Change,
    respond: impl FnOnce(Outcome) -> Json + Send + 'static,
) -> Result<Plan, Error> {
    match registry.decide(&change, Shipped) {
        Ok(decision) if decision.records.is_empty() => Ok(Plan::current(respond(decision.outcome))),
        Ok(_) => Ok(Plan::Change(change, Box::new(respond))),
        Err(refusal) => Err(Error::refused(&change, refusal)),
    }
}
