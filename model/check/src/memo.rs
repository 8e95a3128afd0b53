//! A cache of steps.

use std::hash::{Hash, Hasher};

use kraft_model::proof::Findings;

use super::shared::{Digest, Shared};

/// Caches the results of steps. A step depends only on the machine and the event, and among
/// millions of states most combinations of the two occur many times. Finding the result is cheaper
/// than copying the machine, stepping it and hashing it.
///
/// Machine and event are compared in full, so a hash collision does no harm. Each slot holds the
/// last step that was stored there.
pub(super) struct Memo<M, E, A> {
    slots: Vec<Option<KnownStep<M, E, A>>>,
    /// Machines after steps, by digest. Equal results share one allocation, so most comparisons
    /// only compare pointers.
    machines: Vec<Option<Shared<M>>>,
}

struct KnownStep<M, E, A> {
    before: Shared<M>,
    event: E,
    after: Shared<M>,
    output: A,
}

impl<M: Clone + Eq + Hash, E: Clone + Eq + Hash, A: Clone> Memo<M, E, A> {
    /// Creates a cache with 2^`bits` slots.
    pub(super) fn new(bits: u32) -> Self {
        let slots = std::iter::repeat_with(|| None).take(1 << bits).collect();
        Memo { slots, machines: vec![None; 1 << bits] }
    }

    /// Steps the machine, or takes the result from the cache. Returns the step's output.
    pub(super) fn step(
        &mut self,
        machine: &mut Shared<M>,
        event: E,
        step: impl FnOnce(&mut M, E) -> A,
    ) -> A {
        let at = self.slot(machine, &event);
        if let Some(known) = &self.slots[at]
            && known.event == event
            && known.before == *machine
        {
            *machine = known.after.clone();
            return known.output.clone();
        }
        let before = machine.clone();
        let output = machine.change(|machine| step(machine, event.clone()));
        self.share(machine);
        // The check of steps must find it again.
        if !Findings::are_pending() {
            let after = machine.clone();
            self.slots[at] = Some(KnownStep { before, event, after, output: output.clone() });
        }
        output
    }

    /// Replaces the machine by an equal one that is already in the cache.
    fn share(&mut self, machine: &mut Shared<M>) {
        let at = self.slot(machine, &());
        match &self.machines[at] {
            Some(known) if known == machine => *machine = known.clone(),
            _ => self.machines[at] = Some(machine.clone()),
        }
    }

    fn slot(&self, machine: &Shared<M>, event: &impl Hash) -> usize {
        let mut digest = Digest::default();
        machine.hash(&mut digest);
        event.hash(&mut digest);
        digest.finish() as usize & (self.slots.len() - 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeated_step_is_not_computed_again() {
        let mut memo = Memo::new(4);
        let mut computed = 0;
        let mut add = |machine: &mut Shared<u32>, more| {
            memo.step(machine, more, |sum: &mut u32, more| {
                computed += 1;
                *sum += more;
                *sum
            })
        };
        let (start, mut machine) = (Shared::new(1), Shared::new(1));
        assert_eq!(add(&mut machine, 2), 3);
        let mut again = start.clone();
        assert_eq!((add(&mut again, 2), *again, *start), (3, 3, 1));
        assert_eq!((add(&mut again, 2), *again), (5, 5));
        assert_eq!(computed, 2);
    }

    #[test]
    fn steps_in_the_same_slot_are_not_confused() {
        let mut memo = Memo::new(0);
        for start in [1, 2, 1, 7] {
            for more in [1, 5, 1] {
                let mut machine = Shared::new(start);
                memo.step(&mut machine, more, |sum: &mut u32, more| *sum += more);
                assert_eq!(*machine, start + more);
            }
        }
    }
}
