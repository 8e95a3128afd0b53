//! The subjects of the schema registry.

use std::time::Instant;

use futures_util::StreamExt;
use kraft_admin::registry::Registry;
use kraft_output::Failure;
use serde::Serialize;

use super::limits::{LAGS, LAGS_AT_ONCE};

#[derive(Serialize)]
pub(crate) struct Subject {
    /// That of its latest version.
    format: &'static str,
    level: &'static str,
    versions: Vec<i32>,
}

#[derive(Serialize)]
pub(crate) struct Listed {
    subject: String,
    /// `None` if there was no time to ask.
    #[serde(flatten)]
    details: Option<Subject>,
}

pub(crate) async fn describe(registry: &Registry, name: &str) -> Result<Subject, Failure> {
    Ok(Subject {
        format: registry.entry(name, None).await?.schema_type.name(),
        level: registry.compatibility(name).await?.level.name(),
        versions: registry.versions(name).await?,
    })
}

pub(crate) async fn list(registry: &Registry) -> Result<Vec<Listed>, Failure> {
    let (all, deadline) = (registry.subjects().await?, Instant::now() + LAGS);
    let listed = async |subject: String| {
        let asked = async {
            (Instant::now() < deadline).then_some(describe(registry, &subject))?.await.ok()
        };
        let details = tokio::time::timeout_at(deadline.into(), asked).await.ok().flatten();
        Listed { subject, details }
    };
    Ok(futures_util::stream::iter(all).map(&listed).buffered(LAGS_AT_ONCE).collect().await)
}
