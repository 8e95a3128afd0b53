use std::fs;
use std::io::Write;
use std::sync::Arc;
use std::time::{Duration, Instant};

use kraft_model::metadata::{Image, Topic};
use kraft_model::{NodeId, Offset, TopicId};

use super::sum::{SPANS_PER_EPOCH, SUM_AT};
use super::*;

const ID: TopicPartition = TopicPartition { topic: TopicId(7), partition: 2 };

fn span(epoch: i32, from: i64, to: i64) -> Span {
    Span::new(epoch, Offset(from)..Offset(to))
}

fn spans(all: &[(i32, i64, i64)]) -> Spans {
    all.iter().map(|&(epoch, from, to)| span(epoch, from, to)).collect()
}

fn write(writer: &mut LedgerWriter, fact: Fact, span: Span) {
    writer.note(Entry::Records { id: ID, fact, span });
    write_and_sum(writer);
}

/// The cluster has only the topic of [`ID`].
fn write_and_sum(writer: &mut LedgerWriter) {
    writer.write(Instant::now());
    if let Some(job) = writer.take_sum_job() {
        job.run(&|topic| topic == ID.topic);
    }
}

/// Acknowledges one record after another from this offset on, until the file is full.
fn fill(writer: &mut LedgerWriter, next: &mut i64) -> SumJob {
    loop {
        let span = span(0, *next, *next + 1);
        writer.note(Entry::Records { id: ID, fact: Fact::Acknowledged, span });
        writer.write(Instant::now());
        *next += 1;
        if let Some(job) = writer.take_sum_job() {
            return job;
        }
    }
}

fn flaws(dir: &Path) -> Vec<Flaw> {
    read(dir).flaws.into_iter().collect()
}

fn image_with(topics: &[TopicId]) -> Image {
    let mut image = Image::default();
    for &id in topics {
        let topic = Topic { id, name: format!("t{}", id.0).into(), partitions: Default::default() };
        image.topics.insert(id, Arc::new(topic));
    }
    image
}

fn start(dir: &Path, node: i32, start: i64, records: Spans) {
    let last_epoch = records.last_epoch().unwrap_or_default();
    let log = LogAtStart { id: ID, records, start: Some(Offset(start)), last_epoch };
    note_start(dir, NodeId(node), &[log], None);
}

fn read(dir: &Path) -> Ledger {
    Ledger::read(dir).expect("the ledger can be read")
}

fn size(dir: &Path) -> usize {
    let files = fs::read_dir(dir).expect("a directory");
    files.map(|file| file.and_then(|file| file.metadata()).expect("a file").len() as usize).sum()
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
            writer.note(Entry::Records {
                id,
                fact: Fact::Acknowledged,
                span: span(0, 2 * batch, 2 * batch + 1),
            });
        }
        write_and_sum(&mut writer);
    }
    assert!(size(dir.path()) < SUM_AT + (SPANS_PER_EPOCH + 2) * entry::SIZE);
    let ledger = read(dir.path());
    let count =
        |id| ledger.owed(id).iter().map(|span| span.offsets() - span.unacknowledged).sum::<i64>();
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
    assert_eq!(read(dir.path()).owed(ID), spans(&[(0, 0, 10), (1, 10, 20)]));
    assert_eq!(flaws(dir.path()), []);
}

#[test]
fn damage_is_remembered_in_a_sum() {
    let dir = tempfile::tempdir().expect("a directory for the test");
    fs::write(dir.path().join("1-0"), [1; entry::SIZE]).expect("the directory is ours");
    fill(&mut LedgerWriter::new(dir.path(), NodeId(1), 0), &mut 0).run(&|_| true);
    assert_eq!(flaws(dir.path()), [Flaw::Damaged]);
}

#[test]
fn entries_stay_in_their_file_until_the_sum_has_them() {
    let dir = tempfile::tempdir().expect("a directory for the test");
    let mut writer = LedgerWriter::new(dir.path(), NodeId(1), 0);
    let mut next = 0;
    let job = fill(&mut writer, &mut next);
    // The job waits for the disk while the other file fills up.
    for _ in 0..2 * SUM_AT / entry::SIZE {
        write(&mut writer, Fact::Acknowledged, span(0, next, next + 1));
        next += 1;
    }
    let all = spans(&[(0, 0, next)]);
    assert_eq!(read(dir.path()).owed(ID), all);

    let draft = dir.path().join("1-0-sum.tmp");
    fs::create_dir(&draft).expect("the directory is ours");
    job.run(&|_| true);
    assert_eq!(read(dir.path()).owed(ID), all, "the sum could not be written");

    fs::remove_dir(&draft).expect("the directory is ours");
    for _ in 0..2 {
        fill(&mut writer, &mut next).run(&|_| true);
    }
    assert_eq!(read(dir.path()).owed(ID), spans(&[(0, 0, next)]));
    assert!(size(dir.path()) < 10 * entry::SIZE);
    assert_eq!(flaws(dir.path()), []);
}

#[test]
fn an_empty_file_is_a_flaw_unless_a_power_failure_explains_it() {
    let dir = tempfile::tempdir().expect("a directory for the test");
    let empty = |name| fs::write(dir.path().join(name), "").expect("the directory is ours");
    empty("1-0");
    assert_eq!(flaws(dir.path()), [Flaw::EmptyFile]);
    start(dir.path(), 1, 0, spans(&[(0, 0, 10)]));
    assert_eq!(flaws(dir.path()), []);

    empty("1-0-sum");
    start(dir.path(), 1, 0, spans(&[(0, 0, 10)]));
    assert_eq!(flaws(dir.path()), [Flaw::EmptyFile], "a sum is synced before it gets its name");
}

#[test]
fn new_entries_do_not_hide_an_empty_file() {
    let dir = tempfile::tempdir().expect("a directory for the test");
    fs::write(dir.path().join("1-0"), "").expect("the directory is ours");
    write(&mut LedgerWriter::new(dir.path(), NodeId(1), 0), Fact::Acknowledged, span(0, 0, 1));
    assert_eq!(flaws(dir.path()), [Flaw::Damaged]);
}

#[test]
fn the_ledger_has_a_flaw_while_entries_cannot_be_written() {
    let dir = tempfile::tempdir().expect("a directory for the test");
    let mut writer = LedgerWriter::new(dir.path(), NodeId(1), 0);
    let draft = dir.path().join("1-0.new");
    fs::create_dir(&draft).expect("the directory is ours");
    write(&mut writer, Fact::Acknowledged, span(0, 0, 10));
    assert_eq!(flaws(dir.path()), [Flaw::Unwritten]);
    fs::remove_dir(&draft).expect("the directory is ours");
    writer.write(Instant::now() + Duration::from_secs(2));
    assert_eq!(read(dir.path()).owed(ID), spans(&[(0, 0, 10)]));
    assert_eq!(flaws(dir.path()), []);
}

#[test]
fn found_records_are_undecided_until_a_leader_has_settled_them() {
    let dir = tempfile::tempdir().expect("a directory for the test");
    start(dir.path(), 1, 0, spans(&[(0, 0, 20)]));
    start(dir.path(), 2, 0, spans(&[(0, 0, 30)]));
    assert_eq!(read(dir.path()).undecided(ID), spans(&[(0, 0, 30)]));
    assert!(read(dir.path()).owed(ID).is_empty());

    let mut leader = LedgerWriter::new(dir.path(), NodeId(1), 0);
    write(&mut leader, Fact::Acknowledged, span(0, 0, 20));
    assert_eq!(read(dir.path()).undecided(ID), spans(&[(0, 20, 30)]));
    leader.note(Entry::Settled { id: ID, epoch: 1 });
    write_and_sum(&mut leader);
    assert!(read(dir.path()).undecided(ID).is_empty());

    start(dir.path(), 1, 0, spans(&[(0, 0, 20), (1, 20, 25)]));
    assert_eq!(read(dir.path()).undecided(ID), spans(&[(1, 20, 25)]), "a second power failure");
}

#[test]
fn a_start_adds_a_deletion_that_the_ledger_has_missed_and_excuses_no_earlier_loss() {
    let dir = tempfile::tempdir().expect("a directory for the test");
    let mut writer = LedgerWriter::new(dir.path(), NodeId(1), 0);
    write(&mut writer, Fact::Acknowledged, span(0, 0, 10));
    write(&mut writer, Fact::Acknowledged, span(1, 0, 50));
    write(&mut writer, Fact::Deleted, span(1, 0, 20));
    start(dir.path(), 1, 30, spans(&[(1, 30, 50)]));
    assert_eq!(read(dir.path()).owed(ID), spans(&[(0, 0, 10), (1, 30, 50)]));
}

#[test]
fn a_sum_keeps_a_missing_topic_that_nobody_has_deleted() {
    let dir = tempfile::tempdir().expect("a directory for the test");
    let mut topics = TopicWriter::new(dir.path(), NodeId(1));
    let mut writer = LedgerWriter::new(dir.path(), NodeId(1), 0);
    let mut next = 0;
    topics.write(&image_with(&[ID.topic]), &[]);
    fill(&mut writer, &mut next).run(&|_| false);
    assert_eq!(read(dir.path()).owed(ID), spans(&[(0, 0, next)]));
    topics.write(&Image::default(), &[ID.topic]);
    fill(&mut writer, &mut next).run(&|_| false);
    assert!(read(dir.path()).accounts.is_empty());
}

#[test]
fn the_next_process_replaces_a_line_that_was_cut_short_and_repeats_none() {
    let dir = tempfile::tempdir().expect("a directory for the test");
    let path = dir.path().join("1.topics");
    let created = "created 00000000000000000000000000000007 t7\n";
    fs::write(&path, format!("{created}created 00\0\0\0")).expect("the directory is ours");
    assert_eq!(read(dir.path()).topics.kept(ID.topic), Some("t7"));
    assert_eq!(flaws(dir.path()), []);
    TopicWriter::new(dir.path(), NodeId(1)).write(&image_with(&[ID.topic]), &[TopicId(10)]);
    let expected = format!("{created}deleted 0000000000000000000000000000000a\n");
    assert_eq!(fs::read_to_string(&path).expect("it is there"), expected);
}

#[test]
fn a_large_file_of_topics_keeps_only_those_that_exist_or_have_records() {
    let dir = tempfile::tempdir().expect("a directory for the test");
    write(&mut LedgerWriter::new(dir.path(), NodeId(1), 0), Fact::Acknowledged, span(0, 0, 1));
    let many: Vec<TopicId> = (0..10_000).map(TopicId).collect();
    TopicWriter::new(dir.path(), NodeId(1)).write(&image_with(&many), &many[10..]);
    TopicWriter::new(dir.path(), NodeId(1)).write(&image_with(&[TopicId(1)]), &[]);
    let topics = read(dir.path()).topics;
    assert_eq!([topics.kept(TopicId(1)), topics.kept(ID.topic)], [Some("t1"), Some("t7")]);
    assert!(size(dir.path()) < 1_000);
}

#[test]
fn the_bytes_of_an_entry_stay_as_they_were_released() {
    let span = Span { unacknowledged: 5, ..span(3, 4, 260) };
    let entry = Entry::Records { id: ID, fact: Fact::Acknowledged, span };
    let bytes = entry::encode_all(&[entry]);
    let hex: String = bytes[..52]
        .iter()
        .flat_map(|byte| [byte >> 4, byte & 15])
        .filter_map(|digit| char::from_digit(digit.into(), 16))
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
fn only_another_boot_or_mount_interrupts_the_ledger() {
    let dir = tempfile::tempdir().expect("a directory for the test");
    let continuity = || Continuity::of(dir.path(), NodeId(1));
    let after = |noted: &str| {
        fs::write(dir.path().join("1.boot"), noted).expect("the directory is ours");
        continuity()
    };
    assert_eq!(continuity(), Continuity::New);
    note_start(dir.path(), NodeId(1), &[], None);
    assert_eq!(continuity(), Continuity::Unbroken);
    let boot = kraft_storage::boot().expect("this system has an id for each boot");
    assert_eq!(after(&format!("{boot}\nanother mount")), Continuity::Interrupted);
    assert_eq!(after("another boot"), Continuity::Interrupted);
    assert_eq!(after(&boot), Continuity::Unbroken, "0.2.0 has noted no mount");
}

#[test]
fn the_marks_of_0_2_0_keep_their_meaning() {
    let flaws_with = |name: &str, content: &[u8]| {
        let dir = tempfile::tempdir().expect("a directory for the test");
        fs::write(dir.path().join(name), content).expect("the directory is ours");
        flaws(dir.path())
    };
    assert_eq!(flaws_with("earlier", &[]), []);
    assert_eq!(flaws_with("earlier", &entry::DAMAGED), [Flaw::UnknownBeginning]);
    assert_eq!(flaws_with("1.behind", &[]), [Flaw::UnflushedLogs]);
    assert_eq!(flaws_with("1-0.4711.behind", &[]), [Flaw::Unwritten]);
}
