//! Deletes a subject, or one of its versions. A deletion is soft unless it has `permanent=true`, which
//! is allowed only after a soft one. The model decides that.

use kraft_base::registry::ApiResponse;
use kraft_model::schemas::{Change, Outcome, split_context};
use serde_json::{Value as Json, json};

use super::endpoint::WhichVersion;
use super::error::Error;
use super::versions::{self, Visible};
use super::{Plan, Request, code, plan_change};

/// The response lists the numbers of the deleted versions.
pub(super) fn delete_subject(request: Request<'_>, subject: &str) -> Result<Plan, Error> {
    let is_permanent = request.call.flag("permanent");
    let change = Change::DeleteSubject { subject: subject.to_owned(), is_permanent };
    plan_change(request.registry, change, |outcome| match outcome {
        Outcome::Deleted(numbers) => json!(numbers),
        _ => Json::Null,
    })
}

/// The response is the number of the deleted version.
pub(super) fn delete_version(
    Request { registry, call, .. }: Request<'_>,
    subject: &str,
    which: WhichVersion,
) -> Result<Plan, Error> {
    let is_permanent = call.flag("permanent");
    let number = match which {
        WhichVersion::Number(number) => number,
        WhichVersion::Latest => {
            let visible = if is_permanent { Visible::All } else { Visible::Live };
            versions::find(registry, subject, which, visible)?.number
        }
    };
    let change = Change::DeleteVersion { place: (subject.to_owned(), number), is_permanent };
    plan_change(registry, change, move |_| json!(number))
}

/// A context is listed only while it has subjects, so an empty one needs no record. Its ids stay used (R2).
pub(super) fn delete_context(request: Request<'_>, context: &str) -> Result<Plan, Error> {
    match request.registry.subjects().find(|subject| split_context(subject).0 == context) {
        Some(subject) => {
            let message = format!(
                "The context '{context}' is not empty: first delete its subjects permanently, such as '{subject}'"
            );
            Err(Error::new(code::CONTEXT_NOT_EMPTY, message))
        }
        None => Ok(Plan::Current(ApiResponse { status: 204, body: Default::default() })),
    }
}
