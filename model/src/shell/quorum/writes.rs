//! The quorum's writes to disk, and the messages that wait for them (Q2).
//!
//! One store and one flush are in progress at a time. Requests that come meanwhile are covered by
//! the next one, so that a slow disk gets fewer and larger writes.

use std::collections::VecDeque;

use crate::raft::{Gate, Message, StoredState};
use crate::shell::Platform;
use crate::{Bug, NodeId, Rules};

/// A write that waits for the disk.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum WriteJob {
    /// Replace the stored epoch, leader and vote. Call [`Writes::stored`] when they are on disk.
    Store(StoredState),
    /// Flush the metadata log. Call [`Writes::flushed`] when it is on disk.
    Flush,
}

/// Writes that were requested or are in progress.
#[derive(Debug)]
pub struct Writes<R, B> {
    rules: R,
    /// The contents of the next store.
    unstored: Option<StoredState>,
    /// How many stores were requested, and how many of them are on disk.
    requested: u64,
    stored: u64,
    /// The store in progress covers all requests up to this one.
    storing: Option<u64>,
    /// Messages that wait for the store with this number.
    gated: VecDeque<(u64, NodeId, Message<B>)>,
    is_flush_requested: bool,
    is_flushing: bool,
}

impl<R: Rules, B> Writes<R, B> {
    pub fn new(rules: R) -> Self {
        Writes {
            rules,
            unstored: None,
            requested: 0,
            stored: 0,
            storing: None,
            gated: VecDeque::new(),
            is_flush_requested: false,
            is_flushing: false,
        }
    }

    pub fn request_store(&mut self, state: StoredState) {
        self.requested += 1;
        self.unstored = Some(state);
    }

    /// The number of stores, if all are on disk.
    pub fn complete_stores(&self) -> Option<u64> {
        (self.stored == self.requested).then_some(self.stored)
    }

    pub fn request_flush(&mut self) {
        self.is_flush_requested = true;
    }

    /// Sends a message, now or when its gate is passed (Q2).
    pub fn send(
        &mut self,
        to: NodeId,
        message: Message<B>,
        gate: Gate,
        platform: &mut impl Platform<Peer = NodeId, Message = Message<B>>,
    ) {
        let waits = gate == Gate::Stored && self.stored < self.requested;
        if waits && !self.rules.injects(Bug::SendBeforeStored) {
            self.gated.push_back((self.requested, to, message));
        } else {
            platform.send(to, message);
        }
    }

    /// Starts the writes that were requested, unless one of the kind is in progress.
    pub fn start(&mut self, is_log_flushed: bool, platform: &mut impl Platform<Job = WriteJob>) {
        if self.storing.is_none()
            && let Some(state) = self.unstored.take()
        {
            self.storing = Some(self.requested);
            platform.start(WriteJob::Store(state));
        }
        if !self.is_flushing && std::mem::take(&mut self.is_flush_requested) && !is_log_flushed {
            self.is_flushing = true;
            platform.start(WriteJob::Flush);
        }
    }

    /// The store in progress is on disk: sends what waited for it.
    pub fn stored(&mut self, platform: &mut impl Platform<Peer = NodeId, Message = Message<B>>) {
        self.stored = self.storing.take().unwrap_or(self.stored);
        while self.gated.front().is_some_and(|(store, ..)| *store <= self.stored) {
            if let Some((_, to, message)) = self.gated.pop_front() {
                platform.send(to, message);
            }
        }
    }

    /// The flush in progress is complete. The log knows how far it has reached.
    pub fn flushed(&mut self) {
        self.is_flushing = false;
    }
}
