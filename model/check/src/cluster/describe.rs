//! Describes the model's steps and rules in words.

use std::fmt::Write;

use kraft_model::metadata::{Image, Record};

use super::config::ClusterModel;
use super::quorum::Receiver;
use super::state::{AlterMessage, BROKERS, Broker, LifecycleRequest, State, node, partition};
use super::{Action, COUNTED, DECIDED, METADATA, NO_VIOLATION, PREVIOUS_EPOCH};

/// The action, and a line for each part of the state that has changed.
pub(super) fn step(model: &ClusterModel, before: &State, action: Action, after: &State) -> String {
    let mut text = sentence(model, before, action);
    for index in 0..BROKERS {
        let (was, now) = (broker(before, index), broker(after, index));
        if was != now {
            let _ = write!(text, "\nbroker {index}: {was} -> {now}");
        }
        let (was, now) = (alteration(before, index), alteration(after, index));
        if was != now {
            let _ = write!(text, "\nAlterPartition of broker {index}: {was} -> {now}");
        }
    }
    let (was, now) = (image(before.quorum.newest()), image(after.quorum.newest()));
    if was != now {
        let _ = write!(text, "\ncommitted: {was} -> {now}");
    }
    if before.quorum.pending != after.quorum.pending {
        let _ = write!(text, "\nnot committed: {}", pending(after));
    }
    if before.history.observed.acknowledged != after.history.observed.acknowledged {
        text.push_str("\nthe client receives an acknowledgement");
    }
    for violation in [after.history.metadata, after.history.violation].into_iter().flatten() {
        let _ = write!(text, "\nviolated: {violation}");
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
        Action::Configure => {
            format!("an operator sets min.insync.replicas to {}", model.next_min_isr(state))
        }
        Action::Reassign => {
            let done = usize::from(model.left.reassignments - state.left.reassignments);
            match model.targets[done] {
                Some(target) => format!("an operator reassigns the partition to {target:?}"),
                None => "an operator cancels the reassignment".to_owned(),
            }
        }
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

fn broker(state: &State, index: usize) -> String {
    let broker: &Broker = &state.brokers[index];
    let records = broker.disk.map_or("none".to_owned(), |log| {
        let record = |it: &kraft_model::replica::small_log::SmallRecord| {
            format!("{}@{}", it.value, it.epoch)
        };
        format!("[{}]", log.records().iter().map(record).collect::<Vec<_>>().join(" "))
    });
    let life = match broker.stop {
        None => format!("{:?}", broker.lifecycle.state()),
        Some(_) => "down".to_owned(),
    };
    let Some(replica) = &broker.replica else { return format!("{life}, log {records}") };
    let role = match (replica.is_leader(), replica.is_follower()) {
        (true, _) => "leader",
        (_, true) => "follower",
        _ => "idle",
    };
    let isr = if replica.is_leader() { format!(" isr {:?}", replica.isr()) } else { String::new() };
    format!(
        "{life}, {role} epoch {}{isr} hw {} log {records}",
        replica.leader_epoch(),
        replica.high_watermark(),
    )
}

fn alteration(state: &State, index: usize) -> String {
    match state.alters[index].as_deref() {
        None => "none".to_owned(),
        Some(AlterMessage::Request { proposal, .. }) => {
            format!(
                "{:?} proposed in epochs {}/{}",
                proposal.isr, proposal.leader_epoch, proposal.partition_epoch
            )
        }
        Some(AlterMessage::AwaitingCommit { proposal, .. }) => {
            format!("{:?} waits for its commit", proposal.isr)
        }
        Some(AlterMessage::Response { proposal, answer }) => match answer {
            Err(error) => format!("refused, {error}"),
            Ok(()) => format!("{:?} granted", proposal.isr),
        },
    }
}

fn image(image: &Image) -> String {
    let partition = partition(image);
    let state_of = |index: usize| match image.broker(node(index)) {
        None => "unregistered".to_owned(),
        Some(broker) => {
            let flag = match (broker.fenced, broker.in_controlled_shutdown) {
                (true, _) => " fenced",
                (_, true) => " stopping",
                _ => "",
            };
            format!("{}{flag}", broker.epoch)
        }
    };
    let brokers: Vec<_> = (0..BROKERS).map(state_of).collect();
    let leader = partition.leader.map_or("none".to_owned(), |leader| leader.to_string());
    let mut text = format!(
        "leader {leader} epoch {}/{} replicas {:?} isr {:?}",
        partition.leader_epoch, partition.partition_epoch, partition.replicas, partition.isr
    );
    for (name, nodes) in [
        ("elr", &partition.elr),
        ("adding", &partition.adding),
        ("removing", &partition.removing),
        ("last known", &partition.last_known_elr),
    ] {
        if !nodes.is_empty() {
            let _ = write!(text, " {name} {nodes:?}");
        }
    }
    format!("{text} brokers [{}]", brokers.join(", "))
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
        PREVIOUS_EPOCH => {
            "L6: otherwise the controller assumes a loss, and removes complete replicas from the ELR"
        }
        NO_VIOLATION => "K1, K2, K4: machines check their own state, and stop if it is invalid",
        _ => crate::replica::rule(property),
    }
}
