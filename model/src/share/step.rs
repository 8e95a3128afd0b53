//! Calls the operation for each event.

use super::event::{Effect, Event};
use super::machine::SharePartition;
use crate::{Machine, Offset, Rules, variants};

impl<R: Rules, L> Machine<L> for SharePartition<R> {
    type Event = Event;
    type Effect = Effect;

    fn step(&mut self, _: &mut L, event: Event, fx: &mut Vec<Effect>) {
        variants::note(&event);
        match event {
            Event::Joined { member, visit } => self.join(member, visit, fx),
            Event::Left(member) => self.leave(member, fx),
            Event::Read { want, read, now } => self.acquire(want, read, now, fx),
            Event::Acknowledge { request, member, parts, now } => {
                self.acknowledge(request, member, &parts, now, fx);
            }
            Event::Timeout { now } => self.expire(now, fx),
            Event::StartMoved(start) => self.skip(Offset::ZERO..start),
            Event::Configured(settings) => self.inner.settings = settings,
            Event::Loaded { store, epoch_end } => self.load(&store, epoch_end),
            Event::Stored => self.stored(),
            Event::Deposed => {
                self.unload(fx);
                return variants::note_each(fx);
            }
        }
        self.settle(fx);
        variants::note_each(fx);
    }
}
