use std::io::Write;
use std::time::{Duration, Instant};

use kraft_model::{NodeId, Offset, TopicId};

use super::writer::{SPANS_PER_EPOCH, SUM_AT};
use super::*;

const ID: TopicPartition = TopicPartition { topic: TopicId(7), partition: 2 };

fn span(epoch: i32, from: i64, to: i64) -> Span {
    Span::new(epoch, Offset(from)..Offset(to))
}

fn spans(all: &[(i32, i64, i64)]) -> Spans {
    all.iter().map(|&(epoch, from, to)| span(epoch, from, to)).collect()
}

fn write(writer: &mut LedgerWriter, fact: Fact, span: Span) {
    writer.note(Entry { id: ID, fact, span });
    writer.write(Instant::now(), &|_| true);
}

fn read(dir: &Path) -> Ledger {
    Ledger::read(dir).expect("the ledger can be read")
}

fn size(dir: &Path) -> usize {
    let files = fs::read_dir(dir).expect("a directory");
    files.map(|file| file.and_then(|it| it.metadata()).expect("a file").len() as usize).sum()
}

#[test]
fn spans_join_only_within_an_epoch() {
    let added = spans(&[(1, 20, 30), (1, 0, 10), (2, 5, 20), (1, 8, 20), (1, 31, 32)]);
    assert_eq!(
        Vec::from_iter(added.iter().copied()),
        [span(1, 0, 30), span(1, 31, 32), span(2, 5, 20)]
    );
    let other = spans(&[(1, 5, 10), (2, 0, 6), (3, 0, 99)]);
    assert_eq!(added.without(&other), spans(&[(1, 0, 5), (1, 10, 30), (1, 31, 32), (2, 6, 20)]));
    assert_eq!(added.within(&other), spans(&[(1, 5, 10), (2, 5, 6)]));
}

#[test]
fn a_joined_span_is_certain_only_of_its_end_and_of_large_parts() {
    let mut all = spans(&[(1, 0, 10), (1, 15, 20), (1, 30, 40)]);
    all.limit(2);
    let is_certain = |from, to| all.inside(span(1, from, to)).any(|part| part.is_certain());
    assert!(!is_certain(10, 15) && !is_certain(2, 3) && !is_certain(20, 30));
    assert!(is_certain(19, 20) && is_certain(9, 15) && is_certain(31, 32));
}

#[test]
fn a_deletion_does_not_excuse_the_lost_records_of_another_epoch() {
    let dir = tempfile::tempdir().expect("a directory for the test");
    let [mut one, mut other] = [1, 2].map(|node| LedgerWriter::new(dir.path(), NodeId(node), 0));
    write(&mut one, Fact::Acknowledged, span(0, 0, 100));
    write(&mut other, Fact::Acknowledged, span(1, 40, 150));
    write(&mut other, Fact::Deleted, span(0, 0, 40));
    write(&mut other, Fact::Deleted, span(1, 40, 120));
    assert_eq!(read(dir.path()).owed(ID), spans(&[(0, 40, 100), (1, 120, 150)]));
}

#[test]
fn the_file_stays_small_if_acknowledged_batches_alternate_with_others() {
    let dir = tempfile::tempdir().expect("a directory for the test");
    let mut writer = LedgerWriter::new(dir.path(), NodeId(1), 0);
    let gone = TopicPartition { topic: TopicId(8), partition: 0 };
    for batch in 0..20_000 {
        for id in [ID, gone] {
            writer.note(Entry {
                id,
                fact: Fact::Acknowledged,
                span: span(0, 2 * batch, 2 * batch + 1),
            });
        }
        writer.write(Instant::now(), &|topic| topic == ID.topic);
    }
    assert!(size(dir.path()) < SUM_AT + SPANS_PER_EPOCH * entry::SIZE);
    let ledger = read(dir.path());
    let count = |id| ledger.owed(id).iter().map(|it| it.offsets() - it.unacknowledged).sum::<i64>();
    assert_eq!(count(ID), 20_000);
    assert!(count(gone) < 5_000, "a sum forgets deleted topics");
}

#[test]
fn the_files_stay_small_if_one_leader_deletes_what_another_has_acknowledged() {
    let dir = tempfile::tempdir().expect("a directory for the test");
    let [mut one, mut other] = [1, 2].map(|node| LedgerWriter::new(dir.path(), NodeId(node), 0));
    for epoch in 0..40_000 {
        let offset = i64::from(epoch);
        write(&mut one, Fact::Acknowledged, span(epoch, offset, offset + 1));
        if epoch != 5 {
            write(&mut other, Fact::Deleted, span(epoch, offset, offset + 1));
        }
    }
    assert!(size(dir.path()) < 4 * SUM_AT, "{}", size(dir.path()));
    assert_eq!(read(dir.path()).owed(ID), spans(&[(5, 5, 6)]));
}

#[test]
fn an_entry_that_was_cut_short_does_not_spoil_those_of_the_next_process() {
    let dir = tempfile::tempdir().expect("a directory for the test");
    let process = || LedgerWriter::new(dir.path(), NodeId(1), 0);
    write(&mut process(), Fact::Acknowledged, span(0, 0, 10));
    let file = fs::File::options().append(true).open(dir.path().join("1-0"));
    file.and_then(|mut file| file.write_all(b"torn")).expect("the file is ours");
    write(&mut process(), Fact::Acknowledged, span(1, 10, 20));
    let ledger = read(dir.path());
    assert_eq!((ledger.owed(ID), ledger.is_incomplete), (spans(&[(0, 0, 10), (1, 10, 20)]), false));
}

#[test]
fn damage_is_remembered_in_a_sum() {
    let mut bytes =
        entry::encode_all(&[Entry { id: ID, fact: Fact::Deleted, span: span(0, 0, 9) }]);
    bytes[43] ^= 1;
    let [mut damaged, mut sum] = [(); 2].map(|()| Ledger::default());
    damaged.add_encoded(&bytes);
    sum.add_encoded(&damaged.encode());
    assert!(sum.is_incomplete && sum.accounts.is_empty());
}

#[test]
fn the_ledger_is_incomplete_while_entries_cannot_be_written() {
    let dir = tempfile::tempdir().expect("a directory for the test");
    let (mut writer, path) = (LedgerWriter::new(dir.path(), NodeId(1), 0), dir.path().join("1-0"));
    fs::create_dir(&path).expect("the directory is ours");
    write(&mut writer, Fact::Acknowledged, span(0, 0, 10));
    fs::remove_dir(&path).expect("the directory is ours");
    assert!(read(dir.path()).is_incomplete);
    writer.write(Instant::now() + Duration::from_secs(2), &|_| true);
    let ledger = read(dir.path());
    assert_eq!((ledger.owed(ID), ledger.is_incomplete), (spans(&[(0, 0, 10)]), false));
}

#[test]
fn the_bytes_of_an_entry_stay_as_they_were_released() {
    let span = Span { unacknowledged: 5, ..span(3, 4, 260) };
    let entry = Entry { id: ID, fact: Fact::Acknowledged, span };
    let bytes = entry::encode_all(&[entry]);
    let hex: String = bytes[..52]
        .iter()
        .flat_map(|byte| [byte >> 4, byte & 15])
        .filter_map(|it| char::from_digit(it.into(), 16))
        .collect();
    let fields = [
        "00000000000000000000000000000007",
        "00000002",
        "00000001",
        "00000003",
        "0000000000000004",
        "0000000000000104",
        "0000000000000005",
    ];
    assert_eq!(hex, fields.concat());
    assert_eq!(bytes[52..], crc32c::crc32c(&bytes[..52]).to_be_bytes());
}

#[test]
fn a_ledger_is_incomplete_after_a_reboot_that_may_have_lost_records() {
    let dir = tempfile::tempdir().expect("a directory for the test");
    let is_incomplete_after = |boot, may_lack_records| {
        super::note_boot(dir.path(), NodeId(1), boot, may_lack_records).expect("it is written");
        Ledger::read(dir.path()).expect("it is readable").is_incomplete
    };
    assert!(!is_incomplete_after("first", true), "the cluster is new");
    assert!(!is_incomplete_after("first", true), "an injected fault does not reach the ledger");
    assert!(!is_incomplete_after("second", false));
    assert!(is_incomplete_after("third", true) && is_incomplete_after("third", false));
}
