//! The identity of a node in its certificate.

use kraft_model::{ClusterId, NodeId};
use kraft_tls::Facts;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct NodeName {
    pub cluster: ClusterId,
    pub node: NodeId,
}

impl NodeName {
    pub fn uri(self) -> String {
        format!("kraft://{}/node/{}", self.cluster, self.node)
    }

    /// The subject distinguishes an issuer's certificates from those that other programs manage.
    pub(crate) fn common_name(self) -> String {
        format!("node {} (renewed by kraft)", self.node)
    }

    /// The node of a certificate from an issuer. `None` for all other certificates.
    pub(crate) fn of_renewable(certificate: &Facts) -> Option<NodeName> {
        let uri = certificate.uris().next()?;
        let (cluster, node) = uri.strip_prefix("kraft://")?.split_once("/node/")?;
        let name = NodeName { cluster: cluster.parse().ok()?, node: NodeId(node.parse().ok()?) };
        (certificate.subject == format!("CN={}", name.common_name())).then_some(name)
    }
}
