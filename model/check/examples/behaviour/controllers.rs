//! The controllers' decisions about one partition, as a behaviour of `tla/Controller.tla`.
//!
//! An entry of the specification's log is the image of the partition and the registrations after
//! one batch. Batches that change neither are left out. The specification has small numbers:
//! brokers are 1, 2, ... in the order of their ids, the incarnations of each broker are counted,
//! and offsets are the indices of the entries.

use std::collections::BTreeMap;

use kraft_check::Value;
use kraft_model::metadata::partition::{Brokers, Policy};
use kraft_model::metadata::{
    AlterPartition, BrokerHeartbeat, BrokerRegistration, Effect, ElectionType, Event, Image,
    Record, Request, Timer,
};
use kraft_model::trace::{AnyMachine, Input, Output, Replayed, ReplayedEntry, WithLog};
use kraft_model::{BrokerEpoch, Epoch, Incarnation, NodeId, Offset, TopicPartition};

use super::partition::partition_value;

/// A batch that the active controller has appended, if it has an entry in the specification.
struct Entry {
    base: Offset,
    records: Vec<Record>,
}

/// The request or event that a step handles. The records show its result.
struct Cause {
    action: &'static str,
    broker: Option<NodeId>,
    target: Option<Vec<NodeId>>,
}

pub struct Controllers {
    wanted: Option<String>,
    partition: Option<TopicPartition>,
    constants: Vec<String>,
    lines: Vec<Value>,
    /// The active controller: its epoch, node and incarnation.
    active: Option<(Epoch, NodeId, Incarnation)>,
    /// It has lost the leadership, and there is no new active controller yet.
    has_lost: bool,
    /// The latest image of the active controller.
    image: Image,
    entries: Vec<Entry>,
    committed: usize,
    seen: BTreeMap<NodeId, usize>,
    stopping: BTreeMap<NodeId, bool>,
    /// The incarnations of each broker. Brokers without one are not part of the behaviour.
    runs: BTreeMap<NodeId, Vec<Incarnation>>,
    /// The broker epochs in the specification.
    epochs: BTreeMap<(NodeId, BrokerEpoch), i64>,
}

impl Controllers {
    pub fn new(wanted: Option<&str>) -> Controllers {
        Controllers {
            wanted: wanted.map(str::to_owned),
            partition: None,
            constants: Vec::new(),
            lines: Vec::new(),
            active: None,
            has_lost: false,
            image: Image::default(),
            entries: Vec::new(),
            committed: 0,
            seen: BTreeMap::new(),
            stopping: BTreeMap::new(),
            runs: BTreeMap::new(),
            epochs: BTreeMap::new(),
        }
    }

    pub fn behaviour(self) -> Result<Vec<String>, String> {
        if self.partition.is_none() {
            return Err("no such partition is created in the trace".to_owned());
        }
        let lines = self.lines.iter().map(Value::to_string);
        Ok(self.constants.into_iter().chain(lines).collect())
    }

    pub fn add(&mut self, replayed: &Replayed) {
        let ReplayedEntry::Stepped { input, output, .. } = &replayed.what else { return };
        let (Input::Controller(event), Output::Controller(effects)) = (input, output) else {
            return;
        };
        let AnyMachine::Controller(WithLog { machine, .. }) = &replayed.after else { return };
        match event {
            Event::Lead { epoch, next } if self.is_newer(*epoch) => {
                self.active = Some((*epoch, replayed.node, replayed.incarnation));
                self.has_lost = false;
                self.fail_over(*next);
                self.image = machine.committed().clone();
            }
            Event::Committed { base, records, .. } => self.commit(*base, records),
            _ => {}
        }
        let is_by_active = self
            .active
            .is_some_and(|(_, node, run)| (node, run) == (replayed.node, replayed.incarnation));
        self.has_lost |= is_by_active && matches!(event, Event::LostLeadership);
        if is_by_active && !self.has_lost {
            let cause = self.cause(event);
            let lines_before = self.lines.len();
            for effect in effects {
                if let Effect::Append { base, records } = effect {
                    self.append(*base, records, &cause);
                }
            }
            if cause.action == "Decide" && self.lines.len() == lines_before {
                self.write_line("Reject", cause.broker, []);
            }
        }
    }

    fn is_newer(&self, epoch: Epoch) -> bool {
        self.active.is_none_or(|(known, ..)| known < epoch)
    }

    /// The record before `next` is the new leader's LeaderChange. Records from there on belonged to
    /// the old leader, and are lost.
    fn fail_over(&mut self, next: Offset) {
        let kept = self.entries.iter().take_while(|it| it.end() < next).count();
        if self.partition.is_some() {
            self.write_line("FailOver", None, [("kept", Value::Int(kept as i64 + 1))]);
            self.entries.truncate(kept);
        }
    }

    /// A committed batch of the present history. A previous controller may have had other records
    /// at these offsets.
    fn commit(&mut self, base: Offset, records: &[Record]) {
        while let Some(entry) = self.entries.get(self.committed) {
            let from = usize::try_from(entry.base.0 - base.0).ok();
            let there = from.and_then(|from| records.get(from..from + entry.records.len()));
            if there != Some(&entry.records[..]) {
                return;
            }
            self.committed += 1;
            self.write_line("Commit", None, []);
        }
    }

    /// The cause of a step. First writes lines for the news about brokers that the event contains.
    fn cause(&mut self, event: &Event) -> Cause {
        let simple = |action, broker| Cause { action, broker, target: None };
        match event {
            Event::Request { request, .. } => match request {
                Request::RegisterBroker(request) | Request::RegisterWithLogs(request, _) => {
                    self.on_registration(request);
                    simple("Register", Some(request.broker))
                }
                Request::Heartbeat(request) => {
                    self.on_heartbeat(request);
                    simple("Heartbeat", Some(request.broker))
                }
                Request::AlterPartition(request) => self.on_proposal(request),
                Request::UnregisterBroker { broker } => simple("Unregister", Some(*broker)),
                Request::ElectLeaders(request) => match request.kind {
                    ElectionType::Preferred => simple("Balance", None),
                    ElectionType::Unclean => simple("ElectUncleanly", None),
                },
                Request::ReassignPartitions { partitions } => {
                    let request = partitions.iter().find(|one| Some(one.id) == self.partition);
                    let target = request.and_then(|one| one.replicas).map(|it| it.to_vec());
                    let action = if target.is_some() { "Reassign" } else { "Cancel" };
                    Cause { action, broker: None, target }
                }
                Request::ReportLogs(request) => simple("Report", Some(request.broker)),
                Request::AlterConfigs { .. } => simple("SetMinIsr", None),
                _ => simple("Other", None),
            },
            Event::Timeout(Timer::Balance) => simple("Balance", None),
            Event::Timeout(Timer::UncleanSweep) => simple("Sweep", None),
            Event::Timeout(_) | Event::Notice(_) => simple("Fence", None),
            _ => simple("Other", None),
        }
    }

    fn on_registration(&mut self, request: &BrokerRegistration) {
        let runs = self.runs.entry(request.broker).or_default();
        if runs.contains(&request.incarnation) {
            return;
        }
        runs.push(request.incarnation);
        self.stopping.remove(&request.broker);
        let clean = self.image.epoch(request.broker) == Some(request.previous_epoch);
        self.write_line("Start", Some(request.broker), [("clean", clean.into())]);
    }

    fn on_heartbeat(&mut self, request: &BrokerHeartbeat) {
        let below =
            self.entries.iter().take_while(|it| it.end() <= request.metadata_offset).count();
        let upto = below.min(self.committed);
        if self.seen.get(&request.broker).copied().unwrap_or(0) < upto {
            self.seen.insert(request.broker, upto);
            self.write_line(
                "Replay",
                Some(request.broker),
                [("upTo", Value::Int(upto as i64 + 1))],
            );
        }
        if request.want_shutdown && self.stopping.insert(request.broker, true).is_none() {
            self.write_line("WantStop", Some(request.broker), []);
        }
    }

    fn on_proposal(&mut self, request: &AlterPartition) -> Cause {
        let one = request.partitions.iter().find(|one| Some(one.id) == self.partition);
        let Some(one) = one else { return Cause { action: "Other", broker: None, target: None } };
        let epochs = one.isr.iter().zip(&one.isr_epochs);
        let epochs = epochs.map(|(&member, &epoch)| (self.id(member), self.epoch(member, epoch)));
        let what = Value::record([
            ("leaderEpoch", i64::from(one.leader_epoch.0).into()),
            ("partitionEpoch", i64::from(one.partition_epoch.0).into()),
            ("isr", self.ids(&one.isr)),
            ("epochs", Value::function(epochs)),
        ]);
        let epoch = self.epoch(request.broker, request.epoch);
        self.write_line("Ask", Some(request.broker), [("asked", what), ("epoch", epoch)]);
        Cause { action: "Decide", broker: Some(request.broker), target: None }
    }

    fn append(&mut self, base: Offset, records: &[Record], cause: &Cause) {
        let before = self.image_value();
        for (offset, record) in (base.0..).zip(records) {
            if self.image.replay(Offset(offset), record).is_err() {
                eprintln!("invalid record in the trace: {record:?}");
            }
            self.created(record);
        }
        if self.partition.is_none() {
            return;
        }
        for (offset, record) in (base.0..).zip(records) {
            if let Record::RegisterBroker(it) = record
                && it.epoch.is_none()
            {
                let index = self.entries.len() as i64 + 2;
                self.epochs.insert((it.broker, BrokerEpoch(offset)), index);
            }
        }
        let after = self.image_value();
        if before.is_none() {
            self.begin();
        } else if before != after {
            self.entries.push(Entry { base, records: records.to_vec() });
            self.write_change(records, cause, after);
        }
    }

    fn write_change(&mut self, records: &[Record], cause: &Cause, image: Option<Value>) {
        let changed = records.iter().find_map(|record| match record {
            Record::BrokerRegistrationChange(change) => Some(*change),
            _ => None,
        });
        let action = match (cause.action, changed) {
            ("Heartbeat", Some(change)) if change.fenced == Some(false) => "Unfence",
            ("Heartbeat", Some(change)) if change.fenced == Some(true) => {
                let stops = self.stopping.contains_key(&change.broker);
                if stops { "FinishShutdown" } else { "Fence" }
            }
            ("Heartbeat", _) => "BeginShutdown",
            (action, _) => action,
        };
        let broker = cause.broker.or(changed.map(|change| change.broker));
        if action == "Unregister" {
            // An operator unregisters a broker that will not return. The trace does not contain its
            // end.
            self.write_line("Gone", broker, []);
        }
        let mut fields = vec![("image", image.unwrap_or(Value::Int(0)))];
        if let Some(target) = &cause.target {
            fields.push(("target", Value::sequence(target.iter().map(|&it| self.id(it).into()))));
        }
        self.write_line(action, broker, fields);
    }

    fn write_line(
        &mut self,
        action: &'static str,
        broker: Option<NodeId>,
        fields: impl IntoIterator<Item = (&'static str, Value)>,
    ) {
        if self.partition.is_none() {
            return;
        }
        let broker = broker.map(|it| ("broker", Value::Int(self.id(it))));
        let head = [("action", Value::Text(action))];
        self.lines.push(Value::Record(head.into_iter().chain(broker).chain(fields).collect()));
    }

    fn created(&mut self, record: &Record) {
        if let Record::Partition(created) = record
            && self.partition.is_none()
        {
            let Some(topic) = self.image.topic(created.id.topic) else { return };
            let name = format!("{}-{}", topic.name, created.id.partition);
            if self.wanted.as_ref().is_none_or(|wanted| *wanted == name) {
                self.partition = Some(created.id);
            }
        }
    }

    /// Begins the behaviour. In the first state of the specification the partition exists.
    fn begin(&mut self) {
        let registered = self.image.brokers.values();
        self.runs = registered.map(|it| (it.id, vec![it.incarnation])).collect();
        for broker in self.image.brokers.values() {
            let number = self.id(broker.id);
            self.epochs.insert((broker.id, broker.epoch), -1 - number);
        }
        let policy = self.policy();
        let image = self.image_value().unwrap_or(Value::Int(0));
        let brokers: Vec<NodeId> = self.runs.keys().copied().collect();
        let brokers = self.ids(&brokers);
        self.constants = vec![
            format!("MinIsr == {}", policy.min_isr),
            format!("Unclean == {}", Value::Bool(policy.unclean)),
            format!("Brokers == {brokers}"),
            format!("Image == {image}"),
        ];
        self.entries.clear();
        self.committed = 0;
    }

    /// The image in the form of the specification. `None` before the partition exists.
    fn image_value(&self) -> Option<Value> {
        let partition = self.image.partition(self.partition?)?;
        let registrations = self.runs.keys().map(|&id| self.registration(id));
        Some(Value::record([
            ("partition", partition_value(partition, self.policy().min_isr, |it| self.id(it))),
            ("registration", Value::sequence(registrations)),
        ]))
    }

    fn policy(&self) -> Policy {
        let default = Policy { min_isr: 1, unclean: false };
        let id = self.partition.and_then(|id| self.image.topic(id.topic));
        id.map_or(default, |topic| self.image.policy(&topic.name, default))
    }

    fn registration(&self, id: NodeId) -> Value {
        let (incarnation, epoch, fenced, stopping) = match self.image.broker(id) {
            Some(it) => {
                let run = self.runs[&id].iter().position(|run| *run == it.incarnation);
                let incarnation = run.map_or(0, |run| run as i64 + 1);
                (incarnation, self.epoch(id, it.epoch), it.fenced, it.in_controlled_shutdown)
            }
            None => (0, Value::Int(0), true, false),
        };
        Value::record([
            ("incarnation", incarnation.into()),
            ("epoch", epoch),
            ("fenced", fenced.into()),
            ("stopping", stopping.into()),
        ])
    }

    fn id(&self, broker: NodeId) -> i64 {
        self.runs.keys().position(|known| *known == broker).map_or(0, |at| at as i64 + 1)
    }

    fn ids(&self, brokers: &[NodeId]) -> Value {
        Value::set(brokers.iter().map(|&it| Value::Int(self.id(it))))
    }

    fn epoch(&self, broker: NodeId, epoch: BrokerEpoch) -> Value {
        let unknown = if epoch == BrokerEpoch::NONE { -1 } else { -1_000 };
        Value::Int(self.epochs.get(&(broker, epoch)).copied().unwrap_or(unknown))
    }
}

impl Entry {
    fn end(&self) -> Offset {
        Offset(self.base.0 + self.records.len() as i64)
    }
}
