//! Deletes a subject, or one of its versions. A deletion is soft unless it has `permanent=true`, which
//! is allowed only after a soft one. The model decides that.

use kraft_model::schemas::{Change, Outcome};
use serde_json::{Value as Json, json};

use super::endpoint::WhichVersion;
use super::error::Error;
use super::versions::{self, Visible};
use super::{Plan, Request, plan_change};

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
