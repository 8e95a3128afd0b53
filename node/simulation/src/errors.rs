//! The errors that processes log. Without a fault of a disk there is no reason for one.

use std::cell::RefCell;
use std::fmt::{Debug, Write};

use tracing::field::{Field, Visit};
use tracing::span::{Attributes, Id, Record};
use tracing::{Dispatch, Event, Level, Metadata, Subscriber, dispatcher};

thread_local! {
    /// The first error and the first panic of all processes on this thread.
    static ERROR: RefCell<Option<String>> = const { RefCell::new(None) };
    static PANIC: RefCell<Option<String>> = const { RefCell::new(None) };
}

pub(crate) fn error() -> Option<String> {
    ERROR.with_borrow(Clone::clone)
}

pub(crate) fn panic() -> Option<String> {
    PANIC.with_borrow(Clone::clone)
}

/// Runs `work`, which has a reason for its errors.
pub(crate) fn excuse<T>(work: impl FnOnce() -> T) -> T {
    let before = error();
    let result = work();
    ERROR.set(before);
    result
}

/// Runs `work` with this thread's subscriber, and notes errors and panics.
pub(crate) fn watch<T>(work: impl FnOnce() -> T) -> T {
    std::panic::set_hook(Box::new(|panic| {
        eprintln!("{panic}");
        let text = format!("a process has panicked: {panic}");
        PANIC.with_borrow_mut(|first| {
            first.get_or_insert(text);
        });
    }));
    let inner = dispatcher::get_default(Clone::clone);
    dispatcher::with_default(&Dispatch::new(Watcher(inner)), work)
}

struct Watcher(Dispatch);

impl Subscriber for Watcher {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        *metadata.level() == Level::ERROR || self.0.enabled(metadata)
    }

    fn new_span(&self, span: &Attributes<'_>) -> Id {
        self.0.new_span(span)
    }

    fn record(&self, span: &Id, values: &Record<'_>) {
        self.0.record(span, values);
    }

    fn record_follows_from(&self, span: &Id, follows: &Id) {
        self.0.record_follows_from(span, follows);
    }

    fn event(&self, event: &Event<'_>) {
        if *event.metadata().level() == Level::ERROR {
            let mut text = Text("a process reports an error:".to_owned());
            event.record(&mut text);
            ERROR.with_borrow_mut(|first| {
                first.get_or_insert(text.0);
            });
        }
        if self.0.enabled(event.metadata()) {
            self.0.event(event);
        }
    }

    fn enter(&self, span: &Id) {
        self.0.enter(span);
    }

    fn exit(&self, span: &Id) {
        self.0.exit(span);
    }
}

struct Text(String);

impl Visit for Text {
    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        // Writing to a String cannot fail.
        let _ = match field.name() {
            "message" => write!(self.0, " {value:?}"),
            name => write!(self.0, " {name}={value:?}"),
        };
    }
}
