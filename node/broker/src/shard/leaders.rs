//! High watermarks from the leaders of partitions, for metrics.

use kraft_base::limits::MESSAGE_PARTITIONS;
use kraft_model::metadata::Endpoint;
use kraft_model::{NodeId, TopicPartition};
use kraft_peer::Message;
use tokio::sync::oneshot;

use super::command::Command;
use super::handle::shard_of;
use super::partitions::Partitions;
use super::router::ReplicationRouter;
use super::watermarks::Found;

impl ReplicationRouter {
    /// The high watermarks of those partitions that this broker leads.
    pub async fn high_watermarks(&self, wanted: &[TopicPartition]) -> Found {
        let (count, mut parts) = (self.shards.len(), Vec::new());
        for (index, shard) in self.shards.iter().enumerate() {
            let own = wanted.iter().filter(|id| shard_of(**id, count) == index);
            let own: Vec<TopicPartition> = own.copied().collect();
            let (bytes, (answer, answered)) = (size_of_val(&*own), oneshot::channel());
            if !own.is_empty()
                && shard.try_send(Command::HighWatermarks(own, answer), bytes).is_ok()
            {
                parts.push(answered);
            }
        }
        let mut found = Vec::new();
        for part in parts {
            found.extend(part.await.unwrap_or_default());
        }
        found
    }

    /// Another leader has responded.
    pub fn high_watermarks_found(&self, id: u64, found: Found) {
        if let Some(answer) = self.watermarks.take(id) {
            // The request may have timed out.
            let _ = answer.send(found);
        }
    }
}

impl Partitions {
    /// The high watermarks of partitions that `leader` leads, from the leader itself. Those that it
    /// does not lead are missing. There are none while there is no link to it.
    pub async fn high_watermarks(
        &self,
        leader: NodeId,
        endpoint: &Endpoint,
        wanted: &[TopicPartition],
    ) -> Found {
        let (router, peers) = (&self.0.router, &self.0.outside.peers);
        if leader == self.0.me {
            return router.high_watermarks(wanted).await;
        }
        peers.ensure(leader, endpoint);
        let mut all = Vec::new();
        for partitions in wanted.chunks(MESSAGE_PARTITIONS) {
            let (id, answered) = router.watermarks.expect(leader);
            let request = Message::HighWatermarks { id, partitions: partitions.to_vec() };
            let found = match peers.send(leader, request) {
                Ok(()) => answered.await.ok(),
                Err(_) => None,
            };
            let Some(found) = found else { break };
            all.extend(found);
        }
        all
    }
}
