//! Elections on request.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use kraft_client::{ApiKey, Client, ClientError, ElectionType, Outcomes, PartitionName};
use kraft_model::ErrorCode;
use kraft_model::collect::CollectByInsert;

use super::survey::Survey;
use kraft_output::{Context, Failure};

/// For the new leaders to show in the metadata.
const PATIENCE: Duration = Duration::from_secs(2);
const POLL: Duration = Duration::from_millis(10);

/// Leaves out the partitions that need no election, or are deleted.
pub async fn elect(
    client: &Client,
    kind: ElectionType,
    partitions: &[PartitionName],
) -> Result<Outcomes, Failure> {
    let failed = || "cannot elect leaders".to_owned();
    let mut outcomes = client.elect_leaders(kind, partitions).await.doing(failed)?;
    let needless = [ErrorCode::ElectionNotNeeded, ErrorCode::UnknownTopicOrPartition]
        .map(|it| Some(it.code()));
    outcomes.retain(|_, outcome| {
        !outcome.as_ref().is_err_and(|error| needless.contains(&error.code()))
    });
    let elected = || outcomes.iter().filter(|(_, outcome)| outcome.is_ok()).map(|(name, _)| name);
    let topics: BTreeSet<&str> = elected().map(|it| it.0.as_str()).collect_by_insert();
    let (topics, began) = (Vec::from_iter(topics), Instant::now());
    while began.elapsed() < PATIENCE {
        let metadata = client.metadata(Some(&topics)).await.doing(failed)?;
        let mut found = elected().filter_map(|(topic, index)| {
            metadata.topics.get(topic)?.partitions.get(*index as usize)
        });
        if found.all(|it| {
            it.leader
                .is_some_and(|id| kind == ElectionType::Unclean || it.replicas.first() == Some(&id))
        }) {
            break;
        }
        tokio::time::sleep(POLL).await;
    }
    Ok(outcomes)
}

/// The outcomes that [`elect`] would have for these partitions of the survey.
pub fn foresee(survey: &Survey, kind: ElectionType, partitions: &[PartitionName]) -> Outcomes {
    let outcome = |name| {
        let state = &survey.partitions[name];
        let runs = |id: &i32| survey.is_alive(*id);
        let (is_possible, error, why) = if kind == ElectionType::Unclean {
            (
                state.replicas.iter().any(runs),
                ErrorCode::EligibleLeadersNotAvailable,
                "no replica runs",
            )
        } else {
            let is_ready =
                state.replicas.first().is_some_and(|id| runs(id) && state.isr.contains(id));
            (
                is_ready,
                ErrorCode::PreferredLeaderNotAvailable,
                "the first replica is down or not in sync",
            )
        };
        if is_possible {
            Ok(())
        } else {
            ClientError::check(ApiKey::ElectLeaders, error.code(), Some(why))
        }
    };
    partitions.iter().map(|name| (name.clone(), outcome(name))).collect_by_insert()
}
