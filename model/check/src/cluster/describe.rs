//! Describes the model's steps and rules in words.

use std::fmt::Write;

use kraft_model::invariant::replica::electable;
use kraft_model::metadata::Record;
use kraft_model::{ErrorCode, NodeId};

use crate::scene::{Node, Scene, lacking};

use super::action::Receiver;
use super::config::{ClusterModel, MinIsr};
use super::elr::{LEADS, REPLACED};
use super::state::{AlterMessage, BROKERS, Broker, LifecycleRequest, State, node, partition};
use super::{Action, COUNTED, DECIDED, METADATA, NO_VIOLATION, PREVIOUS_EPOCH};

/// The action, and a line for each part of the state that has changed.
pub(super) fn step(model: &ClusterModel, before: &State, action: Action, after: &State) -> String {
    let mut text = sentence(model, before, action);
    text += &scene(after).changes_since(&scene(before));
    for index in 0..BROKERS {
        let now = alteration(after, index);
        if let Some(now) = now.filter(|now| alteration(before, index).as_ref() != Some(now)) {
            let _ = write!(text, "\nthe AlterPartition of broker {index} {now}");
        }
    }
    if before.quorum.pending != after.quorum.pending {
        let _ = write!(text, "\nnot committed: {}", pending(after));
    }
    if before.history.observed.acknowledged != after.history.observed.acknowledged {
        text.push_str("\nthe client receives an acknowledgement");
    }
    text
}

fn sentence(model: &ClusterModel, state: &State, action: Action) -> String {
    match action {
        Action::Append { leader } => format!("a client sends a record to broker {leader}"),
        Action::Resend { leader } => {
            format!("the producer sends its last record again to broker {leader}")
        }
        Action::Replay { broker } => format!("broker {broker} replays the next metadata"),
        Action::Fetch { follower, lost } => {
            let lost = if lost { ", and the response is lost" } else { "" };
            format!("broker {follower} fetches from its leader{lost}")
        }
        Action::FindSilent { leader, follower } => {
            format!("broker {leader} finds that broker {follower} has stopped fetching")
        }
        Action::Decide { leader, to } => {
            format!("{} handles the AlterPartition of broker {leader}", controller_name(to))
        }
        Action::ReceiveAlterResponse { leader } => {
            format!("broker {leader} receives the AlterPartition response")
        }
        Action::RetryAlter { leader } => format!("broker {leader} repeats its AlterPartition"),
        Action::Repeat { leader } => {
            format!("the link of broker {leader} breaks, and it repeats its AlterPartition")
        }
        Action::DecideLate => {
            "the controller receives the first copy of a repeated AlterPartition".to_owned()
        }
        Action::RegisterOrHeartbeat { broker, to } => {
            register_or_heartbeat(state, usize::from(broker), to)
        }
        Action::ExpireSession { broker } => {
            format!("the session of broker {broker} expires, and the controller fences it")
        }
        Action::PeerGone { broker } => {
            format!("the controller learns that the process of broker {broker} is dead")
        }
        Action::Commit => "the quorum commits a batch".to_owned(),
        Action::FailOver { kept, deposed_is_unaware } => {
            let unaware = if deposed_is_unaware { ", unnoticed by the old one" } else { "" };
            format!("another controller takes over with {kept} of the pending batches{unaware}")
        }
        Action::LearnOfFailOver => "the deposed controller learns of its successor".to_owned(),
        Action::Configure => match model.next_min_isr(state) {
            MinIsr::OfCluster(value) => format!("an operator sets min.insync.replicas to {value}"),
            MinIsr::OfTopic(value) => {
                format!("an operator sets the topic's min.insync.replicas to {value}")
            }
            MinIsr::Inherited => "an operator deletes the topic's min.insync.replicas".to_owned(),
        },
        Action::Reassign => {
            let done = usize::from(model.left.reassignments - state.left.reassignments);
            match model.targets[done] {
                Some(target) => format!("an operator reassigns the partition to {target:?}"),
                None => "an operator cancels the reassignment".to_owned(),
            }
        }
        Action::ElectPreferred => "an operator asks for a preferred election".to_owned(),
        Action::Unregister { broker } => format!("an operator unregisters broker {broker}"),
        Action::Stop { broker } => format!("an operator stops broker {broker}"),
        Action::Kill { broker } => format!("the process of broker {broker} is killed"),
        Action::Crash { broker, kept } => {
            format!("broker {broker} loses power; {kept} unflushed records survive")
        }
        Action::Restart { broker } => format!("broker {broker} starts"),
        Action::Report { broker } => format!("broker {broker} reports its log to the controller"),
    }
}

fn controller_name(to: Receiver) -> &'static str {
    match to {
        Receiver::Active => "the controller",
        Receiver::Deposed => "the deposed controller",
    }
}

fn register_or_heartbeat(state: &State, index: usize, to: Receiver) -> String {
    let broker = &state.brokers[index];
    let registers = matches!(broker.lifecycle_request, Some(LifecycleRequest::Register(_)))
        || (broker.lifecycle_request.is_none() && broker.lifecycle.epoch().is_none());
    if registers && broker.registering.is_some_and(|run| run != broker.run) {
        format!(
            "broker {index} registers with {} after an unfinished registration",
            controller_name(to)
        )
    } else if registers {
        format!("broker {index} registers with {}", controller_name(to))
    } else if broker.lifecycle.wants_shutdown() {
        format!("broker {index} asks {} for a controlled shutdown", controller_name(to))
    } else {
        format!("broker {index} sends a heartbeat to {}", controller_name(to))
    }
}

pub(super) fn scene(state: &State) -> Scene {
    let image = state.quorum.newest();
    let is_fenced = |&id: &NodeId| image.broker(id).is_none_or(|broker| broker.fenced);
    let fenced = Vec::from_iter((0..BROKERS).map(node).filter(is_fenced));
    let mut controller = Node::controller(partition(image), &fenced);
    controller.facts.insert(1, format!("replicas {:?}", partition(image).replicas));
    let brokers = (0..BROKERS).map(|index| broker(node(index), &state.brokers[index]));
    Scene { nodes: brokers.chain([controller]).collect() }
}

fn broker(id: NodeId, broker: &Broker) -> Node {
    let mut shown = Node::broker(id, broker.replica.as_ref(), &broker.disk.unwrap_or_default());
    shown.log = broker.disk.and(shown.log);
    if broker.stop.is_some() {
        return shown.with_fault(Some("down"));
    }
    if broker.replica.is_none() {
        let is_registered = broker.lifecycle.epoch().is_some();
        shown.facts.push(if is_registered { "has no role" } else { "registers" }.to_owned());
    }
    shown.facts.extend(broker.lifecycle.wants_shutdown().then(|| "stopping".to_owned()));
    shown
}

pub(super) fn evidence(state: &State) -> Vec<String> {
    let (image, broker) = (state.quorum.newest(), |id: NodeId| &state.brokers[id.0 as usize]);
    let mut members = electable(state.partition()).to_vec();
    members.retain(|&id| broker(id).is_as_registered(image.broker(id).map(|known| known.epoch)));
    let log_of = |id| broker(id).disk.unwrap_or_default();
    let sentences = lacking(&state.history.observed, &members, &log_of);
    if !sentences.is_empty() {
        return sentences;
    }
    let broken = [state.history.metadata, state.history.violation].into_iter().flatten();
    broken.map(|condition| format!("this check fails: {condition}")).collect()
}

/// What the controller has made of a broker's AlterPartition. The broker's own line shows the proposal.
fn alteration(state: &State, index: usize) -> Option<String> {
    match state.alters[index].as_deref()? {
        AlterMessage::Request { .. } => None,
        AlterMessage::AwaitingCommit { .. } => Some("waits for its commit".to_owned()),
        AlterMessage::Response { answer, .. } => Some(match answer {
            Ok(()) => "is granted".to_owned(),
            Err(ErrorCode::NewLeaderElected) => "is granted, and another broker leads".to_owned(),
            Err(error) => format!("is refused with {error}"),
        }),
    }
}

fn pending(state: &State) -> String {
    let name = |record: &Record| match record {
        Record::PartitionChange(change) => {
            let mut text = "the partition changes".to_owned();
            if let Some(isr) = change.isr {
                let _ = write!(text, ", isr {isr:?}");
            }
            if let Some(leader) = change.leader {
                let leader = leader.map_or("none".to_owned(), |leader| leader.to_string());
                let _ = write!(text, ", leader {leader}");
            }
            text
        }
        Record::RegisterBroker(it) => format!("broker {} is registered", it.broker),
        Record::BrokerRegistrationChange(it) => {
            let what = match (it.fenced, it.in_controlled_shutdown) {
                (Some(true), _) => "fenced",
                (Some(false), _) => "unfenced",
                (None, _) => "stopping",
            };
            format!("broker {} is {what}", it.broker)
        }
        _ => "another record".to_owned(),
    };
    let batches = state.quorum.pending.iter();
    let text: Vec<_> = batches
        .map(|batch| batch.records.iter().map(name).collect::<Vec<_>>().join("; "))
        .collect();
    if text.is_empty() { "nothing".to_owned() } else { text.join(" | ") }
}

pub(super) fn rule(property: &str) -> &'static str {
    match property {
        METADATA => {
            "K4, B1 to B5, P2 to P7: every prefix of the metadata log is a valid state of the cluster"
        }
        COUNTED => {
            "L2, L3: the high watermark waits for the maximal ISR: the members of the committed \
             and of the proposed one"
        }
        DECIDED => {
            "L3, K1: a leader accepts only the response to its own proposal, and only when the \
             decision is committed; otherwise it could wait for ever"
        }
        REPLACED => {
            "K3, B3: each controller runs a session for each unfenced broker, also after a failover"
        }
        LEADS => "P5, P6, D2: the ELR, the last known leader or the longest log gives a leader",
        PREVIOUS_EPOCH => {
            "L6: otherwise the controller assumes a loss, and removes complete replicas from the ELR"
        }
        NO_VIOLATION => "K1, K2, K4: machines check their own state, and stop if it is invalid",
        _ => crate::replica::rule(property),
    }
}
