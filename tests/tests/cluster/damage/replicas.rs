//! Compares the files of the replicas.

use std::fs;
use std::path::Path;

use super::files::of_log;
use super::scene::{Scene, TOPICS};

/// The batches of a log from `start` on.
fn batches(log: &Path, start: i64) -> Vec<Vec<u8>> {
    let mut batches = Vec::new();
    for segment in of_log(log, ".log") {
        let bytes = fs::read(segment).unwrap_or_default();
        let mut rest = &bytes[..];
        while let Some(head) = rest.first_chunk::<12>() {
            let base = i64::from_be_bytes(head[..8].try_into().expect("eight"));
            let length = 12 + u32::from_be_bytes(head[8..].try_into().expect("four")) as usize;
            let (batch, later) = rest.split_at(length.min(rest.len()));
            batches.extend((base >= start).then(|| batch.to_vec()));
            rest = later;
        }
    }
    batches
}

/// Without a command, all replicas have the same bytes, and nothing of the repair is left.
pub fn become_equal(scene: &mut Scene) {
    for topic in TOPICS {
        let start = if topic == "t" { scene.start } else { 0 };
        scene.eventually(&format!("the replicas of {topic} are equal"), |scene| {
            let log = |id| scene.cluster.node(id).data_dir().join(format!("{topic}-0"));
            let logs: Vec<_> = scene.cluster.brokers().into_iter().map(log).collect();
            let first = batches(&logs[0], start);
            let is_equal = !first.is_empty() && logs.iter().all(|it| batches(it, start) == first);
            (is_equal && logs.iter().all(|log| of_log(log, ".hole").is_empty())).then_some(())
        });
    }
}
