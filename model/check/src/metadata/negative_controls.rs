//! Tests that each invariant of the model can fail: see [`crate::negative_control`].

use std::sync::Arc;

use kraft_model::metadata::{Broker, Image, NewTopic, Record, Timer};
use kraft_model::{Bug, Epoch, NodeId, TopicId};

use super::config::{MIXED, STOPS, TOPICS};
use super::of_brokers::{running, silent};
use super::of_operators::{create, on, set_for_topic};
use super::state::{
    ANSWER, CHANGES, IDLE, MISFIT, PLACED, REPORTED, RESTORED, SNAPSHOT, TIMERS, TOLD, VALID, WAITS,
};
use super::{Action, State};
use crate::negative_control::{by_bug, in_state, invariants_of, negative_controls};

negative_controls! {
    invariants_of(&TOPICS);

    a_topic_on_a_fenced_broker_is_detected: ANSWER => by_bug(Bug::InactiveInNewIsr, TOPICS),
    two_fencings_at_once_are_detected: TOLD => by_bug(Bug::FenceTwoAtOnce, TOPICS),
    a_timer_that_is_not_cancelled_is_detected: TIMERS => in_state(TOPICS, leave_a_timer),
    replicas_in_one_rack_are_detected: PLACED => after(forget_a_rack, replicated_topic()),
    a_fencing_without_a_report_is_detected: REPORTED => after(fence_secretly, silent(3)),
    an_index_that_no_record_explains_is_detected: SNAPSHOT => after(lose_an_index, silent(3)),
    a_configuration_that_brokers_miss_is_detected: CHANGES => after(misname, set_for_topic("retention.ms", "1")),
    a_topic_that_is_created_twice_is_detected: MISFIT => after(forget_names, second_topic_record()),
    a_restore_that_loses_a_broker_is_detected: RESTORED => after(lose_a_broker, Action::Restore(Epoch(1))),
    a_stopping_broker_in_an_isr_is_detected: VALID => by_bug(Bug::StoppingStaysInIsr, STOPS),
    a_record_for_a_refused_request_is_detected: IDLE => by_bug(Bug::SkipPartitionEpoch, MIXED),
    a_response_before_the_commit_is_detected: WAITS => by_bug(Bug::ReplyBeforeCommit, MIXED),
    a_response_of_a_deposed_controller_is_detected: WAITS => by_bug(Bug::DeposedResponds, MIXED),
}

fn leave_a_timer(state: &mut State) {
    state.timers.insert(Timer::SuspicionWindow);
    state.apply(Action::Failover);
}

/// The action violates the invariant if the controller's images are corrupt, and only then.
fn after(invariant: &'static str, corrupt: fn(&mut Image), action: Action) {
    assert!(running().after([action.clone()]).broken.is_empty());
    in_state(invariant, TOPICS, |state| {
        state.machine.states_mut().for_each(corrupt);
        state.apply(action);
    });
}

fn third_broker(image: &mut Image) -> &mut Broker {
    Arc::make_mut(image.brokers.get_mut(&NodeId(3)).expect("there are three brokers"))
}

fn forget_a_rack(image: &mut Image) {
    third_broker(image).rack = None;
}

fn fence_secretly(image: &mut Image) {
    third_broker(image).fenced = true;
}

fn lose_a_broker(image: &mut Image) {
    image.brokers.remove(&NodeId(3));
}

fn lose_an_index(image: &mut Image) {
    image.metric_names.clear();
}

fn forget_names(image: &mut Image) {
    image.topic_ids.clear();
}

/// The name of the first topic leads to another one.
fn misname(image: &mut Image) {
    let other = Record::Topic { id: TopicId(1), name: "t".to_owned() };
    image.replay(image.end, &other).expect("the topic is new");
    image.topic_ids.insert("a.b".into(), TopicId(1));
}

fn replicated_topic() -> Action {
    let topic = NewTopic { partitions: Some(3), replication_factor: Some(2), ..on("t", &[]) };
    Action::Ask(create(vec![topic], false))
}

fn second_topic_record() -> Action {
    Action::Offer(Record::Topic { id: TopicId(1), name: "a.b".to_owned() })
}
