//! The timers of a machine in an actor. A new timer replaces the one with the same key.

use std::collections::HashMap;
use std::hash::Hash;
use std::time::{Duration, Instant};

use actix::{Actor, AsyncContext, Context, SpawnHandle};

/// A timer that expires so much too late shows that the process was stopped, or got no processor.
pub const SUSPENSION: Duration = Duration::from_millis(500);

/// The running timers of an actor.
#[derive(Debug)]
pub struct Timers<K> {
    armed: HashMap<K, (SpawnHandle, Instant, Duration)>,
}

impl<K> Default for Timers<K> {
    fn default() -> Self {
        Timers { armed: HashMap::new() }
    }
}

impl<K: Copy + Eq + Hash + 'static> Timers<K> {
    /// Starts or restarts the timer `key`.
    pub fn set<A>(
        &mut self,
        context: &mut Context<A>,
        key: K,
        after: Duration,
        fire: impl FnOnce(&mut A, &mut Context<A>) + 'static,
    ) where
        A: Actor<Context = Context<A>>,
    {
        let handle = context.run_later(after, fire);
        if let Some((previous, ..)) = self.armed.insert(key, (handle, Instant::now(), after)) {
            context.cancel_future(previous);
        }
    }

    pub fn cancel<A>(&mut self, context: &mut Context<A>, key: K)
    where
        A: Actor<Context = Context<A>>,
    {
        if let Some((handle, ..)) = self.armed.remove(&key) {
            context.cancel_future(handle);
        }
    }

    /// The time until a running timer expires.
    pub fn left(&self, key: K) -> Option<Duration> {
        self.armed.get(&key).map(|(_, since, after)| after.saturating_sub(since.elapsed()))
    }

    /// For a timer that has just expired and that waits for another node: the time that this node still gets, if this process
    /// did not run at the deadline. The other one may have been stopped with it, or its message may be about to be read.
    pub fn grace(&self, key: K) -> Option<Duration> {
        let (_, since, after) = self.armed.get(&key)?;
        let lateness = since.elapsed().saturating_sub(*after);
        (lateness >= SUSPENSION).then(|| lateness.min(*after))
    }

    pub fn runs(&self, key: K) -> bool {
        self.armed.contains_key(&key)
    }

    /// A timer has expired, so it no longer runs.
    pub fn fired(&mut self, key: K) {
        self.armed.remove(&key);
    }
}
