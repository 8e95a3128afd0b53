//! The kinds of faults, and which of two series of faults is the milder one.

/// What can happen to a broker, or to all brokers of a rack. The mildest comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum FaultKind {
    /// The broker reaches no other node, but producers reach it.
    CutOff,
    /// The process ends. The kernel keeps all that it has written.
    Crash,
    /// The machine goes down, and loses what was not synced.
    PowerFailure,
    /// The broker goes down, and returns with an empty disk.
    LostDisk,
}

impl FaultKind {
    pub const ALL: [FaultKind; 4] =
        [FaultKind::CutOff, FaultKind::Crash, FaultKind::PowerFailure, FaultKind::LostDisk];

    /// Whether it is a data loss.
    pub(crate) fn loses_data(self) -> bool {
        self >= FaultKind::PowerFailure
    }
}

/// Why a broker does not take part. The mildest comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum Trouble {
    /// It reaches the controller, but no other replica.
    CutFromReplicas,
    CutOff,
    Crashed,
    PowerFailure,
    /// It has stopped cleanly, so neither a crash nor a power failure can harm it.
    Stopped,
    LostDisk,
}

impl From<FaultKind> for Trouble {
    fn from(kind: FaultKind) -> Trouble {
        match kind {
            FaultKind::CutOff => Trouble::CutOff,
            FaultKind::Crash => Trouble::Crashed,
            FaultKind::PowerFailure => Trouble::PowerFailure,
            FaultKind::LostDisk => Trouble::LostDisk,
        }
    }
}

/// Counts of faults. They compare in the order of the fields, and less is milder.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct Severity {
    pub faults: u8,
    /// Power failures and lost disks, which destroy data.
    pub destructive: u8,
    pub lost_disks: u8,
    pub crashes: u8,
}

impl Severity {
    /// The counts after a step that is this fault, or none.
    pub(super) fn after(self, fault: Option<FaultKind>) -> Severity {
        let Some(kind) = fault else { return self };
        Severity {
            faults: self.faults + 1,
            destructive: self.destructive + u8::from(kind.loses_data()),
            lost_disks: self.lost_disks + u8::from(kind == FaultKind::LostDisk),
            crashes: self.crashes + u8::from(kind == FaultKind::Crash),
        }
    }

    /// How many of the faults are of this kind.
    pub fn count(self, kind: FaultKind) -> u8 {
        match kind {
            FaultKind::CutOff => self.faults - self.destructive - self.crashes,
            FaultKind::Crash => self.crashes,
            FaultKind::PowerFailure => self.destructive - self.lost_disks,
            FaultKind::LostDisk => self.lost_disks,
        }
    }
}

/// `1 network cut, 2 power failures`
impl std::fmt::Display for Severity {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        if self.faults == 0 {
            return f.write_str("no fault");
        }
        let counted = |kind| {
            let (one, many) = match kind {
                FaultKind::CutOff => ("network cut", "network cuts"),
                FaultKind::Crash => ("crash", "crashes"),
                FaultKind::PowerFailure => ("power failure", "power failures"),
                FaultKind::LostDisk => ("lost disk", "lost disks"),
            };
            let count = self.count(kind);
            (count > 0).then(|| format!("{count} {}", if count == 1 { one } else { many }))
        };
        f.write_str(&Vec::from_iter(FaultKind::ALL.into_iter().filter_map(counted)).join(", "))
    }
}
