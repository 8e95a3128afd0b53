//! Ends a process in which a thread hangs. Otherwise its heartbeats would continue, and its
//! partitions would have a leader that does not respond.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use actix::ArbiterHandle;
use kraft_base::limits::LONGEST_TURN;
use kraft_platform::procfs;

use super::NodeError;

/// The interval of the checks.
const LOOK: Duration = Duration::from_secs(1);

/// Runs a node on a separate thread, and watches its threads from this one. Returns when the node
/// ends or one of its threads hangs. The process must then end, even if other threads are still
/// running.
///
/// # Errors
/// Those of the node, or that a thread hangs.
pub(super) fn guard(
    node: impl FnOnce(Threads) -> Result<(), NodeError> + Send + 'static,
) -> Result<(), NodeError> {
    let threads = Threads::default();
    let (end, ended) = channel();
    let watched = threads.clone();
    let run = move || drop(end.send(node(watched)));
    thread::Builder::new().name("node".to_owned()).spawn(run).map_err(NodeError::Runtime)?;
    let mut last = Instant::now();
    loop {
        match ended.recv_timeout(LOOK) {
            Ok(result) => return result,
            Err(RecvTimeoutError::Disconnected) => {
                return Err(NodeError::Fatal("the main thread has panicked".to_owned()));
            }
            Err(RecvTimeoutError::Timeout) => {}
        }
        let now = Instant::now();
        if let Some(name) = threads.look(now - last) {
            return Err(NodeError::Hangs { thread: name, seconds: LONGEST_TURN.as_secs() });
        }
        last = now;
    }
}

/// The threads that must never be busy with a single task, or blocked, for long.
#[derive(Clone, Default)]
pub struct Threads(Arc<Mutex<Vec<Watched>>>);

struct Watched {
    name: String,
    /// Asks the thread to set the flag. Returns false if the thread has ended.
    ask: Box<dyn Fn(Arc<AtomicBool>) -> bool + Send>,
    /// For how long the thread has waited for a processor since it began, if the system tells.
    time_in_run_queue: Box<dyn Fn() -> Option<Duration> + Send>,
    answered: Arc<AtomicBool>,
    silence: Option<Silence>,
}

/// The time since a thread should have responded.
struct Silence {
    length: Duration,
    time_in_run_queue_before: Option<Duration>,
}

impl Watched {
    /// Time in which other threads had all processors does not count: a restart would not help a node on a busy machine.
    fn hangs(&self) -> bool {
        let Some(silence) = &self.silence else { return false };
        let times = (self.time_in_run_queue)().zip(silence.time_in_run_queue_before);
        let starved = times.map_or(Duration::ZERO, |(now, before)| now.saturating_sub(before));
        silence.length >= LONGEST_TURN + starved
    }
}

impl Threads {
    /// Watches the thread of an arbiter from now on.
    pub fn watch(&self, name: String, arbiter: ArbiterHandle) {
        let thread = Arc::new(OnceLock::new());
        let itself = thread.clone();
        arbiter.spawn_fn(move || drop(itself.set(procfs::Thread::current().ok())));
        self.add(
            name,
            move |answered| arbiter.spawn_fn(move || answered.store(true, Ordering::Release)),
            move || thread.get()?.as_ref()?.time_in_run_queue(),
        );
    }

    fn add(
        &self,
        name: String,
        ask: impl Fn(Arc<AtomicBool>) -> bool + Send + 'static,
        time_in_run_queue: impl Fn() -> Option<Duration> + Send + 'static,
    ) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).push(Watched {
            name,
            ask: Box::new(ask),
            time_in_run_queue: Box::new(time_in_run_queue),
            answered: Arc::new(AtomicBool::new(true)),
            silence: None,
        });
    }

    /// Checks which threads have responded, and asks again. Returns the name of a thread that has
    /// been silent for [`LONGEST_TURN`]. `passed` is the time since the last check. If it is long,
    /// the whole process was paused or had no processor time, so this time does not count.
    fn look(&self, passed: Duration) -> Option<String> {
        let passed = if passed < 2 * LOOK { passed } else { Duration::ZERO };
        let mut threads = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        threads.retain_mut(|thread| {
            if !thread.answered.swap(false, Ordering::Acquire) {
                let silence = thread.silence.get_or_insert_with(|| Silence {
                    length: Duration::ZERO,
                    time_in_run_queue_before: (thread.time_in_run_queue)(),
                });
                silence.length += passed;
                return true;
            }
            thread.silence = None;
            (thread.ask)(thread.answered.clone())
        });
        threads.iter().find(|it| it.hangs()).map(|it| it.name.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A thread that responds only while the flag is set.
    fn thread(threads: &Threads) -> Arc<AtomicBool> {
        let lives = Arc::new(AtomicBool::new(true));
        let answers = lives.clone();
        let ask = move |answered: Arc<AtomicBool>| {
            answered.store(answers.load(Ordering::Relaxed), Ordering::Relaxed);
            true
        };
        threads.add("worker 3".to_owned(), ask, || None);
        lives
    }

    #[test]
    fn a_thread_that_gets_a_fifth_of_a_processor_has_five_times_as_long() {
        let threads = Threads::default();
        let waited = Arc::new(Mutex::new(Duration::from_secs(500)));
        let told = waited.clone();
        threads.add("main".to_owned(), |_| true, move || told.lock().ok().map(|it| *it));
        let is_patient = |_: &u64| {
            *waited.lock().expect("no panic") += LOOK * 4 / 5;
            threads.look(LOOK).is_none()
        };
        let looks = (0..100).take_while(is_patient).count() as u64;
        assert_eq!(
            looks,
            1 + 5 * (LONGEST_TURN.as_secs() - 1),
            "the first silent second counts whole"
        );
    }

    #[test]
    fn a_thread_that_is_silent_for_long_is_named() {
        let threads = Threads::default();
        let lives = thread(&threads);
        thread(&threads);
        (0..100).for_each(|_| assert_eq!(threads.look(LOOK), None));
        lives.store(false, Ordering::Relaxed);
        let looks = (0..100).take_while(|_| threads.look(LOOK).is_none()).count();
        assert_eq!(looks as u64, LONGEST_TURN.as_secs(), "one of them asks");
        assert_eq!(threads.look(LOOK).as_deref(), Some("worker 3"));
    }

    #[test]
    fn a_pause_of_the_whole_process_does_not_count() {
        let threads = Threads::default();
        let lives = thread(&threads);
        lives.store(false, Ordering::Relaxed);
        for _ in 0..5 {
            assert_eq!(threads.look(LOOK), None);
            assert_eq!(threads.look(Duration::from_secs(3_600)), None);
        }
    }

    #[test]
    fn the_watchdog_returns_when_the_node_ends_or_panics() {
        assert!(guard(|_| Ok(())).is_ok());
        let panicked = guard(|_| panic!("as a test"));
        assert!(matches!(panicked, Err(NodeError::Fatal(_))));
    }
}
