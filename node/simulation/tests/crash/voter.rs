//! The storage of a voter: metadata log, snapshots, epoch and vote. All of it is flushed before a
//! message depends on it, so a power failure loses no more than a kill.

use std::path::Path;

use kraft_model::log::Log;
use kraft_model::raft::{RaftLog, SnapshotId, StoredState};
use kraft_model::{DirectoryId, Epoch, NodeId, Offset, ReplicaKey};
use kraft_records::Records;
use kraft_storage::{DeleteJob, MetadataLog, Snapshots, read_quorum_state, write_quorum_state};

use crate::Failure;
use crate::explore::{Crash, Judged};
use crate::history::History;
use crate::process::CONFIG;
use crate::promise::{Content, LogPromise};
use kraft_simulation::disk::{Missing, State};

const DIR: &str = "/data/__cluster_metadata-0";

#[derive(Clone)]
pub struct Promises {
    log: LogPromise,
    /// Epoch and vote may be any of these. The last one is the latest.
    stored: Vec<StoredState>,
}

pub struct Voter {
    log: MetadataLog,
    pub history: History<Promises>,
}

fn open() -> Result<MetadataLog, Failure> {
    let (log, recovery) = MetadataLog::open(Path::new(DIR), CONFIG)?;
    match (recovery.damaged, recovery.damaged_snapshots.is_empty()) {
        (None, true) => Ok(log),
        _ => Err(format!("a crash is taken for damage: {recovery:?}").into()),
    }
}

fn content(log: &MetadataLog) -> Result<Content, Failure> {
    let start = log.start().0;
    let mut found = Content { start, end: start, ..Content::default() };
    while found.end < log.end().0 {
        let records = log.read(Offset(found.end));
        if records.is_empty() {
            return Err(format!("nothing at offset {}: {:?}", found.end, log.failure()).into());
        }
        found.append(&records);
    }
    Ok(found)
}

impl Voter {
    pub fn new(missing: Missing) -> Voter {
        let log = LogPromise::new();
        let first = Promises { log, stored: vec![StoredState::default()] };
        let history = History::new(State::new(), first, missing);
        Voter { log: open().unwrap(), history }
    }

    pub fn vote(&mut self, epoch: i32, vote: i32) {
        let key = ReplicaKey { id: NodeId(vote), directory: DirectoryId(vote as u128) };
        let state = StoredState { epoch: Epoch(epoch), leader: None, vote: Some(key) };
        self.history.promise(|all| all.stored.push(state));
        write_quorum_state(Path::new(DIR), &state).unwrap();
        self.history.promise(|all| all.stored = vec![state]);
    }

    /// Appends a record of `size` bytes.
    pub fn append(&mut self, epoch: i32, size: usize) {
        let value = vec![b'a' + epoch as u8; size];
        let records = Records::build(self.log.end(), epoch, 1, false, [&value[..]].into_iter());
        self.history.promise(|all| all.log.change(|log| log.append(&records)));
        self.log.append(records);
        self.settle();
    }

    pub fn truncate(&mut self, to: i64) {
        self.history.promise(|all| all.log.change(|log| log.truncate(Offset(to))));
        self.log.truncate(Offset(to));
        self.settle();
    }

    fn settle(&mut self) {
        assert_eq!(self.log.failure().map(|error| kraft_storage::explain(error)), None);
        let present = content(&self.log).unwrap();
        self.history.promise(|all| {
            assert_eq!(all.log.present(), present, "the process sees what it has written");
            all.log.settle();
        });
    }

    pub fn flush(&mut self) {
        let flushed = self.log.flush_job().run().unwrap();
        assert!(self.log.flushed_up_to(flushed).is_none());
        self.history.promise(|all| all.log.flushed(all.log.version(), i64::MAX));
    }

    pub fn delete_garbage(&mut self) {
        self.log.take_garbage().into_iter().for_each(|garbage| garbage.run().unwrap());
    }

    /// Writes a snapshot of the records below `end`, and deletes them.
    pub fn snapshot(&mut self, end: i64, epoch: i32) {
        let id = SnapshotId { end: Offset(end), epoch: Epoch(epoch) };
        let snapshots = self.log.snapshots();
        let mut writer = snapshots.create(id, 1, &[]).unwrap();
        writer.append([&[7; 900][..]].into_iter()).unwrap();
        writer.finish().unwrap();
        snapshots.delete_before(id).unwrap();
        self.log.snapshot_stored(id);
        self.cut(id);
    }

    /// Fetches a snapshot of another voter, beyond the end of the own log.
    pub fn fetch_snapshot(&mut self, end: i64, epoch: i32) {
        let id = SnapshotId { end: Offset(end), epoch: Epoch(epoch) };
        let bytes = self.history.disk.undone(|| {
            let other = Snapshots::new(Path::new("/data"));
            let mut writer = other.create(id, 1, &[]).unwrap();
            writer.append([&[8; 900][..]].into_iter()).unwrap();
            writer.finish().unwrap();
            kraft_storage::fs::read(other.path(id)).unwrap()
        });
        // After a crash the log may already begin there.
        self.history.promise(|all| {
            all.log.change(|log| *log = Content { start: end, end, batches: Vec::new() });
        });
        let (first, last) = bytes.split_at(bytes.len() / 2);
        self.log.snapshots().store_chunk(id, 0, first, false).unwrap();
        self.log.snapshots().store_chunk(id, first.len() as u64, last, true).unwrap();
        self.log.snapshot_stored(id);
        self.cut(id);
    }

    fn cut(&mut self, id: SnapshotId) {
        self.history.promise(|all| {
            all.log.change(|log| {
                log.start = id.end.0;
                log.batches.retain(|batch| batch.end > id.end.0);
            });
        });
        self.log.cut_to_snapshot(id);
        self.settle();
    }
}

impl Judged for Promises {
    fn start(&mut self) -> Result<(), Failure> {
        open().map(drop)
    }

    fn judge(&self, _: Crash) -> Result<(), Failure> {
        let mut log = open()?;
        log.take_garbage().map_or(Ok(()), DeleteJob::run)?;
        let found = content(&log)?;
        // Data that was not flushed yet may be missing after a kill, too: no message depends on it.
        self.log.check(&found, false)?;
        let stored = read_quorum_state(Path::new(DIR))?;
        if !self.stored.contains(&stored) {
            return Err(format!("{stored:?} was not stored, but one of {:?}", self.stored).into());
        }
        drop(log);
        if content(&open()?)? != found {
            return Err("another start finds another log".into());
        }
        Ok(())
    }
}
