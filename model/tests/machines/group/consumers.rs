//! Groups of the consumer protocol, as stories of their members.

mod membership;
mod migration;
mod offsets;
mod reconciling;
mod topics;

use super::*;
use kraft_model::TopicPartition;
use kraft_model::group::{Beat, ConsumerHeartbeat, GroupKind, ListedGroup, Partitions};

/// A client, with what it believes.
#[derive(Clone)]
struct Client {
    name: &'static str,
    /// The number of its connection.
    accepted: u64,
    epoch: i32,
    owned: Partitions,
}

fn orders(partitions: &[i32]) -> Partitions {
    let topic = TopicId(7);
    partitions.iter().map(|&partition| TopicPartition { topic, partition }).collect()
}

impl Client {
    fn new(name: &'static str) -> Client {
        Client { name, accepted: 1, epoch: 0, owned: Partitions::new() }
    }

    /// A heartbeat that says everything.
    fn full(&self) -> ConsumerHeartbeat {
        ConsumerHeartbeat {
            accepted: self.accepted,
            group: GROUP.to_owned(),
            member: self.name.to_owned(),
            epoch: self.epoch,
            client_id: self.name.to_owned(),
            client_host: "/127.0.0.1".to_owned(),
            rebalance_timeout: Some(300_000),
            topics: Some(vec!["orders".to_owned()]),
            owned: Some(self.owned.clone()),
            ..ConsumerHeartbeat::default()
        }
    }

    /// One that says only what the client owns.
    fn heartbeat(&self) -> ConsumerHeartbeat {
        ConsumerHeartbeat { rebalance_timeout: None, topics: None, ..self.full() }
    }

    fn receive(&mut self, beat: &Beat) {
        self.epoch = beat.epoch;
        if let Some(assignment) = &beat.assignment {
            self.owned.clone_from(assignment);
        }
    }

    /// Sends a heartbeat, and does what the response says.
    fn beat(&mut self, broker: &mut Broker) -> Beat {
        let heartbeat = if self.epoch == 0 { self.full() } else { self.heartbeat() };
        let beat = broker.beat(heartbeat).expect("a member");
        self.receive(&beat);
        beat
    }

    fn leave(&self, broker: &mut Broker) {
        broker.beat(ConsumerHeartbeat { epoch: -1, ..self.heartbeat() }).expect("a member");
    }

    fn session(&self) -> TimerKey {
        TimerKey::Session { group: GROUP.to_owned(), member: self.name.to_owned() }
    }

    fn revocation(&self) -> TimerKey {
        TimerKey::Revocation { group: GROUP.to_owned(), member: self.name.to_owned() }
    }
}

impl Broker {
    /// With a topic of three partitions.
    fn with_orders() -> Broker {
        let mut broker = Broker::new();
        broker.know("orders", 7, 3);
        broker
    }

    fn beat(&mut self, heartbeat: ConsumerHeartbeat) -> Result<Beat, ErrorCode> {
        match self.ask(Request::ConsumerHeartbeat(heartbeat)) {
            Response::ConsumerHeartbeat(result) => result,
            other => panic!("{other:?}"),
        }
    }

    /// The members join one after the other, and go on until each has its part.
    fn reconciled<const N: usize>(&mut self, names: [&'static str; N]) -> [Client; N] {
        let mut clients = names.map(Client::new);
        for joined in 1..=N {
            (0..4).for_each(|_| clients[..joined].iter_mut().for_each(|it| drop(it.beat(self))));
        }
        assert_eq!(self.listed().phase, GroupPhase::Stable);
        clients
    }

    pub(super) fn listed(&mut self) -> ListedGroup {
        match self.ask(Request::ListGroups) {
            Response::ListGroups(mut groups) => groups.remove(0),
            other => panic!("{other:?}"),
        }
    }
}
