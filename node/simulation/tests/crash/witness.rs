//! A process whose operations are promises: what it has written must be there after a kill, what it
//! has flushed also after a power failure.

use std::collections::BTreeSet;

use kraft_model::cleaner::CleaningPolicy;
use kraft_model::log::Log;
use kraft_model::replica::DataLog;
use kraft_model::{BrokerEpoch, Offset, TopicId, TopicPartition};
use kraft_records::{BatchBuilder, Codec, Identity, Records};
use kraft_storage::{CleaningOrder, FlushJob, LogConfig, PartitionLog};

use crate::answers;
use crate::broker::Promises;
use crate::history::History;
use crate::process::{CONFIG, Process, content, first_start, run_background};
use crate::promise::LogPromise;
use kraft_simulation::disk::{Disk, Missing, State};

pub struct Witness {
    pub history: History<Promises>,
    process: Option<Process>,
    /// That of all logs.
    config: LogConfig,
    /// Where other work happens within a job; see [`Disk::run_in_pieces`]. `None`: before it.
    pub point: Option<usize>,
    /// Whether a job had so many file operations.
    pub has_reached_point: bool,
}

/// A flush that has not begun.
struct Flush {
    job: FlushJob,
    /// The log's version when the job was made.
    version: usize,
}

const ORDER: CleaningOrder = CleaningOrder {
    policy: CleaningPolicy {
        min_dirty_ratio: 0,
        min_lag_ms: 0,
        max_lag_ms: i64::MAX,
        delete_retention_ms: 1_000_000,
    },
    now_ms: 5_000,
    everywhere: Offset(i64::MAX),
    producers: BTreeSet::new(),
    memory: 1 << 20,
    bytes_per_second: f64::MAX,
};

pub const T: TopicPartition = TopicPartition { topic: TopicId(1 << 70), partition: 0 };
pub const IDLE: TopicPartition = TopicPartition { partition: 7, ..T };

impl Witness {
    /// An empty disk, and no process.
    pub fn new(missing: Missing) -> Witness {
        Witness::of_history(History::new(State::new(), Promises::default(), missing))
    }

    fn of_history(history: History<Promises>) -> Witness {
        Witness { history, process: None, config: CONFIG, point: None, has_reached_point: false }
    }

    /// New logs use the journal, and [`Witness::flush`] is its commit where that is enough.
    pub fn use_journal(&mut self) {
        self.config.flushes_before_ack = true;
    }

    /// A broker that has just registered for the first time.
    pub fn running(missing: Missing) -> Witness {
        let epoch = BrokerEpoch(5);
        let disk = Disk::insert(State::new());
        first_start().unwrap();
        Process::start().unwrap().register(epoch).unwrap();
        let first = Promises { is_formatted: true, epoch: Some(epoch), ..Promises::default() };
        let history = History::new(disk.state(), first, missing);
        let mut witness = Witness::of_history(history);
        witness.start(epoch);
        witness
    }

    fn of(&mut self, id: TopicPartition, change: impl FnOnce(&mut LogPromise)) {
        self.history.promise(|all| change(all.logs.get_mut(&id).unwrap()));
    }

    fn running_process(&mut self) -> &mut Process {
        self.process.as_mut().unwrap()
    }

    fn log(&mut self, id: TopicPartition) -> &mut PartitionLog {
        &mut self.running_process().logs.get_mut(&id).unwrap().log
    }

    pub fn format(&mut self) {
        first_start().unwrap();
        self.history.promise(|all| all.is_formatted = true);
    }

    pub fn start(&mut self, epoch: BrokerEpoch) {
        self.history.promise(Promises::is_used_again);
        let mut process = Process::start().unwrap();
        process.logs.values_mut().for_each(|found| found.log.set_config(self.config));
        assert!(!process.has_damage);
        process.register(epoch).unwrap();
        run_background();
        self.process = Some(process);
        self.history.promise(|all| all.epoch = Some(epoch));
    }

    pub fn stop(&mut self) {
        let epoch = self.history.last().epoch.unwrap();
        self.process.take().unwrap().stop(epoch).unwrap();
        self.history.promise(|all| {
            all.is_stopped = true;
        });
    }

    /// kill -9. The next process does not know what this one has not synced.
    pub fn kill(&mut self, epoch: BrokerEpoch) {
        self.process = None;
        self.start(epoch);
    }

    pub fn create(&mut self, id: TopicPartition) {
        let config = self.config;
        let mut promise = LogPromise::new();
        promise.is_journaled = config.flushes_before_ack;
        self.history.promise(|all| drop(all.logs.insert(id, promise)));
        self.running_process().create(id, config).unwrap();
        self.of(id, |log| log.can_be_missing = false);
    }

    /// Appends a record of `size` bytes in its own batch.
    pub fn append(&mut self, id: TopicPartition, epoch: i32, size: usize) {
        self.append_to(id, epoch, "key", size);
    }

    pub fn append_to(&mut self, id: TopicPartition, epoch: i32, key: &str, size: usize) {
        self.append_batch(id, epoch, &[(key, size)]);
    }

    /// Each epoch has a producer of its own. Its records have the times of their offsets.
    pub fn append_batch(&mut self, id: TopicPartition, epoch: i32, records: &[(&str, usize)]) {
        let base = self.log(id).end();
        let mut batch = BatchBuilder::new(0);
        for ((key, size), time) in records.iter().zip(base.0..) {
            let value = vec![b'a' + (epoch % 26) as u8; *size];
            batch.append(time, Some(key.as_bytes()), Some(&value));
        }
        let producer =
            Identity { producer_id: epoch.into(), producer_epoch: 0, base_sequence: base.0 as i32 };
        let sealed = batch.seal(Codec::None, producer).unwrap();
        let records = Records::parse(sealed.bytes).unwrap().stamp(base, epoch);
        self.of(id, |log| log.change(|content| content.append(&records)));
        self.log(id).append(records);
        self.settle(id);
    }

    fn settle(&mut self, id: TopicPartition) {
        let failure = self.log(id).failure().map(|error| kraft_storage::explain(error));
        assert_eq!(failure, None);
        answers::check(self.log(id)).unwrap();
        let present = content(&self.running_process().logs[&id]).unwrap();
        self.of(id, |log| {
            assert_eq!(log.present(), present, "the process sees what it has written");
            log.settle();
        });
    }

    pub fn truncate(&mut self, id: TopicPartition, to: i64) {
        self.of(id, |log| log.change(|content| content.truncate(Offset(to))));
        self.log(id).truncate(Offset(to));
        self.settle(id);
    }

    /// Everything below is committed.
    pub fn commit(&mut self, id: TopicPartition, to: i64) {
        self.running_process().logs.get_mut(&id).unwrap().high_watermark = Offset(to);
        self.of(id, |log| log.high_watermark = to);
    }

    /// The leader's log starts at `start` now.
    pub fn advance_start(&mut self, id: TopicPartition, start: i64) {
        self.of(id, |log| {
            log.change(|content| {
                content.start = start;
                content.batches.retain(|batch| batch.end > start);
            });
        });
        self.log(id).advance_start(Offset(start));
        self.settle(id);
        if self.config.flushes_before_ack {
            self.of(id, |log| log.least_start = start);
        }
    }

    /// Deletes committed records that are old enough.
    pub fn expire(&mut self, id: TopicPartition, now_ms: i64) {
        let committed = self.running_process().logs[&id].high_watermark;
        let config = LogConfig { retention_ms: 0, ..self.config };
        let log = self.log(id);
        log.set_config(config);
        let start = log.retention_start(now_ms, committed).unwrap();
        self.advance_start(id, start.0);
    }

    /// Fetches the log again from `start`.
    pub fn restart_at(&mut self, id: TopicPartition, start: i64) {
        self.of(id, |log| {
            log.least_start = 0;
            log.change(|content| {
                content.batches.clear();
                (content.start, content.end) = (start, start);
            });
        });
        self.log(id).restart_at(Offset(start));
        self.settle(id);
    }

    /// Runs a job as another thread would, and other work `meanwhile`.
    fn beside<T: Send>(
        &mut self,
        job: impl FnOnce() -> T + Send,
        meanwhile: impl FnOnce(&mut Witness),
    ) -> T {
        let Some(point) = self.point else {
            meanwhile(self);
            return job();
        };
        let disk = self.history.disk.clone();
        let (done, is_within) = disk.run_in_pieces(point, job, || meanwhile(self));
        self.has_reached_point |= is_within;
        done
    }

    /// Flushes the log, and changes it `meanwhile`.
    pub fn flush(&mut self, id: TopicPartition, meanwhile: impl FnOnce(&mut Witness)) {
        let Some(job) = self.log(id).commit_job() else { return self.sync_segments(id, meanwhile) };
        let (version, end) = (self.version(id), self.log(id).end());
        let committed = self.beside(|| job.run().unwrap(), meanwhile);
        if !self.log(id).committed(committed) {
            return self.sync_segments(id, |_| {});
        }
        let is_unchanged = self.version(id) == version;
        assert!(
            !is_unchanged || self.log(id).flushed() == end,
            "a commit counts for the whole log"
        );
        self.of(id, |log| log.flushed(version, end.0));
        self.free_journal();
    }

    fn sync_segments(&mut self, id: TopicPartition, meanwhile: impl FnOnce(&mut Witness)) {
        let flush = self.begin_flush(id);
        self.run_flush(id, flush, meanwhile);
    }

    /// Lets the journal give up its files, as on a full disk, and changes the logs `meanwhile`.
    pub fn release_journal(&mut self, meanwhile: impl FnOnce(&mut Witness)) {
        self.look_at_journal();
        meanwhile(self);
        self.free_journal();
        self.look_at_journal();
    }

    fn look_at_journal(&mut self) {
        let manager = &self.running_process().manager;
        for dir in manager.look_at_journals(|_| true) {
            manager.release_journal(&dir).unwrap();
        }
    }

    /// Syncs the logs for which the journal waits. The log [`IDLE`] leaves it waiting.
    fn free_journal(&mut self) {
        let logs = self.running_process().logs.iter();
        let holding = logs.filter(|(id, found)| **id != IDLE && found.log.holds_up_journal());
        for id in Vec::from_iter(holding.map(|(id, _)| *id)) {
            self.sync_segments(id, |_| {});
        }
    }

    /// Flushes the log twice. The first job has not begun when the second one is made.
    pub fn flush_twice(&mut self, id: TopicPartition, between: impl FnOnce(&mut Witness)) {
        let first = self.begin_flush(id);
        between(self);
        let second = self.begin_flush(id);
        self.run_flush(id, first, |_| {});
        self.run_flush(id, second, |_| {});
    }

    fn begin_flush(&mut self, id: TopicPartition) -> Flush {
        Flush { job: self.log(id).flush_job(), version: self.version(id) }
    }

    fn run_flush(
        &mut self,
        id: TopicPartition,
        Flush { job, version }: Flush,
        meanwhile: impl FnOnce(&mut Witness),
    ) {
        let end = job.end().0;
        let flushed = self.beside(|| job.run().unwrap(), meanwhile);
        self.log(id).flushed_up_to(flushed);
        let expected = self.history.last().logs[&id].kept_since(version).min(end);
        // A log that has restarted in the meantime has a start that is not flushed yet.
        let has_changed = self.version(id) != version;
        let log = self.log(id);
        assert!(
            (has_changed && log.end() == log.start()) || log.flushed().0 >= expected,
            "a flush counts for all that it has flushed"
        );
        self.of(id, |log| log.flushed(version, end));
    }

    /// Searches for a time, and changes the log `meanwhile`.
    pub fn search(&mut self, id: TopicPartition, meanwhile: impl FnOnce(&mut Witness)) {
        let latest = self.log(id).end().0 - 1;
        let plan = self.log(id).offset_for_timestamp(latest);
        // A file may have been deleted.
        let _ = self.beside(|| plan.run(), meanwhile);
    }

    fn version(&self, id: TopicPartition) -> usize {
        self.history.last().logs[&id].version()
    }

    /// Flushes full segments, as every checkpoint does.
    pub fn flush_segments(&mut self, id: TopicPartition) {
        let Some(job) = self.log(id).sealed_flush_job() else { return };
        let (end, version) = (job.end().0, self.version(id));
        let flushed = job.run().unwrap();
        self.log(id).flushed_up_to(flushed);
        self.of(id, |log| log.flushed(version, end));
    }

    /// Compacts the log, and returns the number of new segments. Each may be found before this
    /// process uses it.
    pub fn clean(&mut self, id: TopicPartition) -> usize {
        let (began, committed) = (self.history.len(), self.log(id).end());
        let known = self.log(id).producers_at(committed);
        let producers = known.entries().map(|producer| producer.id).collect();
        let mut job = self.log(id).start_cleaning(CleaningOrder { producers, ..ORDER }, committed);
        let mut contents = Vec::new();
        while let Some(next) = job {
            let cleaned = next.run().unwrap();
            job = self.log(id).cleaned(cleaned);
            contents.push(content(&self.running_process().logs[&id]).unwrap());
            self.history.promise(|_| {});
        }
        self.history.amend(began, |all| {
            let log = all.logs.get_mut(&id).unwrap();
            contents.iter().for_each(|next| log.change(|content| *content = next.clone()));
        });
        self.settle(id);
        contents.len()
    }

    pub fn checkpoint(&mut self) {
        self.running_process().checkpoint().unwrap();
        run_background();
    }

    /// The user deletes the topic.
    pub fn delete(&mut self, id: TopicPartition) {
        self.of(id, |log| log.can_be_missing = true);
        let found = self.running_process().logs.remove(&id).unwrap();
        self.running_process().manager.delete(found.log, &found.topic, id);
        self.of(id, |log| log.is_deleted = true);
    }
}
