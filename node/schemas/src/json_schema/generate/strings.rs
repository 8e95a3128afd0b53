//! Makes strings that have their format, their patterns and their length.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use fastrand::Rng;

use super::formats;
use super::patterns::Sampler;
use crate::json::Json;
use crate::json_schema::conjunction::Conjunction;
use crate::json_schema::keywords::LENGTH;
use crate::problem::Problem;
use crate::samples::{self, WORD_LENGTHS, nearest_allowed};

/// A sample of a pattern can miss the length, a lookahead or another pattern, so there are several.
const SAMPLES: usize = 20;

pub(super) fn string(
    all: &Conjunction<'_>,
    attempt: usize,
    random: &mut Rng,
) -> Result<String, Problem> {
    let lengths = all.counts(&LENGTH);
    let patterns = Vec::from_iter(all.patterns());
    let fits = |text: &str| {
        patterns.iter().try_fold(lengths.contains(&text.chars().count()), |fits, pattern| {
            Ok::<_, Problem>(fits && all.schema.patterns.matches(pattern, text)?)
        })
    };
    let format = all.annotation("format").and_then(Json::as_text).unwrap_or_default();
    for spelling in formats::spellings(format, random) {
        if fits(&spelling)? {
            return Ok(spelling);
        }
    }
    let length = nearest_allowed(random.usize(WORD_LENGTHS), &lengths);
    let mut text = samples::word_of_length(random, length);
    if all.annotation("contentEncoding").and_then(Json::as_text) == Some("base64") {
        text = STANDARD.encode(&text[..length / 4 * 3]);
    }
    if attempt == 0 && fits(&text)? {
        return Ok(text);
    }
    let Some(sampler) = random.choice(&patterns).and_then(|pattern| Sampler::of(pattern)) else {
        return Ok(text);
    };
    for number in 0..SAMPLES {
        // Every second sample aims at a length, in case the usual repetitions miss it. Later attempts begin with that.
        text = sampler
            .sample(if (number + attempt / 4).is_multiple_of(2) { 0 } else { length }, random);
        let missing = lengths.start().min(&length).saturating_sub(text.chars().count());
        text += &samples::word_of_length(random, missing);
        if fits(&text)? {
            break;
        }
    }
    Ok(text)
}
