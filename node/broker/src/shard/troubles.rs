//! Collects what stops this broker's clients, for `kraft health` and the metrics.

use kraft_base::partitions::Trouble;
use tokio::sync::oneshot;

use super::Shard;
use super::command::Command;
use super::partitions::Partitions;

/// The first holes show where consumers stop. With a limit, a response is proportional to the number of logs.
const HOLES_OF_A_LOG: usize = 4;

impl Shard {
    pub(super) fn troubles(&self, answer: oneshot::Sender<Vec<Trouble>>) {
        let mut found = Vec::new();
        for (&id, slot) in self.slots.iter().filter(|(_, slot)| !slot.is_offline) {
            let holes = slot.log.holes().into_iter().take(HOLES_OF_A_LOG);
            found.extend(holes.map(|hole| Trouble::Damaged { id, from: hole.from, to: hole.to }));
            if slot.settings.is_mirror && slot.replica.is_leader() {
                found.push(Trouble::Loading(id));
            }
        }
        // The client may no longer wait.
        let _ = answer.send(found);
    }
}

impl Partitions {
    /// What stops clients at this moment.
    pub async fn troubles(&self) -> Vec<Trouble> {
        let mut all = Vec::new();
        for shard in &self.0.shards {
            let (answer, answered) = oneshot::channel();
            if shard.send(Command::Troubles(answer), 0).await.is_ok() {
                all.extend(answered.await.unwrap_or_default());
            }
        }
        let metrics = self.metrics();
        all.extend(
            metrics.stalls.unloadable().iter().map(|((id, _), at)| Trouble::Unloadable(*id, *at)),
        );
        let hanging = metrics.stalls.hanging().clone();
        if !hanging.is_empty() {
            // One that has ended since the last look does not count.
            let open = self.unstable().await.into_iter().map(|it| (it.partition, it.last_stable));
            let open = open.filter(|(id, at)| hanging.get(id) == Some(at));
            all.extend(open.map(|(id, at)| Trouble::Hanging(id, at)));
        }
        let full = |(dir, minimum): (&std::path::Path, u64)| Trouble::Full {
            dir: dir.display().to_string(),
            minimum,
        };
        all.extend(metrics.space.full_dirs().map(full));
        all
    }
}
