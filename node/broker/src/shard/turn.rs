//! Divides a shard's commands into turns, and pauses after long ones.
//!
//! Other threads can keep the queue full. Without a pause the shard's thread would then serve no socket and no timer,
//! because a task that only wakes itself is polled again first.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::rc::Rc;
use std::time::{Duration, Instant};

use futures_util::{Stream, stream};
use kraft_base::limits::time_slice::TimeSlice;
use kraft_base::limits::{COMMANDS_PER_TURN, TIME_SLICE};
use tokio::sync::mpsc::UnboundedReceiver;

/// Shorter turns need no pause: at most a thousand of them follow each other.
const SHORT: Duration = Duration::from_millis(2);
const PAUSE: Duration = Duration::from_millis(1);

struct Shared<T> {
    /// Commands that have left the queue, and for which no turn has had time yet.
    taken: RefCell<VecDeque<T>>,
    /// The time of the long turns since the last pause.
    busy: Cell<Duration>,
}

/// The commands of one turn. The turn lasts until this is dropped.
pub(super) struct Turn<T> {
    shared: Rc<Shared<T>>,
    began: Instant,
    slice: TimeSlice,
}

pub(super) fn turns<T>(
    commands: UnboundedReceiver<T>,
    slice: Duration,
) -> impl Stream<Item = Turn<T>> {
    let shared = Rc::new(Shared { taken: RefCell::default(), busy: Cell::default() });
    stream::unfold((commands, shared), move |(mut commands, shared)| async move {
        if shared.busy.get() >= TIME_SLICE {
            shared.busy.set(Duration::ZERO);
            tokio::time::sleep(PAUSE).await;
        }
        if shared.taken.borrow().is_empty() {
            let mut arrived = Vec::new();
            if commands.recv_many(&mut arrived, COMMANDS_PER_TURN).await == 0 {
                return None;
            }
            shared.taken.replace(arrived.into());
        }
        let (began, slice) = (Instant::now(), TimeSlice::of(slice));
        let turn = Turn { shared: Rc::clone(&shared), began, slice };
        Some((turn, (commands, shared)))
    })
}

impl<T> Iterator for Turn<T> {
    type Item = T;

    fn next(&mut self) -> Option<T> {
        let mut taken = self.shared.taken.borrow_mut();
        if taken.is_empty() || !self.slice.allows_more() {
            return None;
        }
        taken.pop_front()
    }
}

impl<T> Drop for Turn<T> {
    fn drop(&mut self) {
        let took = self.began.elapsed();
        if took > SHORT {
            self.shared.busy.set(self.shared.busy.get() + took);
        }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::{FutureExt, StreamExt};

    use super::*;

    #[tokio::test]
    async fn a_long_turn_leaves_its_other_commands_until_after_a_pause() {
        let (sender, commands) = tokio::sync::mpsc::unbounded_channel();
        (0..3).for_each(|command| sender.send(command).expect("it is open"));
        let mut turns = Box::pin(turns(commands, Duration::ZERO));
        let mut turn = turns.next().await.expect("there are commands");
        assert_eq!(turn.next(), Some(0));
        turn.began -= TIME_SLICE;
        assert_eq!(turn.next(), None);
        drop(turn);
        assert!(turns.next().now_or_never().is_none(), "other tasks come first");
        drop(sender);
        assert_eq!(turns.flat_map(stream::iter).collect::<Vec<_>>().await, [1, 2]);
    }
}
