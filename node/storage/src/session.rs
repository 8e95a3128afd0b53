//! The broker epoch and the system boot in which a log directory was last used.
//!
//! When a process is killed, the kernel keeps everything that it has written. Only if the computer
//! itself goes down, unflushed data is lost. After a kill the logs are therefore as complete as
//! after an orderly stop, and the broker may report that when it registers again (B1, L6). This
//! file needs no fsync: if it is lost, the boot has changed as well.

use std::path::Path;

use kraft_model::BrokerEpoch;

use super::durable;
use super::error::{Context, StorageError};
use crate::fs;

pub(super) const SESSION: &str = ".kraft_session";

/// Linux has an id for each boot. On other systems every kill counts as a power failure, as in
/// Kafka.
const BOOT_ID: &str = "/proc/sys/kernel/random/boot_id";

fn boot() -> Option<String> {
    let id = fs::read_to_string(BOOT_ID).ok()?;
    Some(id.trim().to_owned()).filter(|id| !id.is_empty())
}

/// Records that `dir` is now used under this broker epoch.
///
/// # Errors
///
/// I/O errors.
pub(super) fn write(dir: &Path, epoch: BrokerEpoch) -> Result<(), StorageError> {
    let Some(boot) = boot() else { return Ok(()) };
    let (path, beside) = (dir.join(SESSION), dir.join(format!("{SESSION}.tmp")));
    fs::claims::write(&path, || {
        fs::write(&beside, format!("{epoch} {boot}\n")).context("write", &beside)?;
        fs::rename(&beside, &path).context("write", &path)
    })
}

/// Deletes the record after a failed write, because the kernel may have dropped data that it could
/// not write.
///
/// # Errors
///
/// I/O errors.
pub(super) fn forget(dir: &Path) -> Result<(), StorageError> {
    let path = dir.join(SESSION);
    match fs::remove_file(&path) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            Err(error).context("delete", &path)
        }
        _ => Ok(()),
    }
}

/// The broker epoch under which `dir` was last used, if the computer has not been restarted since.
pub(super) fn read(dir: &Path) -> Result<Option<BrokerEpoch>, StorageError> {
    let path = dir.join(SESSION);
    let content = durable::read_if_there(&path).context("read", &path)?;
    Ok(content.and_then(|content| parse(&content, &boot()?)))
}

fn parse(content: &[u8], boot: &str) -> Option<BrokerEpoch> {
    let (epoch, of) = std::str::from_utf8(content).ok()?.trim().split_once(' ')?;
    if of == boot { epoch.parse().ok().map(BrokerEpoch) } else { None }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn written_data_counts_as_complete_only_in_the_same_boot() {
        assert_eq!(parse(b"17 this-boot\n", "this-boot"), Some(BrokerEpoch(17)));
        assert_eq!(parse(b"17 earlier-boot\n", "this-boot"), None);
        for torn in [&b""[..], b"17", b"17 ", b"17 this", b"x this-boot", b"\xff this-boot"] {
            assert_eq!(parse(torn, "this-boot"), None);
        }
    }

    #[test]
    fn the_last_recorded_epoch_is_read_back() {
        let dir = tempfile::tempdir().expect("a directory for the test");
        assert_eq!(read(dir.path()).expect("readable"), None);
        write(dir.path(), BrokerEpoch(3)).expect("writable");
        write(dir.path(), BrokerEpoch(12)).expect("writable");
        let expected = boot().map(|_| BrokerEpoch(12));
        assert_eq!(read(dir.path()).expect("readable"), expected);
        for _ in 0..2 {
            forget(dir.path()).expect("deletable, and not there any more");
            assert_eq!(read(dir.path()).expect("readable"), None);
        }
    }
}
