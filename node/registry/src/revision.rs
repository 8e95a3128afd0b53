//! The question by which a broker finds out whether the registry has changed.
//!
//! It travels as a request of the REST API, so a leader of an earlier release answers 404. Clients
//! cannot send it, because the API has no such route.

use bytes::Bytes;
use kraft_base::registry::{ApiRequest, ApiResponse};
use kraft_model::{LeaderEpoch, Offset};

const METHOD: &str = "REVISION";

/// Two revisions of one topic are equal only if no record lies between them.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Revision(Bytes);

impl Revision {
    pub(crate) fn request() -> ApiRequest {
        ApiRequest { method: METHOD.to_owned(), target: "/".to_owned(), body: Bytes::new() }
    }

    pub(crate) fn is_asked_by(request: &ApiRequest) -> bool {
        request.method == METHOD
    }

    /// The epoch counts, because an unclean election can put other records at the same offsets.
    pub(crate) fn response(LeaderEpoch(epoch): LeaderEpoch, Offset(end): Offset) -> ApiResponse {
        ApiResponse { status: 200, body: format!("{epoch} {end}").into() }
    }

    pub(crate) fn of(response: ApiResponse) -> Option<Revision> {
        (response.status == 200).then_some(Revision(response.body))
    }
}
