//! Formatting, locking and releasing a log directory.

use kraft_model::metadata::FormatLevel;
use kraft_model::{BrokerEpoch, ClusterId, NodeId};
use kraft_storage::{LogDirectory, StorageError, format, raise_level, read_level, read_meta};

use crate::support::directory;

const CLUSTER: ClusterId = ClusterId(0x1234_5678);

#[test]
fn a_directory_is_formatted_once_and_keeps_its_identity() {
    let dir = directory();
    assert!(matches!(LogDirectory::open(dir.path()), Err(StorageError::NotFormatted { .. })));
    let formatted = format(dir.path(), CLUSTER, NodeId(1001)).unwrap();
    assert!(matches!(
        format(dir.path(), CLUSTER, NodeId(2)),
        Err(StorageError::AlreadyFormatted { node: NodeId(1001), .. })
    ));
    let opened = LogDirectory::open(dir.path()).unwrap();
    assert_eq!(opened.properties, formatted);
}

#[test]
fn a_level_is_stored_beside_the_other_keys_and_never_lowered() {
    let dir = directory();
    let (path, old, new) =
        (dir.path().join("meta.properties"), FormatLevel::UNRECORDED, FormatLevel::NEWEST);
    format(dir.path(), CLUSTER, NodeId(1)).unwrap();
    let before = format!("# a remark\n{}own = key\n", std::fs::read_to_string(&path).unwrap());
    std::fs::write(&path, &before).unwrap();
    assert!(before.contains("kraft.format=1\n"));

    raise_level(dir.path(), new).unwrap();
    raise_level(dir.path(), old).unwrap();
    let after = before.replace("kraft.format=1", &format!("kraft.format={new}"));
    let raised = std::fs::read_to_string(&path).unwrap();
    assert!(raised.starts_with(&format!("{after}kraft.crc32c=")), "{raised}");
    assert_eq!(read_level(dir.path(), new).unwrap(), new);
    assert!(matches!(read_level(dir.path(), old), Err(StorageError::FormatVersion { .. })));
}

#[test]
fn a_level_is_read_as_people_write_it_and_two_levels_are_refused() {
    let (dir, newest) = (directory(), FormatLevel::NEWEST);
    let level = |text: &str| {
        std::fs::write(dir.path().join("meta.properties"), text).unwrap();
        read_level(dir.path(), newest).map_err(|error| error.to_string())
    };
    for text in
        ["kraft.format: 3\r\n", "\u{feff}kraft.format = 3", "kraft.format=3\nkraft.format=3"]
    {
        assert_eq!(level(text), Ok(FormatLevel(3)), "{text}");
    }
    assert!(
        level("kraft.format=3\nkraft.format=99")
            .is_err_and(|error| error.contains("both 3 and 99"))
    );
}

#[test]
fn directories_with_other_files_are_refused_and_not_changed() {
    let dir = directory();
    let kafkas = "#\n#Mon Jan 01 00:00:00 UTC 2024\nversion=1\nnode.id=1\n\
                  cluster.id=TWtVM09FVkJOVGN3TlRKRQ\ndirectory.id=TWtVM09FVkJOVGN3TlRKRQ\n";
    let path = dir.path().join("meta.properties");
    std::fs::write(&path, kafkas).unwrap();
    for result in
        [format(dir.path(), CLUSTER, NodeId(1)).map(drop), LogDirectory::open(dir.path()).map(drop)]
    {
        assert!(matches!(result, Err(StorageError::ForeignKafka { .. })), "{result:?}");
    }
    assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 1);
    assert_eq!(std::fs::read_to_string(&path).unwrap(), kafkas);

    let dir = directory();
    std::fs::write(dir.path().join("thesis.tex"), "").unwrap();
    let refused = format(dir.path(), CLUSTER, NodeId(1));
    assert!(matches!(refused, Err(StorageError::ForeignFiles { .. })), "{refused:?}");
    assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 1);
}

#[test]
fn a_directory_in_use_is_refused_with_its_users_process_id() {
    let dir = directory();
    format(dir.path(), CLUSTER, NodeId(1)).unwrap();
    let held = LogDirectory::open(dir.path()).unwrap();
    let pid = std::process::id();
    match LogDirectory::open(dir.path()) {
        Err(StorageError::Locked { pid: Some(found), .. }) => assert_eq!(found, pid),
        other => panic!("{other:?}"),
    }
    drop(held);
    LogDirectory::open(dir.path()).unwrap();
}

#[test]
fn the_broker_epoch_survives_a_kill_until_the_computer_restarts() {
    let dir = directory();
    format(dir.path(), CLUSTER, NodeId(1)).unwrap();
    let used = LogDirectory::open(dir.path()).unwrap();
    assert_eq!(used.intact, None, "no broker has registered");
    used.registered(BrokerEpoch(7)).unwrap();
    // A killed process does nothing else.
    drop(used);
    let found = LogDirectory::open(dir.path()).unwrap();
    assert_eq!((found.clean_stop, found.intact), (None, Some(BrokerEpoch(7))));
    drop(found);
    std::fs::write(dir.path().join(".kraft_session"), "7 another-boot\n").unwrap();
    assert_eq!(LogDirectory::open(dir.path()).unwrap().intact, None);
}

#[test]
fn only_a_clean_stop_stores_its_broker_epoch_and_it_counts_once() {
    let dir = directory();
    format(dir.path(), CLUSTER, NodeId(1)).unwrap();
    let opened = LogDirectory::open(dir.path()).unwrap();
    assert_eq!(opened.clean_stop, None);
    opened.close(BrokerEpoch(42)).unwrap();
    for _ in 0..2 {
        // A process that ends before `begin` has changed nothing.
        let opened = LogDirectory::open(dir.path()).unwrap();
        assert_eq!(opened.clean_stop, Some(BrokerEpoch(42)));
    }
    LogDirectory::open(dir.path()).unwrap().begin().unwrap();
    // A process that ends before it has registered has lost nothing.
    let opened = LogDirectory::open(dir.path()).unwrap();
    assert_eq!((opened.clean_stop, opened.intact), (None, Some(BrokerEpoch(42))));
}

#[test]
fn other_users_cannot_read_a_new_directory() {
    use std::os::unix::fs::PermissionsExt;
    let parent = tempfile::tempdir().unwrap();
    let dir = parent.path().join("data");
    format(&dir, CLUSTER, NodeId(1)).unwrap();
    assert_eq!(std::fs::metadata(dir).unwrap().permissions().mode() & 0o007, 0);
}

#[test]
fn no_changed_bit_gives_a_directory_other_ids() {
    let dir = directory();
    let (path, ids) =
        (dir.path().join("meta.properties"), format(dir.path(), CLUSTER, NodeId(1)).unwrap());
    raise_level(dir.path(), FormatLevel::OLDEST).unwrap();
    let whole = std::fs::read(&path).unwrap();
    for bit in 0..8 * whole.len() {
        let mut changed = whole.clone();
        changed[bit / 8] ^= 1 << (bit % 8);
        std::fs::write(&path, changed).unwrap();
        assert_eq!(read_meta(dir.path()).unwrap_or(ids), ids, "bit {bit}");
    }
}
