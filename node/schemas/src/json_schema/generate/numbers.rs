//! Makes numbers within their bounds, and as near to the range from 0 to 1,000 as these allow.

use fastrand::Rng;

use crate::json::Json;
use crate::json_schema::conjunction::Conjunction;
use crate::json_schema::keywords::{Side, is_multiple, multiple_of};

const USUAL_WIDTH: i128 = 1_000;
/// A multiple is chosen at most so often.
const ATTEMPTS: usize = 10;

pub(super) fn integer(all: &Conjunction<'_>, random: &mut Rng) -> Json {
    let step = (common_step(all, Some(1.0)).unwrap_or(1.0).round() as i128).max(1);
    // Each bound is a least integer, which for the maximum is that of the negated numbers.
    let [least, negated_most] = Side::BOTH.map(|side| {
        let least =
            all.bound(side).map_or(-i128::MAX, |bound| bound.least_integer().max(-i128::MAX));
        -(-least).div_euclid(step)
    });
    Json::number(between(least, -negated_most, random).saturating_mul(step))
}

pub(super) fn number(all: &Conjunction<'_>, random: &mut Rng) -> Json {
    let [least, most] = Side::BOTH
        .map(|side| side.signed(all.bound(side).map_or(f64::MIN, |bound| bound.signed_limit)));
    // Quarters are exact. A narrow range needs finer steps.
    let step = common_step(all, None).unwrap_or(((most - least) / 100.0).min(0.25));
    let mut number = least;
    for _ in 0..ATTEMPTS {
        let factor = between((least / step).ceil() as i128, (most / step).floor() as i128, random);
        // Fourteen digits hide the error of the multiplication.
        number = format!("{:.13e}", factor as f64 * step).parse().unwrap_or(least);
        // Some validators divide floats, and so refuse 19.99 as a multiple of 0.01.
        if (number / step).fract() == 0.0 {
            break;
        }
    }
    if !(least..=most).contains(&number) {
        number = (least + least.abs() * random.f64()).min(most);
    }
    // Adding zero turns -0 into 0.
    Json::number(number + 0.0)
}

/// The least common multiple of `first` and of each `multipleOf`.
fn common_step(all: &Conjunction<'_>, first: Option<f64>) -> Option<f64> {
    all.assertions().filter_map(multiple_of).chain(first).reduce(|one, other| {
        let mut multiples = (1..=1_000).map(|factor| f64::from(factor) * one.max(other));
        multiples.find(|multiple| is_multiple(*multiple, one.min(other))).unwrap_or(one * other)
    })
}

fn between(least: i128, most: i128, random: &mut Rng) -> i128 {
    let first = match most.saturating_sub(least) > USUAL_WIDTH {
        true if most > 0 => least.max(0),
        true => most - USUAL_WIDTH,
        false => least,
    };
    random.i128(first..=most.min(first.saturating_add(USUAL_WIDTH)).max(first))
}
