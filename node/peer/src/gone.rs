//! Has the process behind a closed link ended, or only the link?
//!
//! A wrong verdict does not affect safety, but it does affect availability. So only two
//! observations count as evidence: the endpoint refuses two connections in a row, a little apart,
//! or another incarnation of the same node answers. A timeout proves nothing.

use std::time::Duration;

use kraft_model::{Incarnation, NodeId};

use super::ask::{Answer, ask};
use super::handshake::LocalPeer;
use super::known::Endpoint;

/// The pause between two refusals. A listener that is only rebuilt is back within this time.
const APART: Duration = Duration::from_millis(25);

/// The maximum number of attempts in a probe.
const ATTEMPTS: usize = 4;

/// The result of one attempt.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Verdict {
    /// This incarnation is no longer running.
    Gone,
    /// It responded, so only the link was lost.
    Alive,
    /// No evidence.
    Silent,
}

/// Dials `endpoint` to find out whether this incarnation of `peer` is still running. Each attempt
/// has a timeout of `patience`. A secured listener answers only the `ticket` of a link that its process has dialled.
pub(super) async fn look(
    local: &LocalPeer,
    peer: NodeId,
    endpoint: &Endpoint,
    incarnation: Incarnation,
    ticket: u64,
    patience: Duration,
) -> Verdict {
    let mut evidence = Evidence::of(incarnation);
    for attempt in 0..ATTEMPTS {
        if attempt > 0 {
            tokio::time::sleep(APART).await;
        }
        let answer = tokio::time::timeout(patience, ask(local, peer, endpoint, ticket)).await;
        if let Some(verdict) = evidence.weigh(answer.unwrap_or(Answer::Unreachable)) {
            return verdict;
        }
    }
    Verdict::Silent
}

/// The evidence of the attempts so far.
struct Evidence {
    incarnation: Incarnation,
    /// Consecutive refusals.
    refusals: u32,
}

impl Evidence {
    fn of(incarnation: Incarnation) -> Evidence {
        Evidence { incarnation, refusals: 0 }
    }

    /// `None` means that another attempt is necessary.
    fn weigh(&mut self, answer: Answer) -> Option<Verdict> {
        match answer {
            Answer::Node { incarnation, .. } if incarnation == self.incarnation => {
                Some(Verdict::Alive)
            }
            Answer::Node { .. } => Some(Verdict::Gone),
            Answer::Refused => {
                self.refusals += 1;
                (self.refusals == 2).then_some(Verdict::Gone)
            }
            // The process may have died with our connection in its backlog.
            Answer::Broken => {
                self.refusals = 0;
                None
            }
            Answer::Unreachable => Some(Verdict::Silent),
        }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;
    use kraft_model::DirectoryId;

    use super::*;

    const ASKED: Incarnation = Incarnation(1);

    const fn node(incarnation: Incarnation) -> Answer {
        Answer::Node { incarnation, directory: DirectoryId(1), has_dialled: false }
    }

    const SAME: Answer = node(ASKED);
    const OTHER: Answer = node(Incarnation(2));

    /// The verdict after the last of these results. There must be none before it.
    fn verdict<const N: usize>(answers: [Answer; N]) -> Option<Verdict> {
        let mut evidence = Evidence::of(ASKED);
        let mut verdicts = answers.map(|answer| evidence.weigh(answer));
        let (last, earlier) = verdicts.split_last_mut().expect("at least one answer");
        assert!(earlier.iter().all(Option::is_none), "there is a verdict too early");
        *last
    }

    #[test]
    fn only_two_refusals_in_a_row_or_another_incarnation_are_evidence() {
        use Answer::{Broken, Refused, Unreachable};
        assert_eq!(verdict([Refused, Refused]), Some(Verdict::Gone));
        assert_eq!(verdict([OTHER]), Some(Verdict::Gone));
        assert_eq!(verdict([Broken, Refused, Refused]), Some(Verdict::Gone));
        assert_eq!(verdict([SAME]), Some(Verdict::Alive));
        assert_eq!(verdict([Refused, SAME]), Some(Verdict::Alive));
        assert_eq!(verdict([Unreachable]), Some(Verdict::Silent));
        assert_eq!(verdict([Refused, Unreachable]), Some(Verdict::Silent));
        assert_eq!(verdict([Refused, Broken, Refused]), None);
    }

    fn local() -> LocalPeer {
        LocalPeer {
            cluster: kraft_model::ClusterId(1),
            node: NodeId(1),
            directory: kraft_model::DirectoryId(1),
            roles: kraft_config::Roles { controller: true, broker: true },
            incarnation: Incarnation(9),
            endpoint: ("127.0.0.1".to_owned(), 1),
            credentials: None,
            settings: None,
        }
    }

    /// A killed process closes its links before its listener, so a fast probe still gets into the backlog.
    #[tokio::test]
    async fn a_connection_that_the_dying_listener_resets_does_not_end_the_probe() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
        let endpoint = ("127.0.0.1".to_owned(), listener.local_addr().expect("bound").port());
        let local = local();
        let probe = look(&local, NodeId(2), &endpoint, ASKED, 0, Duration::from_secs(9));
        let mut probe = std::pin::pin!(probe);
        assert_eq!(probe.as_mut().now_or_never(), None, "the connection has only begun");
        drop(listener);
        assert_eq!(probe.await, Verdict::Gone);
    }

    #[tokio::test]
    async fn there_is_a_pause_between_two_refusals() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let port = listener.local_addr().expect("bound").port();
        drop(listener);
        let local = local();
        let started = std::time::Instant::now();
        let endpoint = ("127.0.0.1".to_owned(), port);
        let verdict = look(&local, NodeId(2), &endpoint, ASKED, 0, Duration::from_secs(9)).await;
        assert_eq!(verdict, Verdict::Gone);
        assert!(started.elapsed() >= APART);
    }
}
