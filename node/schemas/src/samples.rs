//! Random values that look like data, for all formats.

use fastrand::Rng;

use crate::wire::uuid_text;

/// From this level on, values leave out what they can, so that recursive ones end.
pub(crate) const SHALLOW: usize = 6;
/// The years 2020 to 2029, in seconds since 1970.
pub(crate) const SECONDS: std::ops::Range<i64> = 1_577_836_800..1_893_456_000;

pub(crate) fn word(random: &mut Rng, length: usize) -> String {
    (0..length)
        .map(|at| {
            if at % 2 == 0 {
                b"bdfgklmnprst"[random.usize(..12)]
            } else {
                b"aeiou"[random.usize(..5)]
            }
        })
        .map(char::from)
        .collect()
}

pub(crate) fn text(random: &mut Rng) -> String {
    let length = random.usize(4..10);
    word(random, length)
}

/// The number of items in a list at this level.
pub(crate) fn count(random: &mut Rng, depth: usize) -> usize {
    if depth < SHALLOW { random.usize(..4) } else { 0 }
}

/// A float has it exactly.
pub(crate) fn real(random: &mut Rng) -> f64 {
    f64::from(random.u16(..40_000)) / 4.0
}

/// Of version 4.
pub(crate) fn uuid(random: &mut Rng) -> String {
    uuid_text(random.u128(..) & !(0xf << 76 | 0x3 << 62) | 0x4 << 76 | 0x2 << 62)
}
