//! A consumer's side of the protocol (KIP-848), as in Kafka's Java client.
//!
//! The models and the simulated clusters share it. `P` is a set of partitions: bits in the models, and numbers
//! in the clusters.

/// The client's epoch, and the partitions that it has and will have.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Membership<P> {
    /// 0 if it has to join.
    pub epoch: i32,
    /// The partitions that it reads.
    pub owns: P,
    /// It will read these when its callback has ended.
    pub adopts: Option<P>,
    /// A newer assignment. Its callback begins after the present one.
    pub follows: Option<P>,
    /// The partitions that it has reported last.
    listed: P,
    /// Its next heartbeat has all fields, because it does not know what has arrived.
    is_full: bool,
}

/// A heartbeat, as far as it depends on the client.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Sent<P> {
    pub epoch: i32,
    /// `None` if the list has not changed since the last heartbeat.
    pub owned: Option<P>,
    pub is_full: bool,
}

/// A response, as far as it matters to the client.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum HeartbeatAnswer<P> {
    Beat {
        epoch: i32,
        assigned: Option<P>,
    },
    /// Join again.
    Lost,
    NotCoordinator,
}

impl<P: Clone + Default + PartialEq> Membership<P> {
    pub fn next(&self) -> Sent<P> {
        match self.epoch {
            0 => Sent { epoch: 0, owned: Some(P::default()), is_full: true },
            epoch => {
                let is_new = self.listed != self.owns;
                let owned = (is_new || self.is_full).then(|| self.owns.clone());
                Sent { epoch, owned, is_full: self.is_full }
            }
        }
    }

    /// The client has sent its next heartbeat.
    pub fn sent(&mut self) {
        (self.listed, self.is_full) = (self.owns.clone(), false);
    }

    /// A heartbeat has failed, or has no response.
    pub fn fail(&mut self) {
        self.is_full = true;
    }

    /// The callback has ended. If there is a newer assignment, the next one begins.
    pub fn adopt(&mut self) -> Option<()> {
        self.owns = self.adopts.take()?;
        self.adopts = self.follows.take().filter(|next| *next != self.owns);
        Some(())
    }

    /// `has_callbacks`: it takes a while until the client reads other partitions. An assignment that
    /// arrives in the meantime has to wait.
    pub fn receive(&mut self, answer: HeartbeatAnswer<P>, has_callbacks: bool) {
        match answer {
            HeartbeatAnswer::Beat { epoch, assigned } => {
                self.epoch = epoch;
                match assigned {
                    Some(assigned) if self.adopts.is_some() => self.follows = Some(assigned),
                    Some(assigned) if has_callbacks && assigned != self.owns => {
                        self.adopts = Some(assigned);
                    }
                    Some(assigned) => self.owns = assigned,
                    None => {}
                }
            }
            HeartbeatAnswer::Lost => *self = Membership::default(),
            HeartbeatAnswer::NotCoordinator => self.fail(),
        }
    }
}
