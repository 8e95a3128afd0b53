//! When a voter with an empty disk may start. It cannot tell a new cluster from one whose votes and records it has lost.
//!
//! With its vote, a voter that is behind could be elected, and would remove committed metadata. So it waits until all other
//! voters are empty too, or a majority has all committed metadata without it. Meanwhile it tells the others that it is empty.
//!
//! Compose files start their containers one after the other, so a stand-in does not wait for voters that do not run.

use std::io;
use std::time::Duration;

use futures_util::future::join_all;
use kraft_admin::access::Access;
use kraft_admin::{block_on, quorum};
use kraft_base::quorum_view::QuorumView;
use kraft_config::NodeConfig;
use kraft_model::{Epoch, NodeId};
use kraft_output::{Context, Failure, notice};
use kraft_platform::stand_in::StandIn;
use kraft_platform::{Listener, Socket, connect_to};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::{sleep, timeout};

/// What a waiting voter sends on each connection. A running node waits for the other side to begin.
const EMPTY: &[u8; 13] = b"kraft: empty\n";

const PATIENCE: Duration = Duration::from_secs(3);
const PAUSE: Duration = Duration::from_millis(100);

/// What another voter says.
#[derive(Debug)]
enum Answer {
    Silent,
    Empty,
    Running(NodeId, QuorumView),
}

/// Waits until this voter may vote on an empty disk. `others` are the addresses of the other voters.
pub(crate) fn wait(config: &NodeConfig, others: &[String]) -> Result<(), Failure> {
    let access = Access::of_config(config)?;
    let name = config.controller_listeners.first();
    let own = config.listeners.iter().find(|it| Some(&it.listener) == name);
    let own = own.ok_or_else(|| Failure::usage("this controller has no controller listener"))?;
    block_on(unless_stopped(async {
        // Whoever reads this may stop the node at once, so the handlers come first.
        notice(&format!(
            "waiting until the voters at {} say that the cluster is new, or have a majority without this one: start them all. \
             If most have lost their disks, see 'Most controllers are lost' in docs/recovery.md",
            others.join(", ")
        ));
        let host = if own.host.is_empty() { "0.0.0.0" } else { &own.host };
        let listener = Socket::bind(host, own.port).and_then(Socket::listen);
        let listener = listener.doing(|| format!("cannot listen on port {}", own.port))?;
        let asking = async {
            while !may_vote(
                config.node_id,
                &join_all(others.iter().map(|at| ask(at, &access))).await,
            ) {
                sleep(PAUSE).await;
            }
        };
        tokio::select! {
            () = say_empty(listener) => {}
            () = asking => {}
        }
        Ok(())
    }))
}

/// The first process of a container ignores signals for which it has no handler, and the node has none yet.
pub(crate) async fn unless_stopped<T>(
    wait: impl Future<Output = Result<T, Failure>>,
) -> Result<T, Failure> {
    let listen = |kind| signal(kind).doing(|| "cannot listen for signals".to_owned());
    let (mut terminate, mut interrupt) =
        (listen(SignalKind::terminate())?, listen(SignalKind::interrupt())?);
    let stopped =
        || Err(Failure::new("the node was stopped before it had formatted its directories"));
    tokio::select! {
        result = wait => result,
        _ = terminate.recv() => stopped(),
        _ = interrupt.recv() => stopped(),
    }
}

async fn say_empty(listener: Listener) {
    loop {
        match listener.accept().await {
            // The other side asks again.
            Ok((mut connection, _)) => drop(connection.write_all(EMPTY).await),
            Err(_) => sleep(PAUSE).await,
        }
    }
}

async fn ask(address: &String, access: &Access) -> Answer {
    if let Some((id, view)) =
        quorum::views(std::slice::from_ref(address), access, PATIENCE).await.pop_first()
    {
        return Answer::Running(NodeId(id), view);
    }
    let greeting = async {
        let mut greeting = [0; EMPTY.len()];
        connect_to(address).await?.read_exact(&mut greeting).await?;
        io::Result::Ok(greeting)
    };
    match timeout(PATIENCE, greeting).await {
        Ok(Ok(greeting)) if greeting == *EMPTY => Answer::Empty,
        _ if StandIn::of_this_process().is_some() => Answer::Empty,
        _ => Answer::Silent,
    }
}

fn may_vote(me: NodeId, others: &[Answer]) -> bool {
    let is_new = |answer: &Answer| match answer {
        Answer::Silent => false,
        Answer::Empty => true,
        Answer::Running(_, view) => view.epoch == Epoch(0),
    };
    let has_majority = |answer: &Answer| match answer {
        Answer::Running(id, view) if view.leader == Some(*id) => {
            let complete =
                view.voters.iter().filter(|it| it.id != me && it.end >= view.high_watermark);
            2 * complete.count() > view.voters.len()
        }
        _ => false,
    };
    // Of two voters, each has all that is committed.
    let is_only_other = matches!(others, [Answer::Running(..)]);
    others.iter().all(is_new) || others.iter().any(has_majority) || is_only_other
}

#[cfg(test)]
mod tests {
    use kraft_base::quorum_view::VoterView;
    use kraft_model::{DirectoryId, Offset};

    use super::*;

    /// The voters 1 to 3 have these ends, and 10 records are committed.
    fn running(id: i32, epoch: i32, leader: Option<i32>, ends: [i64; 3]) -> Answer {
        let voter = |(id, end)| VoterView {
            id: NodeId(id),
            directory: DirectoryId(0),
            end: Offset(end),
            last_fetch_ms: -1,
            last_caught_up_ms: -1,
            controller: true,
            endpoints: Vec::new(),
        };
        let voters = (1..).zip(ends).map(voter).collect();
        let (leader, epoch, high_watermark) = (leader.map(NodeId), Epoch(epoch), Offset(10));
        Answer::Running(
            NodeId(id),
            QuorumView { leader, epoch, high_watermark, voters, observers: Vec::new() },
        )
    }

    #[test]
    fn an_empty_voter_waits_while_its_vote_could_elect_one_that_is_behind() {
        let third = |others: [Answer; 2]| may_vote(NodeId(3), &others);
        assert!(third([Answer::Empty, Answer::Empty]));
        assert!(third([Answer::Empty, running(2, 0, None, [-1; 3])]), "one has begun already");
        assert!(!third([Answer::Empty, Answer::Silent]));
        assert!(!third([Answer::Silent, running(2, 4, None, [-1; 3])]));
        assert!(!third([Answer::Empty, running(2, 4, None, [-1; 3])]), "two disks are lost");
        assert!(third([running(1, 4, Some(1), [10, 10, 10]), Answer::Silent]));
        assert!(
            !third([running(1, 4, Some(1), [10, 7, 10]), Answer::Silent]),
            "it was the second copy"
        );
    }
}
