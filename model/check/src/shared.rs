//! A part of a state that is shared with the following states until it changes.

use std::fmt;
use std::hash::{Hash, Hasher};
use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// A value behind a pointer, with its digest. Most steps change only one of three brokers; with
/// this type the others are neither copied nor hashed again. The digest covers the whole value, and
/// is computed when it is first needed after a change.
#[derive(Clone)]
pub struct Shared<T>(Arc<Digested<T>>);

struct Digested<T> {
    /// [`UNKNOWN`] until it is needed.
    digest: AtomicU64,
    value: T,
}

const UNKNOWN: u64 = 0;

/// A clone is made only to be changed, so it begins without a digest.
impl<T: Clone> Clone for Digested<T> {
    fn clone(&self) -> Self {
        Digested { digest: AtomicU64::new(UNKNOWN), value: self.value.clone() }
    }
}

impl<T> Shared<T> {
    pub fn new(value: T) -> Shared<T> {
        Shared(Arc::new(Digested { digest: AtomicU64::new(UNKNOWN), value }))
    }
}

impl<T: Clone> Shared<T> {
    /// Changes the value. Other owners keep the old one.
    pub fn change<A>(&mut self, change: impl FnOnce(&mut T) -> A) -> A {
        let own = Arc::make_mut(&mut self.0);
        *own.digest.get_mut() = UNKNOWN;
        change(&mut own.value)
    }
}

impl<T: Hash> Shared<T> {
    /// Hashes an optional part as one word. No digest equals [`UNKNOWN`].
    pub(crate) fn hash_if_some(part: &Option<Shared<T>>, state: &mut impl Hasher) {
        state.write_u64(part.as_ref().map_or(UNKNOWN, Shared::digest));
    }

    fn digest(&self) -> u64 {
        let known = self.0.digest.load(Ordering::Relaxed);
        if known != UNKNOWN {
            return known;
        }
        let mut digest = Digest::default();
        self.0.value.hash(&mut digest);
        let taken = digest.finish().max(UNKNOWN + 1);
        self.0.digest.store(taken, Ordering::Relaxed);
        taken
    }
}

/// A 64-bit hash that depends on every word and its position. Each word is mixed in with a
/// multiplication, and the halves of the product are folded into one.
#[derive(Default)]
pub(super) struct Digest(u64);

// A state is hashed field by field, so a call for each field would cost more than the hash.
impl Hasher for Digest {
    fn write(&mut self, bytes: &[u8]) {
        let (words, rest) = bytes.as_chunks();
        for word in words {
            self.write_u64(u64::from_le_bytes(*word));
        }
        if !rest.is_empty() {
            self.write_u64(rest.iter().rfold(0, |word, byte| word << 8 | u64::from(*byte)));
        }
    }

    #[inline]
    fn write_u8(&mut self, value: u8) {
        self.write_u64(u64::from(value));
    }

    #[inline]
    fn write_u16(&mut self, value: u16) {
        self.write_u64(u64::from(value));
    }

    #[inline]
    fn write_u32(&mut self, value: u32) {
        self.write_u64(u64::from(value));
    }

    #[inline]
    fn write_u128(&mut self, value: u128) {
        self.write_u64(value as u64);
        self.write_u64((value >> 64) as u64);
    }

    #[inline]
    fn write_usize(&mut self, value: usize) {
        self.write_u64(value as u64);
    }

    #[inline]
    fn write_u64(&mut self, value: u64) {
        let mixed = (self.0 ^ value).wrapping_add(0x9e37_79b9_7f4a_7c15);
        let product = u128::from(mixed) * 0xd6e8_feb8_6659_fd93_u128;
        self.0 = (product as u64 ^ (product >> 64) as u64).rotate_left(29);
    }

    fn finish(&self) -> u64 {
        self.0
    }
}

impl<T> Deref for Shared<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0.value
    }
}

impl<T: PartialEq + Hash> PartialEq for Shared<T> {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
            || (self.digest() == other.digest() && self.0.value == other.0.value)
    }
}

impl<T: Eq + Hash> Eq for Shared<T> {}

impl<T: Hash> Hash for Shared<T> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_u64(self.digest());
    }
}

impl<T: fmt::Debug> fmt::Debug for Shared<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.value.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_is_the_owners_own_and_shows_in_the_digest() {
        let before = Shared::new(1);
        let mut after = before.clone();
        after.change(|value| *value = 2);
        assert_eq!((*before, *after), (1, 2));
        assert_ne!(before.digest(), after.digest());
        after.change(|value| *value = 1);
        assert_eq!(before, after);
        assert_eq!(before.digest(), after.digest());
    }

    #[test]
    fn small_values_in_every_order_have_digests_of_their_own() {
        let triples = (0..40_u64 * 40 * 40).map(|n| [n % 40, n / 40 % 40, n / 1600]);
        let digests: std::collections::BTreeSet<u64> =
            triples.map(|triple| Shared::new(triple).digest()).collect();
        assert_eq!(digests.len(), 64_000);
    }
}
