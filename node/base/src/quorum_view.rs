//! A description of the quorum, as nodes send it to each other and as clients get it.

use kraft_model::{Epoch, NodeId, Offset};
use kraft_storage::VoterEndpoint;
use serde::{Deserialize, Serialize};

/// The keys in a controller's file on which the durability of records depends. It tells them to the nodes that have a link to it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ControllerSettings {
    /// `unclean.leader.election.enable`
    pub allows_unclean_elections: bool,
    /// `broker.rack`
    pub rack: Option<String>,
}

/// The quorum from the point of view of one node.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct QuorumView {
    pub leader: Option<NodeId>,
    pub epoch: Epoch,
    pub high_watermark: Offset,
    pub voters: Vec<VoterView>,
    pub observers: Vec<VoterView>,
}

impl QuorumView {
    /// The leader's wall clock when it made this view. `None` if another node has made it.
    pub fn leader_time_ms(&self) -> Option<i64> {
        let leader = self.voters.iter().find(|voter| Some(voter.id) == self.leader)?;
        Some(leader.last_fetch_ms).filter(|time| *time >= 0)
    }
}

/// A replica of the metadata log. Times are in milliseconds since the Unix epoch, -1 if unknown.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct VoterView {
    pub id: NodeId,
    pub directory: kraft_model::DirectoryId,
    pub end: Offset,
    pub last_fetch_ms: i64,
    pub last_caught_up_ms: i64,
    /// Whether it could vote. A broker without the controller role only reads.
    #[serde(default)]
    pub controller: bool,
    /// Its endpoints, from the Voters record or from its own Hello.
    #[serde(default)]
    pub endpoints: Vec<VoterEndpoint>,
}
