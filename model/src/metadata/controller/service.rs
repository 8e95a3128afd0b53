//! The controller machine, and the state that it has also while it is not active.

use crate::coordinator::{self, Coordinator};
use crate::{ClusterId, NodeId, Rules, Shipped};

use super::defaults::ControllerDefaults;
use super::links::Links;
use super::releases::Releases;

/// One node's controller: the coordinator over the metadata log.
pub type Controller<R = Shipped> = Coordinator<MetadataService, R>;

/// One step of an active controller.
pub(super) type Step<'a, R> = coordinator::Step<'a, MetadataService, R>;

/// The controller's decisions, with the state that it has also while it is not active.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct MetadataService {
    pub(super) me: NodeId,
    pub(super) cluster: ClusterId,
    pub(super) defaults: ControllerDefaults,
    /// The brokers with a link to this node (B1).
    pub(super) links: Links,
    pub(super) releases: Releases,
}

impl Controller<Shipped> {
    /// A controller that is not active, without committed records.
    pub fn new(me: NodeId, cluster: ClusterId, defaults: ControllerDefaults) -> Self {
        Controller::with_rules(me, cluster, defaults, Shipped)
    }
}

impl<R: Rules> Controller<R> {
    /// As [`Controller::new`], but with the rules of a checker, which can inject a bug.
    pub fn with_rules(
        me: NodeId,
        cluster: ClusterId,
        defaults: ControllerDefaults,
        rules: R,
    ) -> Self {
        let (links, releases) = (Links::default(), Releases::default());
        Coordinator::of(MetadataService { me, cluster, defaults, links, releases }, rules)
    }
}
