//! Tells whether a file system was mounted again, which empties its page cache.

use std::path::Path;

/// A name for the mount that has this path, which no later mount in this boot has. `None` if the system cannot tell.
///
/// Before Linux 6.8 it is that of the disk's attachment, so a disk that stays attached keeps it.
#[cfg(target_os = "linux")]
pub fn mount_id(path: &Path) -> Option<String> {
    use rustix::fs::{AtFlags, CWD, StatxFlags, statx};

    /// `STATX_MNT_ID_UNIQUE`
    const UNIQUE_MOUNT_ID: u32 = 0x4000;

    let wanted = StatxFlags::from_bits_retain(UNIQUE_MOUNT_ID);
    let found = statx(CWD, path, AtFlags::empty(), wanted).ok()?;
    if found.stx_mask & UNIQUE_MOUNT_ID != 0 {
        return Some(format!("mount {}", found.stx_mnt_id));
    }
    let device = format!("/sys/dev/block/{}:{}", found.stx_dev_major, found.stx_dev_minor);
    let of_disk = std::fs::read_to_string(format!("{device}/diskseq"));
    // The directory of a partition is in that of its disk.
    let sequence = of_disk.or_else(|_| std::fs::read_to_string(format!("{device}/../diskseq")));
    Some(format!("disk {}", sequence.ok()?.trim()))
}

/// Only Linux can tell.
#[cfg(not(target_os = "linux"))]
pub fn mount_id(_: &Path) -> Option<String> {
    None
}
