//! Checks for the changes that Kafka's protocol cannot validate without making them.
//!
//! In each function `what` completes the sentence "cannot ...".

use std::collections::BTreeSet;

use futures_util::future::try_join_all;
use kraft_client::{Client, ConfigEntry, ResourceKind, within};
use kraft_model::ErrorCode;
use kraft_model::access::Operation;
use kraft_model::collect::CollectByInsert;
use kraft_output::{Context, Failure, warn};

use super::quorum::is_timeout;
use crate::placement::Plan;

/// Checks a change that needs the controller, and Alter on the cluster. A real run leaves the permission to the
/// brokers' verdict on its request.
pub async fn check_cluster_change(
    client: &Client,
    what: &str,
    is_dry_run: bool,
) -> Result<(), Failure> {
    if is_dry_run {
        check_cluster_permission(client, Operation::Alter, what).await?;
    }
    check_controller(client, what).await
}

/// Waits for an active controller. A change that is sent without one times out, and may yet be made later.
pub async fn check_controller(client: &Client, what: &str) -> Result<(), Failure> {
    let failed = || format!("cannot {what}");
    client.metadata(Some(&[])).await.doing(failed)?;
    match client.describe_quorum().await {
        Err(error) if is_timeout(&error) => Err(Failure::new(failed())
            .because(format!("no active controller responds ({error})"))
            .next(
                "nothing is changed. Check that a majority of the controllers runs: 'kraft health'",
            )),
        // Some clusters have no quorum to describe, and some users may not see it.
        _ => Ok(()),
    }
}

pub async fn check_cluster_permission(
    client: &Client,
    operation: Operation,
    what: &str,
) -> Result<(), Failure> {
    let refusal = Some(ErrorCode::ClusterAuthorizationFailed.code());
    let is_denied =
        match client.may_on_cluster(operation).await.doing(|| format!("cannot {what}"))? {
            Some(is_allowed) => !is_allowed,
            // Brokers list no operation to a user without Describe, which Alter would include.
            None => client.describe_quorum().await.is_err_and(|error| error.code() == refusal),
        };
    if is_denied {
        return Err(denied(operation, "the cluster (CLUSTER_AUTHORIZATION_FAILED)", what));
    }
    Ok(())
}

pub async fn check_topic_permission(
    client: &Client,
    operation: Operation,
    topic: &str,
    what: &str,
) -> Result<(), Failure> {
    match client.may_on_topic(operation, topic).await.doing(|| format!("cannot {what}"))? {
        Some(false) => {
            Err(denied(operation, &format!("topic '{topic}' (TOPIC_AUTHORIZATION_FAILED)"), what))
        }
        _ => Ok(()),
    }
}

/// Moves need Alter. Their throttles, and a lowered `min.insync.replicas`, are settings of brokers and topics.
pub async fn check_plan_permissions(
    client: &Client,
    plan: &Plan,
    is_throttled: bool,
    what: &str,
) -> Result<(), Failure> {
    check_cluster_permission(client, Operation::Alter, what).await?;
    let throttled =
        plan.partitions.iter().filter(|step| is_throttled && step.added().next().is_some());
    let mut topics = throttled.map(|step| &step.topic).collect_by_insert::<BTreeSet<&_>>();
    if !topics.is_empty() {
        let permitted = check_cluster_permission(client, Operation::AlterConfigs, what).await;
        permitted.map_err(|failure| failure.next("only the throttle needs AlterConfigs: get that permission, or pass --throttle none"))?;
    }
    topics.extend(plan.lowered.keys());
    let checks = topics
        .iter()
        .map(|topic| check_topic_permission(client, Operation::AlterConfigs, topic, what));
    try_join_all(checks).await.map(drop)
}

/// Fails if a broker shows `delete.topic.enable=false`, and warns if none shows its settings.
pub async fn check_topic_deletion_enabled(client: &Client, what: &str) -> Result<(), Failure> {
    /// The first one may hang, and not be fenced yet.
    const ASKED_BROKERS: usize = 2;
    let brokers = client.unfenced_brokers().await.doing(|| format!("cannot {what}"))?;
    let forbids = |key: &ConfigEntry| {
        key.name == "delete.topic.enable"
            && key.value.as_ref().is_some_and(|value| value.eq_ignore_ascii_case("false"))
    };
    let mut last_error = None;
    for id in brokers.iter().take(ASKED_BROKERS).map(i32::to_string) {
        let asked = client.describe_configs(ResourceKind::Broker, &id);
        match within(client.options().total_timeout / 6, asked).await {
            Ok(keys) if keys.iter().any(forbids) => {
                return Err(Failure::new(format!("cannot {what}"))
                    .because(format!("broker {id} has delete.topic.enable=false"))
                    .next(
                        "an operator changes that in the configuration of brokers and controllers",
                    ));
            }
            Ok(_) => return Ok(()),
            Err(error) => last_error = Some(error),
        }
    }
    if let Some(error) = last_error {
        // Still true: a deletion that the controller refuses is an error.
        warn(format!(
            "delete.topic.enable is unknown, so a deletion may still be refused: {error}"
        ));
    }
    Ok(())
}

fn denied(operation: Operation, resource: &str, what: &str) -> Failure {
    Failure::new(format!("cannot {what}"))
        .because(format!("you do not have the permission {} on {resource}", operation.name()))
        .next("an administrator adds it with 'kraft acls allow'")
}
