//! The topics that brokers need for groups, transactions and schemas.

use kraft_client::{Client, ClientError};
use kraft_config::CoordinatorKind;
use kraft_model::schemas::SCHEMAS_TOPIC;

use super::finding::{Finding, finding};
use kraft_output::counted;

pub const TOPIC_REFUSED: &str = "topic-refused";

/// A broker's clients wait for a topic that the controller refuses.
pub(super) fn uncreated(topic: &str, missing_brokers: usize, why: &str) -> Finding {
    let of_groups = CoordinatorKind::Group.waiting();
    let (who, key) = match topic {
        SCHEMAS_TOPIC => ("registrations of schemas", of_groups.1),
        _ if topic == CoordinatorKind::Transaction.topic() => {
            CoordinatorKind::Transaction.waiting()
        }
        _ if topic == CoordinatorKind::Group.topic() => of_groups,
        _ => {
            let what = format!("{topic} of KAFKA_CREATE_TOPICS cannot be created: {why}");
            return finding(TOPIC_REFUSED, what, "change that variable, or start more brokers");
        }
    };
    let next = match missing_brokers {
        0 => "remove that cause; the next client then creates the topic".to_owned(),
        _ => format!(
            "add {} ('kraft add broker' in a local cluster), or lower {key} by {missing_brokers} for every broker and restart them",
            counted(missing_brokers, "broker")
        ),
    };
    finding(
        TOPIC_REFUSED,
        format!("{who} cannot work, because {topic} cannot be created: {why}"),
        &next,
    )
}

/// R1: the registry's topic must not lose records by their age or size. One that the user may not describe is left out.
pub(super) async fn expiring_schemas(client: &Client) -> Result<Option<Finding>, ClientError> {
    let value = async |key| {
        let mut values = client.permitted_topic_values(&[SCHEMAS_TOPIC], key).await?;
        Ok::<_, ClientError>(values.remove(SCHEMAS_TOPIC))
    };
    let Some(policy) = value("cleanup.policy").await?.filter(|policy| policy.contains("delete"))
    else {
        return Ok(None);
    };
    let limits = [value("retention.ms").await?, value("retention.bytes").await?];
    if limits.iter().flatten().all(|limit| limit.trim().starts_with('-')) {
        return Ok(None);
    }
    let what = format!(
        "{SCHEMAS_TOPIC} has cleanup.policy={policy}, so retention deletes schemas, and their ids are given again"
    );
    let next = format!("kraft topics alter {SCHEMAS_TOPIC} --set cleanup.policy=compact");
    Ok(Some(finding("schemas-expire", what, &next)))
}
