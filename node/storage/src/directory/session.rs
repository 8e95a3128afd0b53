//! The broker epoch and the system boot in which a log directory was last used.
//!
//! When a process is killed, the kernel keeps everything that it has written. Only if the computer
//! itself goes down, unflushed data is lost. After a kill the logs are therefore as complete as
//! after an orderly stop, and the broker may report that when it registers again (B1, L6). This
//! file needs no fsync: if it is lost, the boot has changed as well.
//!
//! While a process registers, the file also has its incarnation. If that process ends before it has stored its
//! epoch, the next one can ask the controller for it.

use std::path::Path;
use std::sync::LazyLock;

use kraft_model::{BrokerEpoch, Incarnation};

use crate::error::{Context, StorageError};
use crate::state_files::durable;
use crate::{fs, sysctl};

pub(crate) const SESSION: &str = ".kraft_session";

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

fn boot() -> Option<String> {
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
pub(crate) fn write(
    dir: &Path,
    Session { epoch, registering }: Session,
) -> Result<(), StorageError> {
    let Some(boot) = boot() else { return Ok(()) };
    let registering = registering.map(|process| format!(" {process}")).unwrap_or_default();
    let (path, beside) = (dir.join(SESSION), dir.join(format!("{SESSION}.tmp")));
    fs::claims::write(&path, || {
        fs::write(&beside, format!("{epoch} {boot}{registering}\n")).context("write", &beside)?;
        fs::rename(&beside, &path).context("write", &path)
    })
}

/// Deletes the record after a failed write, because the kernel may have dropped data that it could
/// not write.
///
/// # Errors
///
/// I/O errors.
pub(crate) fn forget(dir: &Path) -> Result<(), StorageError> {
    let path = dir.join(SESSION);
    match fs::remove_file(&path) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            Err(error).context("delete", &path)
        }
        _ => Ok(()),
    }
}

/// The broker epoch under which `dir` was last used, if the computer has not been restarted since.
pub(crate) fn read(dir: &Path) -> Result<Option<Session>, StorageError> {
    let path = dir.join(SESSION);
    let content = durable::read_if_there(&path).context("read", &path)?;
    Ok(content.and_then(|content| parse(&content, &boot()?)))
}

fn parse(content: &[u8], boot: &str) -> Option<Session> {
    let mut words = std::str::from_utf8(content).ok()?.split_whitespace();
    let (epoch, of) = (BrokerEpoch(words.next()?.parse().ok()?), words.next()?);
    let registering = words.next().and_then(|process| process.parse().ok());
    (of == boot).then_some(Session { epoch, registering })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn written_data_counts_as_complete_only_in_the_same_boot() {
        assert_eq!(parse(b"17 this-boot\n", "this-boot"), Some(BrokerEpoch(17).into()));
        assert_eq!(parse(b"17 earlier-boot\n", "this-boot"), None);
        for torn in [&b""[..], b"17", b"17 ", b"17 this", b"x this-boot", b"\xff this-boot"] {
            assert_eq!(parse(torn, "this-boot"), None);
        }
    }

    #[test]
    fn the_last_recorded_epoch_is_read_back() {
        let dir = tempfile::tempdir().expect("a directory for the test");
        assert_eq!(read(dir.path()).expect("readable"), None);
        write(dir.path(), BrokerEpoch(3).into()).expect("writable");
        let session = Session { epoch: BrokerEpoch(12), registering: Some(Incarnation(7)) };
        write(dir.path(), session).expect("writable");
        let expected = boot().map(|_| session);
        assert_eq!(read(dir.path()).expect("readable"), expected);
        for _ in 0..2 {
            forget(dir.path()).expect("deletable, and not there any more");
            assert_eq!(read(dir.path()).expect("readable"), None);
        }
    }
}
