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
    /// A coordinator sends a record that it has decided on in the previous leader epoch.
    AppendLate {
        leader: u8,
    },
    /// The broker replays the latest metadata.
    Replay {
        broker: u8,
    },
    /// A fetch and its response, as one step.
    Fetch {
        follower: u8,
        leader: u8,
    },
    /// The leader handles a fetch or an objection.
    AnswerFetch {
        follower: u8,
        leader: u8,
    },
    /// The follower receives the response.
    ReceiveFetchResponse {
        follower: u8,
        leader: u8,
    },
    /// The response is lost, or a request whose response is no longer needed.
    LoseFetch {
        follower: u8,
        leader: u8,
    },
    /// The controller handles an AlterPartition.
    Decide {
        leader: u8,
    },
    ReceiveAlterResponse {
        leader: u8,
    },
    /// The response is lost, or a request whose response is no longer needed.
    LoseAlter {
        leader: u8,
    },
    /// A leader repeats a refused or unanswered proposal.
    RetryAlter {
        leader: u8,
    },
    /// A leader notices that a follower has stopped fetching.
    FindSilent {
        leader: u8,
        follower: u8,
    },
    Flush {
        broker: u8,
    },
    Fence {
        broker: u8,
    },
    Unfence {
        broker: u8,
    },
    Stop {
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
    /// A client sends the next record, and expects no response.
    AppendWithAcks0 {
        leader: u8,
    },
    /// A client sends the next record, and waits only for the leader's log.
    AppendWithAcks1 {
        leader: u8,
    },
    /// A produce request times out. `place` counts the leader's open requests from the oldest.
    ExpireRequest {
        leader: u8,
        place: u8,
    },
    /// The leader's lag timer for this follower runs out.
    ExpireLag {
        leader: u8,
        follower: u8,
    },
    /// The leader stops waiting for the response to its AlterPartition.
    ExpireAlter {
        leader: u8,
    },
    /// The follower learns that its fetch will get no response.
    FailFetch {
        follower: u8,
    },
    /// An administrator deletes all committed records.
    DeleteRecords {
        leader: u8,
    },
}
