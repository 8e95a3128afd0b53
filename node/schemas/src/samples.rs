//! Random words and numbers that look like data. The generators of all formats use them.
//!
//! A seed must always give the same records. So the order in which a generator draws its random
//! numbers is part of its behaviour, also where it does not use one.

use std::ops::{Range, RangeInclusive};

use fastrand::Rng;

use crate::wire::uuid_text;

/// From this depth on, values leave out what they can, so that recursive ones end.
pub(crate) const SHALLOW: usize = 6;
/// The years 2020 to 2029, in seconds since 1970.
pub(crate) const SECONDS: Range<i64> = 1_577_836_800..1_893_456_000;
/// The lengths of words, unless a schema demands another.
pub(crate) const WORD_LENGTHS: Range<usize> = 4..10;
/// No string or array is longer, whatever its schema demands.
pub(crate) const LONGEST: usize = 100_000;

const CONSONANTS: &[u8] = b"bdfgklmnprst";
const VOWELS: &[u8] = b"aeiou";

/// A word that can be pronounced, because consonants and vowels take turns.
pub(crate) fn word_of_length(random: &mut Rng, length: usize) -> String {
    let mut word = String::with_capacity(length);
    for position in 0..length {
        let letters = if position % 2 == 0 { CONSONANTS } else { VOWELS };
        word.push(char::from(letters[random.usize(..letters.len())]));
    }
    word
}

pub(crate) fn word(random: &mut Rng) -> String {
    let length = random.usize(WORD_LENGTHS);
    word_of_length(random, length)
}

/// The number of items in a list or a map at this depth.
pub(crate) fn item_count(random: &mut Rng, depth: usize) -> usize {
    if depth < SHALLOW { random.usize(..4) } else { 0 }
}

/// A multiple of a quarter, which even a `float` holds exactly.
pub(crate) fn real(random: &mut Rng) -> f64 {
    f64::from(random.u16(..40_000)) / 4.0
}

/// A UUID of version 4, in which all bits but those of the version and the variant are random.
pub(crate) fn uuid(random: &mut Rng) -> String {
    const FIXED_BITS: u128 = 0xf << 76 | 0x3 << 62;
    const VERSION_AND_VARIANT: u128 = 0x4 << 76 | 0x2 << 62;
    uuid_text(random.u128(..) & !FIXED_BITS | VERSION_AND_VARIANT)
}

pub(crate) fn nearest_allowed(size: usize, allowed: &RangeInclusive<usize>) -> usize {
    // `clamp` would panic for a minimum above the maximum.
    size.min(*allowed.end()).max(*allowed.start()).min(LONGEST)
}
