//! Translates the model's states to the variables of `tla/Replication.tla`.
//!
//! | specification | model | left out, and why |
//! |---|---|---|
//! | `partition` | the controller's partition, and min.insync.replicas | the order of ISR and ELR: it has no effect |
//! | `registration` | epoch, fenced | |
//! | `ends` | the reported logs | their epochs, which are the present ones |
//! | `broker[b].process` | how the broker stopped | |
//! | `.log`, `.flushed`, `.hw` | the same | producer state, a function of the log (I1) |
//! | `.view` | the replica's metadata | the ELR, which brokers do not use; for a broker that does not lead, everything except leader and leader epoch |
//! | `.progress` | the leader's state of each follower | end and epoch of a follower that has not fetched in this leader epoch |
//! | `.confirmed`, `.unproven`, `.resigned` | the same | |
//! | `.proposal` | the open ISR proposal | |
//! | `.waiting` | the waiting records | the request's id, which follows from the record |
//! | `fetches`, `alters` | the messages in flight | everything in a refusal except the error |
//! | `acknowledged`, `shown` | the history | |
//! | `left` | the same | resends: the specification has no idempotent producers |
//!
//! Role, fetch position and epoch start follow from view and log, so they are no variables there.
//! Brokers are 1, 2 and 3; 0 means none.

use crate::count::Projected;
use crate::value::Value;
use kraft_model::log::Log;
use kraft_model::metadata::partition::LogEnd;
use kraft_model::metadata::{IsrProposal, Partition};
use kraft_model::replica::small_log::SmallRecord;
use kraft_model::replica::{FetchOutcome, FetchPosition, Objection};
use kraft_model::{BrokerEpoch, EpochEnd, ErrorCode, NodeId, Offset};

use super::config::ReplicaModel;
use super::controller::{BROKERS, MIN_ISR, Stop, node};
use super::state::{AlterMessage, Broker, FetchMessage, State};

impl Projected for ReplicaModel {
    fn project(&self, state: &State) -> Vec<(&'static str, Value)> {
        let appended = i64::from(self.left.appends);
        let acknowledged = (0..appended).zip(&state.history.observed.acknowledged);
        let acknowledged =
            acknowledged.map(|(value, at)| (value, Value::Int(at.map_or(-1, i64::from))));
        let pairs = |exchanges: &[Option<_>; BROKERS]| Value::sequence(exchanges.iter().map(fetch));
        vec![
            ("acknowledged", Value::function(acknowledged)),
            ("alters", Value::sequence(state.alters.iter().map(|it| alter(it.as_deref())))),
            ("broker", Value::sequence((0..BROKERS).map(|index| broker(&state.brokers[index])))),
            ("ends", Value::sequence((0..BROKERS).map(|index| reported(state, index)))),
            ("fetches", Value::sequence(state.fetches.iter().map(pairs))),
            ("left", left(state)),
            ("partition", partition(&state.controller.partition)),
            ("registration", registration(state)),
            ("shown", records(&state.history.observed.shown)),
        ]
    }
}

fn id(node: NodeId) -> Value {
    Value::Int(i64::from(node.0) + 1)
}

fn leader(node: Option<NodeId>) -> Value {
    node.map_or(Value::Int(0), id)
}

fn ids(nodes: &[NodeId]) -> Value {
    Value::set(nodes.iter().copied().map(id))
}

fn left(state: &State) -> Value {
    let left = &state.left;
    let counter = |value: u8| Value::Int(i64::from(value));
    Value::record([
        ("appends", counter(left.appends)),
        ("fences", counter(left.fences)),
        ("silences", counter(left.silences)),
        ("cleanStops", counter(left.clean_stops)),
        ("lossyStops", counter(left.lossy_stops)),
    ])
}

fn partition(partition: &Partition) -> Value {
    Value::record([
        ("replicas", Value::sequence(partition.replicas.iter().copied().map(id))),
        ("isr", ids(&partition.isr)),
        ("elr", ids(&partition.elr)),
        ("lastKnown", ids(&partition.last_known_elr)),
        ("adding", ids(&partition.adding)),
        ("removing", ids(&partition.removing)),
        ("leader", leader(partition.leader)),
        ("recovering", partition.recovering.into()),
        ("leaderEpoch", i64::from(partition.leader_epoch.0).into()),
        ("partitionEpoch", i64::from(partition.partition_epoch.0).into()),
        ("minIsr", i64::from(MIN_ISR).into()),
    ])
}

fn registered(epoch: i64, fenced: bool) -> Value {
    Value::record([("epoch", epoch.into()), ("fenced", fenced.into())])
}

fn registration(state: &State) -> Value {
    let all = state.controller.registrations.iter();
    Value::sequence(all.map(|it| registered(i64::from(it.epoch), it.fenced)))
}

fn reported(state: &State, index: usize) -> Value {
    match state.controller.reported_end(index) {
        Some(LogEnd::Known(end)) => epoch_end(end),
        _ => Value::record([("epoch", (-1).into()), ("end", (-1).into())]),
    }
}

fn epoch_end(EpochEnd { epoch, end }: EpochEnd) -> Value {
    Value::record([("epoch", i64::from(epoch).into()), ("end", end.0.into())])
}

fn objection(objection: &Objection) -> Value {
    Value::record([
        ("kind", if objection.log_start.is_some() { "longer" } else { "committed" }.into()),
        ("leaderEpoch", i64::from(objection.leader_epoch.0).into()),
        ("at", objection.at.0.into()),
    ])
}

fn records(records: &[SmallRecord]) -> Value {
    Value::sequence(records.iter().map(|record| {
        let (epoch, value) = (i64::from(record.epoch), i64::from(record.value));
        Value::record([("epoch", epoch.into()), ("value", value.into())])
    }))
}

fn broker(broker: &Broker) -> Value {
    let process = match broker.stop {
        None => "up",
        Some(Stop::Clean) => "stopped",
        Some(Stop::Lossy) => "crashed",
    };
    let replica = &broker.replica;
    let leader_state = replica.leader_state();
    let waiting = leader_state.iter().flat_map(|it| &it.waiting);
    let (kind, proposal) = leader_state.as_ref().map_or(("none", None), |it| it.proposal);
    let proposal = match proposal {
        Some(proposal) => Value::record([("kind", kind.into()), ("asked", altered(&proposal))]),
        None => Value::kind(kind),
    };
    let unproven = leader_state.as_ref().and_then(|it| it.unproven).map(|(last, eligible)| {
        let kind = if eligible { "eligible" } else { "stand-in" };
        Value::record([("kind", kind.into()), ("last", epoch_end(last))])
    });
    let resigned = replica.successor().map(|(holder, epoch)| {
        Value::record([("kind", "lacks".into()), ("holder", id(holder)), ("epoch", epoch.0.into())])
    });
    Value::record([
        ("confirmed", replica.is_confirmed().into()),
        ("unproven", unproven.unwrap_or(Value::kind("none"))),
        ("resigned", resigned.unwrap_or(Value::kind("none"))),
        ("process", process.into()),
        ("log", records(broker.log.records())),
        ("flushed", broker.log.flushed().0.into()),
        ("hw", replica.high_watermark().0.into()),
        ("view", view(broker)),
        ("progress", Value::sequence((0..BROKERS).map(|other| progress(broker, node(other))))),
        ("proposal", proposal),
        ("waiting", Value::set(waiting.map(|end| Value::Int(end.0 - 1)))),
    ])
}

fn view(broker: &Broker) -> Value {
    let replica = &broker.replica;
    let epoch = i64::from(replica.leader_epoch().0);
    let (isr, recovering, partition_epoch, brokers) = match replica.leader_state() {
        Some(it) => {
            let brokers = it.brokers.iter();
            let brokers = brokers.map(|&(_, epoch, active)| registered(epoch.0, !active));
            let partition_epoch = i64::from(it.partition_epoch.0);
            (ids(&it.isr), it.recovering, partition_epoch, Value::sequence(brokers))
        }
        None => (Value::set([]), false, -1, Value::sequence([])),
    };
    Value::record([
        ("leader", leader(replica.leader())),
        ("leaderEpoch", epoch.into()),
        ("isr", isr),
        ("recovering", recovering.into()),
        ("partitionEpoch", partition_epoch.into()),
        ("brokers", brokers),
    ])
}

fn progress(broker: &Broker, of: NodeId) -> Value {
    let known = broker.replica.follower_state(of);
    let (end, epoch) = known.fetched.unwrap_or((Offset::ZERO, BrokerEpoch(-1)));
    Value::record([
        ("fetched", known.fetched.is_some().into()),
        ("end", end.0.into()),
        ("epoch", epoch.0.into()),
        ("over", known.over.into()),
    ])
}

fn altered(proposal: &IsrProposal) -> Value {
    let epochs = proposal.isr.iter().zip(&proposal.isr_epochs);
    let epochs = epochs.map(|(member, epoch)| (i64::from(member.0) + 1, Value::Int(epoch.0)));
    Value::record([
        ("leaderEpoch", i64::from(proposal.leader_epoch.0).into()),
        ("partitionEpoch", i64::from(proposal.partition_epoch.0).into()),
        ("isr", ids(&proposal.isr)),
        ("epochs", Value::function(epochs)),
    ])
}

fn alter(alteration: Option<&AlterMessage>) -> Value {
    match alteration {
        None => Value::kind("none"),
        Some(AlterMessage::Request { sender, proposal }) => Value::record([
            ("kind", "asked".into()),
            ("sender", sender.0.into()),
            ("asked", altered(proposal)),
        ]),
        Some(AlterMessage::Response { proposal, answer }) => Value::record([
            ("kind", "answered".into()),
            ("leaderEpoch", i64::from(proposal.leader_epoch.0).into()),
            ("partitionEpoch", i64::from(proposal.partition_epoch.0).into()),
            ("error", answer.err().map_or("", ErrorCode::name).into()),
        ]),
    }
}

fn position(position: &FetchPosition) -> Value {
    Value::record([
        ("leaderEpoch", i64::from(position.leader_epoch.0).into()),
        ("offset", position.offset.0.into()),
        ("lastEpoch", i64::from(position.last_epoch.0).into()),
    ])
}

fn fetch(exchange: &Option<crate::shared::Shared<FetchMessage>>) -> Value {
    match exchange.as_deref() {
        None => Value::kind("none"),
        Some(FetchMessage::Request(fetch)) => Value::record([
            ("kind", "asked".into()),
            ("epoch", fetch.broker_epoch.0.into()),
            ("position", position(&fetch.position)),
        ]),
        Some(FetchMessage::Response(answer)) => Value::record([
            ("kind", "answered".into()),
            ("position", position(&answer.position)),
            ("outcome", outcome(&answer.outcome)),
        ]),
        Some(FetchMessage::Objection(epoch, it)) => Value::record([
            ("kind", "objected".into()),
            ("epoch", epoch.0.into()),
            ("objection", objection(it)),
        ]),
        Some(FetchMessage::Overruled(it)) => {
            Value::record([("kind", "overruled".into()), ("objection", objection(it))])
        }
    }
}

fn outcome(outcome: &FetchOutcome<kraft_model::replica::small_log::SmallBatch>) -> Value {
    match outcome {
        FetchOutcome::Records { records: batch, high_watermark, .. } => Value::record([
            ("kind", "records".into()),
            ("hw", high_watermark.0.into()),
            ("records", records(&batch.records)),
        ]),
        FetchOutcome::Diverging(end) => {
            Value::record([("kind", "diverging".into()), ("parting", epoch_end(*end))])
        }
        FetchOutcome::Shorter(leader) => {
            Value::record([("kind", "shorter".into()), ("kept", epoch_end(leader.kept))])
        }
        FetchOutcome::OutOfRange { end, .. }
        | FetchOutcome::OutOfRangeWithProducers { end, .. } => {
            Value::record([("kind", "out-of-range".into()), ("end", end.0.into())])
        }
        FetchOutcome::Refused(_) => Value::kind("refused"),
    }
}
