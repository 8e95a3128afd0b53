//! The members and the records of share groups.

use kraft_model::group::share::*;
use kraft_model::group::{Beat, codec};
use kraft_model::share::{Fate, Progress, Span, Store};
use kraft_model::{LeaderEpoch, TopicPartition};

use super::*;

fn beat(broker: &mut Broker, member: &str, epoch: i32) -> Result<Beat, ErrorCode> {
    let topics = (epoch == 0).then(|| ["orders".to_owned()].into());
    let request = ShareRequest::Heartbeat(ShareHeartbeat {
        member: member.to_owned(),
        epoch,
        topics,
        ..Default::default()
    });
    match broker.ask(Request::Share { group: GROUP.to_owned(), request }) {
        Response::Share(Ok(ShareResponse::Beat(beat))) => Ok(beat),
        Response::Share(Err(error)) => Err(error),
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_member_with_any_older_epoch_gets_its_assignment() {
    let mut broker = Broker::new();
    broker.know("orders", 7, 6);
    let mut told = |member, epoch| {
        beat(&mut broker, member, epoch).map(|it| (it.epoch, it.assignment.map(|it| it.len())))
    };
    assert_eq!(
        ["a", "b", "c"].map(|it| told(it, 0)),
        [(1, Some(6)), (2, Some(3)), (3, Some(2))].map(Ok)
    );
    assert_eq!(told("a", 1), Ok((3, Some(2))));
    assert_eq!(told("a", 3), Ok((3, None)));
    assert_eq!(told("a", 4), Err(ErrorCode::FencedMemberEpoch));
}

#[test]
fn a_full_share_group_refuses_only_new_members() {
    let mut config = GroupConfig::default();
    config.share.max_size = 1;
    let mut broker = Broker::with(config);
    let steps = [("a", 0), ("b", 0), ("a", 0), ("a", -1), ("b", 0)];
    let errors = steps.map(|(member, epoch)| beat(&mut broker, member, epoch).err());
    assert_eq!(errors, [None, Some(ErrorCode::GroupMaxSizeReached), None, None, None]);
}

#[test]
fn a_classic_group_and_a_share_group_never_have_one_name() {
    let (mut classic, mut shared) = (Broker::new(), Broker::new());
    classic.begin_join("a");
    assert_eq!(beat(&mut classic, "b", 0), Err(ErrorCode::GroupIdNotFound));
    beat(&mut shared, "a", 0).expect("it joins");
    assert_eq!(
        refused(Some(shared.ask(Request::Join(join("b", ""))))),
        ErrorCode::InconsistentGroupProtocol
    );
}

/// Key and value are in hexadecimal.
#[track_caller]
pub fn assert_stored_as(record: &Record, key: &str, value: &str) {
    let hex = |bytes: &[u8]| Vec::from_iter(bytes.iter().map(|it| format!("{it:02x}"))).concat();
    let stored = codec::encode(record).expect("it is stored");
    assert_eq!(hex(&stored.key), key.replace(' ', ""));
    assert_eq!(stored.value.as_deref().map(hex), Some(value.replace(' ', "")));
    assert_eq!(codec::decode(&stored.key, stored.value.as_deref()).as_ref(), Ok(record));
}

#[test]
fn the_records_of_share_groups_keep_their_bytes() {
    let of_group = |record| Record::Share { group: "g".to_owned(), record };
    let (topic, id) = (TopicId(7), "00000000000000000000000000000007");
    assert_stored_as(
        &of_group(ShareRecord::Topic(topic, Some(2))),
        &format!("03e8 000167 {id}"),
        "0000 00000002 00",
    );
    let member = ShareMember {
        client_id: "c".to_owned(),
        topics: ["t".to_owned()].into(),
        ..Default::default()
    };
    assert_stored_as(
        &of_group(ShareRecord::Member("a".to_owned(), Some(member))),
        "000a 000167 000161",
        "0000 00 0263 01 020274 00",
    );
    let spans = [(5, Fate::Returned(2)), (8, Fate::Finished)].map(|(at, fate)| Span {
        first: Offset(at),
        end: Offset(at + 1),
        fate,
    });
    let progress = Progress { epoch: Some(LeaderEpoch(4)), start: Offset(5), spans: spans.into() };
    let granted = Granted {
        leader_epoch: LeaderEpoch(6),
        store: Store { grant: Offset(2), number: 3, progress },
    };
    assert_stored_as(
        &of_group(ShareRecord::Partition(TopicPartition { topic, partition: 1 }, Some(granted))),
        &format!("03e9 000167 {id} 00000001"),
        "0000 00000006 0000000000000002 0000000000000003 00000004 0000000000000005 03 \
         0000000000000005 0000000000000006 0002 0000000000000008 0000000000000009 ffff 00",
    );
}
