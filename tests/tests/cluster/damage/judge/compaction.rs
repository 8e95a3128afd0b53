//! Drives compaction until a deleted key has left no trace.

use std::collections::BTreeSet;
use std::fs;
use std::time::{Duration, Instant};

use kraft_tests::Cluster;

use super::cells::Policy;
use super::run::{BROKERS, Run, Trial};
use super::story::NEXT_SEGMENT;
use super::writes::{Key, PLAIN};
use crate::damage::files::of_log;

/// One cleaning reads the tombstone, and one that follows the reports of all replicas removes it.
const MOST_ROUNDS: usize = 20;

/// A cleaning merges the sealed segments, which shows that it is over. A repaired log may need new records first.
const LONGEST_ROUND: Duration = Duration::from_secs(8);

fn segments(cluster: &Cluster, trial: &Trial) -> [Vec<std::path::PathBuf>; 3] {
    BROKERS.map(|id| of_log(&trial.log(&cluster.node(id).data_dir()), ".log"))
}

fn has_key(cluster: &Cluster, trial: &Trial, key: &str) -> bool {
    // A segment that is gone was just replaced.
    let has_it = |bytes: Vec<u8>| bytes.windows(key.len()).any(|it| it == key.as_bytes());
    segments(cluster, trial).iter().flatten().any(|file| fs::read(file).ok().is_none_or(has_it))
}

impl Run {
    pub fn compact_away(&mut self, key: &str) {
        let compacted = self.trials.iter().filter(|it| it.cell.policy == Policy::Compact);
        let mut left: BTreeSet<String> = compacted.map(|it| it.name.clone()).collect();
        for _ in 0..MOST_ROUNDS {
            let wanted = |trial: &Trial| left.contains(&trial.name);
            // Only a log with a new sealed segment is cleaned.
            self.trials.iter_mut().filter(|it| wanted(it)).for_each(|it| it.time += NEXT_SEGMENT);
            self.write(&PLAIN, wanted, &[Key::Put("filler")]);
            let mut progress_at = Instant::now();
            self.step("a cleaning", wanted, |cluster, trials| {
                let is_over = progress_at.elapsed() > LONGEST_ROUND;
                for trial in trials {
                    if is_over || segments(cluster, trial).iter().all(|it| it.len() <= 2) {
                        progress_at = Instant::now();
                        trial.ends(Ok(()));
                    }
                }
            });
            let stays =
                |it: &&Trial| it.failure.is_none() && wanted(it) && has_key(&self.cluster, it, key);
            left = self.trials.iter().filter(stays).map(|it| it.name.clone()).collect();
            if left.is_empty() {
                return;
            }
            // The replicas report how far they have cleaned at intervals.
            std::thread::sleep(Duration::from_millis(300));
        }
        self.step(
            "compaction",
            |trial| left.contains(&trial.name),
            |_, trials| {
                trials
                    .iter_mut()
                    .for_each(|it| it.ends(Err("a deleted key stays in the files".to_owned())));
            },
        );
    }
}
