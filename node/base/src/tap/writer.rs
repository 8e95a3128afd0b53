//! A node's side of the taps.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Write};
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::atomic::{AtomicU8, Ordering::Relaxed};
use std::sync::{Mutex, MutexGuard, PoisonError};

use kraft_storage::clock::now_ms;

use super::event::{Event, TapKind};
use super::reader::TapReader;

/// How often a node looks whether a reader is still there, and keeps up.
const CHECK_MS: i64 = 1_000;
/// The unread bytes above which entries are dropped.
const UNREAD: u64 = 256 << 20;
const BUFFER: usize = 64 << 10;

/// The client that an event is about.
#[derive(Clone, Copy, Default)]
pub struct Sender<'a> {
    /// Its number among the connections of this process.
    pub connection: u64,
    pub client: &'a str,
}

/// The files to which a node writes.
pub struct Taps {
    node: i32,
    process: u32,
    /// A bit for each kind that has a reader.
    kinds: AtomicU8,
    open: Mutex<BTreeMap<String, Tap>>,
}

struct Tap {
    kind: TapKind,
    file: File,
    buffer: Vec<u8>,
    checked_ms: i64,
    is_behind: bool,
}

impl Taps {
    pub fn new(node: i32) -> Taps {
        Taps { node, process: std::process::id(), kinds: AtomicU8::new(0), open: Mutex::default() }
    }

    /// Writes to these files in `dir` from now on.
    pub fn follow(&self, dir: &Path, wanted: &BTreeMap<String, TapKind>) {
        let mut open = self.lock();
        open.retain(|name, _| wanted.contains_key(name));
        for (name, &kind) in wanted {
            // Without its file the reader has ended.
            if !open.contains_key(name)
                && let Ok(file) = File::options().append(true).open(dir.join(name))
            {
                open.insert(
                    name.clone(),
                    Tap { kind, file, buffer: Vec::new(), checked_ms: 0, is_behind: false },
                );
            }
        }
        self.count(&open);
    }

    pub fn has(&self, kind: TapKind) -> bool {
        self.kinds.load(Relaxed) & kind as u8 != 0
    }

    pub fn note(&self, sender: Sender<'_>, event: &Event) {
        self.add(sender, event, 0);
    }

    /// Saves a system call if another event is sure to follow.
    pub fn note_with_next(&self, sender: Sender<'_>, event: &Event) {
        self.add(sender, event, BUFFER);
    }

    fn add(&self, mut sender: Sender<'_>, event: &Event, buffered: usize) {
        let kind =
            if matches!(event, Event::Exchange(_)) { TapKind::Exchanges } else { TapKind::Conduct };
        if sender.connection != 0 {
            sender.connection |= u64::from(self.process) << 32;
        }
        let now = now_ms();
        let frame = frame(now, self.node, sender, event);
        let mut open = self.lock();
        let before = open.len();
        open.retain(|_, tap| tap.kind != kind || tap.add(now, &frame, buffered));
        if open.len() != before {
            self.count(&open);
        }
    }

    fn count(&self, open: &BTreeMap<String, Tap>) {
        self.kinds.store(open.values().fold(0, |kinds, tap| kinds | tap.kind as u8), Relaxed);
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, Tap>> {
        self.open.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Tap {
    /// False if the reader has ended.
    fn add(&mut self, now: i64, entry: &[u8], buffered: usize) -> bool {
        if (now - self.checked_ms).abs() >= CHECK_MS {
            if !TapReader::reads(&self.file) {
                return false;
            }
            let is_behind = cfg!(target_os = "linux")
                && self.file.metadata().is_ok_and(|it| it.blocks() * 512 > UNREAD);
            let has_gap = self.is_behind || is_behind;
            let is_untold = has_gap
                && self.file.write_all(&frame(now, -1, Sender::default(), &Event::Gap)).is_err();
            (self.checked_ms, self.is_behind) = (now, is_behind || is_untold);
        }
        if !self.is_behind {
            self.buffer.extend(entry);
        }
        if self.buffer.len() > buffered {
            self.is_behind |= self.file.write_all(&self.buffer).is_err();
            self.buffer.clear();
        }
        true
    }
}

/// An [`Entry`](super::Entry) in COBS, between two zeros: a kill can cut a write short, and must not spoil the next one.
fn frame(at_ms: i64, node: i32, sender: Sender<'_>, event: &Event) -> Vec<u8> {
    let (entry, mut usual) = ((at_ms, node, sender.connection, sender.client, event), [0; 256]);
    match postcard::to_slice_cobs(&entry, &mut usual) {
        Ok(encoded) => [&[0], &*encoded].concat(),
        Err(_) => [vec![0], postcard::to_stdvec_cobs(&entry).unwrap_or_default()].concat(),
    }
}

/// Adds an event about a node from outside of it.
///
/// # Errors
/// If the tap does not exist, or cannot be written.
pub fn append_to(tap: &Path, node: i32, event: &Event) -> io::Result<()> {
    File::options().append(true).open(tap)?.write_all(&frame(
        now_ms(),
        node,
        Sender::default(),
        event,
    ))
}
