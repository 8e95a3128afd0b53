//! A local cluster with the topic `t`, as an operator uses it: by commands, and by its files.

use std::fs;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::process::Output;

use kraft_tests::local::Local;
use serde_json::Value;

use super::files::{of_log, remove_journal};

/// A byte in the records of a batch.
pub const IN_RECORDS: usize = 70;

pub struct Operator(pub Local);

fn words(command: &str) -> Vec<&str> {
    command.split_whitespace().collect()
}

impl Operator {
    pub fn up(shape: &str) -> Operator {
        Operator(Local::up(&words(shape)))
    }

    #[track_caller]
    pub fn run(&self, command: &str) -> String {
        String::from_utf8_lossy(&self.0.run(&words(command))).into_owned()
    }

    pub fn attempt(&self, command: &str) -> Output {
        self.0.output(&words(command))
    }

    #[track_caller]
    pub fn json(&self, command: &str) -> Value {
        self.0.json(&words(command))
    }

    /// The first of `brokers` leads.
    pub fn create(&self, brokers: &str, flags: &str) {
        self.run(&format!("topics create t -r {} {flags}", brokers.split(',').count()));
        self.lead(brokers);
    }

    pub fn lead(&self, brokers: &str) {
        self.run("wait");
        self.run(&format!("partitions move t/0 --to {brokers}"));
    }

    /// One batch, with this line of `kraft produce --json` so many times.
    pub fn write(&self, count: usize, line: &str) {
        let lines = format!("{line}\n").repeat(count);
        self.0.feed(&words("produce t --json --linger-ms 10000"), lines.as_bytes());
    }

    /// Offsets 0 to 29 in three batches.
    pub fn write_thirty(&self) {
        (0..3).for_each(|_| self.write(10, r#"{"value": "v"}"#));
    }

    /// The offsets that a consumer gets, if it reaches the end.
    pub fn offsets(&self) -> Option<Vec<i64>> {
        let read = self
            .attempt("consume t --from-beginning --exit-at-end --format %o\\n --timeout-ms 3000");
        let text = String::from_utf8_lossy(&read.stdout);
        read.status.success().then(|| text.lines().filter_map(|it| it.parse().ok()).collect())
    }

    pub fn data(&self, node: i32) -> PathBuf {
        self.0.cluster_dir().join(format!("node-{node}/data"))
    }

    pub fn segments(&self, node: i32, log: &str) -> Vec<PathBuf> {
        of_log(&self.data(node).join(log), ".log")
    }

    /// Changes the lowest bit of a byte in the nth batch of a log's first segment.
    pub fn flip(&self, node: i32, log: &str, batch: usize, byte: usize) {
        let segment = self.segments(node, log).swap_remove(0);
        let bytes = fs::read(&segment).expect("a segment");
        let length =
            |at: usize| u32::from_be_bytes(bytes[at + 8..at + 12].try_into().expect("four"));
        let at = (0..batch).fold(0, |at, _| at + 12 + length(at) as usize) + byte;
        let file = fs::File::options().write(true).open(segment).expect("it is ours");
        file.write_all_at(&[bytes[at] ^ 1], at as u64).expect("it is ours");
    }

    /// Kills a node, damages the second batch of a log beyond the journal's help, and starts the node again.
    pub fn restart_with_damage(&self, node: i32, log: &str) {
        self.while_down(node, || {
            remove_journal(&self.data(node));
            self.flip(node, log, 1, IN_RECORDS);
        });
    }

    /// Kills a node, and starts it again after `work`.
    pub fn while_down(&self, node: i32, work: impl FnOnce()) {
        self.run(&format!("kill {node} --stay-down"));
        work();
        self.run(&format!("restart {node}"));
    }
}
