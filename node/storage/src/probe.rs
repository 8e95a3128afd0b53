//! Tests whether a directory's disk completes a write and a sync (H2).

use std::io;
use std::path::Path;

use crate::fs;

/// It exists only during a probe, or if the process has ended in one. Nothing reads it.
const PROBE_FILE: &str = ".kraft_probe";

/// Returns when the disk has responded.
///
/// # Errors
/// Those of the disk.
pub fn probe_disk(dir: &Path) -> io::Result<()> {
    let path = dir.join(PROBE_FILE);
    let file = fs::create(&path)?;
    let synced = file.write_all_at(b"probe\n", 0).and_then(|()| file.sync_data());
    fs::remove_file(&path).and(synced)
}
