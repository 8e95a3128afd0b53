//! What happens in a cluster before it is stored. Nothing in it may expire, because it is opened years later.

use kraft_tests::eventually;
use kraft_tests::local::Local;
use serde::{Deserialize, Serialize};

use super::answers::{self, Answers};
use super::{End, journal, level_8, level_9, level_10};
use crate::releases::program::{files, has_extension, run, words, write};
use crate::releases::requests::{Brokers, Member};

pub const PASSWORD: &str = "the-password-of-a-test";
pub const OPEN_TRANSACTION: &str = "open";

const SETTINGS: [&str; 10] = [
    "log.retention.ms=-1",
    "metadata.log.max.record.bytes.between.snapshots=4000",
    "offsets.topic.num.partitions=2",
    "offsets.retention.minutes=2147483647",
    "group.initial.rebalance.delay.ms=0",
    "group.consumer.session.timeout.ms=1800000",
    "transaction.state.log.num.partitions=2",
    "log.cleaner.backoff.ms=100",
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users=User:ANONYMOUS",
];
const QUESTIONS: [&str; 12] = [
    "topics describe orders prices",
    "topics list",
    "configs describe broker 2",
    "consume orders",
    "consume prices",
    "consume transfers",
    "consume transfers --isolation-level read_committed",
    "groups list",
    "groups describe classic consumer copier finished",
    "users list",
    "acls list",
    "quotas list",
];
pub const CENTURY_MS: u64 = 100 * 365 * 86_400_000;

/// The archives of all releases have this in JSON, so a new field needs a default.
#[derive(Serialize, Deserialize)]
pub struct Contents {
    pub answers: Answers,
    /// One that a broker has given out.
    pub producer_id: i64,
    pub open_producer_id: Option<i64>,
    pub members: Vec<Member>,
    pub has_users: bool,
    #[serde(default)]
    pub has_level_8: bool,
    #[serde(default)]
    pub has_level_9: bool,
    /// Whether the release's folder has exports of this cluster, and profiles for it.
    #[serde(default)]
    pub is_exported: bool,
}

pub fn tell(local: &Local, end: End) -> Contents {
    let settings = [&SETTINGS[..], &level_8::SETTINGS].concat().join(" --set ");
    run(local, &format!("up --detach --port 0 --combined 3 --no-ui --set {settings}"));
    let brokers = Brokers::of(local);
    // These end up in a snapshot, and bob's in the log.
    add_user(local, "ann", "SCRAM-SHA-512", "read describe --topic orders");
    write_topics(local, &brokers);
    level_8::make_hole(local);
    compact(local);
    let mut members = join_groups(local, &brokers);
    let open_producer_id = write_transactions(local, &brokers);
    add_user(local, "bob", "SCRAM-SHA-256", "write --topic pri --prefixed");
    run(local, "acls deny bob all --group classic --host 192.0.2.1");
    run(local, "quotas set connection_creation_rate=100 --ip 192.0.2.1");
    level_9::tell(local);
    members.push(level_8::tell(local, &brokers));
    // An orderly stop deletes the journal.
    level_8::write_checkpoints(local, end == End::Killed);
    journal::tell(local);
    let producer_id = brokers.producer(None).id;
    wait_for_replicas(local);
    assert_has_snapshots(local);
    level_10::assert_is_stored(local);
    let questions = [
        &QUESTIONS[..],
        &level_8::QUESTIONS,
        &level_9::QUESTIONS_ABOUT_RECORDS,
        &level_9::QUESTIONS_ABOUT_REGISTRY,
        &level_9::QUESTIONS_ABOUT_TOPICS,
        &journal::QUESTIONS,
    ];
    Contents {
        answers: answers::ask(local, &questions.concat()),
        producer_id,
        open_producer_id: Some(open_producer_id),
        members,
        has_users: true,
        has_level_8: true,
        has_level_9: true,
        is_exported: end == End::Stopped,
    }
}

fn produce(local: &Local, arguments: &str, lines: &str) {
    local.feed(&words(&format!("produce --key-separator : {arguments}")), lines.as_bytes());
}

/// Several segments, codecs and leader epochs, a later start of a log, and changes of the metadata.
fn write_topics(local: &Local, brokers: &Brokers) {
    run(local, "topics create orders --partitions 2 --config segment.ms=1");
    run(local, "topics create deleted");
    produce(local, "deleted", "key:value\n");
    for codec in ["none", "gzip", "snappy", "lz4", "zstd"] {
        let lines: String = (0..10).map(|key| format!("{key}:{codec} {key}\n")).collect();
        produce(local, &format!("orders --compression {codec}"), &lines);
    }
    brokers.delete_records("orders", 3);
    run(local, "topics delete deleted");
    for node in 1..=3 {
        run(local, &format!("restart {node}"));
        wait_for_replicas(local);
        produce(local, "orders --partition 0", &format!("{node}:after a restart\n"));
    }
    run(local, "topics alter orders --partitions 3");
    run(local, "configs alter topic orders --set max.message.bytes=500000");
    run(local, "configs alter broker 2 --set log.retention.bytes=4000000000");
    let compacted = format!(
        "--config cleanup.policy=compact --config segment.ms=1 \
         --config min.cleanable.dirty.ratio=0.01 --config delete.retention.ms={CENTURY_MS}"
    );
    run(local, &format!("topics create prices {compacted}"));
    produce(local, "prices", "apple:1\npear:2\n");
}

fn wait_for_replicas(local: &Local) {
    eventually("all replicas are in sync", || {
        let topics = local.json(&["topics", "describe", "orders"]);
        let partitions = topics[0]["partitions"].as_array()?;
        partitions.iter().all(|it| it["isr"].as_array().map(Vec::len) == Some(3)).then_some(())
    });
}

/// Ends when every replica has each key once, so that no later compaction changes what consumers get.
fn compact(local: &Local) {
    produce(local, "prices", "plum:replaced\nfig:replaced\n");
    produce(local, "prices --tombstones --header source=market", "plum:3\nfig:\n");
    // The last segment is never compacted.
    produce(local, "prices", "cherry:4\n");
    eventually("all replicas are compacted", || {
        let mut segments = files(&local.cluster_dir());
        segments.retain(|file| file.to_string_lossy().contains("/prices-0/"));
        let has_replaced = |file| {
            std::fs::read(file).ok().is_none_or(|it| it.windows(8).any(|it| it == b"replaced"))
        };
        (!segments.iter().any(has_replaced)).then_some(())
    });
}

fn join_groups(local: &Local, brokers: &Brokers) -> Vec<Member> {
    run(local, "consume orders --group finished --from-beginning --exit-at-end");
    run(local, "consume orders --group deleted --from-beginning --exit-at-end");
    run(local, "groups delete deleted");
    let members = vec![brokers.join_classic("classic"), brokers.join_consumer("consumer")];
    members.iter().zip(5..).for_each(|(member, offset)| brokers.commit(member, offset));
    members
}

/// Returns the producer id of the transaction that stays open.
fn write_transactions(local: &Local, brokers: &Brokers) -> i64 {
    run(local, "topics create transfers");
    for (id, offset, commits) in [("committed", 7, true), ("aborted", 8, false)] {
        let producer = brokers.begin(id, "transfers");
        brokers.commit_in_transaction(id, producer, "copier", offset);
        brokers.end(id, producer, commits);
        // A coordinator answers this only when the markers are written.
        brokers.producer(Some(id));
    }
    brokers.begin(OPEN_TRANSACTION, "transfers").id
}

fn add_user(local: &Local, user: &str, mechanism: &str, permission: &str) {
    write(&local.dir.path().join("password"), PASSWORD);
    run(local, &format!("users add {user} --password-file password --mechanism {mechanism}"));
    run(local, &format!("acls allow {user} {permission}"));
    run(local, &format!("quotas set producer_byte_rate=1000000 --user {user}"));
}

fn assert_has_snapshots(local: &Local) {
    for node in 1..=3 {
        let all = files(&local.cluster_dir().join(format!("node-{node}")));
        let snapshots = all.iter().filter(|file| has_extension(file, "checkpoint"));
        let mut names = snapshots.filter_map(|file| file.file_name()?.to_str());
        assert!(names.any(|name| !name.starts_with(&"0".repeat(20))), "no snapshot in {all:?}");
    }
}
