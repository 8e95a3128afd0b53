//! The promises of a broker, and whether the next process keeps them.

use std::collections::BTreeMap;
use std::path::Path;

use kraft_model::log::Log;
use kraft_model::{BrokerEpoch, Offset, TopicId, TopicPartition};
use kraft_records::Records;
use kraft_storage::{METADATA_LOG, Snapshots};

use crate::Failure;
use crate::answers;
use crate::explore::{Crash, Judged};
use crate::process::{CONFIG, HOME, Process, content, first_start, run_background};
use crate::promise::LogPromise;

/// All that is promised at a moment.
#[derive(Clone, Default)]
pub struct Promises {
    pub logs: BTreeMap<TopicPartition, LogPromise>,
    pub is_formatted: bool,
    /// The latest registration.
    pub epoch: Option<BrokerEpoch>,
    /// The last process has stopped in an orderly way, so a power failure loses nothing.
    pub is_stopped: bool,
}

impl Judged for Promises {
    fn start(&mut self) -> Result<(), Failure> {
        self.is_used_again();
        if !self.is_formatted && Process::start().is_err() {
            first_start()?;
        }
        Ok(Process::start()?.manager.losses_are_known()?)
    }

    /// The next process starts, is checked, and is killed after some work of its own.
    fn judge(&self, crash: Crash) -> Result<(), Failure> {
        if !self.is_formatted && Process::start().is_err() {
            first_start()?;
        }
        let mut process = Process::start()?;
        if is_unnoticed(&process, crash) && process.logs.values().any(|found| found.log.has_holes())
        {
            // D9: the broker reports them, and asks the other replicas.
            process.register(BrokerEpoch(9))?;
            return process.checkpoint();
        }
        self.check(&process, crash)?;
        let snapshots = Snapshots::new(&Path::new(HOME).join(METADATA_LOG));
        if snapshots.list()?.is_empty() {
            return Err("the first voters are missing".into());
        }
        let epoch = BrokerEpoch(9);
        process.register(epoch)?;
        run_background();
        let new = TopicPartition { topic: TopicId(2 << 70), partition: 1 };
        process.create(new, CONFIG)?;
        // The metadata still has the latest topic of this name.
        for (id, log) in self.logs.iter().rev() {
            let is_taken = process.logs.keys().any(|found| found.partition == id.partition);
            if !is_taken && !log.is_deleted {
                process.create(*id, CONFIG)?;
            }
        }
        let mut later = Promises { is_formatted: true, epoch: Some(epoch), ..Promises::default() };
        for id in process.logs.keys().copied().collect::<Vec<_>>() {
            let found = process.logs.get_mut(&id).ok_or("it is there")?;
            let (base, epoch) = (found.log.end(), found.log.last_epoch() + 1);
            found.log.append(Records::build(base, epoch, 1, false, [&b"later"[..]].into_iter()));
            process.save(id)?;
            run_background();
            let found = &process.logs[&id];
            let promise = LogPromise::found(content(found)?, found.high_watermark.0);
            later.logs.insert(id, promise);
        }
        drop(process);
        let next = Process::start()?;
        later.check(&next, Crash::Kill).map_err(|error| format!("a process later: {error}").into())
    }
}

impl Promises {
    /// The next process is going to start. An orderly stop has flushed everything.
    pub fn is_used_again(&mut self) {
        if std::mem::take(&mut self.is_stopped) {
            self.logs.values_mut().for_each(|log| log.flushed(log.version(), i64::MAX));
        }
    }

    pub fn check(&self, process: &Process, crash: Crash) -> Result<(), Failure> {
        let (is_killed, intact) = (crash == Crash::Kill, process.intact());
        let is_unnoticed = is_unnoticed(process, crash);
        if process.has_damage && !is_unnoticed {
            return Err("a crash is taken for damage".into());
        }
        if (is_killed || self.is_stopped) && intact < self.epoch {
            return Err("a kill is taken for a power failure".into());
        }
        // The broker tells the controller that it has lost nothing.
        let is_complete = is_killed || intact.is_some() && !is_unnoticed;
        for (id, promise) in &self.logs {
            check_log(process, *id, promise, is_complete)
                .map_err(|error| format!("{id:?}: {error}"))?;
        }
        match process.logs.keys().find(|id| !self.logs.contains_key(id)) {
            Some(id) => Err(format!("nobody has created {id:?}").into()),
            None => Ok(()),
        }
    }
}

/// If no record of the journal is missing, what else a disk has lost with its cache cannot be told from damage.
fn is_unnoticed(process: &Process, crash: Crash) -> bool {
    matches!(crash, Crash::LostCache(_)) && process.intact().is_some()
}

fn check_log(
    process: &Process,
    id: TopicPartition,
    promise: &LogPromise,
    is_complete: bool,
) -> Result<(), Failure> {
    let Some(found) = process.logs.get(&id) else {
        let can_be_lost = !is_complete && !promise.is_flushed();
        let is_allowed = promise.can_be_missing || promise.is_new() || can_be_lost;
        return if is_allowed { Ok(()) } else { Err("the log is missing".into()) };
    };
    if promise.is_deleted && is_complete {
        return Err("the log was deleted and is back".into());
    }
    let content = content(found)?;
    answers::check(&found.log)?;
    promise.check(&content, is_complete)?;
    let latest = promise.high_watermark.max(content.start).min(content.end);
    if found.high_watermark > Offset(latest) {
        return Err(format!("the high watermark {} is invented", found.high_watermark).into());
    }
    let mut shown = content.batches.iter().filter(|batch| batch.end <= found.high_watermark.0);
    match shown.find(|batch| promise.has_replaced(batch)) {
        Some(batch) => {
            Err(format!("{batch:?} was truncated, but is below the high watermark").into())
        }
        None => Ok(()),
    }
}
