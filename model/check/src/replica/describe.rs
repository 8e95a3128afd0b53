//! Describes the model's steps and rules in words.

use std::fmt::Write;

use super::controller::BROKERS;
use super::state::State;
use super::{
    ACKNOWLEDGED, ACTIVE, AGREE, Action, COMPLETE, FOLLOW, HIGH_WATERMARK, ONCE, SAME, STABLE,
    TIMELY,
};

/// The action, and a line for each part of the state that has changed.
pub(super) fn step(before: &State, action: Action, after: &State) -> String {
    let mut text = sentence(action);
    for index in 0..BROKERS {
        let (was, now) = (broker(before, index), broker(after, index));
        if was != now {
            let _ = write!(text, "\nbroker {index}: {was} -> {now}");
        }
    }
    let (was, now) = (controller(before), controller(after));
    if was != now {
        let _ = write!(text, "\ncontroller: {was} -> {now}");
    }
    if before.history.observed.acknowledged != after.history.observed.acknowledged {
        text.push_str("\nthe client receives an acknowledgement");
    }
    text
}

pub(super) fn sentence(action: Action) -> String {
    match action {
        Action::Append { leader } => format!("a client sends a record to broker {leader}"),
        Action::Resend { leader } => {
            format!("the producer sends its last record again to broker {leader}")
        }
        Action::AppendLate { leader } => {
            format!("a coordinator sends broker {leader} a record of the previous leader epoch")
        }
        Action::Replay { broker } => format!("broker {broker} replays the metadata"),
        Action::Fetch { follower, leader } => {
            format!("broker {follower} fetches from broker {leader}")
        }
        Action::AnswerFetch { follower, leader } => {
            format!("broker {leader} handles the fetch or objection of broker {follower}")
        }
        Action::ReceiveFetchResponse { follower, leader } => {
            format!("broker {follower} receives the response of broker {leader}")
        }
        Action::LoseFetch { follower, leader } => {
            format!("the fetch or response between broker {follower} and broker {leader} is lost")
        }
        Action::Decide { leader } => {
            format!("the controller handles the AlterPartition of broker {leader}")
        }
        Action::ReceiveAlterResponse { leader } => {
            format!("broker {leader} receives the AlterPartition response")
        }
        Action::LoseAlter { leader } => {
            format!("the AlterPartition of broker {leader} or its response is lost")
        }
        Action::RetryAlter { leader } => format!("broker {leader} repeats its AlterPartition"),
        Action::FindSilent { leader, follower } => {
            format!("broker {leader} finds that broker {follower} has stopped fetching")
        }
        Action::Flush { broker } => format!("broker {broker} flushes its log"),
        Action::Fence { broker } => format!("the controller fences broker {broker}"),
        Action::Unfence { broker } => format!("the controller unfences broker {broker}"),
        Action::Stop { broker } => format!("broker {broker} stops in an orderly way"),
        Action::Crash { broker, kept } => {
            format!("broker {broker} loses power; {kept} unflushed records survive")
        }
        Action::Restart { broker } => format!("broker {broker} starts and registers"),
        Action::Report { broker } => format!("broker {broker} reports its log to the controller"),
    }
}

fn broker(state: &State, index: usize) -> String {
    let broker = &state.brokers[index];
    let replica = &broker.replica;
    let role = match (broker.is_up(), replica.is_leader(), replica.is_follower()) {
        (false, ..) => "down",
        (_, true, _) => "leader",
        (_, _, true) => "follower",
        _ => "idle",
    };
    let records: Vec<String> = broker
        .log
        .records()
        .iter()
        .map(|record| format!("{}@{}", record.value, record.epoch))
        .collect();
    format!(
        "{role} epoch {} isr {:?} hw {} log [{}]",
        replica.leader_epoch(),
        replica.isr(),
        replica.high_watermark(),
        records.join(" ")
    )
}

fn controller(state: &State) -> String {
    let partition = &state.controller.partition;
    let fenced: Vec<usize> =
        (0..BROKERS).filter(|&index| state.controller.registrations[index].fenced).collect();
    format!(
        "leader {:?} epoch {}/{} isr {:?} elr {:?} fenced {fenced:?}",
        partition.leader,
        partition.leader_epoch,
        partition.partition_epoch,
        partition.isr,
        partition.elr
    )
}

pub(crate) fn rule(property: &str) -> &'static str {
    match property {
        ACKNOWLEDGED => {
            "L1, L2, I5: a record is acknowledged with acks=all when every member of the maximal ISR has \
             it, and that ISR has at least min.insync.replicas members"
        }
        COMPLETE => "L1, L2, P6: every electable replica has all records below the high watermark",
        SAME => "F2: consumers read only below the high watermark, where records never change",
        AGREE => "L4: a follower truncates its log where it diverges from the leader's",
        ACTIVE => "P3: a member of the ISR is registered, unfenced and not stopping",
        HIGH_WATERMARK => "L2: the high watermark of a leader never falls",
        TIMELY => "L7: the leader refuses a coordinator's batch of another leader epoch",
        ONCE => "I3: sequence numbers have no gaps, and a duplicate is not appended again",
        STABLE => {
            "T27: the last stable offset is that of the first record without a committed marker"
        }
        FOLLOW => "I1: the producer state follows from the log, also after a truncation",
        _ => "",
    }
}
