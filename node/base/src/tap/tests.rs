use std::fs::{self, File};
use std::io::Write;

use super::*;

fn tapped() -> (tempfile::TempDir, TapReader, Taps) {
    let dir = tempfile::tempdir().expect("a directory");
    let (reader, taps) =
        (TapReader::create(&dir.path().join("tap")).expect("a file"), Taps::new(4));
    taps.follow(dir.path(), &[("tap".to_owned(), TapKind::Conduct)].into());
    (dir, reader, taps)
}

#[test]
fn a_cut_write_spoils_no_other_entry() {
    let (dir, mut reader, taps) = tapped();
    let (path, long) = (dir.path().join("tap"), Event::Ending("x".repeat(1_000)));
    taps.note(Sender::default(), &long);
    let written = fs::read(&path).expect("it exists");
    File::options()
        .append(true)
        .open(&path)
        .and_then(|mut it| it.write_all(&written[..500]))
        .expect("it has room");
    taps.note(Sender::default(), &Event::Exchange(Exchange::default()));
    taps.note(Sender::default(), &Event::Closed);
    let events: Vec<_> =
        reader.read().expect("it is open").into_iter().map(|it| it.event).collect();
    assert_eq!(events, [long, Event::Closed]);
}

#[test]
fn a_node_stops_writing_when_the_reader_has_ended() {
    let (_dir, reader, taps) = tapped();
    assert!(taps.has(TapKind::Conduct) && !taps.has(TapKind::Exchanges));
    drop(reader);
    taps.note(Sender::default(), &Event::Closed);
    assert!(!taps.has(TapKind::Conduct));
}

#[cfg(target_os = "linux")]
#[test]
fn entries_that_are_read_take_no_disk_space() {
    use std::os::unix::fs::MetadataExt;
    let (dir, mut reader, taps) = tapped();
    for _ in 0..100 {
        taps.note(Sender::default(), &Event::Ending("x".repeat(100_000)));
        assert_eq!(reader.read().expect("it is open").len(), 1);
    }
    let file = fs::metadata(dir.path().join("tap")).expect("it exists");
    assert!(file.blocks() * 512 < file.len() / 2);
}
