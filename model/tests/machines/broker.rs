//! A broker from its start to its shutdown.

use crate::round_trip::assert_replays;
use kraft_model::broker::*;
use kraft_model::metadata::{BrokerHeartbeat, HeartbeatReply};
use kraft_model::{BrokerEpoch, ErrorCode, NodeId, Offset};

const EPOCH: BrokerEpoch = BrokerEpoch(40);
const SOON: Timer = Timer::Heartbeat { soon: true };
const LATER: Timer = Timer::Heartbeat { soon: false };

struct Scenario(Broker);

impl Scenario {
    fn new() -> Scenario {
        Scenario(Broker::new(NodeId(7), PreviousEpoch::Known))
    }

    /// Controller 1 is active, and the registration request is in flight.
    fn registering() -> Scenario {
        let mut scenario = Scenario::new();
        scenario.on(Event::Controller(Some(NodeId(1))));
        scenario.on(Event::Started);
        scenario
    }

    /// The broker is registered and fenced. The first heartbeat is in flight.
    fn recovering() -> Scenario {
        let mut scenario = Scenario::registering();
        scenario.on(Event::RegisterResponse(Some(Ok(EPOCH))));
        scenario
    }

    /// The broker is unfenced, and waits for its next heartbeat.
    fn running() -> Scenario {
        let mut scenario = Scenario::recovering();
        scenario.on(Event::Metadata { end: Offset(41), fenced: Some(true) });
        scenario.on(beat(unfenced()));
        scenario
    }

    fn on(&mut self, event: Event) -> Effects {
        let mut fx = Effects::new();
        self.0.step(event, &mut fx);
        fx
    }
}

fn beat(reply: HeartbeatReply) -> Event {
    Event::HeartbeatResponse(Some(Ok(reply)))
}

fn fenced() -> HeartbeatReply {
    HeartbeatReply { is_caught_up: false, fenced: true, should_shut_down: false }
}

fn unfenced() -> HeartbeatReply {
    HeartbeatReply { is_caught_up: true, fenced: false, should_shut_down: false }
}

fn heartbeat(fx: &Effects) -> Option<BrokerHeartbeat> {
    fx.iter().find_map(|effect| match effect {
        Effect::Heartbeat(heartbeat) => Some(*heartbeat),
        _ => None,
    })
}

#[test]
fn a_broker_registers_when_it_has_started_and_a_controller_is_active() {
    let mut scenario = Scenario::new();
    assert_eq!(scenario.on(Event::Controller(Some(NodeId(1)))), [], "the logs are not recovered");
    let request = [Effect::Register, Effect::SetTimer(Timer::RequestTimeout)];
    assert_eq!(scenario.on(Event::Started), request);

    let mut scenario = Scenario::new();
    assert_eq!(scenario.on(Event::Started), [], "there is no controller");
    assert_eq!(scenario.on(Event::Controller(Some(NodeId(1)))), request);
}

#[test]
fn a_registration_without_a_response_is_repeated() {
    let mut scenario = Scenario::registering();
    let unanswered = scenario.on(Event::Timeout(Timer::RequestTimeout));
    assert_eq!(unanswered, [Effect::SetTimer(Timer::Retry)]);
    assert!(scenario.on(Event::Timeout(Timer::Retry)).contains(&Effect::Register));
    let lost = scenario.on(Event::RegisterResponse(None));
    assert!(lost.contains(&Effect::SetTimer(Timer::Retry)));
}

#[test]
fn an_unfinished_registration_is_repeated_and_its_epoch_stored_before_the_broker_registers() {
    let mut scenario = Scenario(Broker::new(NodeId(7), PreviousEpoch::Unknown));
    scenario.on(Event::Controller(Some(NodeId(1))));
    assert!(scenario.on(Event::Started).contains(&Effect::RepeatRegistration));
    let answered = scenario.on(Event::RegisterResponse(Some(Ok(EPOCH))));
    let store = [Effect::CancelTimer(Timer::RequestTimeout), Effect::StorePreviousEpoch(EPOCH)];
    assert_eq!((answered, scenario.0.epoch()), (store.to_vec(), None));
    assert_eq!(scenario.on(Event::Controller(Some(NodeId(2)))), [], "the epoch is not stored yet");
    assert!(scenario.on(Event::PreviousEpochStored).contains(&Effect::Register));
}

#[test]
fn a_fenced_broker_sends_heartbeats_at_short_intervals() {
    let mut scenario = Scenario::registering();
    let registered = scenario.on(Event::RegisterResponse(Some(Ok(EPOCH))));
    assert!(registered.contains(&Effect::Registered(EPOCH)));
    assert_eq!(heartbeat(&registered).map(|beat| beat.epoch), Some(EPOCH));
    assert!(scenario.on(beat(fenced())).contains(&Effect::SetTimer(SOON)));
}

#[test]
fn a_broker_sends_a_heartbeat_when_it_has_replayed_its_registration() {
    let mut scenario = Scenario::recovering();
    scenario.on(beat(fenced()));
    let too_early = scenario.on(Event::Metadata { end: Offset(40), fenced: None });
    assert_eq!(heartbeat(&too_early), None);
    let caught_up = scenario.on(Event::Metadata { end: Offset(41), fenced: Some(true) });
    assert_eq!(heartbeat(&caught_up).map(|beat| beat.metadata_offset), Some(Offset(41)));
    assert!(caught_up.contains(&Effect::CancelTimer(SOON)));
}

#[test]
fn a_registration_replayed_during_a_heartbeat_is_reported_right_after_it() {
    let mut scenario = Scenario::recovering();
    assert_eq!(scenario.on(Event::Metadata { end: Offset(41), fenced: Some(true) }), []);
    assert!(heartbeat(&scenario.on(beat(fenced()))).is_some());
}

#[test]
fn a_broker_starts_to_serve_clients_when_it_is_first_unfenced() {
    let mut scenario = Scenario::recovering();
    scenario.on(Event::Metadata { end: Offset(41), fenced: Some(true) });
    let unfenced_now = scenario.on(beat(unfenced()));
    assert!(unfenced_now.contains(&Effect::Unfenced));
    assert!(unfenced_now.contains(&Effect::SetTimer(LATER)));
    scenario.on(Event::Timeout(LATER));
    assert!(!scenario.on(beat(unfenced())).contains(&Effect::Unfenced));
}

#[test]
fn a_broker_that_has_not_replayed_its_registration_does_not_serve_clients() {
    let mut scenario = Scenario::recovering();
    assert!(
        !scenario.on(beat(unfenced())).contains(&Effect::Unfenced),
        "it may not know all its partitions"
    );
    assert_eq!(scenario.0.state(), State::Recovering);
    let replayed = scenario.on(Event::Metadata { end: Offset(42), fenced: Some(false) });
    assert_eq!(replayed, [Effect::Unfenced]);
}

#[test]
fn a_running_broker_that_was_fenced_sends_a_heartbeat_at_once() {
    let mut scenario = Scenario::running();
    let fenced_now = Event::Metadata { end: Offset(50), fenced: Some(true) };
    assert!(heartbeat(&scenario.on(fenced_now)).is_some());
    scenario.on(beat(fenced()));
    let still_fenced = Event::Metadata { end: Offset(51), fenced: Some(true) };
    assert_eq!(heartbeat(&scenario.on(still_fenced)), None, "it has sent one already");
}

#[test]
fn a_new_controller_gets_a_heartbeat_and_the_old_ones_response_is_ignored() {
    let mut scenario = Scenario::running();
    scenario.on(Event::Timeout(LATER));
    let moved = scenario.on(Event::Controller(Some(NodeId(2))));
    assert!(heartbeat(&moved).is_some());
    assert!(moved.contains(&Effect::CancelTimer(Timer::RequestTimeout)));
    scenario.on(Event::Controller(None));
    assert_eq!(scenario.on(beat(unfenced())), []);
}

#[test]
fn an_unregistered_broker_registers_again() {
    for error in [ErrorCode::StaleBrokerEpoch, ErrorCode::BrokerIdNotRegistered] {
        let mut scenario = Scenario::running();
        scenario.on(Event::Timeout(LATER));
        let stale = scenario.on(Event::HeartbeatResponse(Some(Err(error))));
        assert!(stale.contains(&Effect::Register));
        assert_eq!(scenario.0.state(), State::Starting);
        let renewed = scenario.on(Event::RegisterResponse(Some(Ok(BrokerEpoch(90)))));
        assert_eq!(heartbeat(&renewed).map(|beat| beat.epoch), Some(BrokerEpoch(90)));
    }
}

#[test]
fn a_broker_waits_for_the_session_of_its_previous_process_but_not_for_ever() {
    let mut scenario = Scenario::registering();
    let duplicate = Event::RegisterResponse(Some(Err(ErrorCode::DuplicateBrokerRegistration)));
    let refused = Effect::Refused(ErrorCode::DuplicateBrokerRegistration);
    let (mut quick, mut slow) = (0, 0);
    loop {
        let effects = scenario.on(duplicate.clone());
        let timer = match effects.last() {
            Some(Effect::SetTimer(timer)) => *timer,
            last => break assert_eq!(last, Some(&refused)),
        };
        match timer {
            Timer::Retry => quick += 1,
            _ => slow += 1,
        }
        assert!(quick + slow < 100, "it never gives up");
        assert!(scenario.on(Event::Timeout(timer)).contains(&Effect::Register));
    }
    assert_eq!((quick, slow), (40, 14), "14 heartbeats are three sessions with default settings");
    assert_eq!(scenario.0.state(), State::Stopped);
}

#[test]
fn a_permanent_error_ends_the_process() {
    let mut scenario = Scenario::registering();
    let error = ErrorCode::InconsistentClusterId;
    let refused = scenario.on(Event::RegisterResponse(Some(Err(error))));
    assert_eq!(refused.last(), Some(&Effect::Refused(error)));
    assert_eq!(scenario.on(Event::Timeout(Timer::Retry)), []);
}

#[test]
fn a_registration_is_repeated_after_a_temporary_error() {
    let mut scenario = Scenario::registering();
    let refused = scenario.on(Event::RegisterResponse(Some(Err(ErrorCode::NotController))));
    assert_eq!(refused.last(), Some(&Effect::SetTimer(Timer::Retry)));
    assert_eq!(scenario.0.state(), State::Starting);
    assert!(scenario.on(Event::Timeout(Timer::Retry)).contains(&Effect::Register));
}

#[test]
fn the_epoch_is_that_of_the_present_registration() {
    assert_eq!(Scenario::registering().0.epoch(), None);
    let mut scenario = Scenario::running();
    assert_eq!(scenario.0.epoch(), Some(EPOCH));
    scenario.on(Event::Timeout(LATER));
    scenario.on(Event::HeartbeatResponse(Some(Err(ErrorCode::StaleBrokerEpoch))));
    assert_eq!(scenario.0.epoch(), None);
}

#[test]
fn a_timer_that_was_cancelled_changes_nothing() {
    let mut scenario = Scenario::running();
    assert_eq!(scenario.on(Event::Timeout(SOON)), [], "it waits for the later one");
    assert_eq!(scenario.on(Event::Timeout(Timer::Shutdown)), [], "it does not stop");
    assert_eq!(scenario.0.state(), State::Running);
}

#[test]
fn a_controlled_shutdown_waits_until_the_leaders_have_moved() {
    let mut scenario = Scenario::running();
    let stopping = scenario.on(Event::Stop);
    assert!(stopping.contains(&Effect::SetTimer(Timer::Shutdown)));
    assert!(heartbeat(&stopping).is_some_and(|beat| beat.want_shutdown));
    assert_eq!(scenario.0.state(), State::ControlledShutdown);
    assert!(scenario.on(beat(unfenced())).contains(&Effect::SetTimer(SOON)));
    scenario.on(Event::Timeout(SOON));
    let granted = scenario.on(beat(HeartbeatReply { should_shut_down: true, ..unfenced() }));
    assert_eq!(granted.last(), Some(&Effect::Exit(EPOCH)));
    assert!(granted.contains(&Effect::CancelTimer(Timer::Shutdown)));
}

#[test]
fn a_shutdown_during_a_heartbeat_is_reported_right_after_it() {
    let mut scenario = Scenario::running();
    scenario.on(Event::Timeout(LATER));
    assert_eq!(heartbeat(&scenario.on(Event::Stop)), None);
    assert!(heartbeat(&scenario.on(beat(unfenced()))).is_some_and(|beat| beat.want_shutdown));
}

#[test]
fn a_controlled_shutdown_ends_after_a_timeout() {
    let mut scenario = Scenario::running();
    scenario.on(Event::Stop);
    let out_of_time = scenario.on(Event::Timeout(Timer::Shutdown));
    assert_eq!(out_of_time.last(), Some(&Effect::ExitUncontrolled(Some(EPOCH))));
    let mut unregistered = Scenario::registering();
    assert_eq!(unregistered.on(Event::Stop).last(), Some(&Effect::ExitUncontrolled(None)));
}

#[test]
fn a_controlled_shutdown_continues_only_while_a_controller_answers() {
    let mut scenario = Scenario::running();
    assert_eq!(scenario.on(Event::Timeout(Timer::ControllerTimeout)), [], "it does not stop");
    assert!(scenario.on(Event::Stop).contains(&Effect::SetTimer(Timer::ControllerTimeout)));
    // Each response restarts the timer. The election of a controller does not.
    assert!(scenario.on(beat(unfenced())).contains(&Effect::SetTimer(Timer::ControllerTimeout)));
    scenario.on(Event::Controller(None));
    let elected = scenario.on(Event::Controller(Some(NodeId(2))));
    assert!(!elected.contains(&Effect::SetTimer(Timer::ControllerTimeout)));
    let silent = scenario.on(Event::Timeout(Timer::ControllerTimeout));
    assert_eq!(silent.last(), Some(&Effect::ExitUncontrolled(Some(EPOCH))));
    assert_eq!(scenario.0.state(), State::Stopped);
}

#[test]
fn a_stopping_broker_does_not_report_that_it_has_caught_up() {
    let mut scenario = Scenario::recovering();
    scenario.on(Event::Stop);
    assert!(heartbeat(&scenario.on(beat(fenced()))).is_some(), "it reports the shutdown at once");
    scenario.on(Event::Metadata { end: Offset(41), fenced: Some(true) });
    let caught_up = scenario.on(beat(fenced()));
    assert_eq!(heartbeat(&caught_up), None);
    assert!(caught_up.contains(&Effect::SetTimer(SOON)));
}

#[test]
fn a_replay_has_the_same_effects_and_states() {
    let (me, previous_epoch) = (NodeId(4), PreviousEpoch::Known);
    let reply = HeartbeatReply { is_caught_up: true, fenced: false, should_shut_down: false };
    let events = [
        Event::Started,
        Event::Controller(Some(NodeId(1))),
        Event::RegisterResponse(Some(Ok(BrokerEpoch(3)))),
        Event::HeartbeatResponse(Some(Ok(reply))),
        Event::Metadata { end: Offset(4), fenced: Some(false) },
    ];
    let (start, broker) = (Start { me, previous_epoch }, Broker::new(me, previous_epoch));
    assert_eq!(assert_replays(start, broker, events).state(), State::Running);
}
