//! This module decides the fate of each call. A script sets a fault here, and the proxies ask.

use std::cell::{Cell, RefCell};

use tokio::sync::Notify;

use crate::judge::{Call, CallFate};

/// The faults of all proxies of one scenario.
#[derive(Default)]
pub(in crate::engine) struct CallFaults {
    outage: RefCell<Option<Outage>>,
    outage_begins: Notify,
    pub trap: Cell<Trap>,
}

/// All calls to one service fail.
pub(in crate::engine) struct Outage {
    pub service: String,
    /// It is either [`CallFate::CutOff`] or [`CallFate::Unavailable`].
    pub fate: CallFate,
}

/// A trap catches one call, to whichever service it goes.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(in crate::engine) enum Trap {
    #[default]
    Off,
    Set {
        calls_to_pass: usize,
        fate: CallFate,
    },
    /// The call is on its way, and the trap waits for its reply.
    AwaitsReply,
    Sprung,
    /// The call has ended its connection, and has no reply that could be caught.
    WithoutReply,
}

impl CallFaults {
    pub(in crate::engine) fn set_outage(&self, outage: Option<Outage>) {
        self.outage.replace(outage);
        self.outage_begins.notify_waiters();
    }

    /// Returns when the service is cut off.
    pub(super) async fn cut_off(&self, service: &str) {
        while self.fate_in_outage(service) != Some(CallFate::CutOff) {
            self.outage_begins.notified().await;
        }
    }

    pub(super) fn fate_of(&self, call: &Call) -> CallFate {
        if call.is_http && self.fate_in_outage(&call.service) == Some(CallFate::Unavailable) {
            return CallFate::Unavailable;
        }
        let Trap::Set { calls_to_pass, fate } = self.trap.get() else { return CallFate::Forwarded };
        if calls_to_pass > 0 {
            self.trap.set(Trap::Set { calls_to_pass: calls_to_pass - 1, fate });
            return CallFate::Forwarded;
        }
        let needs_reply = matches!(fate, CallFate::ReplyHeld | CallFate::ReplyLost);
        self.trap.set(if needs_reply { Trap::AwaitsReply } else { Trap::Sprung });
        fate
    }

    /// Ends the wait for a reply. Returns false if the script has given it up meanwhile.
    pub(super) fn end_wait(&self, outcome: Trap) -> bool {
        let is_waiting = self.trap.get() == Trap::AwaitsReply;
        if is_waiting {
            self.trap.set(outcome);
        }
        is_waiting
    }

    fn fate_in_outage(&self, service: &str) -> Option<CallFate> {
        let outage = self.outage.borrow();
        outage.as_ref().filter(|outage| outage.service == service).map(|outage| outage.fate)
    }
}
