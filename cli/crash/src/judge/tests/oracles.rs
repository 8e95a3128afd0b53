//! Each oracle is tested with what it must find, and with what it must let pass.

use super::*;

#[test]
fn each_input_needs_a_result_and_only_exactly_once_minds_a_second_one() {
    let [at_least, exactly] = [Promise::AtLeastOnce, Promise::ExactlyOnce].map(by_id);
    let lost = at_least.violations(&killed(orders("out", [0, 1, 2, 6, 7, 9])));
    assert_eq!(lost[0].what, "4 of 10 records have no result: in/0 offsets 3-5, 8");
    assert_eq!(kinds(&at_least, orders("out", ALL.chain(4..7))), NONE);
    assert_eq!(kinds(&exactly, orders("out", ALL.chain(4..7))), ["duplicate-results"]);
    assert_eq!(kinds(&exactly, orders("out", ALL)), NONE);
}

#[test]
fn the_id_of_a_line_is_in_its_json_or_its_first_column() {
    let lines = |form: fn(i64) -> String| ALL.map(|id| Record::of_line(&form(id))).collect();
    let judge = by_id(Promise::ExactlyOnce);
    assert_eq!(kinds(&judge, lines(|id| format!("{id}|paid"))), NONE);
    assert_eq!(kinds(&judge, lines(|id| format!(r#""{id}","paid""#))), NONE);
    assert_eq!(kinds(&judge, lines(|id| format!(r#"{{"id": "{id}"}}"#))), NONE);
    assert_eq!(kinds(&judge, lines(|id| format!("paid {id}"))), ["lost-results"]);
}

#[test]
fn a_repeat_may_come_late_but_a_first_result_may_not() {
    let by_runs = by_baseline(Promise::AtLeastOnce, [orders("out", ALL), orders("out", ALL)]);
    for mut judge in [by_id(Promise::AtLeastOnce), by_runs] {
        judge.criteria.is_ordered = true;
        assert_eq!(kinds(&judge, orders("out", [1, 0, 2, 3, 4, 2, 3, 4, 5, 6, 7, 8, 9])), NONE);
        assert_eq!(
            kinds(&judge, orders("out", [2, 1, 0, 3, 4, 5, 6, 7, 8, 9])),
            ["reordered-results"]
        );
    }
}

#[test]
fn times_and_serial_numbers_are_ignored_and_other_values_are_not() {
    let priced = |run: i64, ids: Vec<i64>, price: &str| {
        let value = |id: i64| {
            let serial = ids.iter().position(|other| *other == id).unwrap_or_default();
            format!(r#"{{"id": {id}, "at": {run}{id}, "a": {serial}, "price": "{price}"}}"#)
        };
        records("out", ids.clone(), value)
    };
    let undisturbed = [priced(1, ALL.collect(), "low"), priced(2, ALL.rev().collect(), "low")];
    let judge = by_baseline(Promise::ExactlyOnce, undisturbed);
    assert_eq!(Summary::new(&judge).ignored_fields, ["/a", "/at"]);
    assert_eq!(kinds(&judge, priced(3, ALL.collect(), "low")), NONE);
    assert_eq!(kinds(&judge, priced(3, ALL.collect(), "high")), ["wrong-results"]);
    assert_eq!(kinds(&judge, priced(3, (1..10).collect(), "low")), ["lost-results"]);
}

#[test]
fn a_total_that_begins_again_is_wrong_and_one_that_is_too_high_is_a_repeat() {
    let every = [totals(&[1, 2, 3, 4]), totals(&[1, 2, 3, 4])];
    let cached = [totals(&[1, 3, 4]), totals(&[4])];
    for undisturbed in [every, cached] {
        let at_least = by_baseline(Promise::AtLeastOnce, undisturbed.clone());
        let exactly = by_baseline(Promise::ExactlyOnce, undisturbed);
        assert_eq!(kinds(&at_least, totals(&[1, 2, 1, 2])), ["wrong-results"]);
        assert_eq!(kinds(&at_least, totals(&[1, 2, 3, 4, 5, 6])), NONE);
        assert_eq!(kinds(&exactly, totals(&[1, 2, 3, 4, 5, 6])), ["counted-twice"]);
        assert_eq!(kinds(&exactly, totals(&[1, 2, 3, 4])), NONE);
    }
}

#[test]
fn runs_that_agree_on_nothing_make_no_baseline() {
    let judge = by_baseline(Promise::AtLeastOnce, [totals(&[7, 1, 9]), totals(&[5, 3])]);
    assert!(judge.baseline.is_none());
}

#[test]
fn an_aborted_record_must_have_no_result() {
    let with_results =
        |ids| Run { aborted_input: orders("in", [10]), ..killed(orders("out", ids)) };
    let judge = by_id(Promise::AtLeastOnce);
    assert!(judge.is_flawless(&with_results(0..10)));
    assert_eq!(judge.violations(&with_results(0..11))[0].kind, ViolationKind::AbortedResults);
}

#[test]
fn the_results_of_one_key_have_an_order_only_in_one_partition() {
    let mut judge = by_id(Promise::AtLeastOnce);
    judge.criteria.is_ordered = true;
    for (partitions, expected) in [(2, &[][..]), (3, &["scattered-key"])] {
        let mut output = orders("out", ALL);
        for position in output.iter_mut().flat_map(|result| &mut result.position) {
            position.partition.index = (position.offset % partitions) as i32;
        }
        assert_eq!(kinds(&judge, output), expected);
    }
}

#[test]
fn a_dead_letter_is_a_result_in_any_form() {
    let mut output = orders("out", 1..10);
    output.push(record("dead", 0, "other", r#"{"id": 0, "error": "refused"}"#));
    for id in ["/id".parse().ok(), None] {
        let mut judge = judge_of(Promise::ExactlyOnce);
        judge.criteria.id = id;
        judge.criteria.output.topics.push("dead".to_owned());
        let judge = learnt(judge, &[(); 2].map(|()| undisturbed(orders("out", ALL))));
        assert_eq!(kinds(&judge, output.clone()), NONE);
        assert_eq!(kinds(&judge, output[1..].to_vec()), ["lost-results"]);
    }
}

#[test]
fn the_last_result_of_a_join_counts_although_its_first_one_depends_on_timing() {
    let rows = |first: &str, last: &str| {
        let row = |offset: usize, id: i64, sides: &str| {
            record("out", offset, "k", &format!(r#"{{"id": {id}, "has": "{sides}"}}"#))
        };
        Vec::from_iter(ALL.flat_map(|id| [row(0, id, first), row(1, id, last)]))
    };
    let mut judge = by_id(Promise::AtLeastOnce);
    let undisturbed = [&rows("order", "both")[..], &rows("payment", "both")];
    let id = judge.criteria.id.clone();
    judge.baseline = Baseline::learn(&undisturbed, &orders("in", ALL), id.as_ref(), &[]);
    assert_eq!(kinds(&judge, rows("payment", "both")), NONE);
    let wrong = judge.violations(&killed(rows("order", "payment"))).remove(0);
    assert!(wrong.example.expect("it has one").ends_with("whose /has is payment instead of both"));
    judge.baseline =
        Baseline::learn(&undisturbed, &[], id.as_ref(), &[Ignored::everywhere("/has")]);
    assert_eq!(kinds(&judge, rows("order", "payment")), NONE);
}

#[test]
fn a_replay_may_repeat_one_total_in_place_of_another() {
    let judge = by_baseline(Promise::AtLeastOnce, [totals(&[9, 8, 7, 6]), totals(&[9, 8, 7, 6])]);
    assert_eq!(kinds(&judge, totals(&[9, 7, 7, 6])), NONE);
    assert_eq!(kinds(&judge, totals(&[9, 7, 6])), ["lost-results"]);
}

#[test]
fn a_restart_may_repeat_the_work_only_if_it_has_come_before_a_periodic_commit() {
    let judge = by_id(Promise::AtLeastOnce);
    for (had_committed_all, has_caught_up, is_excused) in
        [(false, true, true), (false, false, false), (true, true, false)]
    {
        let mut run = run_of("restart", orders("out", ALL.chain(ALL)));
        run.reread = Some(Reread { added_results: 10, had_committed_all, has_caught_up });
        let found = judge.violations(&run).first().map(|violation| violation.kind);
        assert_eq!(found, if is_excused { None } else { Some(ViolationKind::ReadsAllAgain) });
    }
}

#[test]
fn input_and_result_may_have_the_id_in_different_places() {
    let mut judge = judge_of(Promise::AtLeastOnce);
    judge.criteria.id = "/id=/order/id".parse().ok();
    let nested = |ids| records("out", ids, |id| format!(r#"{{"id": 0, "order": {{"id": {id}}}}}"#));
    assert_eq!(kinds(&judge, nested(ALL)), NONE);
    assert_eq!(kinds(&judge, nested(1..10)), ["lost-results"]);

    let id_by = |rule: &str| {
        let request = record("in", 0, "k", r#"{"a=b": 1}"#).with_response(r#"{"id": 2}"#);
        rule.parse::<IdRule>().ok()?.id_of(&request).map(str::to_owned)
    };
    assert_eq!(id_by("/a=b").as_deref(), Some("1"));
    assert_eq!(id_by("response:/id=key").as_deref(), Some("2"));
    assert_eq!(id_by("key=response:/id"), None);
}
