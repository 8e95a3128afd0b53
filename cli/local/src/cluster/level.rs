//! Raises the format level of a local cluster, all of whose nodes run this release.

use std::path::Path;
use std::time::{Duration, Instant};

use kraft_client::Client;
use kraft_model::ErrorCode;
use kraft_model::metadata::{FORMAT_FEATURE, FeatureUpdate, FormatLevel};
use kraft_output::notice;
use kraft_storage::read_level;

use super::layout::{Cluster, Node};

/// The brokers can be ready while a controller still starts.
const PATIENCE: Duration = Duration::from_secs(10);
const POLL: Duration = Duration::from_millis(20);

/// The cluster must be ready. It also works at its old level, so a failure is only reported. A cluster without brokers
/// keeps its level: its brokers are the user's, of any release.
pub async fn raise_level(dir: &Path, cluster: &Cluster) {
    let newest = FormatLevel::NEWEST;
    let is_raised = |node: &Node| read_level(&node.data(dir), newest).is_ok_and(|it| it == newest);
    if cluster.brokers().all(is_raised) {
        return;
    }
    let client = Client::new(cluster.client_options());
    let name = FORMAT_FEATURE.to_owned();
    let update = [FeatureUpdate { name, level: newest.0, is_downgrade: false }];
    let deadline = Instant::now() + PATIENCE;
    while let Err(error) = client.update_features(&update, false).await {
        let lacks_node = error.code() == Some(ErrorCode::InvalidUpdateVersion.code());
        if !lacks_node || Instant::now() > deadline {
            return notice(&format!(
                "the format level was not raised; try 'kraft features upgrade' later: {error}"
            ));
        }
        tokio::time::sleep(POLL).await;
    }
    while !cluster.nodes.iter().all(is_raised) && Instant::now() < deadline {
        tokio::time::sleep(POLL).await;
    }
    notice(&format!(
        "the format level was raised to {newest}: older releases cannot run this cluster"
    ));
}
