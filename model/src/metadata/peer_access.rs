//! A50: who may use the protocol between nodes at a listener that asks its clients for a login or a certificate.

use super::Image;
use crate::access::{AccessPolicy, CLUSTER, Client, Operation, ResourceType, Verdict};

/// The condition on which an accepted link stays open.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum LinkCondition {
    None,
    /// The peer's user needs ClusterAction, as in Kafka.
    ClusterAction(AccessPolicy, Client),
}

/// What a node knows when it decides about a peer.
#[derive(Clone, Debug, Default)]
pub struct PeerAccess {
    /// Only the users and the ACLs.
    image: Image,
    /// The node has once replayed its whole log.
    has_caught_up: bool,
}

impl PeerAccess {
    /// The node has replayed this image. `is_whole`: its log has no later records.
    pub fn follow(&mut self, image: &Image, is_whole: bool) {
        // Before its first records a cluster has no ACLs yet.
        if image.features.is_empty() {
            return;
        }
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
            LinkCondition::None => true,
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
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::access::{Acl, Entry, Pattern, PatternType, Permission, Principal};
    use crate::metadata::{FORMAT_FEATURE, FormatLevel};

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
        let (mut access, mut image) = (PeerAccess::default(), Image::default());
        image.features.insert(FORMAT_FEATURE.to_owned(), FormatLevel::NEWEST.0);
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
