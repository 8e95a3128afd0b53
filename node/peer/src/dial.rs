//! Connects to another node's endpoint, and determines when to try again.

use std::io::{Error, ErrorKind};
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use kraft_platform::Connection;
use tokio::time::timeout;

use super::names::look_up;

/// A silent address delays the next one only so long (RFC 8305).
const HEAD_START: Duration = Duration::from_millis(250);

/// Looks the host up, and connects to the first of its addresses that responds.
///
/// # Errors
/// `ConnectionRefused` only if *every* address refused: an address that does not respond says
/// nothing about the process.
pub async fn connect(host: &str, port: u16) -> std::io::Result<Connection> {
    match look_up(host, port).await?[..] {
        [only] => kraft_platform::connect(only).await,
        ref all => first_success(all.iter().copied().map(kraft_platform::connect)).await,
    }
}

/// Begins each attempt when an earlier one fails, or after [`HEAD_START`]. Earlier ones continue.
async fn first_success<T>(
    mut attempts: impl Iterator<Item = impl Future<Output = std::io::Result<T>>>,
) -> std::io::Result<T> {
    let mut running = FuturesUnordered::new();
    let mut failed: Option<Error> = None;
    loop {
        running.extend(attempts.next());
        match timeout(HEAD_START, running.next()).await {
            Ok(Some(Ok(stream))) => return Ok(stream),
            Ok(Some(Err(error))) if is_refusal(&error) && failed.is_some() => {}
            Ok(Some(Err(error))) => failed = Some(error),
            Ok(None) => break,
            Err(_) => {}
        }
    }
    Err(failed.unwrap_or_else(|| Error::new(ErrorKind::NotFound, "the host has no address")))
}

pub(super) fn is_refusal(error: &Error) -> bool {
    error.kind() == ErrorKind::ConnectionRefused
}

/// Whether the other side has reset a connection that its kernel had accepted, as it does when the listener's process
/// dies. macOS reports that as an invalid argument when an option of the socket is set.
pub(super) fn is_reset(error: &Error) -> bool {
    use ErrorKind::{ConnectionAborted, ConnectionReset, InvalidInput};
    matches!(error.kind(), ConnectionReset | ConnectionAborted | InvalidInput)
}

/// The pause between attempts. It doubles each time, and is shortened at random, so that the nodes
/// of a cluster that start together do not dial at the same moments.
#[derive(Debug)]
pub(super) struct Backoff {
    shortest: Duration,
    longest: Duration,
    next: Duration,
}

impl Backoff {
    pub(crate) fn new(shortest: Duration, longest: Duration) -> Backoff {
        Backoff { shortest, longest, next: shortest }
    }

    pub(crate) fn reset(&mut self) {
        self.next = self.shortest;
    }

    /// From half of the current step to all of it.
    pub(crate) fn next(&mut self) -> Duration {
        let step = self.next;
        self.next = (step * 2).min(self.longest);
        let random = uuid::Uuid::new_v4().as_u128() as u32;
        step / 2 + (step / 2).mul_f64(f64::from(random) / f64::from(u32::MAX))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_silent_address_does_not_hide_the_next_one() {
        let attempts = ["silent", "refuses", "accepts"].map(async |address| match address {
            "silent" => std::future::pending().await,
            "refuses" => Err(ErrorKind::ConnectionRefused.into()),
            _ => Ok(address),
        });
        let first = timeout(40 * HEAD_START, first_success(attempts.into_iter())).await;
        assert_eq!(first.expect("it ends").expect("one accepts"), "accepts");
    }

    #[test]
    fn pauses_grow_up_to_a_limit_and_vary() {
        let (shortest, longest) = (Duration::from_millis(20), Duration::from_secs(1));
        let mut backoff = Backoff::new(shortest, longest);
        let waits: Vec<Duration> = (0..40).map(|_| backoff.next()).collect();
        assert!(waits[0] >= shortest / 2 && waits[0] <= shortest, "{:?}", waits[0]);
        assert!(waits.iter().all(|&wait| wait <= longest));
        let late: std::collections::BTreeSet<_> = waits[10..].iter().collect();
        assert!(late.len() > 1 && late.iter().all(|&&wait| wait >= longest / 2));
        backoff.reset();
        assert!(backoff.next() <= shortest);
    }
}
