//! The limits that keep a short script from taking all memory, all threads or the whole stack.
//!
//! Each is far above what start scripts need. A shell that passes one ends, and its script counts as
//! unsupported.

use std::io::{self, ErrorKind};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use crate::lack::unsupported;

/// The bytes of a value, an array, the arguments of a command, or an input that is read as a whole.
/// Linux starts no program with more than 2 MiB of arguments.
pub(crate) const TEXT_BYTES: usize = 16 << 20;
/// The variables of a script and of all its subshells have room for so many of the longest texts.
pub(crate) const TEXTS: usize = 16;
/// What each word or element counts besides its text, so that empty ones have a limit too.
pub(crate) const WORD_BYTES: usize = 64;
/// The levels of brackets, quotes and compound commands in the text of a script.
pub(crate) const NESTED_SYNTAX: usize = 100;
/// The commands that run inside each other. A call of a function takes about six.
pub(crate) const NESTED_COMMANDS: usize = 600;
/// The commands in pipelines and in the background at one time. Each has a thread.
pub(crate) const THREADS: usize = 2048;
/// Both kinds of nesting fit into this at once, also without optimisation.
pub(crate) const STACK_BYTES: usize = 16 << 20;
/// The size of a compiled regular expression, which `a{1000}{1000}` would multiply.
pub(crate) const REGEX_BYTES: usize = 1 << 20;

/// The error for more than `limit` of something, such as "bytes in one text".
pub(crate) fn exceeded(limit: usize, of: &str) -> io::Error {
    let error = unsupported(&format!("more than {limit} {of}"));
    io::Error::new(ErrorKind::QuotaExceeded, error.to_string())
}

/// What a list of words counts against [`TEXT_BYTES`].
pub(crate) fn size_of_words<'a>(words: impl IntoIterator<Item = &'a String>) -> usize {
    words.into_iter().map(|word| word.len() + WORD_BYTES).sum()
}

/// The bytes that one shell holds, as a part of those of its script. A copy counts again.
#[derive(Default)]
pub(crate) struct Share {
    own: usize,
    of_script: Arc<AtomicUsize>,
}

impl Share {
    /// Returns the bytes of the whole script.
    pub(crate) fn set(&mut self, bytes: usize) -> usize {
        self.of_script.fetch_sub(std::mem::replace(&mut self.own, bytes), Ordering::Relaxed);
        self.of_script.fetch_add(bytes, Ordering::Relaxed) + bytes
    }
}

impl Clone for Share {
    fn clone(&self) -> Share {
        let mut copy = Share { own: 0, of_script: Arc::clone(&self.of_script) };
        copy.set(self.own);
        copy
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        self.set(0);
    }
}
