//! `broker.rack` belongs on all brokers or on none.

use kraft_model::NodeId;
use kraft_model::metadata::Image;
use tracing::warn;

/// Warns when the metadata begins to have racks for other brokers, but not for this one, and again each
/// time this broker is unfenced.
pub(crate) fn compare(me: NodeId, before: &Image, after: &Image) {
    if lacks_rack(me, after) && !lacks_rack(me, before) {
        warn!(
            "other brokers have a rack and this one has none, so the replicas of a partition may \
             share a rack: set broker.rack on all brokers"
        );
    }
}

pub(super) fn lacks_rack(me: NodeId, image: &Image) -> bool {
    image.broker(me).is_some_and(|own| own.is_active() && own.rack.is_none())
        && image.brokers.values().any(|broker| broker.rack.is_some())
}
