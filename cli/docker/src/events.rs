//! What has happened to the stand-ins, for `docker events` and for compose, which learns there that a container has ended.

use std::collections::VecDeque;

use futures_util::Stream;
use futures_util::stream::unfold;
use tokio::sync::watch;

use crate::json::Labels;

/// A client can ask for so many past events. One that reads slowly may fall behind by as many.
const KEPT: usize = 1024;

#[derive(Clone)]
pub(crate) struct Event {
    pub at_ms: u64,
    /// Docker's word, such as `start` or `die`.
    pub action: String,
    pub container_id: String,
    pub container_name: String,
    pub image: String,
    /// The container's labels, and for `die` its `exitCode`.
    pub attributes: Labels,
}

#[derive(Default)]
pub(crate) struct Events {
    history: watch::Sender<History>,
}

#[derive(Default)]
struct History {
    /// How many events came before the first one that is kept.
    forgotten: usize,
    events: VecDeque<Event>,
}

impl Events {
    pub(crate) fn record(&self, event: Event) {
        self.history.send_modify(|history| {
            if history.events.len() == KEPT {
                history.events.pop_front();
                history.forgotten += 1;
            }
            history.events.push_back(event);
        });
    }

    /// All events from now on, or from the oldest one that is kept.
    pub(crate) fn follow(&self, includes_past: bool) -> impl Stream<Item = Event> + use<> {
        let history = self.history.subscribe();
        let next = if includes_past { 0 } else { history.borrow().end() };
        unfold((history, next), |(mut changes, next)| async move {
            let history = changes.wait_for(|history| history.end() > next).await.ok()?;
            let next = next.max(history.forgotten);
            let event = history.events[next - history.forgotten].clone();
            drop(history);
            Some((event, (changes, next + 1)))
        })
    }
}

impl History {
    fn end(&self) -> usize {
        self.forgotten + self.events.len()
    }
}
