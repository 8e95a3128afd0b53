//! The judge's tests give it made-up runs, without a cluster. This file has the records for them.

mod acceptance;
mod causes;
mod discovery;
mod excuses;
mod ledger;
mod oracles;
mod scenarios;
mod settling;
mod verdicts;

use std::ops::Range;

use super::baseline::{Baseline, Ignored};
use super::*;

/// The ids of the input.
const ALL: Range<i64> = 0..10;
const INPUT: InputSize = InputSize { committed: 200, aborted: 0, is_varied: false };
const NONE: [&str; 0] = [];

fn record(topic: &str, offset: usize, key: &str, value: &str) -> Record {
    let position = Position { partition: Partition::new(topic, 0), offset: offset as i64 };
    let side = if topic == "in" { Side::Input } else { Side::Result };
    Record::of_topic(
        side,
        position,
        Some(key.as_bytes()),
        Some(value.as_bytes()),
        std::iter::empty(),
    )
}

/// Returns a record for each id. Even and odd ids have different keys.
fn records(
    topic: &str,
    ids: impl IntoIterator<Item = i64>,
    value_of: impl Fn(i64) -> String,
) -> Vec<Record> {
    let mut records = Vec::new();
    for (offset, id) in ids.into_iter().enumerate() {
        records.push(record(topic, offset, &format!("k{}", id % 2), &value_of(id)));
    }
    records
}

fn orders(topic: &str, ids: impl IntoIterator<Item = i64>) -> Vec<Record> {
    records(topic, ids, |id| format!(r#"{{"id": {id}}}"#))
}

/// Returns the running totals of one key.
fn totals(values: &[i64]) -> Vec<Record> {
    let numbered = values.iter().enumerate();
    numbered.map(|(offset, total)| record("out", offset, "k", &total.to_string())).collect()
}

fn run_of(scenario: &str, output: Vec<Record>) -> Run {
    let scenario = scenario.parse().expect("it exists");
    Run { scenario, input: orders("in", ALL), output, ..Run::default() }
}

fn undisturbed(output: Vec<Record>) -> Run {
    let mut run = run_of("undisturbed", output);
    run.activity.deliveries = 1;
    run
}

/// Returns a row for each id, whose key is its column `id`.
fn rows(
    table: &str,
    ids: impl IntoIterator<Item = i64>,
    json_of: impl Fn(i64) -> String,
) -> Vec<Record> {
    let changed = |id| ChangedRow { json: json_of(id).into(), ..ChangedRow::default() };
    let row = |id| Record::of_row(table, &["id".to_owned()], &changed(id), &mut |_| id);
    ids.into_iter().map(row).collect()
}

fn learnt(mut judge: Judge, runs: &[Run]) -> Judge {
    judge.learn(&Vec::from_iter(runs), INPUT, &mut Vec::new()).expect("they have results");
    judge
}

fn killed(output: Vec<Record>) -> Run {
    run_of("kill-under-load", output)
}

fn judge_of(promise: Promise) -> Judge {
    let output = Output { topics: vec!["out".to_owned()], ..Output::default() };
    Judge::new(Criteria { promise, output, ..Criteria::default() })
}

fn by_id(promise: Promise) -> Judge {
    let mut judge = judge_of(promise);
    judge.criteria.id = "/id".parse().ok();
    judge
}

fn by_baseline(promise: Promise, [first, second]: [Vec<Record>; 2]) -> Judge {
    let mut judge = judge_of(promise);
    judge.baseline = Baseline::learn(&[&first, &second], &orders("in", ALL), None, &[]);
    judge
}

fn conclusion(judge: &Judge, runs: &[Run]) -> Summary {
    let mut summary = Summary::new(judge);
    for run in runs {
        summary.add(run.scenario.clone(), judge.judgement(run, "kraft crash-test"), 1.0);
    }
    summary.conclude(&judge.criteria, None);
    summary
}

/// Returns the kinds of the violations of a run with a kill and these results.
fn kinds(judge: &Judge, output: Vec<Record>) -> Vec<&'static str> {
    judge.violations(&killed(output)).iter().map(|violation| violation.kind.name()).collect()
}
