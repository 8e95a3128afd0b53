//! How the members of groups end: without leaving, or after a late poll.

use kraft_model::group::Leave;

use super::*;

#[test]
fn after_a_fault_a_member_must_leave_only_once_it_has_a_steady_coordinator() {
    for (node, elapsed_ms, beats, expected) in
        [(1, 100, false, 0), (0, 2_000, true, 0), (0, 9_000, true, 1)]
    {
        let mut story = Story::default();
        story.beat(0, "t");
        story.fault();
        (story.node, story.elapsed_ms) = (node, elapsed_ms);
        if beats {
            story.beat(1, "t");
        }
        story.commit(1);
        story.see(Event::Closed);
        assert_eq!(story.count(Kind::NoLeave), expected);
    }
}

#[test]
fn the_first_heartbeat_at_a_new_coordinator_does_not_show_that_a_member_can_leave() {
    for (beats_ms, expected) in [(&[100][..], 0), (&[100, 600], 0), (&[100, 1_100], 1)] {
        let mut story = Story::default();
        story.beat(0, "t");
        story.fault();
        story.node = 1;
        for &elapsed_ms in beats_ms {
            story.elapsed_ms = elapsed_ms;
            story.beat(1, "t");
        }
        story.see(Event::Closed);
        assert_eq!(story.count(Kind::NoLeave), expected, "{beats_ms:?}");
    }
}

#[test]
fn a_member_that_leaves_and_joins_has_polled_too_late_unless_it_changes_its_topics() {
    for (topic, expected) in [("t", 1), ("other", 0)] {
        let mut story = Story::default();
        story.beat(0, "t");
        story.elapsed_ms = 2_000;
        story.beat(-1, "t");
        story.beat(0, topic);
        assert_eq!(story.count(Kind::PollInterval), expected);
    }
}

#[test]
fn a_fault_at_the_moment_of_leaving_hides_whether_the_next_member_is_the_same() {
    for (fault_ms, expected) in [(2_010, 0), (3_000, 1)] {
        let mut story = Story::default();
        story.beat(0, "t");
        story.elapsed_ms = 2_000;
        story.beat(-1, "t");
        story.elapsed_ms = fault_ms;
        story.fault();
        story.node = 1;
        story.beat(0, "t");
        assert_eq!(story.count(Kind::PollInterval), expected);
    }
}

#[test]
fn a_member_that_has_left_is_the_same_on_its_next_connection_if_an_error_has_ended_the_last() {
    let beat = Request::Heartbeat(caller());
    let leave =
        Request::Leave(Leave { group: caller().group, members: vec![(caller().member, None)] });
    for (refused, error_ms, expected) in [(&beat, 2_010, 0), (&beat, 3_000, 1), (&leave, 3_000, 0)]
    {
        let mut story = Story::default();
        story.beat(0, "t");
        story.elapsed_ms = 2_000;
        story.beat(-1, "t");
        story.elapsed_ms = error_ms;
        story.ask(refused.clone(), Response::Heartbeat(Err(ErrorCode::NotCoordinator)));
        story.see(Event::Closed);
        story.node = 1;
        story.beat(0, "t");
        assert_eq!(story.count(Kind::PollInterval), expected);
    }
}

#[test]
fn a_cooperative_member_without_partitions_need_not_leave() {
    for (protocol, topics, expected) in
        [("cooperative-sticky", 0, 0), ("cooperative-sticky", 1, 1), ("range", 0, 1)]
    {
        let mut story = Story::default();
        story.beat(0, "t");
        let synced = Synced {
            protocol_type: "consumer".to_owned(),
            protocol: protocol.to_owned(),
            assignment: vec![0, 0, 0, 0, 0, topics],
        };
        story.ask(Request::Heartbeat(caller()), Response::Sync(Ok(synced)));
        story.see(Event::Closed);
        assert_eq!(story.count(Kind::NoLeave), expected);
    }
}
