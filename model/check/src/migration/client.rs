//! A consumer of the classic protocol: its next request, and its reaction to a response.

use crate::consumers::{Bits, GROUP, bits, partitions};
use crate::group::names;
use kraft_model::group::{
    Assignment, Caller, Join, Protocol, Request, Response, Sync, read_assignment, write_assignment,
};
use kraft_model::{ErrorCode, TopicId, TopicPartition};

use super::state::{Classic, Received, Speaks, Step, id};

impl Classic {
    /// `is_cooperative`: it goes on to read its partitions while it joins. `all` are the partitions
    /// of the topic.
    pub(crate) fn next(&mut self, is_cooperative: bool, all: Bits) -> Request {
        if self.step == Step::Join && !is_cooperative {
            self.owns = 0;
        }
        self.waits = true;
        let member = if self.has_id { id(Speaks::Classic) } else { String::new() };
        let group = GROUP.to_owned();
        let generation = self.generation.into();
        let caller = Caller { group: group.clone(), member, instance: None, generation };
        match self.step {
            Step::Off | Step::Heartbeat => Request::Heartbeat(caller),
            Step::Sync => Request::Sync(Sync {
                connection: 1,
                assignments: match self.leads {
                    true => vec![Assignment {
                        member: caller.member.clone(),
                        assignment: assignment(all),
                    }],
                    false => Vec::new(),
                },
                caller,
                protocol_type: None,
                protocol: None,
            }),
            Step::Join => Request::Join(Join {
                connection: 1,
                accepted: 1,
                group,
                member: caller.member,
                instance: None,
                client_id: names::name(0).to_owned(),
                client_host: String::new(),
                session_timeout: 10_000,
                rebalance_timeout: 10_000,
                protocol_type: "consumer".to_owned(),
                protocols: vec![Protocol { name: "p".to_owned(), metadata: metadata(self.owns) }],
                knows_member_id_required: false,
                knows_skip_assignment: true,
            }),
        }
    }

    pub(crate) fn receive(&mut self, received: Received) {
        match received {
            Received::Joined { generation, leads } => {
                (self.has_id, self.generation, self.leads) = (true, generation, leads);
                self.step = Step::Sync;
            }
            Received::Assigned(owns) => {
                // After it has given partitions up, they can be assigned to others.
                let has_lost = self.owns & !owns != 0;
                self.step = if has_lost { Step::Join } else { Step::Heartbeat };
                self.owns = owns;
            }
            Received::Rebalance => self.step = Step::Join,
            Received::IllegalGeneration => (self.step, self.owns) = (Step::Join, 0),
            Received::Unknown => *self = Classic { step: Step::Join, ..Classic::default() },
        }
    }
}

fn assignment(owned: Bits) -> Vec<u8> {
    let numbers = partitions(owned).iter().map(|it| it.partition).collect();
    write_assignment(1, &vec![("t".to_owned(), numbers)])
}

/// The subscription to the topic, version 1. An assignment has the same partitions between its
/// version and its last field.
fn metadata(owned: Bits) -> Vec<u8> {
    let assignment = assignment(owned);
    let partitions = &assignment[2..assignment.len() - 4];
    [&[0, 1, 0, 0, 0, 1, 0, 1, b't', 0xff, 0xff, 0xff, 0xff], partitions].concat()
}

/// The part of a response that matters to the client. `None` for a heartbeat without an error.
///
/// # Errors
///
/// The client fails.
pub(super) fn received(response: Response) -> Result<Option<Received>, ErrorCode> {
    let code = match response {
        Response::Join(Ok(joined)) => {
            let generation = joined.generation as i8;
            return Ok(Some(Received::Joined { generation, leads: !joined.members.is_empty() }));
        }
        Response::Sync(Ok(synced)) => {
            let named = read_assignment(&synced.assignment).ok().flatten().unwrap_or_default();
            let own = named.into_iter().flat_map(|(_, partitions)| partitions);
            let own = own.map(|partition| TopicPartition { topic: TopicId::ZERO, partition });
            return Ok(Some(Received::Assigned(bits(&own.collect::<Vec<_>>()))));
        }
        Response::Join(Err(error)) => error.code,
        Response::Sync(Err(code)) | Response::Heartbeat(Err(code)) => code,
        _ => return Ok(None),
    };
    match code {
        ErrorCode::RebalanceInProgress => Ok(Some(Received::Rebalance)),
        ErrorCode::IllegalGeneration => Ok(Some(Received::IllegalGeneration)),
        ErrorCode::UnknownMemberId => Ok(Some(Received::Unknown)),
        code => Err(code),
    }
}
