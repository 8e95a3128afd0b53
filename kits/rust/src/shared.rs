//! One cluster for several tests.

use std::ops::{Deref, DerefMut};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};

use crate::Kafka;

/// A cluster in a `static`. The first test starts it, and it ends with the process.
///
/// ```no_run
/// static KAFKA: kraft_kafka::Shared = kraft_kafka::Shared::with(&["--topic", "orders:3"]);
///
/// let kafka = KAFKA.lock();
/// kafka.roll();
/// ```
#[derive(Debug)]
pub struct Shared {
    arguments: &'static [&'static str],
    kafka: OnceLock<Mutex<Kafka>>,
}

/// One test's use of a [`Shared`] cluster. Rust runs nothing after the last test, so each turn ends
/// with the verdict, after the cluster is restored.
#[derive(Debug)]
pub struct Turn<'a>(MutexGuard<'a, Kafka>);

impl Shared {
    /// The arguments are those of [`Kafka::with`].
    pub const fn with(arguments: &'static [&'static str]) -> Shared {
        Shared { arguments, kafka: OnceLock::new() }
    }

    /// Waits until no other test uses the cluster.
    ///
    /// # Panics
    ///
    /// If the cluster does not start. The message says why.
    pub fn lock(&self) -> Turn<'_> {
        let kafka = self.kafka.get_or_init(|| Mutex::new(Kafka::with(self.arguments)));
        // A test that has failed has restored the cluster, too.
        Turn(kafka.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

impl Deref for Turn<'_> {
    type Target = Kafka;

    fn deref(&self) -> &Kafka {
        &self.0
    }
}

impl DerefMut for Turn<'_> {
    fn deref_mut(&mut self) -> &mut Kafka {
        &mut self.0
    }
}

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        self.end_test(&self.verdict_after("--all"));
    }
}
