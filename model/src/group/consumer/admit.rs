//! Checks the sender of a heartbeat.

use crate::ErrorCode;

use super::group::{Consumer, ConsumerGroup};
use super::record::{Current, Partitions};
use super::request::{ConsumerHeartbeat, JOIN, PAUSE};

impl ConsumerGroup {
    /// The first check that fails decides the response (N3, N5). `owned` is the last list of the
    /// member's partitions, if it is known.
    pub fn check(
        &self,
        heartbeat: &ConsumerHeartbeat,
        owned: Option<&Partitions>,
        max_size: usize,
    ) -> Result<(), ErrorCode> {
        let member = self.member(&heartbeat.member);
        let holder =
            heartbeat.instance.as_deref().and_then(|instance| self.static_member(instance));
        let holder = holder.filter(|&holder| holder != heartbeat.member);
        if heartbeat.epoch == JOIN {
            // The next process of a static member takes its place, if the last one has left it.
            // Classic members do not say that they leave.
            let is_free = |it: Consumer<'_>| {
                let has_classic = it.subscriber.classic.is_some() || heartbeat.classic.is_some();
                it.current.epoch == PAUSE || has_classic
            };
            return match holder {
                Some(id) if self.member(id).is_some_and(is_free) => Ok(()),
                Some(_) => Err(ErrorCode::UnreleasedInstanceId),
                None if member.is_none() && self.tally().members >= max_size => {
                    Err(ErrorCode::GroupMaxSizeReached)
                }
                None => Ok(()),
            };
        }
        let is_named = |member: &Consumer<'_>| {
            heartbeat.instance.is_none() || member.subscriber.instance == heartbeat.instance
        };
        let Some(member) = member.filter(is_named) else {
            return Err(match holder {
                Some(_) => ErrorCode::FencedInstanceId,
                None => ErrorCode::UnknownMemberId,
            });
        };
        match heartbeat.epoch < JOIN || has_epoch(member.current, heartbeat.epoch, owned) {
            true => Ok(()),
            false => Err(ErrorCode::FencedMemberEpoch),
        }
    }
}

/// N3: a member that has missed a response still has the previous epoch. Its partitions must then be
/// known, and may include partitions that it has to give up.
fn has_epoch(current: &Current, epoch: i32, owned: Option<&Partitions>) -> bool {
    let has_missed_it = epoch == current.previous
        && owned.is_some_and(|owned| owned.iter().all(|partition| current.has(partition)));
    epoch == current.epoch || has_missed_it
}
