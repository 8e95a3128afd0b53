use kraft_model::{LeaderEpoch, Offset};
use kraft_records::{RecordBatch, Records};
use kraft_storage::Depth;

use super::*;

/// So many offsets of this epoch.
#[derive(Clone, Copy)]
enum Batch {
    Whole(i64, i32),
    Corrupt(i64, i32),
    Gap(i64, i32),
    Hole(i64, i32),
}

use Batch::{Corrupt, Gap, Hole, Whole};

const ALL: &[Batch] = &[Whole(10, 1), Whole(10, 1), Whole(5, 2)];

fn segment(batches: &[Batch]) -> Vec<u8> {
    let (mut bytes, mut base) = (Vec::new(), Offset::ZERO);
    for &batch in batches {
        let (Whole(count, epoch) | Corrupt(count, epoch) | Gap(count, epoch) | Hole(count, epoch)) =
            batch;
        let end = base.plus(count);
        match batch {
            Gap(..) => {
                bytes.extend(RecordBatch::gap(base, end, LeaderEpoch(epoch)).without_records())
            }
            Hole(..) => {
                bytes.extend(RecordBatch::hole(base, end, LeaderEpoch(epoch)).without_records())
            }
            Whole(..) | Corrupt(..) => {
                let values = std::iter::repeat_n(&b"a"[..], count as usize);
                bytes.extend_from_slice(&Records::build(base, epoch, 0, false, values).bytes);
            }
        }
        if let (Corrupt(..), [.., value, _]) = (batch, &mut bytes[..]) {
            *value ^= 1;
        }
        base = end;
    }
    bytes
}

fn spans(all: &[(i32, i64, i64)]) -> Spans {
    all.iter().map(|&(epoch, from, to)| Span::new(epoch, Offset(from)..Offset(to))).collect()
}

/// Searches the records of [`ALL`] in the logs of nodes 0, 1 and so on. Only node 0 can be elected.
fn search(leads: bool, given_up: &Spans, logs: &[&[Batch]]) -> Whereabouts {
    let open = |node: NodeId, dir: &std::path::Path| {
        let log = logs.get(node.0 as usize).ok_or("it is down")?;
        let dir = dir.join(node.to_string());
        std::fs::create_dir(&dir).expect("each log is read once");
        std::fs::write(dir.join(format!("{:020}.log", 0)), segment(log)).expect("writes");
        Ok::<_, String>(DataView::open(&dir, Depth::Checksums).ok())
    };
    let dir = tempfile::tempdir().expect("a directory for the test");
    let (owed, leader) = (&spans(&[(1, 0, 20), (2, 20, 25)]), leads.then_some(NodeId(0)));
    let replicas = &[NodeId(0), NodeId(1)];
    Search { owed, given_up, leader, electable: &replicas[..1], replicas }
        .run(&|node| open(node, dir.path()))
}

fn led(logs: &[&[Batch]]) -> Whereabouts {
    search(true, &Spans::default(), logs)
}

#[test]
fn only_acknowledged_records_are_counted() {
    let found = led(&[&[ALL, &[Whole(7, 2)]].concat()]);
    assert!(found.has_all() && found.records == 25, "{found:?}");
}

#[test]
fn records_are_lost_although_a_later_leader_has_written_at_their_offsets() {
    let log = &[Whole(10, 1), Whole(30, 3)];
    assert_eq!(led(&[log, log]).lost, spans(&[(1, 10, 20), (2, 20, 25)]));
}

#[test]
fn records_that_only_a_follower_has_are_not_lost_yet() {
    let found = led(&[&ALL[..2], ALL]);
    assert!(!found.is_decided() && found.withheld == spans(&[(2, 20, 25)]), "{found:?}");
    let found = search(false, &Spans::default(), &[&ALL[..2], ALL]);
    assert!(found.losses().next().is_none() && found.doubt().is_some(), "{found:?}");
}

#[test]
fn a_replica_that_cannot_be_read_may_have_the_records() {
    let found = search(false, &Spans::default(), &[&ALL[..2]]);
    assert_eq!((found.losses().count(), found.doubt()), (0, Some("it is down")));
}

#[test]
fn a_gap_is_a_loss_only_where_records_were_given_up() {
    let log = &[Gap(10, 1), ALL[1], ALL[2]];
    let compacted = led(&[log, log]);
    assert!(compacted.has_all() && compacted.records == 15, "{compacted:?}");
    let given_up = spans(&[(1, 0, 10)]);
    assert_eq!(search(true, &given_up, &[log, log]).lost, given_up);
}

#[test]
fn damage_is_a_loss_only_if_no_replica_has_the_records() {
    let (hole, corrupt) = (&[ALL[0], Hole(10, 1), ALL[2]], &[ALL[0], Corrupt(10, 1), ALL[2]]);
    assert!(led(&[hole, ALL]).has_all() && led(&[corrupt, ALL]).has_all());
    assert_eq!(led(&[hole, hole]).lost, spans(&[(1, 10, 20)]));
    let found = led(&[corrupt, corrupt]);
    assert_eq!(found.lost, spans(&[(1, 10, 11)]), "nothing behind the damage can be read");
    assert!(found.doubt().is_some_and(|why| why.contains("checksum")), "{found:?}");
}

#[test]
fn records_that_were_deleted_during_the_search_are_not_lost() {
    let log = &[Hole(10, 1), ALL[1], ALL[2]];
    let mut found = led(&[log, log]);
    found.keep_only(&spans(&[(1, 10, 20), (2, 20, 25)]));
    assert!(found.has_all(), "{found:?}");
}
