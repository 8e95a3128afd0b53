//! `kraft wait`: for scripts and tests, which then need no sleep.

use std::path::Path;
use std::time::{Duration, Instant};

use kraft_admin::block_on;
use kraft_admin::requests::topics::{self, Waiting};
use kraft_admin::system::System;
use kraft_client::Client;
use kraft_local::cluster::SupervisorState;
use kraft_local::target::Target;
use kraft_model::collect::CollectByInsert;
use kraft_output::{Failure, notice};

const POLL: Duration = Duration::from_millis(20);
/// After this time the command says what it waits for.
const PATIENCE: Duration = Duration::from_secs(1);

/// Wait until every partition has a leader and all its replicas in sync
///
/// After a 'kraft kill' this waits until the node is back.
#[derive(Debug, clap::Args)]
pub struct WaitArgs {
    /// The topics to wait for [default: all topics]
    topics: Vec<String>,
    /// Wait only for leaders
    #[arg(long)]
    led: bool,
    #[command(flatten)]
    target: Target,
}

pub fn run(args: &WaitArgs) -> Result<(), Failure> {
    let WaitArgs { topics, led, target } = args;
    block_on(async {
        let client = target.client()?;
        let dir = target.named_brokers()?.is_empty().then_some(target.dir.dir.as_path());
        if dir.is_none() && !led {
            System::of(&client).await?.warn_of_hidden_isr();
        }
        settle(&client, dir, topics, *led, target.timeout()).await
    })
}

/// `dir` is that of a local cluster.
pub(crate) async fn settle(
    client: &Client,
    dir: Option<&Path>,
    topics: &[String],
    only_led: bool,
    limit: Duration,
) -> Result<(), Failure> {
    let began = Instant::now();
    let mut is_silent = true;
    loop {
        let local = dir.map(SupervisorState::load).transpose()?.unwrap_or_default();
        // All brokers of a local cluster may be starting again.
        let is_patient = local.running().is_some() && began.elapsed() < limit;
        if is_patient && client.refresh(Some(&[])).await.is_err_and(|error| error.is_retriable()) {
            tokio::time::sleep(POLL).await;
            continue;
        }
        let down = local.nodes.iter().filter(|node| node.running().is_none()).map(|node| node.id);
        let down = down.collect_by_insert();
        let waiting = topics::waiting(client, topics, only_led, &down).await?;
        let may_change = local.has_just_lost_a_node();
        if waiting.is_empty() && !may_change {
            return Ok(());
        }
        let text = || waiting.iter().map(Waiting::to_string).collect::<Vec<_>>().join("; ");
        if began.elapsed() >= limit {
            return Err(Failure::new("the partitions are not in sync")
                .because(text())
                .next("see 'kraft status' for nodes that are down, and 'kraft topics describe'"));
        }
        if is_silent && began.elapsed() >= PATIENCE {
            notice(&format!("waiting: {}", text()));
            is_silent = false;
        }
        tokio::time::sleep(POLL).await;
    }
}
