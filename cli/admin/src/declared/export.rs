//! `kraft export`: what a cluster has, as a declaration.

use kraft_client::{Client, ClientError};
use kraft_output::{Context, Failure, Gap};

use super::boundary::{Boundary, Names};
use super::declaration::{Declaration, Part, is_internal, is_throttle};
use super::observe::{FACTOR, acls, quotas, topics};
use crate::hidden::gap_of_hidden;
use crate::pattern::ANY_TOPIC;
use crate::system::{System, Vendor};

pub struct Exported {
    pub declaration: Declaration,
    pub gaps: Vec<Gap>,
}

/// All that the client may see of these parts. `expression` is a regular one that chooses topics.
pub async fn export(
    client: &Client,
    parts: &[Part],
    expression: Option<&str>,
) -> Result<Exported, Failure> {
    let mut chosen = Names::default();
    if let Some(expression) = expression {
        let added = chosen.add(&format!("/{expression}/"));
        added.map_err(|why| Failure::usage("cannot use --topics").because(why))?;
    }
    let (mut declaration, mut gaps) = (Declaration::default(), Vec::new());
    if parts.contains(&Part::Topics) {
        let is_exported =
            |name: &str| (expression.is_none() || chosen.contains(name)) && !is_internal(name);
        let mut found = topics(client, &is_exported, &mut gaps).await?;
        found.retain(|name, _| is_exported(name));
        let samples = if expression.is_some() { chosen.samples() } else { vec![ANY_TOPIC] };
        gaps.extend(gap_of_hidden(client, &samples, &is_exported).await?);
        if expression.is_some() && found.is_empty() {
            gaps.push(Gap::new("topics", "--topics matches the whole name of no topic"));
        }
        for config in found.values_mut().filter_map(|topic| topic.config.as_mut()) {
            config.retain(|key, setting| !is_throttle(key) || setting.value.trim() == "*");
        }
        for (name, topic) in &found {
            let uneven = topic.fewer_replicas.map(|count| format!(
                "some partitions of topic '{name}' have a replication factor of only {count}, or are being reassigned from or to that"
            ));
            gaps.extend(
                topic.doubt_of_factor.iter().chain(&uneven).map(|doubt| Gap::new(FACTOR, doubt)),
            );
        }
        declaration.topics = Some(found);
    }
    if parts.contains(&Part::Acls) {
        let by_name = System::of(client).await?.vendor == Vendor::ConfluentCloud;
        declaration.acls =
            unless_refused(acls(client, by_name).await, ("acls", "ACLs"), &mut gaps)?.flatten();
    }
    if parts.contains(&Part::Quotas) {
        declaration.quotas =
            unless_refused(quotas(client, &mut gaps).await, ("quotas", "quotas"), &mut gaps)?;
    }
    if expression.is_some() && declaration.topics.is_some() {
        declaration.owns = Some(Boundary { topics: Some(chosen), ..Boundary::default() });
    }
    Ok(Exported { declaration, gaps })
}

/// A refusal is a gap. An error that may pass is a failure, because another attempt would print more.
fn unless_refused<T>(
    result: Result<T, ClientError>,
    (name, what): (&'static str, &str),
    gaps: &mut Vec<Gap>,
) -> Result<Option<T>, Failure> {
    match result {
        Err(error)
            if !error.is_retriable()
                && (error.code().is_some() || matches!(error, ClientError::Version { .. })) =>
        {
            gaps.push(
                Gap::new(name, format!("the {what} are missing: {error}"))
                    .next("choose the other parts with --only"),
            );
            Ok(None)
        }
        result => result.map(Some).doing(|| format!("cannot list the {what}")),
    }
}
