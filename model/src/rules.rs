//! Known bugs, which only the checkers can put into the machines.
//!
//! A machine is generic over its [`Rules`] and asks them at each place where the rule could be got
//! wrong. The node can name only [`Shipped`], which has no bugs, so the compiler removes the
//! question. The checkers run the same source with `check::Mutated`, which injects one bug, and
//! must find out what it breaks.

use std::fmt::Debug;
use std::hash::Hash;
use std::panic::Location;
#[cfg(feature = "inject")]
use std::sync::atomic::{AtomicU16, Ordering::Relaxed};

use crate::limits::{LOWERED, Limit};

/// Which bugs a machine has.
pub trait Rules: Copy + Eq + Hash + Debug + Default + 'static {
    /// Whether the machine makes this mistake.
    fn injects(self, bug: Bug) -> bool;

    /// D1 to D6: whether replicas report their logs, object to a shorter one, and confirm a deletion. Apache Kafka has none of
    /// these rules, and `kraft durability --rules kafka` shows what follows from that.
    #[inline(always)]
    fn compares_logs(self) -> bool {
        true
    }

    /// Whether this limit is [`LOWERED`].
    #[inline(always)]
    fn lowers(self, _: Limit) -> bool {
        false
    }

    /// A limit is exceeded at this place in the code.
    #[inline(always)]
    fn note_exceeded(self, _: &'static Location<'static>) {}

    /// Whether the machine checks each of its steps against its [`proof`](crate::proof).
    #[inline]
    fn checks_steps(self) -> bool {
        crate::proof::checks_shipped_steps()
    }
}

impl Limit {
    #[inline]
    pub fn value(self, rules: impl Rules) -> usize {
        if rules.lowers(self) { LOWERED } else { self.shipped() }
    }

    /// Each call is a branch that some model must reach.
    #[inline]
    #[track_caller]
    pub fn is_exceeded(self, count: usize, rules: impl Rules) -> bool {
        let is_exceeded = count > self.value(rules);
        if is_exceeded {
            rules.note_exceeded(Location::caller());
        }
        is_exceeded
    }
}

/// The rules as shipped, without any of the bugs.
///
/// With the feature `inject`, which only the simulation of whole nodes enables, a process can get one
/// bug ([`inject`]).
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Shipped;

impl Rules for Shipped {
    #[cfg(not(feature = "inject"))]
    #[inline(always)]
    fn injects(self, _: Bug) -> bool {
        false
    }

    #[cfg(feature = "inject")]
    #[inline]
    fn injects(self, bug: Bug) -> bool {
        INJECTED.load(Relaxed) == bug as u16
    }
}

#[cfg(feature = "inject")]
static INJECTED: AtomicU16 = AtomicU16::new(u16::MAX);

/// From now on the machines of this process have the bug.
#[cfg(feature = "inject")]
pub fn inject(bug: Bug) {
    INJECTED.store(bug as u16, Relaxed);
}

macro_rules! bugs {
    ($($(#[doc = $doc:literal])* $name:ident = $text:literal,)*) => {
        /// A mistake that the checkers can put into a machine. Its description says what the machine does
        /// without the bug.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        pub enum Bug { $($(#[doc = $doc])* $name,)* }

        impl Bug {
            pub const ALL: &'static [Bug] = &[$(Bug::$name,)*];

            /// The bug's name on the command line.
            pub fn name(self) -> &'static str {
                match self { $(Bug::$name => $text,)* }
            }

            /// The rule that the bug breaks, in a sentence.
            pub fn broken_rule(self) -> &'static str {
                match self { $(Bug::$name => concat!($($doc),*),)* }.trim_start()
            }
        }
    };
}

bugs! {
    /// Q2: a vote is sent only after it is stored.
    VoteBeforeDurable = "vote-before-durable",
    /// Q2: the shell holds a vote back until it is on disk.
    SendBeforeStored = "send-before-stored",
    /// Q3: a vote goes only to a candidate whose log is as complete as the voter's.
    SkipLogUpToDate = "skip-log-up-to-date",
    /// Q3: logs compare in dictionary order of (last epoch, end), not member by member.
    CompareLogMemberwise = "compare-log-memberwise",
    /// Q7: a record of an earlier epoch is not committed by counting replicas.
    CommitOldEpoch = "commit-old-epoch",
    /// Q7: the high watermark first moves when it passes the epoch's first record.
    HwAtEpochStart = "hw-at-epoch-start",
    /// Q2: a restarted leader resigns; it does not lead on in the same epoch.
    RestartAsLeader = "restart-as-leader",
    /// Q7, Q8: only what is flushed counts towards the high watermark.
    CountUnflushed = "count-unflushed",
    /// Q6: a follower acknowledges only records that the leader has compared with its own log.
    AckOwnEnd = "ack-own-end",
    /// Q6: only a valid fetch changes the follower's log end, as the leader knows it.
    CommitOnNack = "commit-on-nack",
    /// Q8: a batch that the log already holds is appended without truncating the log first.
    TruncateThenAppend = "truncate-then-append",
    /// Q8: a follower also removes its records of later epochs than the one that its leader names.
    TruncateToLeadersEnd = "truncate-to-leaders-end",
    /// Q5, Q7: a majority is more than half.
    MajorityIsHalf = "majority-is-half",
    /// Q7: the leader counts only while it is a voter.
    CountRemovedLeader = "count-removed-leader",
    /// Q12: no voter change before a commit in this epoch.
    ReconfigureBeforeCommit = "reconfigure-before-commit",
    /// Q12: there is at most one uncommitted voter set.
    TwoUncommittedVoterSets = "two-uncommitted-voter-sets",
    /// Q3: a voter is a node id with a directory id.
    VoterWithoutDirectory = "voter-without-directory",
    /// Q4: a granted pre-vote does not count as a vote.
    PrevoteIsVote = "prevote-is-vote",
    /// Q4: a follower that has fetched from its leader refuses pre-votes.
    PrevoteUnderLiveLeader = "prevote-under-live-leader",
    /// Q11: the offset that names a snapshot is exclusive.
    SnapshotOffByOne = "snapshot-off-by-one",
    /// P3, L1: a fenced or stopping broker does not join an ISR.
    FencedJoinsIsr = "fenced-joins-isr",
    /// P3: the controller refuses an AlterPartition for an earlier partition epoch.
    SkipPartitionEpoch = "skip-partition-epoch",
    /// L2: the high watermark waits for the maximal ISR, not for the committed one.
    HwOverCommittedIsr = "hw-over-committed-isr",
    /// L4: a follower truncates where its epochs diverge from the leader's, not to its high
    /// watermark.
    TruncateToHighWatermark = "truncate-to-high-watermark",
    /// L6: after a power failure a replica ignores the checkpointed high watermark.
    TrustCheckpoint = "trust-checkpoint",
    /// L6: a broker that flushes before it acknowledges stays eligible after a power failure.
    PowerFailureIsLoss = "power-failure-is-loss",
    /// L2: the high watermark does not move while the ISR is below min.insync.replicas.
    HwUnderMinIsr = "hw-under-min-isr",
    /// B1: a replica that lost data leaves ISR and ELR when it registers.
    UncleanKeepsElr = "unclean-keeps-elr",
    /// P6: the last known leader is elected only if it is alive.
    ElectDeadLastLeader = "elect-dead-last-leader",
    /// P6: the last known leader is elected only if the ELR is empty.
    LastLeaderBeforeElr = "last-leader-before-elr",
    /// P6: a partition that is left without a leader keeps its last one in the metadata.
    ForgetLastLeader = "forget-last-leader",
    /// P6, P7: ELR members are replicas.
    ElrOutsideReplicas = "elr-outside-replicas",
    /// P7: a reassignment completes with min.insync.replicas members in the ISR.
    ReassignBelowMinIsr = "reassign-below-min-isr",
    /// P6, L2: controller and broker agree on the effective min.insync.replicas.
    TwoMinIsrs = "two-min-isrs",
    /// Q4: a voter asks for pre-votes before it becomes a candidate (affects only availability).
    DropPrevote = "drop-prevote",
    /// Q9: a leader resigns if no majority fetches from it (affects only availability).
    DropCheckQuorum = "drop-check-quorum",
    /// Q10: a leader that resigns sends EndQuorumEpoch (affects only availability).
    DropEndQuorum = "drop-end-quorum",
    /// B2: a broker is unfenced only after it has replayed its own registration (affects only
    /// availability).
    UnfenceAtOnce = "unfence-at-once",
    /// L1: a follower that lags for replica.lag.time.max.ms leaves the ISR.
    KeepLaggingFollower = "keep-lagging-follower",
    /// L1: a follower joins the ISR only if it has all records before the leader's epoch.
    JoinBeforeEpochStart = "join-before-epoch-start",
    /// L1: a follower joins the ISR only if it has all records below the leader's high watermark.
    JoinBelowHighWatermark = "join-below-high-watermark",
    /// L4: a follower drops a fetch response that does not continue its log in its leader epoch.
    StaleFetchResponse = "stale-fetch-response",
    /// L3: an AlterPartition response for another leader epoch or partition epoch is ignored.
    StaleAlterPartition = "stale-alter-partition",
    /// L3: a new ISR is in force when its record is replayed, not when the response arrives.
    GrantBeforeRecord = "grant-before-record",
    /// L5: a new leader forgets how far the followers had fetched.
    KeepFollowerState = "keep-follower-state",
    /// L4: a follower's fetch in an earlier leader epoch is refused.
    SkipLeaderEpoch = "skip-leader-epoch",
    /// I3: a producer's sequence numbers have no gaps.
    SkipSequenceCheck = "skip-sequence-check",
    /// I4: a batch of an earlier producer epoch is refused.
    AppendFencedProducer = "append-fenced-producer",
    /// I5: acks=all is refused while the ISR is below min.insync.replicas.
    AppendUnderMinIsr = "append-under-min-isr",
    /// P5: only members of the ISR are elected or, if it is empty, of the ELR.
    ElectAnyReplica = "elect-any-replica",
    /// Q6, L4: the leader sends a diverging follower the point where the logs diverge.
    IgnoreDivergence = "ignore-divergence",
    /// F1: a follower whose log restarts inside a batch appends the whole batch.
    RefuseBeginInside = "refuse-begin-inside",
    /// Q8: a follower ignores the high watermark of a diverging response.
    HwFromDivergence = "hw-from-divergence",
    /// Q3: one vote per epoch.
    VoteTwice = "vote-twice",
    /// K1: a response waits until everything that it depends on is committed.
    ReplyBeforeCommit = "reply-before-commit",
    /// K2: a controller that loses the leadership drops its uncommitted changes.
    KeepOverlay = "keep-overlay",
    /// K2: a coordinator that loses the leadership drops the responses that wait for a commit.
    DeposedResponds = "deposed-responds",
    /// K6: a block of producer ids is in the metadata before it is given out.
    ProducerIdsUnrecorded = "producer-ids-unrecorded",
    /// B1: a new process of a broker leaves all ISRs.
    RestartKeepsIsr = "restart-keeps-isr",
    /// B1: the same process keeps its broker epoch when it registers again (affects only
    /// availability).
    NewEpochSameProcess = "new-epoch-same-process",
    /// B2: a broker exits only when it is fenced and leads no partition.
    StopWhileLeading = "stop-while-leading",
    /// B3: one broker is fenced per event.
    FenceTwoAtOnce = "fence-two-at-once",
    /// B4: a stopping broker leaves the ISRs.
    StoppingStaysInIsr = "stopping-stays-in-isr",
    /// K3: a new controller gives each unfenced broker a session, which can expire.
    NoSessionAfterFailover = "no-session-after-failover",
    /// P5: each partition changes by the settings of its own topic.
    SettingsOfFirstTopic = "settings-of-first-topic",
    /// B4: an unregistered broker leaves the ISRs.
    UnregisterKeepsIsr = "unregister-keeps-isr",
    /// P1: only active replicas are in a new partition's ISR.
    InactiveInNewIsr = "inactive-in-new-isr",
    /// P1: no two topics have the same name.
    TopicNameTwice = "topic-name-twice",
    /// P3: a replica joins the ISR only under the broker epoch that the leader saw (KIP-903).
    AnyBrokerEpochJoins = "any-broker-epoch-joins",
    /// P4: a smaller ISR alone does not raise the leader epoch (KAFKA-15021; affects only
    /// availability).
    BumpOnShrink = "bump-on-shrink",
    /// P5: the preferred replica is elected only if it is in the ISR.
    PreferredFromAnywhere = "preferred-from-anywhere",
    /// P6: an election that is triggered by no change of the partition keeps the ELR.
    ElectionWipesElr = "election-wipes-elr",
    /// P6: a min.insync.replicas that falls to the size of the ISR clears the ELR.
    MinIsrKeepsElr = "min-isr-keeps-elr",
    /// P6: a lower min.insync.replicas ends only the ELRs that are stale, also if they are more than a batch can name.
    LargeChangeClearsAllElrs = "large-change-clears-all-elrs",
    /// P7: a reassignment is cancelled only if enough other replicas have every acknowledged
    /// record.
    CancelBelowMinIsr = "cancel-below-min-isr",
    /// P7: a replica that is removed from the partition leaves the ISR.
    RemovedStaysInIsr = "removed-stays-in-isr",
    /// Q12: a voter set is in force as soon as it is in the log, not when it is committed.
    VotersOnCommit = "voters-on-commit",
    /// Q8, Q12: a node that truncates a Voters record uses the one before it.
    VotersSurviveTruncation = "voters-survive-truncation",
    /// Q12: a new voter first catches up with the leader's log (affects only availability).
    AddBeforeCaughtUp = "add-before-caught-up",
    /// Q12: a leader whose removal is committed resigns (affects only availability).
    RemovedLeaderLeads = "removed-leader-leads",
    /// P3: a refusal for an ineligible member raises the partition epoch, so that copies of the
    /// request are refused too.
    RefuseWithoutTrace = "refuse-without-trace",
    /// L7: a coordinator's records are appended in the leader epoch in which it has decided on them.
    AppendInLaterEpoch = "append-in-later-epoch",
    /// L6: a restarted broker ignores metadata from before its registration.
    ViewWithoutRegistration = "view-without-registration",
    /// L6: if a process has ended while it registered, the next one repeats that registration first.
    ForgetRegistration = "forget-registration",
    /// I1: truncating the log also truncates the producer state.
    KeepProducerState = "keep-producer-state",
    /// I1: a follower whose log begins again gets the producers of the deleted records from its leader.
    RestartWithoutProducers = "restart-without-producers",
    /// I2: a duplicate is acknowledged only when the original is committed.
    DuplicateAboveHighWatermark = "duplicate-above-high-watermark",
    /// I2: a transactional batch is a duplicate only of a batch in its open transaction.
    DuplicateAcrossMarker = "duplicate-across-marker",
    /// Q2: a restarted candidate waits for the next epoch: votes that still arrive were given to
    /// the log that it had before.
    RestartAsCandidate = "restart-as-candidate",
    /// Q8: a follower's high watermark does not pass the end of its own log.
    HwBeyondOwnEnd = "hw-beyond-own-end",
    /// Q7: the high watermark never falls, though a new leader's can be behind its followers'.
    HwFalls = "hw-falls",
    /// Q3: a vote counts in the epoch in which it was given.
    StaleVoteCounts = "stale-vote-counts",
    /// Q13: only controllers of the cluster take part in elections.
    HeedStrangers = "heed-strangers",
    /// Q13: an impossible message closes its link and stops no node.
    StopOnClaim = "stop-on-claim",
    /// G17: if a member sends a second request, the waiting one is answered.
    ParkedTwice = "parked-twice",
    /// G18: a JoinGroup request that arrives after its repetition is ignored.
    OvertakenJoin = "overtaken-join",
    /// G18: a JoinGroup request that is repeated on an earlier connection is accepted.
    RepeatedJoinRefused = "repeated-join-refused",
    /// O3: a commit that arrives after a later one of its member does not lower an offset.
    OvertakenCommit = "overtaken-commit",
    /// G22: a member id with which no client joins is removed after a session timeout.
    PendingIdNeverExpires = "pending-id-never-expires",
    /// G26: a rebalance ends if the last missing member is removed.
    RemovalDoesNotComplete = "removal-does-not-complete",
    /// G26: a rebalance ends if the last unused member id is removed.
    PendingExpiryDoesNotComplete = "pending-expiry-does-not-complete",
    /// G28: a SyncGroup request must contain the present generation.
    SyncAnyGeneration = "sync-any-generation",
    /// G30: a member that does not send SyncGroup is removed.
    NoSyncTimer = "no-sync-timer",
    /// G31: the new member id of a static member is written to the log.
    StaticNotWritten = "static-not-written",
    /// G31: a static leader that restarts knows that it is the leader.
    ReplacedLeaderBlind = "replaced-leader-blind",
    /// O2: only members of the present generation commit offsets.
    CommitAnyGeneration = "commit-any-generation",
    /// N4: a heartbeat that arrives after a later one is ignored.
    OvertakenHeartbeat = "overtaken-heartbeat",
    /// N9: a partition that a member still has to give up is not free.
    PendingIsFree = "pending-is-free",
    /// N9: a member gets only partitions that nobody else has.
    GrantUnreleased = "grant-unreleased",
    /// N10: a member gives partitions up before it moves to the next epoch.
    AdvanceWithoutRevocation = "advance-without-revocation",
    /// N13: a member may be about to read what it was assigned, though it does not say so yet.
    ReportedIsHeld = "reported-is-held",
    /// N13: a coordinator that takes over asks a member for its partitions.
    UnknownIsReported = "unknown-is-reported",
    /// N14: a member that has given partitions up has a higher epoch.
    EpochKept = "epoch-kept",
    /// N15: the last member's leaving leaves nothing to assign.
    EmptyGroupBehind = "empty-group-behind",
    /// N21: a member that has no assignment yet does not prevent the change of the protocol.
    UpgradeNeedsAssignment = "upgrade-needs-assignment",
    /// O11: with an earlier epoch a member commits only what it has now.
    CommitAnyEpoch = "commit-any-epoch",
    /// O11: with an earlier epoch a member commits only partitions that it has had since that epoch.
    AssignmentEpochIgnored = "assignment-epoch-ignored",
    /// T4: a partition gets its marker when the outcome is committed.
    MarkersBeforeCommit = "markers-before-commit",
    /// T7: a process that is no longer the owner does not abort the transaction of the present one.
    FencedInitAborts = "fenced-init-aborts",
    /// T7: a transaction that is being aborted is not aborted again for its next owner.
    FencedTwice = "fenced-twice",
    /// T7: a new owner gets its epoch when the open transaction is aborted.
    InitSkipsAbort = "init-skips-abort",
    /// T9: a partition joins only if the coordinator's broker knows it.
    UnknownPartitionJoins = "unknown-partition-joins",
    /// T24: in transaction version 2, a marker does not end a transaction with its own epoch.
    MarkerEpochEqual = "marker-epoch-equal",
    /// T24: markers of an earlier coordinator are refused.
    NoCoordinatorEpoch = "no-coordinator-epoch",
    /// T24: a marker also fences a producer that has written nothing here.
    MarkerNeedsState = "marker-needs-state",
    /// T26: an answer of the coordinator counts only until the next marker.
    LateAnswerJoins = "late-answer-joins",
    /// T27: consumers read a transaction when its marker is committed.
    StableBeforeCommit = "stable-before-commit",
    /// T27: the record at the last stable offset is not stable.
    StableIsInclusive = "stable-is-inclusive",
    /// T11: each transaction has an epoch of its own.
    EpochStays = "epoch-stays",
    /// T10: a coordinator commits a record before it answers a repeated EndTxn of transaction version 1.
    DeposedRepeatsEnd = "deposed-repeats-end",
    /// T10: a coordinator commits a record before it answers a repeated AddPartitionsToTxn.
    DeposedRepeatsAdd = "deposed-repeats-add",
    /// T21: a broker does not ask a coordinator that is older than the producer's last marker.
    DeposedVerifies = "deposed-verifies",
    /// T11: a repeated request gets the same response only if it asks for the same outcome.
    RetryIgnoresOutcome = "retry-ignores-outcome",
    /// T12: a timeout fences the producer.
    TimeoutKeepsEpoch = "timeout-keeps-epoch",
    /// T14: a new coordinator acts only on committed records.
    ActOnUncommitted = "act-on-uncommitted",
    /// T14: a new coordinator writes the markers of the transactions that it finds decided.
    FailoverForgetsMarkers = "failover-forgets-markers",
    /// T17: an answer counts only for the coordinator that has sent the marker.
    StaleMarkerCounts = "stale-marker-counts",
    /// T17: a transaction is complete when all its partitions have their markers.
    CompleteEarly = "complete-early",
    /// T19: a marker by hand is refused while a coordinator has to end the transaction.
    AbortKnownTransaction = "abort-known-transaction",
    /// T19: a marker by hand is refused if the producer has written since the coordinators were asked.
    LateRepair = "late-repair",
    /// T19: a marker by hand is refused unless the controller confirms who the coordinators are.
    DeposedAbandons = "deposed-abandons",
    /// T34: only a commit of transaction version 2 shows the outcome of all records of an epoch.
    GuessLostCommit = "guess-lost-commit",
    /// W1, W2: a node uses the cluster's time, and believes no stored time in the future.
    OwnClock = "own-clock",
    /// I1: a refused batch does not change the producer state.
    StateBeforeAppend = "state-before-append",
    /// K8: the voters must support a new format level, as the brokers must.
    RaiseWithoutVoters = "raise-without-voters",
    /// K8: the release of a stopped node is unknown, whatever it ran last.
    RaiseWithStoppedNode = "raise-with-stopped-node",
    /// D1: the loss of one log does not count for the other logs of its broker.
    LossOfWholeBroker = "loss-of-whole-broker",
    /// D1: a replica whose log is missing without a trace is not electable.
    MissingLogCounts = "missing-log-counts",
    /// D2: an election without an eligible replica takes the longest log, not the first one.
    ElectFirstLog = "elect-first-log",
    /// D3: a leader that has only its disk as evidence resigns for a follower with a longer log.
    ShorterLogLeads = "shorter-log-leads",
    /// D3: a follower does not truncate committed records, also if it is outside the ISR.
    TruncateCommitted = "truncate-committed",
    /// D5: only the leader applies retention.
    FollowerDeletes = "follower-deletes",
    /// D6: a deletion is confirmed when every electable replica has the new start.
    ConfirmDeletionAtOnce = "confirm-deletion-at-once",
    /// D6: a follower joins the ISR only with the leader's start.
    JoinBelowStart = "join-below-start",
    /// D3: a leader resigns for a longer log only if that continues its own.
    DivergedLogLeads = "diverged-log-leads",
    /// D3: a leader that has deleted records still resigns for a longer log, which takes its start.
    DeletionHidesRollback = "deletion-hides-rollback",
    /// D3: a leader from outside ISR and ELR also resigns for a longer log that lacks its uncommitted records.
    StandInIsTrusted = "stand-in-is-trusted",
    /// D3: a leader that resigns drops the uncommitted records of its epoch.
    ResignedKeepsTail = "resigned-keeps-tail",
    /// D3: a follower flushes its log before it asks to lead.
    SuccessorUnflushed = "successor-unflushed",
    /// D3: the eligible replicas stay eligible when a leader hands over to a longer log.
    HandoverClearsElr = "handover-clears-elr",
    /// D3: the successor of an eligible leader is eligible, and does not give way to a log that has diverged.
    SuccessorIsUnclean = "successor-is-unclean",
    /// D9: a replica that lacks the first records of a hole still provides the later ones.
    LaterRecordsGivenUp = "later-records-given-up",
    /// D9: a replica with an older copy is asked again when all others lack the records.
    OlderCopyOnlyIfLast = "older-copy-only-if-last",
    /// D9: a patch that leaves a hole does not discard the segment's own doubtful batches.
    PatchDiscardsOwnCopy = "patch-discards-own-copy",
    /// D10: a start takes a log's end only from a batch whose checksum is right.
    UncheckedEnd = "unchecked-end",
    /// D10: retention takes a segment's age only from batches whose checksums are right.
    UncheckedTimestamp = "unchecked-timestamp",
    /// D10: the state of producers follows only from checked batches, and a repair discards what contradicts it.
    UncheckedProducer = "unchecked-producer",
    /// K4: a node stops if a read of the metadata log lacks records.
    ReplayOverGap = "replay-over-gap",
    /// L1: a follower with a new broker epoch sends all its positions again.
    SessionOutlivesEpoch = "session-outlives-epoch",
    /// C5: a tombstone outlasts the first cleaning that reads it.
    TombstoneAtOnce = "tombstone-at-once",
    /// C12: a tombstone waits for the other replicas, and not only for `delete.retention.ms`.
    TombstoneByTime = "tombstone-by-time",
    /// C12: a replica reports how far it has cleaned its log, not how far it has received it.
    ReportLogEnd = "report-log-end",
    /// C12: a report from before a change of the replicas does not count.
    ReportOutlivesReplica = "report-outlives-replica",
    /// C12: a report of a broker's earlier process does not count.
    ReportOutlivesProcess = "report-outlives-process",
    /// C14: a log that ends below removed tombstones is discarded, and not continued.
    OldCopyContinues = "old-copy-continues",
    /// C6: an aborted record replaces no other.
    AbortedReplaces = "aborted-replaces",
    /// C6: a marker stays as long as its transaction has data.
    MarkerBeforeData = "marker-before-data",
    /// C13: a cleaned batch is no longer a part of a transaction.
    BatchNeedsMarker = "batch-needs-marker",
    /// C7: the last batches of a producer stay, if only as headers.
    DropLastBatches = "drop-last-batches",
    /// P9: a broker is replaced only when it has been down for auto.balance.delay.ms.
    HealAtOnce = "heal-at-once",
    /// P10: no move begins while half of the brokers are down.
    HealInOutage = "heal-in-outage",
    /// P11: a replica goes only where its bytes fit.
    MoveWithoutRoom = "move-without-room",
    /// P11: a report that was measured before a move ended is dropped.
    BalanceOnOldReport = "balance-on-old-report",
    /// P12: a partition that an operator reassigns is left alone.
    OverrideOperator = "override-operator",
    /// P12: after an operator's reassignment no broker with replicas is new any more.
    RefillDrained = "refill-drained",
    /// P13: a move is not cancelled if one of its new replicas has all records.
    CancelInSync = "cancel-in-sync",
    /// P13: a partition with fewer replicas than min.insync.replicas stays on brokers that run.
    MoveBelowMinIsr = "move-below-min-isr",
    /// P9: a new broker is filled only while no broker is down and nothing moves.
    FillInTrouble = "fill-in-trouble",
    /// P9: the replicas of dead brokers get the room before those of full disks.
    RelieveBeforeHealing = "relieve-before-healing",
    /// P11: the end of an operator's reassignment outdates the reports, too.
    OrderKeepsReports = "order-keeps-reports",
    /// P13: a move whose new broker is down or full is cancelled.
    KeepStuckMove = "keep-stuck-move",
    /// P13: a partition without a leader is not moved.
    MoveWithoutLeader = "move-without-leader",
    /// S10: only the connection of a member's present share session releases its records.
    OldConnectionEndsSession = "old-connection-ends-session",
    /// S13: a record between two stored spans is available.
    HoleIsFinished = "hole-is-finished",
    /// S15: the window begins at the stored start offset.
    WindowFromMemory = "window-from-memory",
    /// S16: only the holder of a record acknowledges it.
    AnybodyAcknowledges = "anybody-acknowledges",
    /// S17: the delivery limit also applies when a lock expires.
    ExpiryIgnoresLimit = "expiry-ignores-limit",
    /// S18: the timer of one lock does not end a later one.
    StaleLock = "stale-lock",
    /// S19: a record's last delivery has no other record.
    PoisonTakesNeighbours = "poison-takes-neighbours",
    /// S20: the leader leaves out aborted records.
    AbortedDelivered = "aborted-delivered",
    /// S21: a released record that the log has lost is finished.
    CompactedStaysAvailable = "compacted-stays-available",
    /// S24: an earlier leader does not take the grant from a later one.
    LoadAnyEpoch = "load-any-epoch",
    /// S25: the load stores the first start offset.
    StartNotStored = "start-not-stored",
    /// S26: a new partition is read from its start.
    NewPartitionAtLatest = "new-partition-at-latest",
    /// S27: a store does not replace a reset or a later leader's progress.
    StoreAnyGrant = "store-any-grant",
    /// S27: a store that arrives late does not replace a later one.
    StoreAnyOrder = "store-any-order",
    /// S28: an acknowledgement succeeds when it is stored.
    AnswerBeforeStore = "answer-before-store",
    /// S29: a new share session makes the leader try its grant.
    ResetUnnoticed = "reset-unnoticed",
    /// S30: offsets that an unclean election has given to other records are not finished.
    ProgressOutlivesLog = "progress-outlives-log",
    /// S34: a process gets a task only when it has given up the task's other role.
    StandbyBesideActive = "standby-beside-active",
    /// M1: a transaction that has named a mirror topic leaves no marker there.
    MarkerInMirror = "marker-in-mirror",
    /// M2: mirrored batches are appended only at their own offsets.
    AppendAnywhere = "append-anywhere",
    /// M2: only a mirror topic takes mirrored batches.
    AppendAfterPromotion = "append-after-promotion",
    /// M2: the sender learns the log's end when all below it is committed.
    PromoteBeforeCommit = "promote-before-commit",
    /// M5: a gap batch takes the place of offsets without a batch.
    HoleKept = "hole-kept",
    /// M7: no mirrored batch has a producer id that this cluster gives out.
    ProducerIdsMeet = "producer-ids-meet",
    /// M8: transactions that are open at the end of a copy are aborted.
    OpenForEver = "open-for-ever",
    /// M9: the source is read up to its high watermark.
    MirrorReadsCommitted = "mirror-reads-committed",
    /// M12: a group's offset is at most the end of the copy.
    OffsetBeyondEnd = "offset-beyond-end",
    /// R1: the next id follows the highest one that was ever given.
    NextIdFromLiveSchemas = "next-id-from-live-schemas",
    /// R1: a decision is appended only at the end of the log for which it was made.
    AppendBehindForeign = "append-behind-foreign",
    /// R2: the highest id stays in the log when its schema is deleted.
    HighestIdNotStored = "highest-id-not-stored",
    /// R3: a schema that is a live version gets no second one.
    RegisterAgain = "register-again",
    /// R4: a verdict counts only for the versions and settings that it was made for.
    StaleVerdict = "stale-verdict",
    /// R5: a version stays while a live one refers to it.
    DeleteReferenced = "delete-referenced",
    /// R6: a new leader answers when the records of earlier leaders are committed.
    ReadBeforeCatchingUp = "read-before-catching-up",
    /// R6: a leader answers when other replicas confirm its epoch.
    ReadFromDeposed = "read-from-deposed",
    /// R6: a leader asks every replica that may be elected, also those outside its ISR.
    ReadFromLoneLeader = "read-from-lone-leader",
    /// R7: each spelling of a key gets a tombstone.
    TombstoneOfOwnKey = "tombstone-of-own-key",
    /// Q12: an observer campaigns if a candidate with a shorter log needs its vote.
    ObserverNeverCampaigns = "observer-never-campaigns",
    /// Q13: a node without a working leader connects to a voter whose addition it has missed.
    IgnoreNewVoters = "ignore-new-voters",
    /// H2: a broker is suspected only if most other nodes work.
    SuspectWithoutWitnesses = "suspect-without-witnesses",
    /// H2: a sync has a deadline.
    IgnoreHangingSyncs = "ignore-hanging-syncs",
    /// H2: nobody is suspected if a node's file sets the timeout of sessions or of followers.
    IgnoreOwnTimeouts = "ignore-own-timeouts",
    /// H3: a suspected follower leaves the ISR.
    SuspectStaysFollower = "suspect-stays-follower",
    /// H3: a suspected follower stays if the ISR would become too small.
    SpareBelowMinIsr = "spare-below-min-isr",
    /// H4: a suspected leader hands over.
    SuspectStaysLeader = "suspect-stays-leader",
    /// H4: a suspected leader stays if no other replicas could commit.
    HandOverToNobody = "hand-over-to-nobody",
    /// H5: a suspect does not return to an ISR that is large enough.
    SuspectRejoins = "suspect-rejoins",
    /// H5: a suspect returns to an ISR that is too small.
    NeededSuspectStaysOut = "needed-suspect-stays-out",
    /// H5: a broker that fails again waits longer.
    ProbationNeverGrows = "probation-never-grows",
    /// H5, P14: a suspect or a broker in maintenance is elected only if no other replica can be.
    ElectReluctant = "elect-reluctant",
    /// H6: a leader learns from any node that it was replaced.
    ReplacedLeaderStays = "replaced-leader-stays",
    /// H6: a leader that reaches no node sends its clients on.
    CutOffLeaderStays = "cut-off-leader-stays",
}
