//! The part of the story for what the format levels 3 to 8 store.

use std::path::PathBuf;

use kraft_tests::eventually;
use kraft_tests::local::Local;

use crate::releases::program::{files, has_extension, read, root, run, words, write};
use crate::releases::requests::{Brokers, Member};

pub const SETTINGS: [&str; 2] =
    ["group.streams.max.session.timeout.ms=1800000", "group.streams.session.timeout.ms=1800000"];

pub const QUESTIONS: [&str; 10] = [
    "configs describe group workers",
    "kafka-configs --describe --entity-type client-metrics --entity-name all",
    "groups describe workers streams",
    "topics describe mirror table",
    "consume codecs table",
    "consume payments --isolation-level read_committed",
    "consume resumed",
    "consume holed --max-messages 1",
    "consume holed --partition 0 --offset 2",
    "consume wide",
];

/// From so many logs on, a directory has a journal of its checkpoints.
const JOURNAL_FROM_LOGS: usize = 256;

fn log(local: &Local, node: i32, topic: &str) -> PathBuf {
    local.cluster_dir().join(format!("node-{node}/data/{topic}-0"))
}

/// A batch of the only replica is damaged, and the start after a kill notes that in a file.
pub fn make_hole(local: &Local) {
    run(local, "kafka-topics --create --topic holed --replica-assignment 1");
    for value in ["before\n", "damaged\n", "after\n"] {
        local.feed(&words("produce holed"), value.as_bytes());
    }
    let checkpoint = local.cluster_dir().join("node-1/data/replication-offset-checkpoint");
    eventually("the records are known", || read(&checkpoint).contains("holed 0 3").then_some(()));
    let segment = log(local, 1, "holed").join(format!("{:020}.log", 0));
    let mut bytes = std::fs::read(&segment).expect("the only segment");
    let value = bytes.windows(7).position(|it| it == b"damaged").expect("it is not compressed");
    bytes[value] ^= 1;
    write(&segment, bytes);
    run(local, "kill 1");
    let has_note = || files(&log(local, 1, "holed")).iter().any(|it| has_extension(it, "hole"));
    eventually("the hole is noted", || has_note().then_some(()));
    run(local, "wait");
}

/// Returns the member of a streams group.
pub fn tell(local: &Local, brokers: &Brokers) -> Member {
    run(local, "configs alter group workers --set share.auto.offset.reset=earliest");
    let subscription = "--entity-type client-metrics --entity-name all";
    run(local, &format!("kafka-configs --alter {subscription} --add-config interval.ms=60000"));
    run(local, "topics create jobs");
    local.feed(&words("produce jobs"), b"1\n2\n3\n4\n5\n");
    run(local, "consume jobs --share workers --max-messages 2");
    let of_kafka = root().join("tests/files/fixture-format-1.tar");
    local.run(&["fixture", "load", &of_kafka.to_string_lossy()]);
    // As after a load that was killed.
    run(local, "topics create mirror --config mirror.source=a/b");
    run(local, "features downgrade transaction.version=1");
    brokers.join_streams("streams")
}

/// Resume points, and with `has_journal` that, too. A log that is removed or cut afterwards would end the journal.
pub fn write_checkpoints(local: &Local, has_journal: bool) {
    let replicas = vec!["1"; if has_journal { JOURNAL_FROM_LOGS } else { 1 }].join(",");
    run(local, &format!("kafka-topics --create --topic wide --replica-assignment {replicas}"));
    run(local, "topics create resumed --config internal.segment.bytes=4000");
    local.feed(&words("produce wide --partition 0"), b"in the journal\n");
    local.feed(&words("produce resumed"), ("x".repeat(1_500) + "\n").as_bytes());
    let has_point =
        |node| files(&log(local, node, "resumed")).iter().any(|it| has_extension(it, "snapshot"));
    eventually("each replica has a resume point", || (1..=3).all(has_point).then_some(()));
    local.feed(&words("produce resumed"), b"after the resume point\n");
    let journal = local.cluster_dir().join("node-1/data/.kraft_journal");
    eventually("there is a journal", || (journal.exists() == has_journal).then_some(()));
}

/// What questions cannot show.
pub fn continue_with(local: &Local) {
    assert_eq!(run(local, "consume jobs --share workers --exit-at-end"), "3\n4\n5\n");
    let features = local.json(&words("features describe"));
    let mut features = features.as_array().into_iter().flatten();
    assert!(features.any(|it| it["name"] == "transaction.version" && it["level"] == 1));
    // The check of the whole cluster would report it.
    run(local, "topics delete holed");
}
