//! The files that belong to a whole log directory, and what can happen to them.

use std::fs;
use std::path::{Path, PathBuf};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum File {
    HighWatermarks,
    RecoveryPoints,
    LogStarts,
    OwnCheckpoint,
    Session,
    Offsets,
    Transactions,
    Disk,
}

use File::*;

pub const FILES: [File; 8] = [
    HighWatermarks,
    RecoveryPoints,
    LogStarts,
    OwnCheckpoint,
    Session,
    Offsets,
    Transactions,
    Disk,
];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Damage {
    Bit,
    Zeroed,
    Cut,
    Removed,
    Older,
}

/// The files of a log with this ending, in order.
pub fn of_log(log: &Path, ending: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(log).into_iter().flatten().flatten().map(|entry| entry.path());
    let mut paths: Vec<_> = entries.filter(|it| it.to_string_lossy().ends_with(ending)).collect();
    paths.sort();
    paths
}

/// Files that are renamed meanwhile are left out.
pub fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("a directory");
    for entry in fs::read_dir(from).expect("a directory").flatten() {
        match entry.path().is_dir() {
            true => copy(&entry.path(), &to.join(entry.file_name())),
            false => _ = fs::copy(entry.path(), to.join(entry.file_name())),
        }
    }
}

impl File {
    pub fn damages(self) -> &'static [Damage] {
        match self {
            Disk => &[Damage::Older],
            _ => &[Damage::Bit, Damage::Zeroed, Damage::Cut, Damage::Removed, Damage::Older],
        }
    }

    fn path(self, data: &Path) -> PathBuf {
        let first_segment = |log: &str| of_log(&data.join(log), ".log").swap_remove(0);
        match self {
            HighWatermarks => data.join("replication-offset-checkpoint"),
            RecoveryPoints => data.join("recovery-point-offset-checkpoint"),
            LogStarts => data.join("log-start-offset-checkpoint"),
            OwnCheckpoint => data.join(".kraft_checkpoint"),
            Session => data.join(".kraft_session"),
            Offsets => first_segment("__consumer_offsets-0"),
            Transactions => first_segment("__transaction_state-0"),
            Disk => data.to_owned(),
        }
    }

    /// `older` is an earlier copy of the directory `data`. `seed` chooses the bit.
    pub fn damage(self, damage: Damage, data: &Path, older: &Path, seed: u64) {
        let path = self.path(data);
        let earlier = older.join(path.strip_prefix(data).expect("it is inside"));
        if path.is_dir() {
            let away = older.with_extension("away");
            fs::rename(&path, away).expect("the directory is ours");
            return if damage == Damage::Older {
                copy(&earlier, &path)
            };
        }
        let mut bytes = fs::read(&path).unwrap_or_else(|error| panic!("{path:?}: {error}"));
        let length = bytes.len();
        match damage {
            Damage::Bit => {
                let mut random = fastrand::Rng::with_seed(seed);
                let (at, bit) = (random.usize(..length), random.u8(..8));
                eprintln!("{self:?}: bit {bit} of byte {at} of {length} (KRAFT_TEST_SEED={seed})");
                bytes[at] ^= 1 << bit;
            }
            Damage::Zeroed => bytes.fill(0),
            Damage::Cut => bytes.truncate(length / 2),
            Damage::Removed => return fs::remove_file(&path).expect("the file is ours"),
            Damage::Older => bytes = fs::read(earlier).unwrap_or_default(),
        }
        fs::write(&path, bytes).expect("the file is ours");
    }
}

/// A start after a kill mends from the journal what it can. Without one, damage is as that of records which the journal has
/// given up.
pub fn remove_journal(data: &Path) {
    for name in [".kraft_wal_0", ".kraft_wal_1"] {
        fs::remove_file(data.join(name)).expect("the broker has a journal");
    }
}
