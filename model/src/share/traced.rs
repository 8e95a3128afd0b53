//! How a trace records a share partition.

use std::hash::Hash;

use serde::{Deserialize, Serialize};

use super::event::{Effect, Event};
use super::machine::SharePartition;
use super::settings::Settings;
use crate::digest::Digest;
use crate::traced::{ExtentLog, Replayable, Traced};
use crate::{LeaderEpoch, Rules};

/// The arguments with which the machine is created, and its name.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Start {
    pub group: String,
    pub topic: String,
    pub partition: i32,
    pub epoch: LeaderEpoch,
    pub settings: Settings,
}

impl<R: Rules, L> Traced<L> for SharePartition<R> {
    type Input = Event;

    fn input(event: &Event) -> Event {
        event.clone()
    }

    fn digest_effects(fx: &[Effect]) -> u64 {
        Digest::of(fx)
    }

    fn hash_state(&self, _: bool, digest: &mut Digest) {
        self.inner.hash(digest);
    }
}

impl<R: Rules> Replayable<R> for SharePartition<R> {
    type Start = Start;

    fn name(Start { group, topic, partition, .. }: &Start) -> String {
        format!("share {} {topic}-{partition}", group.escape_debug())
    }

    fn begin(rules: R, start: Start, _: &mut ExtentLog) -> SharePartition<R> {
        SharePartition::new(rules, start.epoch, start.settings)
    }
}
