//! Converts the traces of the replicas of one partition into a TLA+ module.
//!
//!     replica_trace DIRECTORY [TOPIC-PARTITION] > ReplicaTraceLog.tla
//!
//! `tla/validate_replica.py` lets TLC compare the module with the specification. The module has a
//! line for each step of each replica, in the order of time: the event, the responses, and the
//! replica's state afterwards. It also has a line for each committed metadata image with a change
//! of the partition.
//!
//! The rules only compare offsets. So each offset is replaced by its rank among all offsets in the
//! trace. All records between two neighbouring offsets become one record of the specification,
//! because no batch begins or ends between them.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fmt::Write as _;
use std::process::ExitCode;
use std::sync::Arc;

use kraft_check::Value;
use kraft_model::metadata::Image;
use kraft_model::metadata::Partition;
use kraft_model::metadata::partition::Policy;
use kraft_model::replica::{Acks, Effect, Event, FetchOutcome, Replica, Timer, View};
use kraft_model::trace::{
    AnyMachine, BatchSummary, Input, LogState, Merged, Output, Recorded, Replayed, ReplayedEntry,
    Start, WithLog,
};
use kraft_model::{NodeId, Offset, Shipped, TopicPartition};

#[path = "../shared/lines.rs"]
mod lines;
#[path = "../shared/partition.rs"]
mod partition;
#[path = "../shared/read.rs"]
mod read;
mod values;

use lines::{print_module, write_lines};
use partition::partition_value;
use read::recordings;

fn main() -> ExitCode {
    let mut arguments = std::env::args().skip(1);
    let Some(directory) = arguments.next() else {
        eprintln!("usage: replica_trace DIRECTORY [TOPIC-PARTITION] > ReplicaTraceLog.tla");
        return ExitCode::from(2);
    };
    let recorded = recordings(&directory, |_| true);
    let wanted = arguments.next();
    print_module(&directory, recorded.and_then(|it| History::of(it, wanted.as_deref())))
}

/// A step of one replica.
struct Step {
    node: NodeId,
    entry: u64,
    what: ReplayedEntry,
    machine: Replica<Shipped>,
    log: LogState,
}

enum Line {
    Stepped(Box<Step>),
    /// The committed image with this number. The first is 1.
    Committed(usize),
}

/// A produce request without a response yet.
struct Request {
    acks: Acks,
    records: i64,
}

struct History {
    id: TopicPartition,
    replicas: Vec<NodeId>,
    min_isr: i32,
    flush_before_ack: bool,
    images: Vec<Value>,
    lines: Vec<Line>,
    ranks: BTreeMap<Offset, i64>,
    requests: HashMap<(NodeId, u64), Request>,
}

impl History {
    fn of(recordings: Vec<Recorded>, wanted: Option<&str>) -> Result<String, String> {
        let (id, replica) = partition(&recordings, wanted)?;
        let mut history = History {
            id,
            replicas: Vec::new(),
            min_isr: 1,
            flush_before_ack: false,
            images: Vec::new(),
            lines: Vec::new(),
            ranks: BTreeMap::new(),
            requests: HashMap::new(),
        };
        let mut seen = Offset::ZERO;
        for replayed in Merged::new(recordings) {
            let Replayed { node, entry, what, after, name, .. } =
                replayed.map_err(|error| error.to_string())?;
            match after {
                AnyMachine::Controller(WithLog { machine, .. })
                    if machine.committed().end > seen =>
                {
                    seen = machine.committed().end;
                    history.committed(machine.committed())?;
                }
                AnyMachine::Replica(WithLog { machine, log, .. }) if name == replica => {
                    let step = Step { node, entry, what, machine, log };
                    history.add_offsets(&step);
                    history.lines.push(Line::Stepped(Box::new(step)));
                }
                _ => {}
            }
        }
        for (rank, at) in history.ranks.values_mut().enumerate() {
            *at = rank as i64;
        }
        history.module()
    }

    fn committed(&mut self, image: &Image) -> Result<(), String> {
        let Some(partition) = image.partition(self.id) else { return Ok(()) };
        let topic = image.topic(self.id.topic).map_or("", |topic| &topic.name);
        let policy = image.policy(topic, Policy { min_isr: 1, unclean: false });
        let replicas = partition.replicas.to_vec();
        if self.replicas.is_empty() {
            (self.replicas, self.min_isr) = (replicas, policy.min_isr);
        } else if self.replicas != replicas || self.min_isr != policy.min_isr {
            return Err("its replicas or min.insync.replicas change, which ReplicaTrace.tla does not support".into());
        }
        let registered = |id: &NodeId| {
            let it = image.broker(*id)?;
            Some((it.epoch.0, it.is_active()))
        };
        let registrations: Vec<_> = sorted(&self.replicas).iter().map(registered).collect();
        let image = self.image(partition, &registrations);
        let known = self.images.iter().position(|known| *known == image);
        let number = known.unwrap_or_else(|| {
            self.images.push(image);
            self.images.len() - 1
        });
        let last = self.lines.iter().rev().find_map(|it| match it {
            Line::Committed(number) => Some(*number),
            Line::Stepped(_) => None,
        });
        if last != Some(number + 1) {
            self.lines.push(Line::Committed(number + 1));
        }
        Ok(())
    }

    fn image(&self, partition: &Partition, registrations: &[Option<(i64, bool)>]) -> Value {
        let registrations = registrations.iter().map(|registration| {
            let (epoch, active) = registration.unwrap_or((-1, false));
            Value::record([("epoch", epoch.into()), ("fenced", (!active).into())])
        });
        Value::record([
            ("partition", partition_value(partition, self.min_isr, |it| self.id(it))),
            ("registration", Value::sequence(registrations)),
        ])
    }

    fn id(&self, node: NodeId) -> i64 {
        sorted(&self.replicas).iter().position(|it| *it == node).map_or(0, |at| at as i64 + 1)
    }

    fn ids(&self, nodes: &[NodeId]) -> Value {
        Value::set(nodes.iter().map(|&it| Value::Int(self.id(it))))
    }

    fn add_offset(&mut self, offset: Offset) {
        self.ranks.insert(offset, 0);
    }

    fn add_offsets(&mut self, step: &Step) {
        let Step { machine, log, what, .. } = step;
        for offset in [Offset::ZERO, log.end, log.flushed, machine.high_watermark()] {
            self.add_offset(offset);
        }
        machine.follower_ends().for_each(|(_, end)| self.add_offset(end.unwrap_or(Offset::ZERO)));
        let waiting = machine.leader_state().map(|it| it.waiting).unwrap_or_default();
        waiting.into_iter().for_each(|end| self.add_offset(end));
        let ReplayedEntry::Stepped {
            input: Input::Replica(event),
            output: Output::Replica(fx),
            ..
        } = what
        else {
            return;
        };
        match event {
            Event::Fetch(fetch) => self.add_offset(fetch.position.offset),
            Event::Fetched { answer, .. } => {
                self.add_offset(answer.position.offset);
                match &answer.outcome {
                    FetchOutcome::Records { records, high_watermark, .. } => {
                        self.add_offset(*high_watermark);
                        for batch in &records.batches {
                            self.add_offset(batch.base);
                            self.add_offset(batch.end);
                        }
                    }
                    FetchOutcome::Diverging(end) => self.add_offset(end.end),
                    FetchOutcome::Shorter(leader) => self.add_offset(leader.kept.end),
                    FetchOutcome::OutOfRange { end, .. }
                    | FetchOutcome::OutOfRangeWithProducers { end, .. } => self.add_offset(*end),
                    FetchOutcome::Refused(_) => {}
                }
            }
            _ => {}
        }
        for effect in fx {
            match effect {
                Effect::Fetch { position, .. } => self.add_offset(position.offset),
                Effect::FetchResponse { outcome, .. } => match outcome {
                    FetchOutcome::Records { high_watermark, .. } => {
                        self.add_offset(*high_watermark)
                    }
                    FetchOutcome::Diverging(end) => self.add_offset(end.end),
                    FetchOutcome::Shorter(leader) => self.add_offset(leader.kept.end),
                    FetchOutcome::OutOfRange { end, .. }
                    | FetchOutcome::OutOfRangeWithProducers { end, .. } => self.add_offset(*end),
                    FetchOutcome::Refused(_) => {}
                },
                Effect::ProduceResponse { result: Ok(appended), .. } => {
                    self.add_offset(appended.base)
                }
                _ => {}
            }
        }
    }

    /// The rank of an offset.
    fn rank(&self, offset: Offset) -> i64 {
        self.ranks.get(&offset).copied().unwrap_or(-1)
    }

    fn at(&self, offset: Offset) -> Value {
        self.rank(offset).into()
    }

    fn module(mut self) -> Result<String, String> {
        let mut lines = Vec::new();
        for line in std::mem::take(&mut self.lines) {
            match line {
                Line::Committed(number) => {
                    let number = number as i64;
                    lines.push(format!(r#"[event |-> "Committed", image |-> {number}]"#));
                }
                Line::Stepped(step) => lines.push(self.line(&step)?),
            }
        }
        let rule = "-".repeat(26);
        let mut text = format!("{rule} MODULE ReplicaTraceLog {rule}\n");
        text.push_str("\\* Written by the example replica_trace from the traces of a cluster.\n");
        text.push_str("EXTENDS Integers, Sequences, TLC\n");
        let replicas = self.replicas.iter().map(|&it| Value::Int(self.id(it)));
        let _ = writeln!(text, "TraceReplicas == {}", Value::sequence(replicas));
        let _ = writeln!(text, "TraceMinIsr == {}", self.min_isr);
        let _ = writeln!(text, "TraceFlushBeforeAck == {}", Value::Bool(self.flush_before_ack));
        let images: Vec<String> = self.images.iter().map(Value::to_string).collect();
        let _ = writeln!(text, "TraceImages == <<\n  {}\n>>", images.join(",\n  "));
        write_lines(&mut text, &lines);
        Ok(text)
    }

    fn line(&mut self, step: &Step) -> Result<String, String> {
        let Step { node, entry, what, machine, log } = step;
        if log.start > Offset::ZERO {
            return Err(
                "its log does not begin at 0, which ReplicaTrace.tla does not support".into()
            );
        }
        let mut fields = match what {
            ReplayedEntry::Began(Start::Replica(_)) => vec![("event", Value::Text("Began"))],
            ReplayedEntry::Stepped { divergence: Some(divergence), .. } => {
                return Err(format!("entry {entry} of node {node}: {divergence}"));
            }
            ReplayedEntry::Stepped {
                input: Input::Replica(event),
                output: Output::Replica(fx),
                ..
            } => self.stepped(step, event, fx)?,
            _ => return Err(format!("entry {entry} of node {node} is of no replica")),
        };
        fields.push(("node", Value::Int(self.id(*node))));
        fields.push(("entry", Value::Int(*entry as i64)));
        fields.push(("after", self.state_after(machine, log)));
        Ok(Value::Record(fields.into_iter().collect()).to_string())
    }

    fn stepped(
        &mut self,
        step: &Step,
        event: &Event<BatchSummary>,
        effects: &[Effect],
    ) -> Result<Vec<(&'static str, Value)>, String> {
        let node = step.node;
        let mut fields = match event {
            Event::View(view) => self.viewed(view)?,
            Event::Append { request, batch, acks, origin: _ } => {
                let records = batch.end.0 - batch.base.0;
                self.requests.insert((node, *request), Request { acks: *acks, records });
                let refused = effects.iter().find_map(|effect| match effect {
                    Effect::ProduceResponse { request: of, result: Err(error) }
                        if of == request =>
                    {
                        Some(error.name())
                    }
                    _ => None,
                });
                vec![
                    ("event", Value::Text("Append")),
                    ("all", (*acks == Acks::All).into()),
                    ("error", Value::Text(refused.unwrap_or(""))),
                ]
            }
            Event::RequestExpired(_) => vec![("event", Value::Text("RequestExpired"))],
            Event::Fetch(fetch) => {
                let answer = effects.iter().find_map(|effect| match effect {
                    Effect::FetchResponse { outcome, .. } => Some(self.answer(outcome)),
                    _ => None,
                });
                vec![
                    ("event", Value::Text("Fetch")),
                    ("from", Value::Int(self.id(fetch.follower))),
                    ("epoch", fetch.broker_epoch.0.into()),
                    ("position", self.position(&fetch.position)),
                    ("answer", answer.ok_or("a fetch without a response")?),
                ]
            }
            Event::Fetched { leader, answer } => vec![
                ("event", Value::Text("Fetched")),
                ("from", Value::Int(self.id(*leader))),
                ("position", self.position(&answer.position)),
                ("answer", self.fetched(&answer.outcome)),
            ],
            Event::AlterPartitionResponse { leader_epoch, partition_epoch, answer } => vec![
                ("event", Value::Text("Altered")),
                ("leaderEpoch", i64::from(leader_epoch.0).into()),
                ("partitionEpoch", i64::from(partition_epoch.0).into()),
                (
                    "error",
                    Value::Text(match answer {
                        None => "none came",
                        Some(Ok(())) => "",
                        Some(Err(error)) => error.name(),
                    }),
                ),
            ],
            Event::FollowerSilent(follower) | Event::Timeout(Timer::Lag(follower)) => {
                vec![("event", Value::Text("Silent")), ("from", Value::Int(self.id(*follower)))]
            }
            Event::Timeout(Timer::AlterRetry) => vec![("event", Value::Text("AlterRetry"))],
            Event::Timeout(Timer::FetchRetry) => vec![("event", Value::Text("FetchRetry"))],
            Event::FetchFailed { .. } => vec![("event", Value::Text("FetchFailed"))],
            Event::Flushed(_) => vec![("event", Value::Text("Flushed"))],
            // None changes anything that the specification has.
            Event::ProducersChecked { .. }
            | Event::Announced { .. }
            | Event::Mirrors(_)
            | Event::Timeout(Timer::Report) => vec![("event", Value::Text("ProducersChecked"))],
            Event::Objection { follower, broker_epoch, objection } => vec![
                ("event", Value::Text("Objection")),
                ("from", Value::Int(self.id(*follower))),
                ("epoch", broker_epoch.0.into()),
                ("objection", self.objection(Some(objection))),
            ],
            Event::Overruled { leader, objection } => vec![
                ("event", Value::Text("Overruled")),
                ("from", Value::Int(self.id(*leader))),
                ("objection", self.objection(Some(objection))),
            ],
            Event::Damaged(_) | Event::Repaired => {
                return Err("a log is damaged, which ReplicaTrace.tla does not support".into());
            }
            Event::StartMoved(_) => {
                return Err(
                    "the start of its log changes, which ReplicaTrace.tla does not support".into(),
                );
            }
            Event::ReplicaRemoved => {
                return Err(
                    "a replica is deleted or moved, which ReplicaTrace.tla does not support".into(),
                );
            }
        };
        let mut acked = BTreeSet::new();
        let mut asks = Vec::new();
        for effect in effects {
            match effect {
                Effect::ProduceResponse { request, result } => {
                    let known = self.requests.remove(&(node, *request));
                    if let (Ok(appended), Some(Request { acks: Acks::All, records })) =
                        (result, known)
                    {
                        acked.insert(self.rank(Offset(appended.base.0 + records)) - 1);
                    }
                }
                Effect::Fetch { leader, position } => asks.push(Value::record([
                    ("leader", Value::Int(self.id(*leader))),
                    ("position", self.position(position)),
                ])),
                Effect::Reject { why, .. } | Effect::Violation(why) => {
                    return Err(format!("a violated invariant: {why}"));
                }
                _ => {}
            }
        }
        fields.push(("acked", Value::set(acked.into_iter().map(Value::Int))));
        let objects = effects.iter().find_map(|effect| match effect {
            Effect::Object { objection, .. } => Some(objection),
            _ => None,
        });
        fields.push(("objects", self.objection(objects)));
        fields.push(("asks", Value::sequence(asks)));
        Ok(fields)
    }

    /// The number of the committed image with these contents, or 0 if there is none.
    fn viewed(&mut self, view: &View) -> Result<Vec<(&'static str, Value)>, String> {
        let known = |id: &NodeId| {
            let mut brokers = view.brokers.iter();
            brokers.find(|it| it.0 == *id).map(|it| (it.1.0, it.2))
        };
        let registrations: Vec<_> = sorted(&self.replicas).iter().map(known).collect();
        let image = self.image(&view.partition, &registrations);
        let number = self.images.iter().position(|it| *it == image).map_or(0, |at| at as i64 + 1);
        self.flush_before_ack = view.flush_before_ack;
        if view.min_isr != self.min_isr {
            return Err(
                "min.insync.replicas changes, which ReplicaTrace.tla does not support".into()
            );
        }
        Ok(vec![("event", Value::Text("View")), ("image", Value::Int(number))])
    }
}

fn sorted(nodes: &[NodeId]) -> Vec<NodeId> {
    let mut nodes = nodes.to_vec();
    nodes.sort();
    nodes
}

/// The partition with this name, or the first one with a replica. Also returns its name.
fn partition(
    recordings: &[Recorded],
    wanted: Option<&str>,
) -> Result<(TopicPartition, Arc<str>), String> {
    for replayed in Merged::new(recordings.to_vec()) {
        let replayed = replayed.map_err(|error| error.to_string())?;
        let ReplayedEntry::Began(Start::Replica(start)) = replayed.what else { continue };
        if wanted.is_none_or(|wanted| *wanted == *replayed.name) {
            return Ok((start.id, replayed.name));
        }
    }
    Err("no node has a replica of such a partition".to_owned())
}
