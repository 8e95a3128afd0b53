//! The services that partitions need from their process: links, a controller, and a receiver of failures.

use super::*;

/// A link that calls a function of the receiver.
pub struct Wire {
    pub from: NodeId,
    pub shared: Weak<Shared>,
}

impl Peers for Wire {
    fn ensure(&self, peer: NodeId, _: &Endpoint) {
        if let Some(shared) = self.shared.upgrade() {
            shared.link(self.from, peer);
        }
    }

    fn send(&self, peer: NodeId, message: Message) -> Result<(), LinkFull> {
        let shared = self.shared.upgrade().ok_or(LinkFull)?;
        let to = shared.router(peer).ok_or(LinkFull)?;
        // Both ends are notified of a link before a message is sent over it.
        let pair = (self.from.min(peer), self.from.max(peer));
        if !shared.linked.lock().expect("unpoisoned").contains_key(&pair) {
            return Err(LinkFull);
        }
        shared.messages.fetch_add(1, Ordering::Relaxed);
        match message {
            Message::ReplicaFetch(request) => {
                if let (Some(answer), Some(from)) =
                    (to.fetch(self.from, request), shared.router(self.from))
                {
                    from.fetched(peer, answer);
                }
            }
            Message::ReplicaFetched(answer) => to.fetched(self.from, answer),
            Message::CleanPoints(points) => to.clean_points(self.from, points),
            Message::Repair { id, repair } => to.repair(self.from, id, repair),
            other => panic!("partitions do not send {other:?}"),
        }
        Ok(())
    }
}

/// Accepts every ISR proposal that has the current epochs.
pub struct Granting(pub Weak<Shared>);

impl ControllerClient for Granting {
    fn request(&self, request: Request) -> Pin<Box<dyn Future<Output = Response>>> {
        let shared = self.0.upgrade();
        Box::pin(async move {
            let (Some(shared), Request::AlterPartition(asked)) = (shared, request) else {
                return Response::NotController { leader: None };
            };
            let answer = shared.alter(asked);
            shared.publish();
            Response::AlterPartition(Ok(answer))
        })
    }
}

impl Shared {
    fn alter(&self, asked: AlterPartition) -> Vec<AlterAnswer> {
        let mut answers = Vec::new();
        for proposal in asked.partitions {
            let now = self.image.lock().expect("unpoisoned").partition(proposal.id).copied();
            let Some(now) = now else { continue };
            let is_current = now.leader == Some(asked.broker)
                && now.leader_epoch == proposal.leader_epoch
                && now.partition_epoch == proposal.partition_epoch;
            if is_current {
                self.change(proposal.id, |partition| partition.isr = proposal.isr);
            }
            let answer = if is_current { Ok(()) } else { Err(ErrorCode::FencedLeaderEpoch) };
            answers.push((proposal.id, answer));
        }
        answers
    }
}

pub struct Watch(pub Weak<Shared>);

impl BrokerEvents for Watch {
    fn storage_failed(&self, directory: &Path, failure: &DiskFailure) {
        panic!("{} failed: {}", directory.display(), failure.cause);
    }

    fn violation(&self, what: &'static str) {
        if let Some(shared) = self.0.upgrade() {
            shared.violations.lock().expect("unpoisoned").push(what);
        }
    }
}
