//! Share groups in real clusters. `tests/queues` has other people's clients.

use std::ops::RangeInclusive;

use kraft_model::ErrorCode;
use kraft_model::share::Verdict::{self, Accept, Release};
use kraft_tests::eventually;
use kraft_tests::local::Local;
use kraft_tests::wire::{self, Connection};
use proto_kafka::messages::share_fetch_request::{
    AcknowledgementBatch, FetchPartition, FetchTopic,
};
use proto_kafka::messages::share_fetch_response::PartitionData;
use proto_kafka::messages::{GroupId, MetadataRequest, ShareFetchRequest};
use serde_json::json;

fn kraft(local: &Local, line: &str) -> String {
    String::from_utf8(local.run(&Vec::from_iter(line.split(' ')))).expect("text")
}

fn lines(numbers: impl Iterator<Item = i64>) -> String {
    Vec::from_iter(numbers.map(|it| format!("{it}\n"))).concat()
}

fn drain(local: &Local) -> String {
    kraft(local, "consume jobs --share=workers --from-beginning --exit-at-end")
}

/// The group has begun to read `jobs` before these records, whose values are their offsets.
fn queue(shape: &[&str], records: i64) -> Local {
    let local =
        Local::plaintext(&[shape, &["--topic=jobs:1"]].concat(), "members send plain requests");
    assert_eq!(drain(&local), "");
    // `consume` decodes a batch again for each range of it that it gets.
    local.feed(&["produce", "jobs", "--batch-bytes=1000"], lines(0..records).as_bytes());
    local
}

/// Start offset, lag, records in flight, returned ones, and their most deliveries.
fn standing(local: &Local) -> [i64; 5] {
    let found = &local.json(&["groups", "describe", "workers"])[0]["partitions"][0];
    ["offset", "lag", "in_flight", "returned", "deliveries"]
        .map(|it| found[it].as_i64().unwrap_or(-1))
}

fn metrics(local: &Local) -> String {
    let status = local.json(&["status"]);
    let address = status["page"].as_str().and_then(|url| url.split('/').nth(2)).expect("a page");
    kraft_tests::http::get(address, "/metrics").expect("it answers").body
}

/// A share session at the leader.
struct Member(Connection, ShareFetchRequest);

impl Member {
    fn at(local: &Local, id: &'static str) -> Member {
        let leader = eventually("a leader", || {
            wire::leader_address(&mut Connection::open(local.first_broker()).ok()?, "jobs", 0)
                .ok()?
        });
        let mut connection = Connection::open(leader).expect("it listens");
        let all =
            connection.call(12, &MetadataRequest::default().with_topics(None)).expect("the topics");
        let topic = all.topics.iter().find(|it| !it.is_internal).expect("the topic").topic_id;
        let topic = FetchTopic::default()
            .with_topic_id(topic)
            .with_partitions(vec![FetchPartition::default()]);
        let request = ShareFetchRequest::default()
            .with_group_id(Some(GroupId("workers".into())))
            .with_member_id(Some(id.into()));
        Member(
            connection,
            request.with_max_wait_ms(600_000).with_min_bytes(1).with_topics(vec![topic]),
        )
    }

    fn send(&mut self, records: i32, batches: Vec<AcknowledgementBatch>) {
        let Member(connection, request) = self;
        (request.max_records, request.topics[0].partitions[0].acknowledgement_batches) =
            (records, batches);
        connection.send(1, request).expect("it is open");
        request.share_session_epoch += 1;
    }

    fn receive(&mut self) -> PartitionData {
        self.0.receive::<ShareFetchRequest>(1).expect("a response").responses[0].partitions[0]
            .clone()
    }

    /// The last range, and its delivery count.
    fn acquired(&mut self) -> Option<(RangeInclusive<i64>, i16)> {
        self.receive()
            .acquired_records
            .pop()
            .map(|it| (it.first_offset..=it.last_offset, it.delivery_count))
    }

    fn take(&mut self) -> Option<(RangeInclusive<i64>, i16)> {
        self.send(i32::MAX, Vec::new());
        self.acquired()
    }

    /// From offset 0 on. Returns the error code.
    fn acknowledge(&mut self, verdicts: &[Verdict]) -> i16 {
        let batch = AcknowledgementBatch::default().with_last_offset(verdicts.len() as i64 - 1);
        self.send(
            0,
            vec![batch.with_acknowledge_types(verdicts.iter().map(|&it| it as i8).collect())],
        );
        self.receive().acknowledge_error_code
    }
}

#[test]
fn share_groups_are_described_reset_and_kept_over_a_restart() {
    let local = queue(&["--combined=1"], 5);
    assert_eq!(kraft(&local, "consume jobs --share=workers -n 2"), lines(0..2));
    kraft(&local, "down");
    kraft(&local, "up --detach");
    assert_eq!(standing(&local), [2, 3, 0, 0, 0]);
    assert_eq!(local.json(&["groups", "list"])[0]["kind"], "share");
    assert_eq!(local.failure(&["consume", "jobs", "--group=workers", "--exit-at-end"]).0, 1);
    kraft(&local, "groups reset-offsets workers --shift-by=-1");
    assert_eq!(drain(&local), lines(1..5));
    kraft(&local, "groups delete workers");
    assert_eq!(local.json(&["groups", "list"]), json!([]));
    assert_eq!(drain(&local), lines(0..5));
}

#[test]
fn a_record_goes_round_until_its_limit_and_is_counted() {
    let local = queue(&["--combined=1", "--set=group.share.delivery.count.limit=3"], 1);
    let (mut first, mut second) = (Member::at(&local, "first"), Member::at(&local, "second"));
    assert_eq!(first.take(), Some((0..=0, 1)));
    second.send(1, Vec::new());
    assert_eq!(first.acknowledge(&[Release]), 0);
    assert_eq!(second.acquired(), Some((0..=0, 2)));
    assert_eq!(first.acknowledge(&[Accept]), ErrorCode::InvalidRecordState.code());
    assert_eq!(standing(&local), [0, 1, 1, 1, 2]);
    drop(second);
    assert_eq!(first.take(), Some((0..=0, 3)));
    assert_eq!(first.acknowledge(&[Release]), 0);
    assert_eq!(standing(&local), [1, 0, 0, 0, 0]);
    let metrics = metrics(&local);
    for (name, value) in [("delivered", " 3"), ("redelivered", " 2"), ("dropped", " 1")] {
        let name = format!("kraft_share_records_{name}_total");
        assert!(
            metrics.lines().any(|it| it.starts_with(&name) && it.ends_with(value)),
            "{name}: {metrics}"
        );
    }
}

#[test]
fn an_injected_error_leaves_the_records_as_they_are() {
    let local = queue(&["--combined=1"], 1);
    kraft(&local, "answer share-fetch jobs NOT_LEADER_OR_FOLLOWER");
    kraft(&local, "answer share-acknowledge jobs/0 REQUEST_TIMED_OUT");
    let mut member = Member::at(&local, "only");
    assert_eq!([member.take(), member.take()], [None, Some((0..=0, 1))]);
    assert_eq!(member.acknowledge(&[Accept]), ErrorCode::RequestTimedOut.code());
    assert_eq!(standing(&local), [0, 1, 1, 0, 1]);
}

#[test]
fn consume_goes_on_after_a_fenced_join_and_a_failed_acknowledgement() {
    let local = queue(&["--combined=1", "--set=group.share.record.lock.duration.ms=60000"], 1);
    kraft(&local, "answer heartbeat workers FENCED_MEMBER_EPOCH");
    kraft(&local, "answer share-acknowledge jobs INVALID_RECORD_STATE");
    assert_eq!(kraft(&local, "consume jobs --share=workers -n 2 --idle-ms=30000"), "0\n0\n");
    // A request has closed the first share session. The end of its connection can reach the broker after the next session.
    let metrics = metrics(&local);
    let count = metrics.lines().find(|it| {
        it.starts_with("kraft_request_seconds_count") && it.contains("ShareAcknowledge")
    });
    assert!(count.is_some_and(|it| it.ends_with(" 3")), "{count:?}");
}

#[test]
fn the_gaps_of_a_compacted_batch_are_not_handed_out() {
    let local = queue(&["--combined=1", "--set=log.cleaner.backoff.ms=100"], 0);
    kraft(
        &local,
        "configs alter topic jobs --set=cleanup.policy=compact --set=segment.ms=1 --set=min.cleanable.dirty.ratio=0",
    );
    let keyed = |keys: &[&str]| {
        let lines = Vec::from_iter(
            keys.iter().map(|key| format!("{}\n", json!({"key": key, "value": key}))),
        );
        local.feed(&["produce", "jobs", "--json"], lines.concat().as_bytes());
    };
    keyed(&[&["a"; 2500][..], &["b", "c", "c"]].concat());
    eventually("it is compacted", || {
        keyed(&["later"]);
        (kraft(&local, "consume jobs --from-beginning -n 4") == "a\nb\nc\nlater\n").then_some(())
    });
    let mut member = Member::at(&local, "only");
    member.send(3, Vec::new());
    let ranges =
        member.receive().acquired_records.into_iter().map(|it| it.first_offset..=it.last_offset);
    assert_eq!(Vec::from_iter(ranges), [2499..=2500, 2502..=2502]);
}

/// The largest progress that there is. Both leaders reach the coordinator over a link.
#[test]
fn a_full_window_with_every_other_record_finished_outlives_its_leader() {
    let local =
        queue(&["--combined=3", "--set=group.share.partition.max.record.locks=10000"], 10_001);
    let coordinator = &local.json(&["groups", "describe", "workers"])[0]["coordinator"];
    let others = [1, 2, 3].into_iter().filter(|id| coordinator != id).map(|id| id.to_string());
    kraft(&local, &format!("partitions move jobs/0 --to {}", Vec::from_iter(others).join(",")));
    let mut member = eventually("the new leader has handed out the whole window", || {
        let mut member = Member::at(&local, "only");
        while *member.take()?.0.end() != 9_999 {}
        Some(member)
    });
    assert_eq!(member.acknowledge(&[Release, Accept].repeat(5_000)), 0);
    kraft(&local, "kill --leader=jobs");
    kraft(&local, "wait");
    eventually("the stored standing", || {
        (standing(&local) == [0, 5_001, 0, 5_000, 1]).then_some(())
    });
    let drained = local.output(&["consume", "jobs", "--share=workers", "--exit-at-end"]);
    let notices = String::from_utf8_lossy(&drained.stderr);
    assert!(drained.status.success(), "{notices}");
    let text = String::from_utf8_lossy(&drained.stdout);
    let mut offsets: Vec<i64> = text.lines().map(|it| it.parse().expect("an offset")).collect();
    // On a busy machine, an acknowledgement can time out.
    if notices.contains("may be delivered again") {
        offsets.sort_unstable();
        offsets.dedup();
    }
    assert_eq!(offsets, Vec::from_iter((0..10_001).step_by(2)), "{notices}");
}
