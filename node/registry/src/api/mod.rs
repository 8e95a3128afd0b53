//! The REST API as a function of the registry's state. docs/schemas.md lists the routes.

mod error;
mod imports;
mod metadata;
mod parser;
mod proposal;
mod reads;
mod registration;
mod route;
mod settings;
#[cfg(test)]
mod tests;

use kraft_base::registry::{ApiRequest, ApiResponse};
use kraft_model::Shipped;
use kraft_model::schemas::{Change, Outcome, Registry};
use serde_json::{Value as Json, json};

pub use error::Error;
pub use parser::Parser;
pub use route::{Call, Route};

/// What a request needs after it was read.
pub enum Plan {
    /// Later changes do not make this response wrong for its client, so a deposed leader may give it.
    Lasting(ApiResponse),
    /// R6
    Current(ApiResponse),
    Change(Change, Box<dyn FnOnce(Outcome) -> Json + Send>),
}

type Answer<T = Json> = Result<T, Error>;

pub fn ok(json: &Json) -> ApiResponse {
    ApiResponse { status: 200, body: json.to_string().into() }
}

/// The response to a request that needs no state.
pub fn constant(route: &Route, cluster: &str) -> Option<ApiResponse> {
    Some(ok(&match route {
        Route::Root => json!({}),
        Route::Types => json!(["JSON", "PROTOBUF", "AVRO"]),
        Route::ClusterId => json!({"id": "", "scope": {
            "path": [], "clusters": {"kafka-cluster": cluster, "schema-registry-cluster": "schema-registry"},
        }}),
        Route::ServerVersion => json!({"version": env!("CARGO_PKG_VERSION"), "commitId": "kraft"}),
        _ => return None,
    }))
}

/// A default [`Parser`], with the schemas that it has parsed for [`plan`].
#[derive(Default)]
pub struct Forms(Parser);

pub fn plan(registry: &Registry, request: &ApiRequest, forms: &Forms) -> Plan {
    plan_with(registry, request, &forms.0)
}

pub fn plan_with(registry: &Registry, request: &ApiRequest, parser: &Parser) -> Plan {
    let plan = Call::of(request).and_then(|call| dispatch(registry, &call, &request.body, parser));
    plan.unwrap_or_else(|error| Plan::Current(error.into()))
}

fn dispatch(registry: &Registry, call: &Call, body: &[u8], parser: &Parser) -> Answer<Plan> {
    let current = |json: Json| Plan::Current(ok(&json));
    let is_permanent = call.flag("permanent");
    Ok(match &call.route {
        Route::Schema(id, part) => reads::by_id(registry, call, *id, *part, parser)?,
        Route::Schemas => current(reads::schemas(registry, call)),
        Route::Contexts => current(reads::contexts(registry, call)),
        Route::Subjects => current(reads::subjects(registry, call)),
        Route::Versions(subject) => current(reads::versions(registry, call, subject)?),
        Route::Version(subject, which, part) => {
            Plan::Current(reads::version(registry, call, subject, *which, *part, parser)?)
        }
        Route::Register(subject) => registration::register(registry, call, subject, body, parser)?,
        Route::LookUp(subject) => {
            current(registration::look_up(registry, call, subject, body, parser)?)
        }
        Route::Check(subject, which) => {
            current(registration::check(registry, call, subject, *which, body, parser)?)
        }
        Route::DeleteSubject(subject) => {
            let change = Change::DeleteSubject { subject: subject.clone(), is_permanent };
            changing(registry, change, |it| {
                if let Outcome::Deleted(all) = it { json!(all) } else { Json::Null }
            })?
        }
        Route::DeleteVersion(subject, which) => {
            let number = match which {
                Some(number) => *number,
                None => reads::find(registry, subject, None, is_permanent)?.0,
            };
            let change = Change::DeleteVersion { place: (subject.clone(), number), is_permanent };
            changing(registry, change, move |_| json!(number))?
        }
        Route::Config(scope, verb) => settings::config(registry, call, scope, *verb, body)?,
        Route::Mode(scope, verb) => settings::mode(registry, call, scope, *verb, body)?,
        Route::Root | Route::Types | Route::ClusterId | Route::ServerVersion => {
            return Err(Error::no_route());
        }
    })
}

/// A change that is refused, or needs no records, is answered like a read.
fn changing(
    registry: &Registry,
    change: Change,
    respond: impl FnOnce(Outcome) -> Json + Send + 'static,
) -> Answer<Plan> {
    match registry.decide(&change, Shipped) {
        Ok(it) if it.records.is_empty() => Ok(Plan::Current(ok(&respond(it.outcome)))),
        Ok(_) => Ok(Plan::Change(change, Box::new(respond))),
        Err(refusal) => Err(Error::refused(&change, refusal)),
    }
}
