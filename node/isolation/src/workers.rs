//! The workers of a node or a command. Each thread that works on a schema borrows one, so the callers limit their number.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError};

use kraft_schemas::Format;
use serde::de::DeserializeOwned;
use sha2::{Digest as _, Sha256};

use crate::error::Error;
use crate::limits::Limits;
use crate::message::{Digest, Reply, Task, decode, encode};
use crate::worker::{End, Named, Worker};

/// Beyond this number the aborted tasks are forgotten.
const KEPT_ABORTS: usize = 1_000;

#[derive(Default)]
pub struct Workers {
    limits: Limits,
    idle: Mutex<Vec<Worker>>,
    /// The errors of tasks that have ended a worker. A client that repeats one does not use up the limit again.
    aborted: Mutex<BTreeMap<Digest, Error>>,
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Workers {
    /// This starts no process yet.
    pub fn new(limits: Limits) -> Arc<Workers> {
        Arc::new(Workers { limits, ..Workers::default() })
    }

    /// Those that all parts of a command share.
    pub fn of_command() -> Result<Arc<Workers>, Error> {
        static OWN: LazyLock<Result<Arc<Workers>, Error>> =
            LazyLock::new(|| Limits::of_command().map(Workers::new));
        OWN.clone()
    }

    /// The names of the imports that a text needs itself.
    pub fn needs(&self, format: Format, text: &str) -> Result<Vec<String>, Error> {
        self.result(&[], Task::Needs { format, text: text.to_owned() })
    }

    /// `sources` are those that the task names.
    pub(crate) fn result<T: DeserializeOwned>(
        &self,
        sources: &[&Named],
        task: Task,
    ) -> Result<T, Error> {
        let digest = || -> Digest { Sha256::digest(encode(&task)).into() };
        let has_aborts = !locked(&self.aborted).is_empty();
        if let Some(digest) = has_aborts.then(digest)
            && let Some(error) = locked(&self.aborted).get(&digest)
        {
            return Err(error.clone());
        }
        let results = self.results(sources, std::slice::from_ref(&task));
        if let Err(error @ Error::Aborted(_)) = &results {
            let (digest, mut aborted) = (digest(), locked(&self.aborted));
            if aborted.len() >= KEPT_ABORTS {
                aborted.clear();
            }
            aborted.insert(digest, error.clone());
        }
        results?.pop().expect("a reply has at least one result")
    }

    /// The results of the first tasks, and of at least one. The outer error belongs to any of the tasks.
    pub(crate) fn results<T: DeserializeOwned>(
        &self,
        sources: &[&Named],
        tasks: &[Task],
    ) -> Result<Vec<Result<T, Error>>, Error> {
        let unknown = |error| Error::Unavailable(format!("is not understood: {error}"));
        let reply = self.reply(sources, tasks)?;
        Ok(reply.into_iter().map(|result| decode(&result?).map_err(unknown)).collect())
    }

    fn reply(&self, sources: &[&Named], tasks: &[Task]) -> Result<Reply, Error> {
        let ask = |mut worker: Worker| {
            let reply = worker.ask(&self.limits, sources, tasks)?;
            locked(&self.idle).push(worker);
            Ok::<Reply, End>(reply)
        };
        match self.borrow_idle(sources).map(ask) {
            // Only a new worker shows whether these tasks are the cause.
            None | Some(Err(End { may_be_of_the_past: true, .. })) => {
                ask(Worker::start(&self.limits)?)
            }
            Some(reply) => reply,
        }
        .map_err(|end| end.error)
    }

    /// It prefers the worker that has parsed most of these sources.
    fn borrow_idle(&self, sources: &[&Named]) -> Option<Worker> {
        let mut idle = locked(&self.idle);
        let known = |at: &usize| sources.iter().filter(|named| idle[*at].knows(named)).count();
        let best = (0..idle.len()).max_by_key(known)?;
        Some(idle.remove(best))
    }
}
