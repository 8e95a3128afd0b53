//! The probe `/settled`: whether a rolling restart may continue with the next node.
//!
//! A node's own metadata is not enough for the answer: after a restart or behind a cut it still shows
//! complete ISRs. So each check first asks the active controller how much metadata there is.

use std::sync::Arc;
use std::time::Duration;

use kraft_base::limits::{METRICS_CONNECTIONS, METRICS_PEER_TIME, SETTLED_PAUSE};
use kraft_base::quorum_view::{QuorumView, VoterView};
use kraft_config::NodeConfig;
use kraft_controller::client::ControllerClient;
use kraft_model::NodeId;
use kraft_model::metadata::{Image, Partition};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{sleep, timeout};

/// Why a node is not settled. Probes need no login, so the reasons name no topics.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub(crate) enum Unsettled {
    #[error("the node is not ready")]
    NotReady,
    #[error("the broker reaches no node, or others have replaced it")]
    Replaced,
    #[error("no active controller responds")]
    NoController,
    #[error("the broker does not have all metadata")]
    OldMetadata,
    #[error("voter {0} lags")]
    VoterLags(NodeId),
    #[error("the broker is fenced or stopping")]
    Inactive,
    #[error("under-replicated partitions on this broker: {0}")]
    UnderReplicated(usize),
    #[error("the controller has not joined the voters")]
    NoVoter,
}

type Verdict = Result<(), Unsettled>;

/// A handle of the task that checks. Probes that arrive together share one check.
pub(crate) struct Settled(mpsc::Sender<oneshot::Sender<Verdict>>);

impl Settled {
    pub(crate) fn start(
        config: Arc<NodeConfig>,
        controller: ControllerClient,
        mut images: watch::Receiver<Arc<Image>>,
    ) -> Settled {
        let (sender, mut probes) = mpsc::channel::<oneshot::Sender<Verdict>>(METRICS_CONNECTIONS);
        actix_rt::spawn(async move {
            let mut waiting = Vec::new();
            while probes.recv_many(&mut waiting, METRICS_CONNECTIONS).await > 0 {
                let verdict = check(&config, &controller, &mut images).await;
                // A probe may have stopped waiting.
                waiting.drain(..).for_each(|probe| _ = probe.send(verdict));
                sleep(SETTLED_PAUSE).await;
            }
        });
        Settled(sender)
    }

    /// Ready when the task has ended.
    pub(crate) fn ended(&self) -> impl Future<Output = ()> + use<> {
        let probes = self.0.clone();
        async move { probes.closed().await }
    }

    /// The result of a check that begins after this call.
    pub(crate) async fn ask(&self) -> Verdict {
        let (probe, verdict) = oneshot::channel();
        self.0.send(probe).await.map_err(|_| Unsettled::NotReady)?;
        verdict.await.unwrap_or(Err(Unsettled::NotReady))
    }
}

async fn check(
    config: &NodeConfig,
    controller: &ControllerClient,
    images: &mut watch::Receiver<Arc<Image>>,
) -> Verdict {
    let quorum = controller.describe(METRICS_PEER_TIME).await.ok_or(Unsettled::NoController)?;
    check_voters(&quorum, config.quorum_fetch_timeout + config.quorum_fetch_max_wait)?;
    // While the voter of its last disk is listed, it is among the observers.
    let is_in = |replicas: &[VoterView]| replicas.iter().any(|it| it.id == config.node_id);
    if config.auto_join && (!is_in(&quorum.voters) || is_in(&quorum.observers)) {
        return Err(Unsettled::NoVoter);
    }
    if !config.roles.broker {
        return Ok(());
    }
    let replayed = images.wait_for(|image| image.end >= quorum.high_watermark);
    let Ok(Ok(image)) = timeout(METRICS_PEER_TIME, replayed).await else {
        return Err(Unsettled::OldMetadata);
    };
    check_replicas(config.node_id, &image)
}

/// Each voter must have fetched at the end of the leader's log `within` this time. Offsets would not show
/// a dead voter of an idle cluster.
pub(super) fn check_voters(quorum: &QuorumView, within: Duration) -> Verdict {
    let now = quorum.leader_time_ms().ok_or(Unsettled::NoController)?;
    let lags =
        |voter: &&VoterView| Duration::from_millis(now.abs_diff(voter.last_caught_up_ms)) > within;
    quorum.voters.iter().find(lags).map_or(Ok(()), |voter| Err(Unsettled::VoterLags(voter.id)))
}

/// Followed partitions count, too: a restarted broker leads none.
pub(super) fn check_replicas(me: NodeId, image: &Image) -> Verdict {
    if !image.broker(me).is_some_and(|broker| broker.is_active()) {
        return Err(Unsettled::Inactive);
    }
    let is_short = |it: &&Partition| it.isr.len() < it.replicas.len() && it.replicas.contains(&me);
    let partitions = image.topics.values().flat_map(|topic| topic.partitions.values());
    match partitions.filter(is_short).count() {
        0 => Ok(()),
        count => Err(Unsettled::UnderReplicated(count)),
    }
}
