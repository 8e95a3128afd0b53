//! The timers of a machine in an actor. A new timer replaces the one with the same key.

use std::collections::HashMap;
use std::hash::Hash;
use std::sync::Arc;
use std::time::{Duration, Instant};

use actix::clock::sleep;
use actix::fut::wrap_future;
use actix::{Actor, ActorFutureExt, AsyncContext, Context, SpawnHandle};

/// A timer that expires so much too late shows that the process was stopped, or got no processor.
pub const SUSPENSION: Duration = Duration::from_millis(500);

/// The running timers of an actor.
#[derive(Debug)]
pub struct Timers<K> {
    armed: HashMap<K, Armed>,
}

#[derive(Debug)]
struct Armed {
    handle: SpawnHandle,
    since: Instant,
    after: Duration,
    /// The timer fires only while this exists. actix still runs a cancelled future if it is ready in the same turn.
    _wanted: Arc<()>,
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
        self.arm(context, key, after, sleep(after), fire);
    }

    /// As [`Timers::set`], for a timer that waits for another node. Its last third begins when this process sees the end of the
    /// rest. So after a suspension the other node has that long to be heard.
    pub fn set_for_peer<A>(
        &mut self,
        context: &mut Context<A>,
        key: K,
        after: Duration,
        fire: impl FnOnce(&mut A, &mut Context<A>) + 'static,
    ) where
        A: Actor<Context = Context<A>>,
    {
        let last_third = after / 3;
        let first_part = sleep(after - last_third);
        let expiry = async move {
            first_part.await;
            sleep(last_third).await;
        };
        self.arm(context, key, after, expiry, fire);
    }

    fn arm<A>(
        &mut self,
        context: &mut Context<A>,
        key: K,
        after: Duration,
        expiry: impl Future<Output = ()> + 'static,
        fire: impl FnOnce(&mut A, &mut Context<A>) + 'static,
    ) where
        A: Actor<Context = Context<A>>,
    {
        let wanted = Arc::new(());
        let seen = Arc::downgrade(&wanted);
        let fire_if_wanted = move |(), actor: &mut A, context: &mut Context<A>| {
            if seen.strong_count() > 0 {
                fire(actor, context);
            }
        };
        let handle = context.spawn(wrap_future::<_, A>(expiry).map(fire_if_wanted));
        let armed = Armed { handle, since: Instant::now(), after, _wanted: wanted };
        if let Some(previous) = self.armed.insert(key, armed) {
            context.cancel_future(previous.handle);
        }
    }

    pub fn cancel<A>(&mut self, context: &mut Context<A>, key: K)
    where
        A: Actor<Context = Context<A>>,
    {
        if let Some(armed) = self.armed.remove(&key) {
            context.cancel_future(armed.handle);
        }
    }

    /// The time until a running timer expires.
    pub fn left(&self, key: K) -> Option<Duration> {
        self.armed.get(&key).map(|armed| armed.after.saturating_sub(armed.since.elapsed()))
    }

    /// For a timer that has just expired and that waits for another node: the time that this node still gets, if this process
    /// did not run at the deadline. The other one may have been stopped with it, or its message may be about to be read.
    pub fn grace(&self, key: K) -> Option<Duration> {
        let Armed { since, after, .. } = self.armed.get(&key)?;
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

#[cfg(test)]
mod tests {
    use actix::{Handler, Message, System};

    use super::*;

    #[derive(Default)]
    struct Session {
        timers: Timers<()>,
        has_expired: bool,
    }

    impl Actor for Session {
        type Context = Context<Self>;
    }

    /// Returns whether the session had expired.
    #[derive(Message)]
    #[rtype(result = "bool")]
    struct Renew(Duration);

    impl Handler<Renew> for Session {
        type Result = bool;

        fn handle(&mut self, Renew(length): Renew, context: &mut Context<Self>) -> bool {
            self.timers.set_for_peer(context, (), length, |session, _| session.has_expired = true);
            self.has_expired
        }
    }

    const SHORT: Duration = Duration::from_secs(9);
    const LONG: Duration = Duration::from_secs(3_600);

    #[test]
    fn a_peer_has_a_third_of_its_time_after_a_suspension() {
        for (after_suspension, has_expired) in [(SHORT / 4, false), (SHORT / 2, true)] {
            System::new().block_on(async {
                tokio::time::pause();
                let session = Session::default().start();
                session.send(Renew(SHORT)).await.expect("it runs");
                tokio::time::advance(SHORT).await;
                sleep(after_suspension).await;
                assert_eq!(session.send(Renew(LONG)).await.expect("it runs"), has_expired);
            });
        }
    }

    #[test]
    fn a_timer_that_is_replaced_in_the_turn_of_its_expiry_does_not_fire() {
        System::new().block_on(async {
            tokio::time::pause();
            let session = Session::default().start();
            session.send(Renew(SHORT)).await.expect("it runs");
            sleep(SHORT * 5 / 6).await;
            // The process is stopped. Then it finds both the next message and the expired timer.
            tokio::join!(sleep(SHORT / 6), tokio::time::advance(SHORT));
            assert!(!session.send(Renew(LONG)).await.expect("it runs"));
            assert!(!session.send(Renew(LONG)).await.expect("it runs"));
        });
    }
}
