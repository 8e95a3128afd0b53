//! The list of groups, with their lags.

use std::time::Instant;

use futures_util::StreamExt;
use kraft_admin::requests::groups::{self, Group};
use kraft_client::Client;
use kraft_output::Failure;
use serde::Serialize;

use super::limits::{LAGS, LAGS_AT_ONCE};

#[derive(Serialize)]
pub(crate) struct Listed {
    #[serde(flatten)]
    group: Group,
    /// `None` without offsets, without the permission, or if there was no time to ask.
    lag: Option<i64>,
}

pub(crate) async fn list(client: &Client) -> Result<Vec<Listed>, Failure> {
    let (all, deadline) = (groups::list(client).await?, Instant::now() + LAGS);
    let listed = async |group: Group| {
        let asked = async {
            (Instant::now() < deadline).then_some(groups::lag(client, &group))?.await.ok()?
        };
        let lag = tokio::time::timeout_at(deadline.into(), asked).await.ok().flatten();
        Listed { group, lag }
    };
    Ok(futures_util::stream::iter(all).map(&listed).buffered(LAGS_AT_ONCE).collect().await)
}
