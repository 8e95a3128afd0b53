//! Each story ends with a finding, and has a turn that clears its client.

mod members;
mod sequences;

use std::ops::Range;

use kraft_base::tap::{Appended, Entry, Event, NamedPartition, Offer, Read};
use kraft_model::group::{
    Beat, Caller, CommitOffsets, Committed, ConsumerHeartbeat, FetchOffsets, FetchedOffset,
    FetchedTopic, OffsetToCommit, Request, Response, Sync, Synced, write_assignment,
};
use kraft_model::replica::{Acks, BatchHeader};
use kraft_model::share::{Acknowledgement, Verdict};
use kraft_model::transaction::Producer;
use kraft_model::{ErrorCode, LeaderEpoch, Offset, ProducerEpoch, ProducerId};

use super::room::ENTRIES;
use super::*;

#[derive(Default)]
struct Story {
    observer: Observer,
    /// The leader, whose epoch is its id.
    node: i32,
    timestamp: i64,
    elapsed_ms: i64,
    client: &'static str,
}

fn place() -> NamedPartition {
    NamedPartition { topic: "t".to_owned(), id: Default::default() }
}

fn caller() -> Caller {
    Caller { group: "g".to_owned(), member: "m".to_owned(), instance: None, generation: 1 }
}

impl Story {
    fn see(&mut self, event: Event) {
        self.observer.see(&Entry {
            at_ms: 1 + self.elapsed_ms,
            node: self.node,
            connection: self.node as u64,
            client: self.client.to_owned(),
            event,
        });
    }

    fn elect(&mut self, node: i32, end: i64, last_epoch: i32) {
        self.node = node;
        self.see(Event::Led { place: place(), epoch: node, end, last_epoch: Some(last_epoch) });
    }

    /// One record, which is appended at `offset` if there is one.
    fn produce(&mut self, acks: Acks, record: u32, offset: Option<i64>, is_acknowledged: bool) {
        let offer = Offer { place: place(), crc: record, records: 1, producer: -1 };
        self.see(Event::Offered { offer: offer.clone(), first: (record.into(), self.timestamp) });
        if let Some(base) = offset.map(Offset) {
            let header = BatchHeader {
                base,
                end: base.plus(1),
                epoch: LeaderEpoch(self.node),
                producer: None,
            };
            self.see(Event::Appended(Appended { place: place(), crc: record, header }));
        }
        let result = offset.filter(|_| is_acknowledged).ok_or(ErrorCode::RequestTimedOut);
        self.see(Event::Produced { acks, transaction: None, batches: vec![(offer, result)] });
    }

    fn fetch(&mut self, offsets: Range<i64>) {
        self.see(Event::Fetched {
            committed_only: true,
            reads: vec![Read { place: place(), result: Ok((offsets, 0)) }],
        });
    }

    fn ask(&mut self, request: Request, response: Response) {
        self.see(Event::Group {
            request: Box::new(request),
            response: Some(Box::new(Ok(response))),
        });
    }

    fn resume(&mut self, offset: Option<i64>) {
        let committed = Ok(offset.map(|offset| Committed {
            offset: Offset(offset),
            leader_epoch: None,
            metadata: String::new(),
        }));
        let partitions =
            vec![FetchedOffset { partition: 0, topic_id: place().id.topic, committed }];
        let request =
            FetchOffsets { caller: caller(), topics: Some(Vec::new()), require_stable: true };
        self.ask(
            Request::FetchOffsets(request),
            Response::FetchOffsets(Ok(vec![FetchedTopic { topic: place().topic, partitions }])),
        );
    }

    fn commit(&mut self, offset: i64) {
        self.commit_as(caller(), offset);
    }

    fn commit_as(&mut self, caller: Caller, offset: i64) {
        let offsets = vec![OffsetToCommit {
            topic: place().topic,
            topic_id: place().id.topic,
            partition: 0,
            offset: Offset(offset),
            leader_epoch: None,
            metadata: String::new(),
        }];
        let request = CommitOffsets { accepted: 1, caller, version: 9, retention: None, offsets };
        self.ask(Request::CommitOffsets(request), Response::CommitOffsets(Ok(vec![Ok(())])));
    }

    /// Epoch 0 joins, and -1 leaves.
    fn beat(&mut self, epoch: i32, topic: &str) {
        let Caller { group, member, .. } = caller();
        let beat = Beat {
            member: member.clone(),
            epoch: 1,
            interval: 1,
            assignment: None,
            unresolved: None,
        };
        let (rebalance_timeout, topics) = (Some(1_000), Some(vec![topic.to_owned()]));
        let request = ConsumerHeartbeat {
            group,
            member,
            epoch,
            rebalance_timeout,
            topics,
            ..Default::default()
        };
        self.ask(Request::ConsumerHeartbeat(request), Response::ConsumerHeartbeat(Ok(beat)));
    }

    fn fault(&mut self) {
        self.see(Event::Fault("restart".to_owned()));
    }

    fn count(&self, kind: Kind) -> i64 {
        self.observer
            .report(1)
            .findings
            .iter()
            .filter(|finding| finding.kind == kind)
            .map(|finding| finding.count)
            .sum()
    }
}

#[test]
fn records_are_lost_unless_their_log_leads_again() {
    let mut story = Story::default();
    for record in 0..5 {
        story.produce(Acks::Leader, record, Some(record.into()), true);
    }
    assert_eq!([Kind::LostRecords, Kind::WeakAcks].map(|kind| story.count(kind)), [0, 5]);
    story.elect(1, 3, 0);
    story.node = 0;
    story.produce(Acks::Leader, 5, Some(5), true);
    assert_eq!([Kind::LostRecords, Kind::WeakAcks].map(|kind| story.count(kind)), [3, 0]);
    story.elect(2, 6, 0);
    assert_eq!(story.count(Kind::LostRecords), 0);
}

#[test]
fn a_retry_is_a_duplicate_only_if_the_first_attempt_is_in_the_log() {
    for end in [1, 2] {
        let mut story = Story::default();
        story.produce(Acks::All, 0, Some(0), true);
        story.produce(Acks::All, 1, Some(1), false);
        story.elect(1, end, 0);
        story.produce(Acks::All, 1, Some(end), true);
        assert_eq!(
            [Kind::DuplicateRecords, Kind::ReorderedRecords].map(|kind| story.count(kind)),
            [end - 1, 0]
        );
    }
}

#[test]
fn a_retry_behind_a_later_batch_is_out_of_order_unless_the_client_repeats_itself_anyway() {
    let mut story = Story::default();
    story.produce(Acks::All, 1, None, false);
    story.produce(Acks::All, 2, Some(0), true);
    story.produce(Acks::All, 1, Some(1), true);
    assert_eq!(story.count(Kind::ReorderedRecords), 1);
    story.produce(Acks::All, 1, Some(2), true);
    assert_eq!(story.count(Kind::ReorderedRecords), 0);
}

#[test]
fn a_retry_may_have_a_new_timestamp_unless_the_client_has_equal_records() {
    let mut story = Story::default();
    for (offset, expected) in [(0, 0), (1, 1), (2, 0)] {
        story.timestamp = offset;
        story.produce(Acks::All, 7, Some(offset), offset > 0);
        assert_eq!(story.count(Kind::DuplicateRecords), expected);
    }
}

#[test]
fn records_are_skipped_until_they_are_fetched() {
    let mut story = Story::default();
    story.resume(None);
    story.see(Event::Listed { place: place(), offset: 4 });
    // sarama also asks for the oldest offset.
    story.see(Event::Listed { place: place(), offset: 0 });
    story.fetch(4..6);
    story.commit(9);
    story.fetch(9..10);
    let counts = |story: &Story| {
        [Kind::SkippedByReset, Kind::SkippedByCommit, Kind::CommitAhead]
            .map(|kind| story.count(kind))
    };
    assert_eq!(counts(&story), [4, 3, 1]);
    story.fetch(1..9);
    assert_eq!(counts(&story), [1, 0, 1]);
    story.see(Event::Gap);
    assert_eq!((counts(&story), story.count(Kind::Incomplete)), ([0; 3], 1));
}

#[test]
fn reading_again_is_a_note_unless_the_records_were_committed() {
    let mut story = Story::default();
    story.resume(Some(0));
    story.fetch(0..10);
    for (offset, expected) in [(7, [3, 0]), (5, [3, 2])] {
        story.commit(offset);
        story.resume(Some(offset));
        story.fetch(offset..10);
        assert_eq!([Kind::ReadAgain, Kind::RewoundOffsets].map(|kind| story.count(kind)), expected);
    }
}

/// How many records are blamed, if a group commits 2 to 10, and reads from `offset` after this turn.
fn rewound(offset: Option<i64>, turn: impl FnOnce(&mut Story)) -> i64 {
    let mut story = Story::default();
    story.resume(Some(2));
    story.fetch(2..10);
    story.commit(10);
    turn(&mut story);
    story.resume(offset);
    story.fetch(offset.unwrap_or(0)..10);
    story.count(Kind::RewoundOffsets)
}

#[test]
fn a_lower_commit_without_a_member_is_a_reset_unless_its_client_reads() {
    for (client, expected) in [("", 5), ("operator", 0)] {
        let turn = |story: &mut Story| {
            story.client = client;
            story.commit_as(Caller { member: String::new(), ..caller() }, 5);
        };
        assert_eq!(rewound(Some(5), turn), expected);
    }
}

#[test]
fn a_lower_commit_soon_after_a_fault_may_be_the_librarys_retry() {
    for (offset, elapsed_ms, expected) in [(9, 2_000, 0), (9, 60_000, 1), (0, 2_000, 8)] {
        let turn = |story: &mut Story| {
            story.fault();
            story.elapsed_ms = elapsed_ms;
            story.commit(offset);
        };
        assert_eq!(rewound(Some(offset), turn), expected);
    }
    assert_eq!(rewound(Some(9), Story::fault), 1, "no retry explains a lost commit");
}

#[test]
fn offsets_that_are_gone_are_a_mistake_unless_they_were_deleted() {
    let group =
        |result| (Request::DeleteGroup { group: caller().group }, Response::DeleteGroup(result));
    let offset = |partition| {
        let partitions = vec![(place().topic, partition)];
        (
            Request::DeleteOffsets { group: caller().group, partitions },
            Response::DeleteOffsets(Ok(vec![Ok(())])),
        )
    };
    let turns = [group(Ok(())), group(Err(ErrorCode::NonEmptyGroup)), offset(0), offset(1)];
    let counts =
        turns.map(|(request, response)| rewound(None, |story| story.ask(request, response)));
    assert_eq!(counts, [0, 8, 0, 8]);
}

#[test]
fn a_connection_for_each_record_is_a_mistake_except_for_commands() {
    for (client, expected) in [("shop", 20), ("kraft", 0)] {
        let mut story = Story { client, ..Story::default() };
        for record in 0..20 {
            story.produce(Acks::All, record, Some(record.into()), true);
            story.see(Event::Closed);
        }
        assert_eq!(story.count(Kind::ConnectionPerRecord), expected);
    }
}

#[test]
fn prefetching_neither_hides_nor_feigns_a_commit_that_is_one_short() {
    let [mut wrong, mut right] = [Story::default(), Story::default()];
    wrong.resume(None);
    wrong.fetch(0..10);
    right.resume(None);
    for record in 0..10 {
        wrong.commit(record);
        right.fetch(record..record + 2);
        right.commit(record + 1);
    }
    assert_eq!([wrong, right].map(|story| story.count(Kind::CommitOneShort)), [10, 0]);
}

#[test]
fn the_report_of_endless_clients_is_bounded_and_says_so() {
    let mut story = Story::default();
    for client in 0..ENTRIES {
        let event = Event::Fetched {
            committed_only: true,
            reads: vec![Read { place: place(), result: Ok((0..1, 0)) }],
        };
        story.observer.see(&Entry {
            at_ms: 1,
            node: 0,
            connection: 1,
            client: client.to_string(),
            event,
        });
    }
    assert!(story.observer.report(1).clients.len() < ENTRIES / 2);
    assert_eq!(story.count(Kind::Incomplete), 1);
}

#[test]
fn the_manual_has_each_kind() {
    let page =
        std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/report.md"))
            .expect("it exists");
    for kind in Kind::ALL {
        assert!(page.contains(&format!("| `{}` |", kind.name())), "{kind:?}");
    }
}

#[test]
fn a_risk_comes_true_as_the_kinds_that_have_its_cure() {
    for risk in Kind::ALL.iter().filter(|kind| kind.level() == Level::AtRisk) {
        let mut damages = Kind::ALL.to_vec();
        damages.retain(|kind| {
            kind.level() == Level::Happened && kind.words().cure == risk.words().cure
        });
        assert_eq!(risk.comes_true_as(), damages, "{risk:?}");
    }
}

#[test]
fn a_finding_has_the_subjects_of_all_its_cases_and_its_json_has_none() {
    let mut story = Story::default();
    let topics = ["a", "b", "c", "d", "e"];
    for topic in topics {
        story.see(Event::AutoCreated(topic.to_owned()));
    }
    let finding = story.observer.report(1).findings.remove(0);
    assert!(finding.evidence.ends_with("c was never written; ..."), "{}", finding.evidence);
    assert_eq!(finding.subjects, topics.map(|topic| Subject::Topic(topic.to_owned())));
    assert_eq!(serde_json::json!(finding).get("subjects"), None);
}

#[test]
fn a_commit_is_foreign_only_if_it_moves_the_offset_of_the_present_owner_back() {
    for (generation, offset, count) in [(2, 3, 1), (2, 8, 0), (1, 3, 0)] {
        let mut story = Story::default();
        let owner = Caller { member: "owner".to_owned(), generation: 2, ..caller() };
        let (protocol_type, protocol) = ("consumer".to_owned(), "range".to_owned());
        let assignment = write_assignment(0, &vec![(place().topic, vec![0])]);
        let sync = Sync {
            connection: Default::default(),
            caller: owner.clone(),
            protocol_type: None,
            protocol: None,
            assignments: Vec::new(),
        };
        story.ask(
            Request::Sync(sync),
            Response::Sync(Ok(Synced { protocol_type, protocol, assignment })),
        );
        story.commit_as(owner, 8);
        story.commit_as(Caller { generation, ..caller() }, offset);
        assert_eq!(story.count(Kind::ForeignCommit), count);
    }
}

#[test]
fn a_transactional_id_is_shared_only_if_an_older_producer_goes_on() {
    let (mut story, id) = (Story::default(), || "id".to_owned());
    let producer = |epoch| Producer { id: ProducerId(1), epoch: ProducerEpoch(epoch) };
    for epoch in [0, 2] {
        story.see(Event::Initialized { id: id(), producer: producer(epoch) });
        story.see(Event::Transacting { id: id(), producer: producer(epoch + 1) });
    }
    assert_eq!(story.count(Kind::SharedTransactionalId), 0);
    for _ in 0..3 {
        story.see(Event::Transacting { id: id(), producer: producer(1) });
    }
    assert_eq!(story.count(Kind::SharedTransactionalId), 1);
}

#[test]
fn only_records_that_are_released_in_their_last_delivery_have_reached_the_limit() {
    let (mut story, group) = (Story::default(), || "g".to_owned());
    story.see(Event::Acquired {
        group: group(),
        place: place(),
        records: vec![(0..4, 2), (4..9, 1)],
        delivery_limit: 2,
    });
    let part = |from, to, verdict| Acknowledgement { offsets: Offset(from)..Offset(to), verdict };
    let parts = vec![part(0, 1, Verdict::Accept), part(1, 9, Verdict::Release)];
    story.see(Event::Acknowledged { group: group(), place: place(), parts, result: Ok(()) });
    assert_eq!([Kind::DeliveryLimit, Kind::ReadAgain].map(|kind| story.count(kind)), [3, 1]);
}
