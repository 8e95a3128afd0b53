//! A cause is named only with its evidence. Each test tells the way of record 3 as a story.

use super::*;
use crate::judge::history::{MomentKind, Offsets, Trouble};

/// Returns a run in which this has happened, and record 3 has no result.
fn run_with(story: &str) -> Run {
    let mut run = killed(orders("out", ALL.filter(|id| *id != 3)));
    let offsets = |range| Offsets { partition: Partition::new("in", 0), range };
    for word in story.split(' ') {
        let kind = match word {
            "start" => MomentKind::Start,
            "kill" | "exit" => MomentKind::Action(Action::End),
            "outage" => MomentKind::Action(Action::OutageBegins),
            "back" => MomentKind::Action(Action::OutageEnds),
            "read" => MomentKind::Read(offsets(0..5)),
            "read-later" => MomentKind::Read(offsets(5..10)),
            "commit" => MomentKind::Commit(offsets(0..5)),
            "held" => MomentKind::Held,
            "write-fails" => MomentKind::Trouble(Trouble::FailedWrite),
            "call-fails" => MomentKind::Trouble(Trouble::FailedCall),
            other => panic!("no story has '{other}'"),
        };
        let from = if word == "exit" { Actor::Application } else { Actor::Kraft };
        run.activity.history.add(0, from, Actor::Application, kind, word.to_owned());
    }
    run.activity.fetched_ends.insert(Partition::new("in", 0), 10);
    run.activity.groups.extend(story.contains("commit").then(|| "group".to_owned()));
    run
}

fn findings(stories: &[&str]) -> Vec<Finding> {
    let runs = Vec::from_iter(stories.iter().map(|story| run_with(story)));
    conclusion(&by_id(Promise::AtLeastOnce), &runs).findings
}

#[test]
fn the_way_of_a_lost_record_decides_its_cause() {
    for (story, cause) in [
        ("start read held commit kill start read-later", Cause::EarlyCommit),
        ("start read write-fails held commit kill start", Cause::EarlyCommit),
        ("start read write-fails commit exit start", Cause::EarlyCommit),
        ("start read commit call-fails", Cause::EarlyCommit),
        ("start read held kill start read commit", Cause::SkippedRepeat),
        ("start read held kill start read commit held kill start", Cause::SkippedRepeat),
        ("start read write-fails commit", Cause::IgnoredWriteError),
        ("start read call-fails read call-fails commit", Cause::IgnoredCallError),
        ("start outage read commit back", Cause::IgnoredCallError),
        ("start read held kill start read-later", Cause::NoOffsets),
        ("start read kill start read-later commit", Cause::SeeksAhead),
        ("start kill start read commit", Cause::Unknown),
        ("start outage back read commit", Cause::Unknown),
    ] {
        assert_eq!(findings(&[story])[0].cause, cause, "{story}");
    }
}

#[test]
fn the_timeline_has_the_evidence_and_no_other_kill() {
    let way = "read held kill start read commit";
    let finding = findings(&[&format!("start held kill start {way} held kill start")]).remove(0);
    let shown = Vec::from_iter(finding.timeline.into_iter().map(|moment| moment.text));
    assert_eq!(shown.join(" "), way);
}

#[test]
fn each_cause_has_a_finding_and_an_unknown_one_hides_none() {
    let stories = ["start read commit", "start read commit kill", "start read call-fails commit"];
    let causes = Vec::from_iter(findings(&stories).iter().map(|finding| finding.cause));
    assert_eq!(causes, [Cause::EarlyCommit, Cause::IgnoredCallError]);
}

#[test]
fn a_second_result_of_a_repeated_request_names_the_caller() {
    let mut run = killed(orders("out", [3, 3]));
    run.input = orders("in", [3]);
    run.input[0].position = Some(Position::of_request(1));
    let (failed, accepted) =
        (RequestStep::Failed("500".into()), RequestStep::Accepted("200".into()));
    for step in [RequestStep::Sent, failed, RequestStep::SentAgain, accepted] {
        run.activity.see_traffic(0, Traffic::Request { number: 1, step });
    }
    assert!(by_id(Promise::AtLeastOnce).is_flawless(&run));
    let finding = conclusion(&by_id(Promise::ExactlyOnce), &[run]).findings.remove(0);
    assert_eq!((finding.cause, finding.timeline.len()), (Cause::RepeatedRequest, 4));
}

#[test]
fn a_request_that_is_never_accepted_counts_only_if_it_has_no_result() {
    let judge = by_id(Promise::AtLeastOnce);
    let with_results =
        |ids| Run { open_requests: orders("in", [10]), ..killed(orders("out", ids)) };
    assert!(judge.is_flawless(&with_results(0..11)));
    assert_eq!(judge.violations(&with_results(ALL))[0].kind, ViolationKind::RefusedRequests);
}

#[test]
fn a_low_total_shows_lost_state_only_if_no_record_can_be_missing_from_it() {
    let cause = |right: &[i64], wrong: &[i64]| {
        let judge = by_baseline(Promise::AtLeastOnce, [totals(right), totals(right)]);
        let run = Run { output: totals(wrong), ..run_with("start read commit kill start") };
        conclusion(&judge, &[run]).findings[0].cause
    };
    assert_eq!(cause(&[10], &[9]), Cause::Unknown);
    assert_eq!(cause(&Vec::from_iter(1..=10), &[1, 2, 3, 4, 5].repeat(2)), Cause::LostState);
}
