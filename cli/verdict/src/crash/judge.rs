//! Finds the harms of a run: by the ids of its input, by the undisturbed runs, and by its progress.

use std::collections::{BTreeMap, BTreeSet};

use kraft_text::{counted, grouped};
use serde::Serialize;

use super::baseline::Baseline;

use super::comparison::{Comparison, Deviation};
use super::harm::{Harm, HarmKind, are, places};

use super::record::{IdRule, Partition, Record};
use super::run::Run;
use super::scenario::Disturbance;
use crate::Kind;

/// Without any fault, so many copies of a result are no accident.
const AGAIN_AND_AGAIN: usize = 3;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Promise {
    #[default]
    AtLeastOnce,
    ExactlyOnce,
}

#[derive(Clone, Debug, Default)]
pub struct Judge {
    pub promise: Promise,
    pub is_ordered: bool,
    pub id: Option<IdRule>,
    pub baseline: Option<Baseline>,
}

fn have(count: usize) -> &'static str {
    if count == 1 { "has" } else { "have" }
}

impl Judge {
    /// How many results are still to come. `None` without an oracle.
    pub fn missing(&self, run: &Run) -> Option<usize> {
        let by_id = self.id.as_ref().map(|_| self.without_result(run).len());
        let by_baseline = self.compare(run).map(|it| it.missing.len() + it.wrong.len());
        by_id.max(by_baseline)
    }

    /// The results that are there more often than in an undisturbed run, or too high.
    pub fn repeats(&self, run: &Run) -> usize {
        let count = |it: Comparison<'_>| {
            it.repeated.iter().map(|it| it.1).sum::<usize>() + it.too_high.len()
        };
        self.compare(run).map_or(0, count)
    }

    /// The worst first.
    pub fn harms(&self, run: &Run) -> Vec<Harm> {
        let mut harms = Vec::from_iter(self.standstill(run));
        if harms.is_empty() {
            let comparison = self.compare(run).unwrap_or_default();
            harms.extend(self.loss(run, &comparison));
            harms.extend(self.deviation(run, HarmKind::WrongResults, "wrong", &comparison.wrong));
            harms.extend(self.repetition(run, &comparison));
            harms.extend(self.disorder(run));
            harms.extend(self.scattering(run));
            harms.extend(self.aborted_input(run));
            harms.extend(run.harm_after_restart());
            harms.extend(run.failed_check.clone().map(|printed| Harm {
                example: Some(printed).filter(|it| !it.is_empty()),
                ..Harm::new(HarmKind::FailedCheck, "the command of --check has failed".to_owned())
            }));
        }
        let reported = |kind, harm| {
            run.finding(kind).map(|it| Harm::new(harm, format!("{}: {}", it.what, it.evidence)))
        };
        harms.extend(
            reported(Kind::ForeignCommit, HarmKind::ForeignCommit)
                .map(|it| Harm { input: rewound(run), ..it }),
        );
        // A frozen copy and its successor may share an id: that is what fencing is for.
        if run.scenario.has(Disturbance::SecondCopy) && !run.scenario.has(Disturbance::FrozenCopy) {
            harms.extend(reported(Kind::SharedTransactionalId, HarmKind::SharedTransactionalId));
        }
        harms.sort_by_key(|it| it.kind);
        harms
    }

    fn compare<'a>(&'a self, run: &'a Run) -> Option<Comparison<'a>> {
        let baseline = self.baseline.as_ref().filter(|_| run.scenario.has_usual_input())?;
        Some(baseline.compare(&run.output, self.id.as_ref()))
    }

    pub(super) fn ids<'a>(
        &self,
        records: &'a [Record],
    ) -> impl Iterator<Item = (&'a str, &'a Record)> {
        records.iter().filter_map(|it| Some((self.id.as_ref()?.of(it)?, it)))
    }

    pub(super) fn without_result<'a>(&self, run: &'a Run) -> Vec<&'a Record> {
        let done = BTreeSet::from_iter(self.ids(&run.output).map(|(id, _)| id));
        self.ids(&run.input).filter(|(id, _)| !done.contains(id)).map(|(_, it)| it).collect()
    }

    /// The input of a result, if only one has its id.
    pub(super) fn input_of<'a>(&self, run: &'a Run, result: &Record) -> Option<&'a Record> {
        let wanted = self.id.as_ref()?.of(result)?;
        let mut all = self.ids(&run.input).filter(|(id, _)| *id == wanted).map(|(_, it)| it);
        all.next().filter(|_| all.next().is_none())
    }

    fn loss(&self, run: &Run, comparison: &Comparison<'_>) -> Option<Harm> {
        let lost = self.without_result(run);
        if let count @ 1.. = lost.len() {
            let all = counted(run.input.len(), "record");
            let what = format!(
                "{} of {all} {} no result: {}",
                grouped(count as u64),
                have(count),
                places(&lost)
            );
            return Some(Harm::new(HarmKind::LostResults, what).of_input(lost.first().copied()));
        }
        let (first, count) = (comparison.missing.first()?, comparison.missing.len());
        let what =
            format!("{} of the undisturbed runs {} missing", counted(count, "result"), are(count));
        let harm = Harm::new(HarmKind::LostResults, what).of_results(&[], first.to_string());
        Some(harm.of_input(self.input_of(run, first)))
    }

    fn deviation(
        &self,
        run: &Run,
        kind: HarmKind,
        how: &str,
        all: &[Deviation<'_>],
    ) -> Option<Harm> {
        let &(result, expected) =
            all.iter().min_by_key(|(it, _)| it.place.as_ref().map(|place| place.1))?;
        let difference = expected
            .zip(self.baseline.as_ref())
            .and_then(|(expected, it)| it.difference(result, expected));
        let example = match (expected, difference) {
            (_, Some(difference)) => format!("{result}, whose {difference}"),
            (Some(_), None) => format!("{result}, after other values on the way"),
            (None, None) => format!("{result}, which no undisturbed run has"),
        };
        let harm =
            Harm::new(kind, format!("{} {} {how}", counted(all.len(), "result"), are(all.len())));
        Some(harm.of_results(&[result], example).of_input(self.input_of(run, result)))
    }

    fn repetition(&self, run: &Run, comparison: &Comparison<'_>) -> Option<Harm> {
        let by_id = self.identical_results(run);
        let repeated = if comparison.repeated.is_empty() { &by_id } else { &comparison.repeated };
        let harm = |kind, (copies, _): &(Vec<&Record>, usize)| {
            let count = repeated.len();
            let what = format!("{} {} there more than once", counted(count, "result"), are(count));
            let example = format!("{}, {} times", copies[0], copies.len());
            Harm::new(kind, what)
                .of_results(copies, example)
                .of_input(self.input_of(run, copies[0]))
        };
        let is_endless = |(copies, too_many): &&(Vec<_>, usize)| {
            copies.len() >= AGAIN_AND_AGAIN * (copies.len() - too_many)
        };
        let endless =
            comparison.repeated.iter().find(is_endless).filter(|_| run.scenario.is_calm());
        if let Some(endless) = endless.filter(|_| run.added_by_restart.is_none()) {
            return Some(harm(HarmKind::EndlessRepeats, endless));
        }
        (self.promise == Promise::ExactlyOnce).then_some(())?;
        let too_high =
            self.deviation(run, HarmKind::CountedTwice, "too high", &comparison.too_high);
        too_high.or_else(|| repeated.first().map(|it| harm(HarmKind::DuplicateResults, it)))
    }

    /// Results that are the same in all fields, more often than the input has their id.
    fn identical_results<'a>(&self, run: &'a Run) -> Vec<(Vec<&'a Record>, usize)> {
        let (mut inputs, mut copies) = (BTreeMap::<_, usize>::new(), BTreeMap::<_, Vec<_>>::new());
        self.ids(&run.input).for_each(|(id, _)| *inputs.entry(id).or_default() += 1);
        self.ids(&run.output)
            .for_each(|(id, it)| copies.entry((id, &it.fields)).or_default().push(it));
        let too_many = |((id, _), all): ((&str, _), Vec<&'a Record>)| {
            let too_many = all.len().checked_sub(*inputs.get(id)?).filter(|it| *it > 0)?;
            Some((all, too_many))
        };
        copies.into_iter().filter_map(too_many).collect()
    }

    fn aborted_input(&self, run: &Run) -> Option<Harm> {
        let committed = BTreeSet::from_iter(self.ids(&run.input).map(|(id, _)| id));
        let aborted = BTreeSet::from_iter(
            self.ids(&run.aborted).map(|it| it.0).filter(|id| !committed.contains(id)),
        );
        if aborted.is_empty() {
            let found = run.finding(Kind::AbortedRead).filter(|_| !run.aborted.is_empty())?;
            return Some(Harm::new(
                HarmKind::AbortedResults,
                format!("{}: {}", found.what, found.evidence),
            ));
        }
        let results = Vec::from_iter(
            self.ids(&run.output).filter(|(id, _)| aborted.contains(id)).map(|it| it.1),
        );
        let (first, count) = (results.first()?, results.len());
        let what = format!(
            "{} {} of records whose transactions were aborted",
            counted(count, "result"),
            are(count)
        );
        Some(Harm::new(HarmKind::AbortedResults, what).of_results(&results[..1], first.to_string()))
    }
}

/// The partition that the evidence of a foreign commit begins with, and an offset that no commit passes.
fn rewound(run: &Run) -> Option<(Partition, i64)> {
    let evidence = &run.finding(Kind::ForeignCommit)?.evidence;
    let is_named = |(topic, index): &&Partition| evidence.starts_with(&format!("{topic}/{index}:"));
    run.activity.fetched.keys().find(is_named).map(|it| (it.clone(), -1))
}
