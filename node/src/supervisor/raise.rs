//! The first start on the directories of a cluster below [`FormatLevel::OLDEST`] (K7).
//!
//! The node follows the metadata as always, and the active controller raises the level. A node stores the level when it
//! replays that record. Its broker opens the logs only then, so their old release can still read them until that moment.

use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use kraft_config::NodeConfig;
use kraft_controller::restore::MetadataCopy;
use kraft_model::metadata::{FormatLevel, Image};
use kraft_storage::read_level;
use tokio::sync::watch;
use tokio::time::timeout;

use super::{NodeError, peer_logins};
use crate::routing::metadata::warn_of_old_level;

/// Below this level, nodes get a link without a login.
const FIRST_WITH_LOGINS: FormatLevel = FormatLevel(9);

/// The time between two warnings of a broker that waits.
const PATIENCE: Duration = Duration::from_secs(10);

/// Refuses to start if the raise would cut this node off from the others. Changes no file.
pub(super) fn check_logins(config: &NodeConfig) -> Result<(), NodeError> {
    let level = read_level(&config.metadata_log_dir, FormatLevel::NEWEST);
    if !level.is_ok_and(|level| level < FIRST_WITH_LOGINS) {
        return Ok(());
    }
    let Some(fault) = peer_logins::load(config).1.into_iter().next() else { return Ok(()) };
    // A new directory has no metadata, and the start explains what else is wrong.
    let Ok(MetadataCopy { image, .. }) = MetadataCopy::read(&config.metadata_log_dir) else {
        return Ok(());
    };
    let is_alone = config.roles.controller
        && config.voters.len().max(config.bootstrap_servers.len()) <= 1
        && image.brokers.keys().all(|id| *id == config.node_id);
    if is_alone { Ok(()) } else { Err(NodeError::NoLogin(fault)) }
}

/// Returns when the node has replayed and stored a level at which a cluster runs.
pub(super) async fn wait(images: &mut watch::Receiver<Arc<Image>>) {
    let is_raised = |image: &Arc<Image>| image.format_level() >= FormatLevel::OLDEST;
    while !matches!(timeout(PATIENCE, images.wait_for(is_raised)).await, Ok(Ok(_))) {
        if images.has_changed().is_err() {
            // The quorum has ended, which stops the process.
            return pending().await;
        }
        warn_of_old_level();
    }
}
