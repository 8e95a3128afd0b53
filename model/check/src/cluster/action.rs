//! The actions of the model.

/// An event in the modelled cluster. Brokers are indices.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Action {
    /// A client sends the next record with acks=all to a broker that leads, or believes it does.
    Append {
        leader: u8,
    },
    /// The producer sends its last record again.
    Resend {
        leader: u8,
    },
    /// The broker replays the next committed batch.
    Replay {
        broker: u8,
    },
    /// A fetch and its response, as one step. The response can be lost.
    Fetch {
        follower: u8,
        lost: bool,
    },
    /// A leader notices that a follower has stopped fetching.
    FindSilent {
        leader: u8,
        follower: u8,
    },
    /// A controller handles an AlterPartition.
    Decide {
        leader: u8,
        to: Receiver,
    },
    /// The leader receives the response.
    ReceiveAlterResponse {
        leader: u8,
    },
    /// A leader repeats a refused proposal.
    RetryAlter {
        leader: u8,
    },
    /// The link breaks, and the leader sends its request again.
    Repeat {
        leader: u8,
    },
    /// The first copy of such a request arrives late.
    DecideLate,
    /// The broker registers or sends a heartbeat, and a controller handles it.
    RegisterOrHeartbeat {
        broker: u8,
        to: Receiver,
    },
    /// The session of a running broker expires.
    ExpireSession {
        broker: u8,
    },
    /// The controller learns that a broker's process is dead.
    PeerGone {
        broker: u8,
    },
    /// The first pending metadata batch is committed.
    Commit,
    /// Another node leads the quorum. It has the first `kept` pending batches.
    FailOver {
        kept: u8,
        deposed_is_unaware: bool,
    },
    /// The deposed controller learns of its successor.
    LearnOfFailOver,
    /// An operator reassigns the partition, or cancels a reassignment.
    Reassign,
    /// An operator sets min.insync.replicas.
    Configure,
    /// An operator asks for the election of the preferred replica.
    ElectPreferred,
    /// An operator unregisters the broker, which may still run.
    Unregister {
        broker: u8,
    },
    /// An operator stops the broker in an orderly way.
    Stop {
        broker: u8,
    },
    /// The process is killed.
    Kill {
        broker: u8,
    },
    /// The broker loses power. The first `kept` unflushed records are on disk nevertheless.
    Crash {
        broker: u8,
        kept: u8,
    },
    Restart {
        broker: u8,
    },
    /// The controller gets the replica's report: the end of its log, or its resignation.
    Report {
        broker: u8,
    },
}

/// The controller that receives a request.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Receiver {
    Active,
    /// The previous one, which does not know yet that it was deposed.
    Deposed,
}
