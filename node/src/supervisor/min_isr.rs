//! `min.insync.replicas` in a node's file, and the value of all brokers in the metadata.
//!
//! Controllers and brokers must use the same value (P6), so only that of the metadata counts. A file takes effect by
//! changing it, with the request that an operator would send.

use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use kraft_base::controller_requests;
use kraft_config::NodeConfig;
use kraft_controller::client::ControllerClient;
use kraft_model::metadata::config::MIN_INSYNC_REPLICAS;
use kraft_model::metadata::{ConfigChange, ConfigOp, Image, ResourceKind};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use tracing::{info, warn};

/// The longest wait for the controller, or for its metadata. After that the node looks again.
const PATIENCE: Duration = Duration::from_secs(2);
const PAUSE: Duration = Duration::from_millis(100);

/// The value of all brokers.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Stored {
    value: i32,
    /// False for the 1 with which a cluster begins if its controller's file does not have the key.
    is_chosen: bool,
}

impl Stored {
    fn of(image: &Image) -> Option<Stored> {
        let value = image.config(ResourceKind::Broker, "", MIN_INSYNC_REPLICAS)?;
        Some(Stored { value: value.trim().parse().ok()?, is_chosen: image.has_chosen_min_isr() })
    }
}

/// Stores the file's value if nobody has chosen one, and otherwise warns when the two differ. Runs as long as the node.
pub(super) async fn follow(
    config: Arc<NodeConfig>,
    controller: ControllerClient,
    mut images: watch::Receiver<Arc<Image>>,
) {
    let Some(file) = config.given_number(MIN_INSYNC_REPLICAS) else { return pending().await };
    let mut reported = None;
    loop {
        // A 1 is stored too, unless the controllers have it in their files: otherwise new topics would get 2.
        let is_unknown = |stored: &Stored| !stored.is_chosen && !config.roles.controller;
        let differs = |stored: &Stored| {
            (stored.value != file || is_unknown(stored)) && Some(*stored) != reported
        };
        if images.wait_for(|image| Stored::of(image).filter(differs).is_some()).await.is_err() {
            // The quorum has ended, which stops the process.
            return pending().await;
        }
        match current(&controller, &mut images).await.filter(differs) {
            Some(stored) if stored.is_chosen => {
                warn!(
                    "{MIN_INSYNC_REPLICAS}={file} in this node's file has no effect, because the cluster has {} for \
                     all brokers. Change the file, or the cluster: kraft configs alter broker '' --set \
                     {MIN_INSYNC_REPLICAS}={file}",
                    stored.value
                );
                reported = Some(stored);
            }
            Some(_) => store(&controller, file).await,
            None => {}
        }
        sleep(PAUSE).await;
    }
}

/// The value that is committed now. A node that starts replays older ones first.
async fn current(
    controller: &ControllerClient,
    images: &mut watch::Receiver<Arc<Image>>,
) -> Option<Stored> {
    let quorum = controller.describe(PATIENCE).await?;
    let replayed = images.wait_for(|image| image.end >= quorum.high_watermark);
    let image = timeout(PATIENCE, replayed).await.ok()?.ok()?;
    Stored::of(&image)
}

async fn store(controller: &ControllerClient, value: i32) {
    let change = ConfigChange {
        kind: ResourceKind::Broker,
        resource: String::new(),
        ops: vec![(MIN_INSYNC_REPLICAS.to_owned(), ConfigOp::Set(value.to_string()))],
        replace: false,
    };
    let request = controller_requests::alter_configs(vec![change], false);
    if let Ok(results) = controller.call(request, PATIENCE).await
        && results.iter().all(|(.., result)| result.is_ok())
    {
        info!("{MIN_INSYNC_REPLICAS}={value} of this node's file now applies to all brokers");
    }
}
