//! The first message of a handshake.

use kraft_base::quorum_view::ControllerSettings;
use kraft_config::Roles;
use kraft_model::metadata::FormatLevel;
use kraft_model::raft::CommitPoint;
use kraft_model::{ClusterId, DirectoryId, Incarnation, NodeId};
use serde::{Deserialize, Serialize};

use super::known::Endpoint;

/// The lowest id of an operator's tool. No node uses such ids.
pub(super) const FIRST_TOOL: i32 = i32::MAX - 0xffff;

/// The message with which a node identifies itself. New fields are added at the end, with a
/// default.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Hello {
    pub cluster: ClusterId,
    pub node: NodeId,
    pub directory: DirectoryId,
    pub controller: bool,
    pub broker: bool,
    pub incarnation: Incarnation,
    /// Lowest and highest format level that the node supports.
    pub versions: (u8, u8),
    /// Where other nodes reach it: host, port.
    pub endpoint: Endpoint,
    /// The dialler only wants the response, not a link.
    pub probe: bool,
    /// A random number for the link that this node dials. In a probe: the ticket of a link that
    /// claims to come from the probed node, which repeats it in its response if it has dialled that
    /// link. 0: none.
    #[serde(default)]
    pub ticket: u64,
    /// The ticket with which the receiver has last dialled this node. It proves the identity of a node that
    /// the receiver cannot dial any more. 0: none.
    #[serde(default)]
    pub received: u64,
    /// The last batch of metadata that the node has replayed (Q15).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub commit_point: Option<CommitPoint>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub settings: Option<ControllerSettings>,
}

impl Hello {
    pub fn roles(&self) -> Roles {
        Roles { controller: self.controller, broker: self.broker }
    }

    /// The highest format level of the sender's release.
    pub(crate) fn newest(&self) -> FormatLevel {
        FormatLevel(self.versions.1.into())
    }

    /// Whether an operator's tool has sent it, whose id means nothing.
    pub(super) fn is_of_tool(&self) -> bool {
        !self.controller && !self.broker && self.node.0 >= FIRST_TOOL
    }
}

pub(super) fn byte(level: FormatLevel) -> u8 {
    u8::try_from(level.0).unwrap_or(u8::MAX)
}
