//! Compares what both coordinators have done, step by step.

use std::collections::{BTreeMap, BTreeSet};

use kraft_model::ErrorCode;
use kraft_model::coordinator::{Fold, RequestId};
use kraft_model::group::{GroupState, Record, Request, Response, codec};

use crate::deliberate::{self, Case, Difference};
use crate::seen::{recorded, seen};
use crate::step::{Action, Outcome, Step, first_records};

/// The result for a whole sequence.
#[derive(Default)]
pub struct Verdict {
    /// The first difference that is not deliberate, with the number of its step.
    pub fault: Option<(usize, Difference)>,
    /// The reasons of the deliberate differences that have occurred.
    pub deliberate: BTreeSet<&'static str>,
    /// The number of steps that were compared.
    pub steps: usize,
}

/// The history of a sequence up to a step.
#[derive(Default)]
struct History {
    answered: BTreeSet<RequestId>,
    pending: BTreeSet<String>,
    kraft: GroupState,
    kafka: GroupState,
}

pub fn compare(steps: &[Step], kraft: Vec<Outcome>, kafka: Vec<Outcome>) -> Verdict {
    let mut verdict = Verdict::default();
    let mut history = History::default();
    replay(&mut history.kraft, &first_records());
    replay(&mut history.kafka, &first_records());
    for (at, (kraft, kafka)) in kraft.into_iter().zip(kafka).enumerate() {
        if let Some(reason) = deliberate::find_hidden(&steps[at], &history.pending) {
            verdict.deliberate.insert(reason);
            break;
        }
        replay(&mut history.kraft, &kraft.records);
        replay(&mut history.kafka, &kafka.records);
        let mut ends = false;
        for difference in differences(steps, &kraft, &kafka) {
            let Some(known) = deliberate::find(&history.case(steps, at, &difference)) else {
                verdict.fault = Some((at, difference));
                return verdict;
            };
            verdict.deliberate.insert(known.reason);
            ends |= known.ends_sequence;
        }
        verdict.steps += 1;
        if ends {
            break;
        }
        history.answered.extend(kraft.responses.keys());
        history.follow_pending(at, &steps[at], &kraft);
    }
    verdict
}

impl History {
    fn case<'a>(&'a self, steps: &'a [Step], at: usize, difference: &'a Difference) -> Case<'a> {
        Case {
            difference,
            step: &steps[at],
            earlier: &steps[..at],
            answered: &self.answered,
            pending: &self.pending,
            kraft: &self.kraft,
            kafka: &self.kafka,
        }
    }

    fn follow_pending(&mut self, at: usize, step: &Step, kraft: &Outcome) {
        let is_refused =
            matches!(kraft.responses.get(&(at as RequestId)), Some(Response::Join(Err(_))));
        if let Action::Request { request: Request::Join(join), .. } = &step.action
            && !is_refused
        {
            self.pending.remove(&join.member);
        }
        for response in kraft.responses.values() {
            match response {
                Response::Join(Err(error)) if error.code == ErrorCode::MemberIdRequired => {
                    self.pending.insert(error.member.clone());
                }
                _ => {}
            }
        }
    }
}

fn replay(log: &mut GroupState, records: &[Record]) {
    for record in records {
        let Ok(()) = log.replay(log.end(), record);
    }
}

fn differences(steps: &[Step], kraft: &Outcome, kafka: &Outcome) -> Vec<Difference> {
    let numbers: BTreeSet<_> = kraft.responses.keys().chain(kafka.responses.keys()).collect();
    let responses = numbers.into_iter().filter_map(|number| {
        let Action::Request { request, .. } = &steps[*number as usize].action else { return None };
        let seen = |outcome: &Outcome| {
            let response = outcome.responses.get(number).cloned();
            response.map(|response| seen(request, response))
        };
        let (number, request) = (*number, request.clone());
        let (kraft, kafka) = (seen(kraft), seen(kafka));
        (kraft != kafka).then_some(Difference::Response { number, request, kraft, kafka })
    });
    let mut differences: Vec<_> = responses.collect();
    let (mut kraft, mut kafka) = (by_key(&kraft.records), by_key(&kafka.records));
    let keys: BTreeSet<_> = kraft.keys().chain(kafka.keys()).cloned().collect();
    let records = keys.into_iter().filter_map(|key| {
        let (kraft, kafka) = (kraft.remove(&key), kafka.remove(&key));
        (kraft != kafka).then_some(Difference::Record { kraft, kafka })
    });
    differences.extend(records);
    differences
}

/// The last record with each key. The others, and the order of those with different keys, do not
/// matter. Kafka also deletes records of a kind that it no longer writes.
fn by_key(records: &[Record]) -> BTreeMap<Vec<u8>, Record> {
    let keys = records.iter().filter_map(|it| Some((codec::encode(it)?.key, recorded(it))));
    keys.collect()
}
