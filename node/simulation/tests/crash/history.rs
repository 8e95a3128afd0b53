//! The promises of a story, and the disk after each of its changes.

use kraft_simulation::disk::{Disk, Missing, Moment, State};

/// The promises, in order. Each [`Moment`] of the disk has the number of its promises.
pub struct History<P> {
    pub disk: Disk,
    promises: Vec<P>,
}

impl<P: Clone> History<P> {
    /// A story that begins with this disk and without this safeguard.
    pub fn new(state: State, first: P, missing: Missing) -> History<P> {
        let disk = Disk::insert(state);
        disk.record(missing);
        History { disk, promises: vec![first] }
    }

    pub fn last(&self) -> &P {
        &self.promises[self.promises.len() - 1]
    }

    pub fn promise(&mut self, change: impl FnOnce(&mut P)) {
        let mut next = self.last().clone();
        change(&mut next);
        self.disk.mark(self.promises.len());
        self.promises.push(next);
    }

    /// The number of promises.
    pub fn len(&self) -> usize {
        self.promises.len()
    }

    /// Changes the promises from this number on, and the last one before it.
    pub fn amend(&mut self, from: usize, change: impl FnMut(&mut P)) {
        self.promises[from - 1..].iter_mut().for_each(change);
    }

    pub fn moments(&self) -> Vec<(Moment, &P)> {
        let moments = self.disk.moments().into_iter();
        moments.map(|moment| (&self.promises[moment.mark], moment)).map(|(p, m)| (m, p)).collect()
    }
}
