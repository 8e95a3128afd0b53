//! The ghost: what clients have been told, and what the rules say that they are told next.
//!
//! It has no records, no log and no indexes. A request changes plain tables at once, and the controller must arrive at the
//! same tables and the same response. Where the rules leave a choice, as in the placement of replicas, the ghost takes the
//! controller's and checks it.

mod access;
mod brokers;
mod configs;
mod features;
mod leaders;
mod links;
mod partition;
mod placement;
mod told;
mod topics;

use std::collections::{BTreeMap, BTreeSet};

use kraft_model::limits::MAX_RECORDS_PER_BATCH;
use kraft_model::metadata::{
    ControllerDefaults, Event, Fenced, Image, Record, Refusal, Request, Response, Timer,
};
use kraft_model::{ClusterId, ErrorCode, NodeId};

pub(super) use access::is_cluster_action;
pub(crate) use links::{Peers, Watch};
pub(super) use told::Told;

pub(super) const CLUSTER: ClusterId = ClusterId(1);
pub(super) const ME: NodeId = NodeId(100);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Ghost {
    /// It outlasts a failover.
    pub told: Told,
    /// It ends with the controller's process.
    pub peers: Peers,
    /// It ends with the leadership.
    pub watch: Watch,
}

/// What the controller must do in one step, apart from its records.
#[derive(Default)]
pub(super) struct Expected {
    /// Without the messages of its errors.
    pub response: Option<Response>,
    /// The timers that begin, or begin again.
    pub started: BTreeSet<Timer>,
    pub fenced: Vec<Fenced>,
    /// The controller has placed replicas against the rules.
    pub(crate) is_misplaced: bool,
    /// A partition has no next epoch, so the controller must stop.
    pub(crate) is_exhausted: bool,
}

/// One step of the ghost.
struct Decision<'a> {
    /// The entries of a request do not see each other's changes.
    before: &'a Told,
    told: &'a mut Told,
    peers: &'a mut Peers,
    watch: &'a mut Watch,
    defaults: ControllerDefaults,
    /// The controller's image after the step, for its choices and for offsets.
    chosen: &'a Image,
    /// K1: the changes that still fit into the request's batch.
    room: usize,
    expected: Expected,
}

type Answer<T = ()> = Result<T, ErrorCode>;

impl Ghost {
    /// `before` is a copy of [`Ghost::told`], and `chosen` the controller's image after the event.
    pub(super) fn step(
        &mut self,
        event: &Event,
        defaults: ControllerDefaults,
        before: &Told,
        chosen: &Image,
    ) -> Expected {
        let mut it = self.decision(defaults, before, chosen);
        match event {
            Event::Request { request, entropy, .. } => {
                it.expected.response = Some(it.authorized(request, *entropy));
            }
            Event::Timeout(timer) => it.timeout(*timer),
            Event::Notice(notice) => it.notice(*notice),
            Event::Lead { .. } => it.lead(),
            Event::Committed { records, .. } => {
                records.iter().for_each(|record| it.inherit(record))
            }
            _ => {}
        }
        it.expected
    }

    fn decision<'a>(
        &'a mut self,
        defaults: ControllerDefaults,
        before: &'a Told,
        chosen: &'a Image,
    ) -> Decision<'a> {
        let Ghost { told, peers, watch } = self;
        let (room, expected) = (MAX_RECORDS_PER_BATCH, Expected::default());
        Decision { before, told, peers, watch, defaults, chosen, room, expected }
    }
}

impl Decision<'_> {
    fn authorized(&mut self, request: &Request, entropy: u64) -> Response {
        let Request::OfClient(asked) = request else { return self.answer(request, entropy) };
        match self.permit(asked) {
            Ok(()) => self.answer(&asked.request, entropy),
            Err(code) => Response::Denied(code),
        }
    }

    fn answer(&mut self, request: &Request, entropy: u64) -> Response {
        let response = self.respond(request, entropy);
        if let Request::CreateTopics { validate_only: true, .. }
        | Request::CreatePartitions { validate_only: true, .. }
        | Request::AlterConfigs { validate_only: true, .. }
        | Request::AlterQuotas { validate_only: true, .. }
        | Request::UpdateFeatures { validate_only: true, .. } = request
        {
            self.told.clone_from(self.before);
        }
        response
    }

    fn respond(&mut self, request: &Request, entropy: u64) -> Response {
        match request {
            Request::RegisterBroker(asked) => self.register(asked, None),
            Request::RegisterWithLogs(asked, logs) => self.register(asked, Some(logs)),
            Request::Heartbeat(asked) => Response::Heartbeat(worded(self.heartbeat(asked))),
            Request::UnregisterBroker { broker } => {
                Response::UnregisterBroker(worded(self.unregister(*broker)))
            }
            Request::AllocateProducerIds { broker, epoch } => {
                Response::AllocateProducerIds(self.allocate(*broker, *epoch))
            }
            Request::CreateTopics { topics, .. } => self.create_topics(topics, entropy),
            Request::DeleteTopics { topics } => self.delete_topics(topics),
            Request::CreatePartitions { topics, .. } => self.create_partitions(topics),
            Request::AlterConfigs { changes, .. } => self.alter_configs(changes),
            Request::AlterPartition(asked) => Response::AlterPartition(self.alter_isrs(asked)),
            Request::ElectLeaders(asked) => self.elect_leaders(asked),
            Request::ReassignPartitions { partitions } => self.reassign_all(partitions),
            Request::ReportLogs(asked) => Response::ReportLogs(self.report_logs(asked)),
            Request::ReportSpace(asked) => {
                let is_stale = self.told.epoch(asked.broker) != Some(asked.epoch);
                Response::ReportSpace(unless(is_stale, ErrorCode::StaleBrokerEpoch))
            }
            Request::AlterUsers(asked) => self.alter_users(asked),
            Request::CreateAcls { acls } => self.create_acls(acls),
            Request::DeleteAcls { filters } => {
                Response::DeleteAcls(worded(self.delete_acls(filters)))
            }
            Request::AlterQuotas { changes, .. } => self.alter_quotas(changes),
            Request::UpdateFeatures { updates, .. } => self.update_features(updates),
            Request::OfClient(_) => Response::Denied(ErrorCode::ClusterAuthorizationFailed),
        }
    }

    /// A record that no request of the model causes.
    fn inherit(&mut self, record: &Record) {
        if let Record::ClearElr { topic } = *record {
            self.drop_elrs(topic);
        }
    }

    fn check_room(&self, changes: usize) -> Answer {
        unless(changes > self.room, ErrorCode::PolicyViolation)
    }
}

fn unless(is_wrong: bool, code: ErrorCode) -> Answer {
    if is_wrong { Err(code) } else { Ok(()) }
}

fn worded<T>(answer: Answer<T>) -> Result<T, Refusal> {
    answer.map_err(Refusal::from)
}

/// How often each item occurs.
fn counts<T: Ord>(items: impl IntoIterator<Item = T>) -> BTreeMap<T, usize> {
    let mut counts = BTreeMap::new();
    items.into_iter().for_each(|item| *counts.entry(item).or_default() += 1);
    counts
}

fn has_repeats<T: Ord>(items: impl IntoIterator<Item = T>) -> bool {
    counts(items).values().any(|&count| count > 1)
}
