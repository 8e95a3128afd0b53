//! A node's changing state in a few bytes, for a checker that stores and compares millions of them.
//!
//! ```text
//!   Quorum ── packed() ──▶ PackedQuorum (some 20 bytes) ── Quorum::with ──▶ Quorum
//! ```
//!
//! This works for ids from 1 to 15, epochs and offsets below 254, directories whose lowest four
//! bits are their node's id, and voters in ascending order of their directories. Some state is left
//! out:
//!
//! * What affects only how long a timer runs, since no checker measures time: the number of lost
//!   elections, and the voters that have fetched since the check-quorum timer was last set.
//! * The id of a voter change, which only the shell uses.
//! * The controller that an observer asks next. A checker lets it ask any of them
//!   ([`Quorum::asking`]).

mod role;

use super::quorum::Quorum;
use super::role::Contact;
use super::voters::VoterSet;
use crate::limits::MAX_VOTERS;
use crate::log::Voters;
use crate::{DirectoryId, Epoch, NodeId, Offset, ReplicaKey, Rules};

use role::SmallRole;

/// The changing state of a [`Quorum`]; see the module.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct PackedQuorum {
    voters: SmallVoters,
    /// The offset of their Voters record plus one, so that the voters with which the log was
    /// formatted have 0.
    voters_at: Option<u8>,
    epoch: u8,
    vote: SmallKey,
    high_watermark: u8,
    connected: VoterSet,
    bootstrap_controllers: SmallIds,
    former_leader: SmallId,
    role: SmallRole,
}

/// The voters, as their directories in ascending order; 0 for none.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct SmallVoters([u8; MAX_VOTERS]);

/// A node's id, 0 for none.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct SmallId(u8);

/// A set of nodes, as bits by id.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct SmallIds(u16);

/// A voter's key, as its directory; 0 for none.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct SmallKey(u8);

fn small(number: i64) -> u8 {
    u8::try_from(number).expect("a checked quorum counts to 255 at most")
}

impl SmallId {
    fn of(id: Option<NodeId>) -> Self {
        SmallId(id.map_or(0, |id| small(i64::from(id.0))))
    }

    fn id(self) -> Option<NodeId> {
        (self.0 > 0).then_some(NodeId(i32::from(self.0)))
    }

    fn renamed(self, places: &[usize]) -> Self {
        SmallId(renamed(self.0, places))
    }
}

impl SmallIds {
    fn of(ids: &[NodeId]) -> Self {
        SmallIds(ids.iter().fold(0, |bits, id| bits | 1 << id.0))
    }

    fn ids(self) -> impl Iterator<Item = u8> {
        (1..16).filter(move |id| self.0 & 1 << id != 0)
    }

    fn renamed(self, places: &[usize]) -> Self {
        SmallIds(self.ids().fold(0, |bits, id| bits | 1 << renamed(id, places)))
    }
}

impl SmallKey {
    fn of(key: Option<ReplicaKey>) -> Self {
        SmallKey(key.map_or(0, |key| key.directory.0 as u8))
    }

    fn key(self) -> Option<ReplicaKey> {
        let (id, directory) = (NodeId(i32::from(self.0 & 15)), DirectoryId(u128::from(self.0)));
        (self.0 > 0).then_some(ReplicaKey { id, directory })
    }

    fn renamed(self, places: &[usize]) -> Self {
        SmallKey(self.0 & !15 | renamed(self.0 & 15, places))
    }
}

/// The new id when the node at each position `at` moves to `places[at]`. Ids begin at 1; 0 means no
/// node.
fn renamed(id: u8, places: &[usize]) -> u8 {
    if id == 0 { 0 } else { places[usize::from(id) - 1] as u8 + 1 }
}

impl SmallVoters {
    fn of(voters: &Voters) -> Self {
        let mut small = [0; MAX_VOTERS];
        small.iter_mut().zip(voters).for_each(|(to, &key)| *to = SmallKey::of(Some(key)).0);
        debug_assert!(small[..voters.len()].is_sorted(), "voters are in ascending order");
        SmallVoters(small)
    }

    fn voters(self) -> Voters {
        self.0.into_iter().map_while(|key| SmallKey(key).key()).collect()
    }

    fn len(self) -> usize {
        self.0.iter().take_while(|&&key| key > 0).count()
    }

    /// The voters after nodes have moved, and the new position of each voter.
    fn renamed(self, places: &[usize]) -> (Self, [usize; MAX_VOTERS]) {
        let len = self.len();
        let mut sorted = self.0.map(|key| SmallKey(key).renamed(places).0);
        let moved = sorted;
        sorted[..len].sort_unstable();
        let position = |at: usize| sorted[..len].iter().position(|&key| key == moved[at]);
        (SmallVoters(sorted), std::array::from_fn(|at| position(at).unwrap_or(at)))
    }
}

impl<R: Rules> Quorum<R> {
    /// The state that changes from step to step.
    pub fn packed(&self) -> PackedQuorum {
        // Destructured, so that the compiler finds a field that is missing here.
        let Quorum {
            rules: _,
            me: _,
            configured: _,
            voters,
            voters_at,
            epoch,
            vote,
            role,
            high_watermark,
            connected,
            attempts: _,
            next_source: _,
            ref bootstrap_controllers,
            former_leader,
        } = *self;
        PackedQuorum {
            voters: SmallVoters::of(&voters),
            voters_at: voters_at.map(|at| small(at.0 + 1)),
            epoch: small(i64::from(epoch.0)),
            vote: SmallKey::of(vote),
            high_watermark: small(high_watermark.0),
            connected,
            bootstrap_controllers: SmallIds::of(bootstrap_controllers),
            former_leader: SmallId::of(former_leader),
            role: SmallRole::of(&role),
        }
    }

    /// This node in another state.
    #[must_use]
    pub fn with(&self, packed: PackedQuorum) -> Self {
        let PackedQuorum { voters, voters_at, epoch, vote, high_watermark, .. } = packed;
        let PackedQuorum { connected, bootstrap_controllers, former_leader, role, .. } = packed;
        Quorum {
            rules: self.rules,
            me: self.me,
            configured: self.configured,
            voters: voters.voters(),
            voters_at: voters_at.map(|at| Offset(i64::from(at) - 1)),
            epoch: Epoch(i32::from(epoch)),
            vote: vote.key(),
            role: role.role(voters.len()),
            high_watermark: Offset(i64::from(high_watermark)),
            connected,
            attempts: 0,
            next_source: 0,
            bootstrap_controllers: bootstrap_controllers
                .ids()
                .map(|id| NodeId(i32::from(id)))
                .collect(),
            former_leader: former_leader.id(),
        }
    }
}

impl<R: Rules> Quorum<R> {
    /// This node, with the `place`th of its leader sources as the next one that it asks.
    #[must_use]
    pub fn asking(self, place: u8) -> Self {
        Quorum { next_source: place, ..self }
    }
}

/// State that a checker can read without unpacking the machine.
impl PackedQuorum {
    pub fn epoch(&self) -> Epoch {
        Epoch(i32::from(self.epoch))
    }

    pub fn high_watermark(&self) -> Offset {
        Offset(i64::from(self.high_watermark))
    }

    pub fn is_leader(&self) -> bool {
        matches!(self.role, SmallRole::Leader { .. })
    }

    /// The leader of this epoch, if it is another node.
    pub fn other_leader(&self) -> Option<NodeId> {
        match self.role {
            SmallRole::Follower { leader, .. } | SmallRole::Prospective { leader, .. } => {
                leader.id()
            }
            _ => None,
        }
    }

    /// As [`Quorum::has_fetched`].
    pub fn has_fetched(&self) -> bool {
        matches!(self.role, SmallRole::Follower { contact: Contact::Fetched, .. })
    }

    pub fn is_candidate(&self) -> bool {
        matches!(self.role, SmallRole::Candidate { .. })
    }

    pub fn is_resigned(&self) -> bool {
        self.role == SmallRole::Resigned
    }

    pub fn is_unattached(&self) -> bool {
        self.role == SmallRole::Unattached
    }

    pub fn is_prospective(&self) -> bool {
        matches!(self.role, SmallRole::Prospective { .. })
    }

    /// The voters in force, as their directories in ascending order; 0 for none.
    pub fn voters(&self) -> [u8; MAX_VOTERS] {
        self.voters.0
    }

    /// The offset of the Voters record in force, if there is one; -1 if the log was formatted with
    /// these voters.
    pub fn voters_at(&self) -> Option<i64> {
        self.voters_at.map(|at| i64::from(at) - 1)
    }

    /// The same state after the node with the id `at + 1` has got the id `places[at] + 1`.
    #[must_use]
    pub fn renamed(self, places: &[usize]) -> Self {
        let (voters, positions) = self.voters.renamed(places);
        PackedQuorum {
            voters,
            vote: self.vote.renamed(places),
            connected: self.connected.renamed(&positions),
            bootstrap_controllers: self.bootstrap_controllers.renamed(places),
            former_leader: self.former_leader.renamed(places),
            role: self.role.renamed(places, &positions),
            ..self
        }
    }

    /// Properties that do not depend on ids. They are equal for two nodes that differ only in their
    /// ids.
    pub fn anonymous(&self) -> [u8; 6] {
        let PackedQuorum { epoch, vote, high_watermark, role, .. } = *self;
        let (kind, detail) = role.anonymous();
        [epoch, u8::from(vote.0 > 0), high_watermark, kind, detail, 0]
    }
}
