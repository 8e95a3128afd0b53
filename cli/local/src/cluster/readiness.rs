//! Waits until a cluster is ready. It is ready when all brokers list all brokers, because then
//! these are registered and unfenced. Their answers must have the cluster's id: another cluster may
//! listen at the same addresses. A cluster without brokers is ready when all its controllers follow
//! one leader, and know that it has committed a record.

use std::time::{Duration, Instant};

use kraft_admin::quorum;
use kraft_base::quorum_view::QuorumView;
use kraft_client::{Client, ClientOptions};
use tokio::task::JoinSet;

use super::layout::Cluster;

/// The time in which a cluster must become ready.
pub const READY_LIMIT: Duration = Duration::from_secs(60);
/// The pause between two requests grows with the time that the start has taken.
const POLL: Duration = Duration::from_millis(10);
const FIRST_POLL: Duration = Duration::from_millis(1);
/// The longest time for one request.
const QUESTION: Duration = Duration::from_secs(1);

/// Returns true when all are ready, false at `deadline`.
pub async fn wait_until_ready(cluster: &Cluster, deadline: Instant) -> bool {
    let brokers = cluster.brokers().count();
    if brokers == 0 {
        let led = election_is_over(cluster);
        return tokio::time::timeout_at(deadline.into(), led).await.is_ok();
    }
    let mut waits = JoinSet::new();
    for address in cluster.bootstrap() {
        let id = cluster.cluster_id.clone();
        let options = cluster.access.options(vec![address]);
        waits.spawn(async move {
            let options =
                ClientOptions { connect_timeout: QUESTION, request_timeout: QUESTION, ..options };
            let (client, began) = (Client::new(options), Instant::now());
            loop {
                // Each attempt needs a new list, not one from a cache.
                let pause = match client.refresh(Some(&[])).await {
                    Ok(metadata)
                        if metadata.cluster_id.as_ref() == Some(&id)
                            && metadata.brokers.len() >= brokers =>
                    {
                        return;
                    }
                    Ok(_) => (began.elapsed() / 30).clamp(FIRST_POLL, POLL),
                    // A broker listens for a while before it is ready. More attempts would only take processor time from it.
                    Err(_) => (began.elapsed() / 5).clamp(FIRST_POLL, POLL),
                };
                tokio::time::sleep(pause).await;
            }
        });
    }
    let all = async { while waits.join_next().await.is_some() {} };
    tokio::time::timeout_at(deadline.into(), all).await.is_ok()
}

async fn election_is_over(cluster: &Cluster) {
    let controllers = cluster.controllers();
    loop {
        let views = quorum::views(&controllers, &cluster.access, QUESTION).await;
        if views.len() == controllers.len() && agree(views.values()) {
            return;
        }
        tokio::time::sleep(POLL).await;
    }
}

/// The controllers start together, so their first election is often contested. One that has not yet fetched from the
/// winner may have the pre-votes to depose it.
fn agree<'a>(mut views: impl Iterator<Item = &'a QuorumView>) -> bool {
    let mut first = None;
    views.all(|view| {
        let leadership = (view.leader, view.epoch);
        view.leader.is_some()
            && view.high_watermark.0 > 0
            && *first.get_or_insert(leadership) == leadership
    })
}
