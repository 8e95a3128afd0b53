//! The broker epoch under which a log directory was last used, while the directory has lost nothing since (B1, L6).
//!
//! | file | says | counts |
//! |---|---|---|
//! | [`SESSION`] | all that the process wrote is there | in the same boot, unless the journal contradicts it: a kill leaves the page cache. It needs no fsync |
//! | [`FLUSHED`] | all that the process acknowledged is on disk (`log.flush=before-ack`) | also after a power failure |
//!
//! While a process registers, the files also have its incarnation. If that process ends before it has stored its
//! epoch, the next one can ask the controller for it.

use std::path::Path;
use std::sync::LazyLock;

use kraft_model::{BrokerEpoch, Incarnation};

use crate::error::{Context, StorageError};
use crate::state_files::durable;
use crate::{fs, sysctl};

pub(crate) const SESSION: &str = ".kraft_session";
pub(crate) const FLUSHED: &str = ".kraft_flushed";

/// In place of the id of one boot.
const EVERY_BOOT: &str = "every-boot";

/// Linux and macOS have an id for each boot. Without one, every kill counts as a power failure, as in
/// Kafka.
const BOOT_ID: &str = "/proc/sys/kernel/random/boot_id";
static BOOT_OF_MACOS: LazyLock<Option<String>> =
    LazyLock::new(|| sysctl::read("kern.bootsessionuuid"));

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Session {
    pub epoch: BrokerEpoch,
    /// The process that may have got a later epoch.
    pub registering: Option<Incarnation>,
}

impl From<BrokerEpoch> for Session {
    fn from(epoch: BrokerEpoch) -> Session {
        Session { epoch, registering: None }
    }
}

/// The id of the machine's present boot, if its system has one.
pub fn boot() -> Option<String> {
    if cfg!(target_os = "macos") && !fs::is_replaced() {
        return BOOT_OF_MACOS.clone();
    }
    let id = fs::read_to_string(BOOT_ID).ok()?;
    Some(id.trim().to_owned()).filter(|id| !id.is_empty())
}

/// Records that `dir` is now used under this broker epoch.
///
/// # Errors
///
/// I/O errors.
pub(crate) fn write(dir: &Path, session: Session) -> Result<(), StorageError> {
    let Some(boot) = boot() else { return Ok(()) };
    let (path, beside) = (dir.join(SESSION), dir.join(format!("{SESSION}.tmp")));
    fs::claims::write(&path, || {
        fs::write(&beside, text(session, &boot)).context("write", &beside)?;
        fs::rename(&beside, &path).context("write", &path)
    })
}

/// Records that all records are on disk which were or will be acknowledged under this broker epoch. Waits for the disk.
///
/// # Errors
///
/// I/O errors.
pub(crate) fn write_flushed(dir: &Path, session: Session) -> Result<(), StorageError> {
    // A process that skips its syncs survives only a pretended power failure.
    let scope = if fs::skips_syncs() { boot() } else { Some(EVERY_BOOT.to_owned()) };
    let (Some(scope), path) = (scope, dir.join(FLUSHED)) else { return Ok(()) };
    fs::claims::write(&path, || {
        durable::replace_file(&path, text(session, &scope).as_bytes()).context("write", &path)
    })
}

/// Deletes [`SESSION`] or [`FLUSHED`], if it is there.
///
/// # Errors
///
/// I/O errors.
pub(crate) fn forget(dir: &Path, name: &str) -> Result<(), StorageError> {
    let path = dir.join(name);
    match fs::remove_file(&path) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            Err(error).context("delete", &path)
        }
        _ => Ok(()),
    }
}

/// The content of [`SESSION`] or [`FLUSHED`], if it counts in this boot.
pub(crate) fn read(dir: &Path, name: &str) -> Result<Option<Session>, StorageError> {
    let path = dir.join(name);
    let content = durable::read_if_there(&path).context("read", &path)?;
    Ok(content.and_then(|content| parse(&content, boot().as_deref())))
}

fn text(Session { epoch, registering }: Session, boot: &str) -> String {
    let registering = registering.map(|process| format!(" {process}")).unwrap_or_default();
    format!("{epoch} {boot}{registering}\n")
}

fn parse(content: &[u8], boot: Option<&str>) -> Option<Session> {
    let mut words = std::str::from_utf8(content).ok()?.split_whitespace();
    let (epoch, of) = (BrokerEpoch(words.next()?.parse().ok()?), words.next()?);
    let registering = words.next().and_then(|process| process.parse().ok());
    (of == EVERY_BOOT || Some(of) == boot).then_some(Session { epoch, registering })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn written_data_counts_as_complete_only_in_the_same_boot() {
        assert_eq!(parse(b"17 this-boot\n", Some("this-boot")), Some(BrokerEpoch(17).into()));
        assert_eq!(parse(b"17 earlier-boot\n", Some("this-boot")), None);
        for torn in [&b""[..], b"17", b"17 ", b"17 this", b"x this-boot", b"\xff this-boot"] {
            assert_eq!(parse(torn, Some("this-boot")), None);
        }
    }

    #[test]
    fn the_last_recorded_epoch_is_read_back() {
        let dir = tempfile::tempdir().expect("a directory for the test");
        assert_eq!(read(dir.path(), SESSION).expect("readable"), None);
        write(dir.path(), BrokerEpoch(3).into()).expect("writable");
        let session = Session { epoch: BrokerEpoch(12), registering: Some(Incarnation(7)) };
        write(dir.path(), session).expect("writable");
        let expected = boot().map(|_| session);
        assert_eq!(read(dir.path(), SESSION).expect("readable"), expected);
        for _ in 0..2 {
            forget(dir.path(), SESSION).expect("deletable, and not there any more");
            assert_eq!(read(dir.path(), SESSION).expect("readable"), None);
        }
    }
}
