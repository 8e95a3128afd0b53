//! Lets a test see which variants of their events and effects the machines meet. Release builds have none of this code.

use std::any::type_name;
use std::hash::{Hash, Hasher};
use std::mem::discriminant;
use std::sync::OnceLock;

/// A release build has no code for this.
pub const ARE_REPORTED: bool = cfg!(debug_assertions);

/// Gets the name of an enum, and the position of a variant in it.
pub type Observer = fn(&'static str, usize);

static OBSERVER: OnceLock<Observer> = OnceLock::new();

/// From now on all machines of this process report to `observer`. Only the first call counts.
#[cfg(feature = "check")]
pub fn observe(observer: Observer) {
    OBSERVER.get_or_init(|| observer);
}

#[inline(always)]
pub(crate) fn note<T>(value: &T) {
    note_each(std::slice::from_ref(value));
}

#[inline(always)]
pub(crate) fn note_each<T>(values: &[T]) {
    if ARE_REPORTED && let Some(observer) = OBSERVER.get() {
        for value in values {
            let mut position = Position(0);
            discriminant(value).hash(&mut position);
            observer(type_name::<T>(), position.0);
        }
    }
}

/// A discriminant shows its number only to a hasher.
struct Position(usize);

impl Hasher for Position {
    fn write(&mut self, bytes: &[u8]) {
        self.0 = bytes.try_into().map_or(usize::MAX, usize::from_ne_bytes);
    }

    fn finish(&self) -> u64 {
        self.0 as u64
    }
}
