//! Describes the model's steps in words.

use std::fmt::Write;

use kraft_model::NodeId;
use kraft_model::invariant::replica::electable;
use kraft_model::metadata::{Broker, Image, Partition};

use super::actions::Action;
use super::config::ControllerModel;
use super::data::{BROKERS, node};
use super::state::{Proposal, State, Stop};
use crate::scene::{Node, Scene, named};

/// The action, and a line for each part of the state that has changed.
pub(super) fn step(
    model: &ControllerModel,
    before: &State,
    action: Action,
    after: &State,
) -> String {
    let mut text = sentence(model, before, action);
    for broker in 0..BROKERS {
        let at = |state: &State| describe_broker(state, broker);
        let (was, now) = (at(before), at(after));
        if was != now {
            let _ = write!(text, "\nbroker {}: {was} -> {now}", broker + 1);
        }
    }
    let changed = |was: &Image, now: &Image, note: &str, text: &mut String| {
        for at in 0..model.partitions() {
            let describe = |image| {
                let found = model.partition(image, at);
                found.map_or("none".to_owned(), partition)
            };
            let (was, now) = (describe(was), describe(now));
            if was != now {
                let name = partition_name(model, at);
                let _ = write!(text, "\n{name}{note}: {was}\n  -> {now}");
            }
        }
    };
    let (was, now) = (before.machine.latest(), after.machine.latest());
    let note = if after.tail.is_empty() { "" } else { " (appended)" };
    changed(was, now, note, &mut text);
    if !before.tail.is_empty() {
        changed(before.committed(), after.committed(), " (committed)", &mut text);
    }
    for at in 0..model.partitions() {
        let (was, now) = (before.data[at].holders(), after.data[at].holders());
        if was != now {
            let name = partition_name(model, at);
            let _ = write!(text, "\nacknowledged records of {name} are on {was:?} -> {now:?}");
        }
    }
    if after.producer_ids != before.producer_ids {
        let _ = write!(text, "\nthe broker gets the producer ids below {}", after.producer_ids);
    }
    if after.tail.len() > before.tail.len() {
        text.push_str("\nthe controller's records are not committed yet");
    }
    if after.proposals.len() < before.proposals.len() {
        text.push_str("\nthe leader receives the response");
    }
    text
}

pub(super) fn scene(model: &ControllerModel, state: &State) -> Scene {
    let broker = |index: usize| {
        let complete =
            (0..model.partitions()).filter(|&at| state.data[at].holders().contains(&node(index)));
        let held = complete.map(|at| format!("has all of {}", partition_name(model, at)));
        Node {
            name: format!("broker {}", node(index)),
            facts: [describe_broker(state, index)].into_iter().chain(held).collect(),
            is_faulty: !state.processes[index].up,
            log: None,
        }
    };
    let partition = |at| {
        let facts = match model.partition(state.committed(), at) {
            Some(partition) => Node::controller(partition, &[]).facts,
            None => vec!["does not exist".to_owned()],
        };
        Node { name: partition_name(model, at), facts, ..Node::default() }
    };
    Scene {
        nodes: (0..BROKERS).map(broker).chain((0..model.partitions()).map(partition)).collect(),
    }
}

pub(super) fn evidence(model: &ControllerModel, state: &State) -> Vec<String> {
    let mut sentences = Vec::new();
    for at in 0..model.partitions() {
        let Some(partition) = model.partition(state.committed(), at) else { continue };
        let (name, holders) = (partition_name(model, at), state.data[at].holders());
        for id in
            electable(partition).iter().filter(|id| !holders.is_empty() && !holders.contains(id))
        {
            let role = if partition.leader == Some(*id) { "leads" } else { "can be elected for" };
            let holders = named("broker", &holders);
            sentences.push(format!(
                "broker {id} {role} {name}, but lacks acknowledged records: they are only on {holders}"
            ));
        }
    }
    sentences
}

fn sentence(model: &ControllerModel, state: &State, action: Action) -> String {
    let name = |broker: u8| format!("broker {}", broker + 1);
    let partition = |at: u8| partition_name(model, usize::from(at));
    match action {
        Action::Register { broker } if state.processes[usize::from(broker)].up => {
            format!("{} registers", name(broker))
        }
        Action::Register { broker } => format!("{} starts and registers", name(broker)),
        Action::Reregister { broker } => format!("{} registers again", name(broker)),
        Action::Heartbeat { broker } => format!("{} sends a heartbeat", name(broker)),
        Action::EarlyHeartbeat { broker } => {
            format!("{} sends a heartbeat before it has replayed its registration", name(broker))
        }
        Action::WantShutdown { broker } => {
            format!("{} asks for a controlled shutdown", name(broker))
        }
        Action::ExpireSession { broker } => format!("the session of {} expires", name(broker)),
        Action::PeerGone { broker } => {
            format!("the process of {} is considered dead", name(broker))
        }
        Action::LinkDown { broker } => format!("the link to {} closes", name(broker)),
        Action::LinkUp { broker } => format!("there is a link to {} again", name(broker)),
        Action::SuspicionWindowEnds => "the suspicion window ends".to_owned(),
        Action::DistrustEnds { broker } => {
            format!("the controller trusts verdicts about {} again", name(broker))
        }
        Action::Stop { broker, how } => format!("{} {}", name(broker), stop(how)),
        Action::Unregister { broker } => format!("an operator unregisters {}", name(broker)),
        Action::ProposeJoin { partition: at, broker } => {
            format!("the leader of {} proposes to add {} to the ISR", partition(at), name(broker))
        }
        Action::ProposeRemoval { partition: at, broker } => format!(
            "the leader of {} proposes to remove {} from the ISR",
            partition(at),
            name(broker)
        ),
        Action::ProposeRecovered { partition: at } => {
            format!("the leader of {} reports that it has recovered", partition(at))
        }
        Action::Decide { at } => {
            let Proposal { partition: of, sender, isr, .. } = state.proposals[usize::from(at)];
            format!(
                "the controller handles the ISR {isr:?} that {} proposes for {}",
                name(sender),
                partition(of)
            )
        }
        Action::AskProducerIds { broker } => format!("{} asks for producer ids", name(broker)),
        Action::Commit => "the quorum commits the next batch".to_owned(),
        Action::Failover { kept, same } => {
            let who = if same { "the same controller" } else { "another controller" };
            format!("{who} becomes active, with {kept} of the uncommitted batches")
        }
        other => operator(model, other),
    }
}

/// Requests of operators, and periodic tasks of the controller.
fn operator(model: &ControllerModel, action: Action) -> String {
    let partition = |at: u8| partition_name(model, usize::from(at));
    match action {
        Action::ElectPreferred { partition: at } => {
            format!("an operator orders a preferred election of {}", partition(at))
        }
        Action::ElectUncleanly { partition: at } => {
            format!("an operator orders an unclean election of {}", partition(at))
        }
        Action::Balance => "the controller elects preferred leaders again".to_owned(),
        Action::UncleanSweep => {
            "the controller elects leaders for partitions without one".to_owned()
        }
        Action::Reassign { target } => {
            let (at, to) = model.targets[usize::from(target)];
            format!("an operator reassigns {} to {to:?}", partition(at))
        }
        Action::Cancel { partition: at } => {
            format!("an operator cancels the reassignment of {}", partition(at))
        }
        Action::Create { topic } => {
            format!("topic {} is created", ControllerModel::topic_name(usize::from(topic)))
        }
        Action::Delete { topic } => {
            format!("topic {} is deleted", ControllerModel::topic_name(usize::from(topic)))
        }
        Action::SetMinIsr { to } => {
            let (topic, value) = (ControllerModel::topic_name(0), model.min_isrs[usize::from(to)]);
            format!("min.insync.replicas of {topic} is set to {value}")
        }
        other => format!("{other:?}"),
    }
}

fn stop(how: Stop) -> &'static str {
    match how {
        Stop::Clean => "stops without losing records",
        Stop::Outage => "goes down with its machine, and loses nothing by chance",
        Stop::Lossy => "loses power, and its unflushed records",
        Stop::NewDisk => "goes down and loses its disk",
    }
}

fn partition_name(model: &ControllerModel, at: usize) -> String {
    let (topic, number) = model.place(at);
    format!("{}-{number}", ControllerModel::topic_name(topic))
}

fn describe_broker(state: &State, broker: usize) -> String {
    let process = if state.processes[broker].up { "" } else { ", process down" };
    let registered = state.machine.latest().broker(node(broker));
    let registered = match registered {
        None => "not registered",
        Some(Broker { fenced: true, .. }) => "fenced",
        Some(Broker { in_controlled_shutdown: true, .. }) => "stopping",
        Some(_) => "active",
    };
    format!("{registered}{process}")
}

fn partition(partition: &Partition) -> String {
    let Partition { replicas, isr, elr, last_known_elr, removing, adding, .. } = partition;
    let leader = partition.leader.map_or("none".to_owned(), |NodeId(leader)| leader.to_string());
    let mut text = format!("leader {leader}, replicas {replicas:?}, ISR {isr:?}");
    let lists =
        [("ELR", elr), ("last known", last_known_elr), ("adding", adding), ("removing", removing)];
    for (name, nodes) in lists.iter().filter(|(_, nodes)| !nodes.is_empty()) {
        let _ = write!(text, ", {name} {nodes:?}");
    }
    if partition.recovering {
        text.push_str(", recovering");
    }
    text
}
