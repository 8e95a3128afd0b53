//! A50: who may use the protocol between nodes at a listener that asks its clients for a login or a certificate.

use super::{FormatLevel, Image};
use crate::access::{AccessPolicy, CLUSTER, Client, Operation, ResourceType, Verdict};

/// When a link at a listener can do without its TLS and its login.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum WithoutLogin {
    /// The listener asks its clients for nothing.
    Always,
    /// Releases below [`FormatLevel::PEER_LOGINS`] dial this listener, and cannot log in.
    UntilRaise,
    Never,
}

/// The condition on which an accepted link stays open.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum LinkCondition {
    None,
    /// The peer has not logged in.
    WithoutLogin(WithoutLogin),
    /// The peer's user needs ClusterAction, as in Kafka.
    ClusterAction(AccessPolicy, Client),
}

/// What a node knows when it decides about a peer.
#[derive(Clone, Debug, Default)]
pub struct PeerAccess {
    /// `None` on a node that has never had metadata.
    level: Option<FormatLevel>,
    /// Only the users and the ACLs.
    image: Image,
    /// The node has once replayed its whole log.
    has_caught_up: bool,
}

impl PeerAccess {
    /// The cluster has at least this level.
    pub fn know_level(&mut self, level: FormatLevel) {
        self.level = self.level.max(Some(level));
    }

    /// The node has replayed this image. `is_whole`: its log has no later records.
    pub fn follow(&mut self, image: &Image, is_whole: bool) {
        // Before its first records a cluster has no level.
        if image.features.is_empty() {
            return;
        }
        self.know_level(image.format_level());
        self.has_caught_up |= is_whole;
        self.image.acls.clone_from(&image.acls);
        self.image.users.clone_from(&image.users);
        self.image.salt_secret.clone_from(&image.salt_secret);
    }

    /// An image with the users against which logins are checked.
    pub fn users(&self) -> &Image {
        &self.image
    }

    /// Whether a link with this condition may be open now.
    pub fn allows(&self, condition: &LinkCondition) -> bool {
        match condition {
            LinkCondition::None | LinkCondition::WithoutLogin(WithoutLogin::Always) => true,
            // Not at an unknown level: a stranger's link would keep a new cluster from beginning at the newest one (K7).
            LinkCondition::WithoutLogin(WithoutLogin::UntilRaise) => {
                self.level.is_some_and(|level| level < FormatLevel::PEER_LOGINS)
            }
            LinkCondition::WithoutLogin(WithoutLogin::Never) => false,
            LinkCondition::ClusterAction(policy, client) => {
                let (operation, cluster) = (Operation::ClusterAction, ResourceType::Cluster);
                match self.image.acls.decide(policy, client, operation, cluster, CLUSTER) {
                    // The ACLs may only be missing because they are not replayed yet.
                    Verdict::Unprotected => self.has_caught_up,
                    verdict => verdict.is_allowed(),
                }
            }
        }
    }

    /// Whether this node dials again without a login after one has failed. A new node may be joining an old cluster.
    pub fn dials_without_login(&self, rule: WithoutLogin) -> bool {
        rule == WithoutLogin::UntilRaise && self.level.is_none()
            || self.allows(&LinkCondition::WithoutLogin(rule))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::access::{Acl, Entry, Pattern, PatternType, Permission, Principal};
    use crate::metadata::FORMAT_FEATURE;

    fn image(level: FormatLevel) -> Image {
        let mut image = Image::default();
        image.features.insert(FORMAT_FEATURE.to_owned(), level.0);
        image
    }

    #[test]
    fn only_a_cluster_that_is_known_to_be_old_accepts_peers_without_a_login() {
        let (mut access, rule) = (PeerAccess::default(), WithoutLogin::UntilRaise);
        let both = |access: &PeerAccess, rule| {
            (access.allows(&LinkCondition::WithoutLogin(rule)), access.dials_without_login(rule))
        };
        access.follow(&Image::default(), true);
        assert_eq!(both(&access, rule), (false, true));
        access.follow(&image(FormatLevel::MIRRORS), true);
        assert_eq!(both(&access, rule), (true, true));
        assert_eq!(both(&access, WithoutLogin::Never), (false, false));
        // A node that starts has the level in its directories, and replays older records.
        access.know_level(FormatLevel::PEER_LOGINS);
        access.follow(&image(FormatLevel::MIRRORS), false);
        assert_eq!(both(&access, rule), (false, false));
        assert_eq!(both(&access, WithoutLogin::Always), (true, true));
    }

    #[test]
    fn a_peer_needs_cluster_action_and_missing_acls_count_only_after_the_replay() {
        let super_users = vec![Principal::user("admin")];
        let policy = AccessPolicy { super_users, allow_without_acl: true };
        let allowed = |access: &PeerAccess| {
            ["admin", "broker", "ann"].map(|name| {
                let client = Client { principal: Principal::user(name), host: "::1".to_owned() };
                access.allows(&LinkCondition::ClusterAction(policy.clone(), client))
            })
        };
        let (mut access, mut image) = (PeerAccess::default(), image(FormatLevel::PEER_LOGINS));
        access.follow(&image, false);
        assert_eq!(allowed(&access), [true, false, false]);
        access.follow(&image, true);
        assert_eq!(allowed(&access), [true, true, true]);
        for (name, operation) in [("broker", Operation::ClusterAction), ("ann", Operation::Alter)] {
            let (resource, pattern) = (ResourceType::Cluster, PatternType::Literal);
            let (principal, permission) = (Principal::user(name), Permission::Allow);
            image.acls.insert(Acl {
                on: Pattern { resource, name: CLUSTER.into(), pattern },
                entry: Entry { principal, host: "*".into(), operation, permission },
            });
        }
        access.follow(&image, false);
        assert_eq!(allowed(&access), [true, true, false]);
    }
}
