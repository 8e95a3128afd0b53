//! The brokers' disks, and the partitions that move between them.

use kraft_admin::placement::Disks;
use kraft_client::{Client, ClientError, ResourceKind};
use kraft_model::metadata::AutoMove;
use kraft_model::metadata::config::BALANCER_MOVES;
use kraft_model::{TopicId, TopicPartition};
use kraft_output::{Context, Failure};
use serde::Serialize;

#[derive(Serialize)]
pub(crate) struct Brokers {
    directories: Vec<Directory>,
    moves: Vec<Move>,
}

/// A broker that does not describe its directories has one with only a problem.
#[derive(Clone, Default, Serialize)]
struct Directory {
    broker: i32,
    rack: Option<String>,
    path: Option<String>,
    problem: Option<String>,
    replicas: usize,
    bytes: u64,
    free: Option<u64>,
    total: Option<u64>,
}

#[derive(Serialize)]
struct Move {
    topic: String,
    partition: i32,
    from: Vec<i32>,
    to: Vec<i32>,
    /// By the slowest new replica, of `bytes`.
    copied: u64,
    bytes: u64,
    /// If the balancer has begun it.
    reason: Option<String>,
}

pub(crate) async fn brokers(client: &Client) -> Result<Brokers, Failure> {
    let failed = || "cannot describe the brokers".to_owned();
    let mut registered = client.describe_cluster().await.doing(failed)?.brokers;
    registered.sort_by_key(|it| it.broker_id.0);
    let disks = Disks::glance(
        client,
        registered.iter().filter(|it| !it.is_fenced).map(|it| it.broker_id.0),
        None,
    )
    .await;
    let mut directories = Vec::new();
    for it in registered {
        let of_broker = Directory {
            broker: it.broker_id.0,
            rack: it.rack.map(|it| it.to_string()),
            ..Directory::default()
        };
        let Some(dirs) = disks.dirs.get(&of_broker.broker) else {
            let problem = disks.silent.get(&of_broker.broker).map_or("down", String::as_str);
            directories.push(Directory { problem: Some(problem.to_owned()), ..of_broker });
            continue;
        };
        directories.extend(dirs.iter().map(|dir| Directory {
            path: Some(dir.path.clone()),
            problem: dir.error.as_ref().map(ToString::to_string),
            replicas: dir.logs.len(),
            bytes: dir.logs.iter().fold(0, |sum, log| log.bytes.saturating_add(sum)),
            free: dir.usable_bytes,
            total: dir.total_bytes,
            ..of_broker.clone()
        }));
    }
    Ok(Brokers { directories, moves: moves(client, &disks).await.doing(failed)? })
}

async fn moves(client: &Client, disks: &Disks) -> Result<Vec<Move>, ClientError> {
    let running = client.reassignments().await?;
    if running.is_empty() {
        return Ok(Vec::new());
    }
    // The user may not be allowed to read it.
    let keys = client.describe_configs(ResourceKind::Broker, "").await.unwrap_or_default();
    let own = keys.into_iter().find(|it| it.name == BALANCER_MOVES).and_then(|it| it.value);
    let (own, topics) =
        (AutoMove::read_all(&own.unwrap_or_default()), client.metadata(None).await?.topics);
    let moves = running.into_iter().map(|(name, it)| {
        let id = topics
            .get(&name.0)
            .map(|topic| TopicPartition { topic: TopicId(topic.id.as_u128()), partition: name.1 });
        let bytes = disks.largest(&name).unwrap_or(0);
        let copied = it
            .adding
            .iter()
            .map(|&broker| disks.size(&name, broker).unwrap_or(0))
            .min()
            .unwrap_or(bytes);
        let reason = id.and_then(|id| own.get(&id)).map(|it| it.reason.to_string());
        Move {
            topic: name.0,
            partition: name.1,
            from: it.removing,
            to: it.adding,
            copied,
            bytes,
            reason,
        }
    });
    Ok(moves.collect())
}
