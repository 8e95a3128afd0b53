//! The kinds of faults, and those of a run.
//!
//! Each run has only some kinds, at its own pace. So rare combinations happen, and no kind hides the
//! others (swarm testing).

use fastrand::Rng;

use crate::setup::Setup;

macro_rules! faults {
    ($($(#[$doc:meta])* $name:ident = $text:literal,)*) => {
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
        pub(crate) enum Fault { $($(#[$doc])* $name,)* }

        impl Fault {
            pub(crate) const ALL: &'static [Fault] = &[$(Fault::$name,)*];

            pub(crate) fn name(self) -> &'static str {
                match self { $(Fault::$name => $text,)* }
            }
        }
    };
}

faults! {
    Kill = "kills",
    /// A node is killed right after it has voted for another one.
    KillAfterVote = "kills after votes",
    /// A broker is killed after its registration, before it has stored its epoch.
    KillAfterRegistration = "kills after registrations",
    /// A broker loses its power soon after its registration, and so registers again with another loss.
    PowerLossAfterRegistration = "power failures after registrations",
    /// A leader of the quorum is killed or cut off soon after its election.
    NewLeaderFails = "failures of new leaders",
    /// A follower restarts or is fenced while its leader asks to add it to the ISR.
    JoinFails = "failures of joining followers",
    Stop = "orderly stops",
    Pause = "pauses",
    /// The wall clock of one node jumps by days, forwards or backwards.
    ClockJump = "clock jumps",
    PowerLoss = "power failures",
    /// A broker loses its power soon after it has truncated a log, which the failure may undo.
    PowerLossAfterTruncation = "power failures after truncations",
    /// All nodes lose their power.
    Blackout = "blackouts",
    /// The disk of a broker loses its power, and the machine stays up.
    LostCache = "lost caches",
    FullDisk = "full disks",
    BadDisk = "failed fsyncs",
    LostLog = "lost logs",
    /// A node starts with an empty disk, and so with another directory id.
    NewDisk = "replaced disks",
    SlowDisk = "slow disks",
    /// A disk completes no flush for a while.
    StalledDisk = "stalled disks",
    /// Nothing passes between two nodes.
    Cut = "cuts",
    /// Nothing passes in one direction.
    OneWay = "one-way cuts",
    /// Nothing passes between a node and all others.
    Isolation = "isolations",
    /// The connections of two nodes break.
    Break = "broken connections",
    /// One of the connections between two nodes breaks.
    Reset = "reset connections",
    /// A firewall drops new connections in one direction.
    Block = "blocked directions",
    /// A message of the quorum or an AlterPartition request arrives again, after later ones.
    LateCopy = "late copies",
    /// A node sends a message of the quorum that it has no right to send, or that cannot be true.
    Forgery = "forged messages",
    /// The controller fences a broker that runs.
    Fence = "fenced brokers",
    /// An administrator unregisters a broker that runs.
    Unregister = "unregistered brokers",
    /// A file beside or in a log has a changed bit, or is zeroed, cut short, removed or an older copy.
    DamagedFile = "damaged files",
    /// The logs of the last member of the ISR are an older copy when it starts again.
    Rollback = "rolled back disks",
}

/// These follow certain steps (`cluster/moments.rs`). The others happen at random times.
const AFTER_STEPS: [Fault; 7] = [
    Fault::KillAfterVote,
    Fault::KillAfterRegistration,
    Fault::PowerLossAfterRegistration,
    Fault::NewLeaderFails,
    Fault::JoinFails,
    Fault::PowerLossAfterTruncation,
    Fault::LateCopy,
];

/// The faults of a run.
#[derive(Clone, Debug)]
pub(crate) struct Faults {
    kinds: Vec<Fault>,
    pub count: usize,
    /// The longest time between two faults, in milliseconds.
    pub pause: u64,
    /// The longest time until a process starts again, in milliseconds.
    pub downtime: u64,
    /// After each fault all cuts end with probability 1/N.
    cuts: u8,
}

impl Faults {
    pub(crate) fn pick(random: &mut Rng, setup: &Setup) -> Faults {
        let most = random.usize(1..=Fault::ALL.len());
        let mut kinds = random.choose_multiple(Fault::ALL.iter().copied(), most);
        kinds.retain(|kind| setup.has(kind.name()));
        let (pause, downtime) = (random.choice([100, 400, 1_200, 2_500]), [100, 1_000, 3_000]);
        let pause = pause.unwrap_or(1_000);
        // Some seconds.
        let count = (12_000 / pause).clamp(6, 50) as usize;
        let count = setup.faults.map_or(count, |most| count.min(most));
        let downtime = random.choice(downtime).unwrap_or(1_000);
        Faults { kinds, count, pause, downtime, cuts: random.choice([2, 5, 15]).unwrap_or(5) }
    }

    pub(crate) fn end(&mut self) {
        self.kinds.clear();
    }

    /// The next fault.
    pub(crate) fn next(&self, random: &mut Rng) -> Option<Fault> {
        let kinds = self.kinds.iter().copied().filter(|kind| !AFTER_STEPS.contains(kind));
        random.choice(kinds.collect::<Vec<_>>())
    }

    /// Whether all cuts end now.
    pub(crate) fn heals(&self, random: &mut Rng) -> bool {
        random.u8(..self.cuts) == 0
    }

    pub(crate) fn has(&self, fault: Fault) -> bool {
        self.kinds.contains(&fault)
    }
}
