//! The clock and the random numbers of the operating system, replaced for a whole process.
//!
//! Rust's standard library gets both from the C library, so some functions with the C library's
//! names are enough. Until [`start`] they do what they always do.

#![allow(unsafe_code)]

use std::sync::atomic::{AtomicI64, AtomicU64, Ordering::Relaxed};
use std::time::Duration;

/// Nanoseconds since the Unix epoch. 0: the time of the computer.
static NOW: AtomicU64 = AtomicU64::new(0);
/// By how many nanoseconds the wall clock of the computer that runs now is ahead.
static ERROR: AtomicI64 = AtomicI64::new(0);
static RANDOM: AtomicU64 = AtomicU64::new(0);

/// A Tuesday in November 2023.
const START: u64 = 1_700_000_000_000_000_000;

/// This process has a simulated clock and repeatable random numbers from now on.
pub fn start(seed: u64) {
    RANDOM.store(seed, Relaxed);
    NOW.store(START, Relaxed);
}

pub(crate) fn advance(time: Duration) {
    NOW.fetch_add(time.as_nanos() as u64, Relaxed);
}

/// Runs `work` on a computer whose wall clock is ahead by `error_ms`. Monotonic clocks are always right.
pub(crate) fn with_error<T>(error_ms: i64, work: impl FnOnce() -> T) -> T {
    ERROR.store(error_ms * 1_000_000, Relaxed);
    let result = work();
    ERROR.store(0, Relaxed);
    result
}

/// The time since [`start`].
pub fn elapsed() -> Duration {
    Duration::from_nanos(NOW.load(Relaxed).saturating_sub(START))
}

/// # Safety
/// As for the function of the C library.
#[unsafe(no_mangle)]
pub(crate) unsafe extern "C" fn clock_gettime(
    clock: libc::clockid_t,
    time: *mut libc::timespec,
) -> libc::c_int {
    let now = NOW.load(Relaxed);
    if now == 0 {
        // SAFETY: the arguments are the caller's.
        return unsafe { libc::syscall(libc::SYS_clock_gettime, clock, time) } as libc::c_int;
    }
    let error = if clock == libc::CLOCK_REALTIME { ERROR.load(Relaxed) } else { 0 };
    let now = now.saturating_add_signed(error);
    let now = libc::timespec {
        tv_sec: (now / 1_000_000_000) as libc::time_t,
        tv_nsec: (now % 1_000_000_000) as libc::c_long,
    };
    // SAFETY: the caller passes a valid pointer.
    unsafe { time.write(now) };
    0
}

/// # Safety
/// As for the function of the C library.
#[unsafe(no_mangle)]
pub(crate) unsafe extern "C" fn getrandom(
    buffer: *mut libc::c_void,
    length: libc::size_t,
    flags: libc::c_uint,
) -> libc::ssize_t {
    if NOW.load(Relaxed) == 0 {
        // SAFETY: the arguments are the caller's.
        return unsafe { libc::syscall(libc::SYS_getrandom, buffer, length, flags) }
            as libc::ssize_t;
    }
    // SAFETY: the caller passes a buffer of this length.
    let buffer = unsafe { std::slice::from_raw_parts_mut(buffer.cast::<u8>(), length) };
    buffer.iter_mut().for_each(|byte| *byte = next() as u8);
    length as libc::ssize_t
}

/// A pause of a simulated thread takes no time, because all threads are this one.
///
/// # Safety
/// As for the function of the C library.
#[unsafe(no_mangle)]
pub(crate) unsafe extern "C" fn clock_nanosleep(
    clock: libc::clockid_t,
    flags: libc::c_int,
    time: *const libc::timespec,
    rest: *mut libc::timespec,
) -> libc::c_int {
    if NOW.load(Relaxed) != 0 {
        return 0;
    }
    // SAFETY: the arguments are the caller's.
    match unsafe { libc::syscall(libc::SYS_clock_nanosleep, clock, flags, time, rest) } {
        0 => 0,
        // SAFETY: it is this thread's.
        _ => unsafe { *libc::__errno_location() },
    }
}

/// SplitMix64.
fn next() -> u64 {
    let state =
        RANDOM.fetch_add(0x9e37_79b9_7f4a_7c15, Relaxed).wrapping_add(0x9e37_79b9_7f4a_7c15);
    let mixed = (state ^ (state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ (mixed >> 31)
}
