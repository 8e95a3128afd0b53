//! Waits until a cluster is ready. It is ready when all brokers list all brokers, because then
//! these are registered and unfenced. Their answers must have the cluster's id: another cluster may
//! listen at the same addresses. A cluster without brokers is ready when its controllers know a
//! leader.

use std::time::{Duration, Instant};

use kraft_admin::quorum;
use kraft_client::{Client, ClientOptions};
use tokio::task::JoinSet;

use super::layout::Cluster;

/// The time in which a cluster must become ready.
pub const READY_LIMIT: Duration = Duration::from_secs(60);
const POLL: Duration = Duration::from_millis(10);
/// The longest time for one request. A broker that is still starting refuses it at once.
const QUESTION: Duration = Duration::from_secs(1);

/// Returns true when all are ready, false at `deadline`.
pub async fn wait_until_ready(cluster: &Cluster, deadline: Instant) -> bool {
    let brokers = cluster.brokers().count();
    if brokers == 0 {
        let led = leader_is_known(cluster);
        return tokio::time::timeout_at(deadline.into(), led).await.is_ok();
    }
    let mut waits = JoinSet::new();
    for address in cluster.bootstrap() {
        let id = cluster.cluster_id.clone();
        let options = cluster.access.options(vec![address]);
        waits.spawn(async move {
            let options =
                ClientOptions { connect_timeout: QUESTION, request_timeout: QUESTION, ..options };
            let client = Client::new(options);
            loop {
                // Each attempt needs a new list, not one from a cache.
                if let Ok(metadata) = client.refresh(Some(&[])).await
                    && metadata.cluster_id.as_ref() == Some(&id)
                    && metadata.brokers.len() >= brokers
                {
                    return;
                }
                tokio::time::sleep(POLL).await;
            }
        });
    }
    let all = async { while waits.join_next().await.is_some() {} };
    tokio::time::timeout_at(deadline.into(), all).await.is_ok()
}

async fn leader_is_known(cluster: &Cluster) {
    let controllers = cluster.controllers();
    while !quorum::ask(&controllers, &cluster.access)
        .await
        .is_ok_and(|quorum| quorum.leader.is_some())
    {
        tokio::time::sleep(POLL).await;
    }
}
