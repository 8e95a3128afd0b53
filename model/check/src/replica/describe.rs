//! Describes the model's steps and rules in words.

use kraft_model::invariant::replica::electable;
use kraft_model::replica::small_log::SmallKind;

use super::controller::{BROKERS, node};
use super::state::State;
use super::{
    ACKNOWLEDGED, ACTIVE, AGREE, Action, COMPLETE, FOLLOW, HIGH_WATERMARK, ONCE, SAME, STABLE,
    TIMELY,
};
use crate::scene::{Node, Scene, lacking};

/// The action, and a line for each part of the state that has changed.
pub(super) fn step(before: &State, action: Action, after: &State) -> String {
    let mut text = sentence(action) + &scene(after).changes_since(&scene(before));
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
            format!(
                "the AlterPartition of broker {leader} or its response is lost; an open one is sent again"
            )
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
        Action::AppendWithAcks0 { leader } => {
            format!("a client sends a record with acks=0 to broker {leader}")
        }
        Action::AppendWithAcks1 { leader } => {
            format!("a client sends a record with acks=1 to broker {leader}")
        }
        Action::ExpireRequest { leader, place } => {
            let request = if place == 0 { "the oldest" } else { "a later" };
            format!("{request} produce request at broker {leader} times out")
        }
        Action::ExpireLag { leader, follower } => {
            format!("the lag timer of broker {leader} for broker {follower} runs out")
        }
        Action::ExpireAlter { leader } => {
            format!("the AlterPartition of broker {leader} times out")
        }
        Action::FailFetch { follower } => format!("the fetch of broker {follower} fails"),
        Action::DeleteRecords { leader } => {
            format!("an administrator deletes the committed records at broker {leader}")
        }
    }
}

pub(super) fn scene(state: &State) -> Scene {
    let broker = |index: usize| {
        let (broker, is_up) = (&state.brokers[index], state.brokers[index].is_up());
        let mut shown = Node::broker(node(index), is_up.then_some(&broker.replica), &broker.log);
        for producer in broker.replica.producers().entries().filter(|_| is_up) {
            shown.facts.push(format!("producer known up to offset {}", producer.end));
            let stable = broker.replica.last_stable();
            shown
                .facts
                .extend(producer.transaction.map(|first| format!("transaction open from {first}")));
            let has_transaction =
                broker.log.records().iter().any(|record| record.kind != SmallKind::Plain);
            shown.facts.extend(has_transaction.then(|| format!("last stable offset {stable}")));
        }
        shown.with_fault((!is_up).then_some("down"))
    };
    let fenced = (0..BROKERS).filter(|&index| state.controller.registrations[index].fenced);
    let controller =
        Node::controller(&state.controller.partition, &Vec::from_iter(fenced.map(node)));
    Scene { nodes: (0..BROKERS).map(broker).chain([controller]).collect() }
}

pub(super) fn evidence(state: &State) -> Vec<String> {
    let mut members = electable(&state.controller.partition).to_vec();
    members.retain(|id| state.brokers[id.0 as usize].is_up());
    lacking(&state.history.observed, &members, &|id| state.brokers[id.0 as usize].log)
}

pub(crate) fn rule(property: &str) -> &'static str {
    match property {
        ACKNOWLEDGED => {
            "L1, L2, I5: a record is acknowledged with acks=all when every member of the maximal ISR has \
             it, and that ISR has at least min.insync.replicas members, or all replicas"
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
        super::LATEST => {
            "L2, KIP-207: a new leader answers ListOffsets only when it knows what is committed"
        }
        super::CONTINUES => "F2, F3: a consumer can continue at every replica in the ISR",
        super::COMMITTED => "F1, F2: reads and deletions end at the high watermark",
        super::EXPIRY => {
            "I2, T30: a producer is kept until it expires, and while its transaction is open"
        }
        _ => crate::frame::rule_of(super::shell::invariants::INVARIANTS, property),
    }
}
