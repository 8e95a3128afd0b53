//! The value by which a broker finds out whether the registry has changed.

use bytes::Bytes;
use kraft_base::registry::ApiResponse;
use kraft_model::{LeaderEpoch, Offset};

/// Two revisions of one topic are equal only if no record lies between them.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Revision(Bytes);

impl Revision {
    /// The epoch counts, because an unclean election can put other records at the same offsets.
    pub(crate) fn response(LeaderEpoch(epoch): LeaderEpoch, Offset(end): Offset) -> ApiResponse {
        ApiResponse { status: 200, body: format!("{epoch} {end}").into() }
    }

    pub(crate) fn of(response: ApiResponse) -> Option<Revision> {
        (response.status == 200).then_some(Revision(response.body))
    }
}
