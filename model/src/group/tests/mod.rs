//! Requests cost what they change, and the tallies that allow this are right.

mod effort;
#[cfg(feature = "check")]
mod tallies;

use crate::{Epoch, Offset, TopicId};

use super::*;

const GROUP: &str = "readers";

/// A coordinator whose records are committed at once.
struct Broker {
    machine: GroupCoordinator,
    requests: u64,
}

impl Broker {
    fn new() -> Broker {
        let machine = GroupCoordinator::new(GroupConfig::default(), 0);
        let mut broker = Broker { machine, requests: 0 };
        broker.step(Event::Lead { epoch: Epoch(1), next: Offset::ZERO });
        broker
    }

    fn step(&mut self, event: Event) -> Vec<Response> {
        let (mut fx, mut responses) = (Vec::new(), Vec::new());
        self.machine.step(event, &mut fx);
        for effect in fx {
            match effect {
                Effect::Append { base, records } => {
                    let end = base.plus(records.len() as i64);
                    responses.extend(self.step(Event::Committed { base, records, end }));
                }
                Effect::Reply { response, .. } => responses.push(response),
                _ => {}
            }
        }
        responses
    }

    fn send(&mut self, request: Request) -> Vec<Response> {
        self.requests += 1;
        self.step(Event::Request { id: self.requests, request, entropy: self.requests })
    }

    fn know(&mut self, topic: usize, partitions: usize) {
        let (name, id) = (format!("topic{topic}"), TopicId(topic as u128 + 1));
        let topic = KnownTopic { name, id, partitions: partitions as i32 };
        self.step(Event::Notice(Notice::TopicsChanged(vec![topic])));
    }

    fn consumers(&self) -> ConsumerGroup {
        self.machine.latest().consumer_group(GROUP).cloned().unwrap_or_default()
    }

    /// The heartbeat of a client that has followed all responses. One that is no member joins.
    fn heartbeat(&self, number: usize) -> ConsumerHeartbeat {
        let (group, member) = (self.consumers(), format!("member{number:04}"));
        let current = group.member(&member).map(|it| it.current.clone()).unwrap_or_default();
        ConsumerHeartbeat {
            accepted: 1,
            group: GROUP.to_owned(),
            member,
            epoch: current.epoch.max(0),
            topics: Some(vec!["topic0".to_owned(), "topic1".to_owned()]),
            owned: Some(current.assigned.into_keys().collect()),
            ..ConsumerHeartbeat::default()
        }
    }
}

fn join(member: &str, protocols: &[&str]) -> Join {
    let protocol = |&name: &&str| Protocol { name: name.to_owned(), metadata: name.into() };
    Join {
        connection: 1,
        accepted: 0,
        group: GROUP.to_owned(),
        member: member.to_owned(),
        instance: None,
        client_id: "client".to_owned(),
        client_host: "/127.0.0.1".to_owned(),
        session_timeout: 45_000,
        rebalance_timeout: 300_000,
        protocol_type: "consumer".to_owned(),
        protocols: protocols.iter().map(protocol).collect(),
        knows_member_id_required: false,
        knows_skip_assignment: true,
    }
}

fn sync(member: &str, generation: i32) -> Request {
    let (group, member) = (GROUP.to_owned(), member.to_owned());
    let caller = Caller { group, member, instance: None, generation };
    let assignments = Vec::new();
    Request::Sync(Sync { connection: 2, caller, protocol_type: None, protocol: None, assignments })
}
