//! Follows a new leader or coordinator while the old one is silent. Otherwise a request would wait for its whole timeout.

use std::time::Duration;

use tokio::time::{Instant, sleep, timeout};

use crate::error::ClientError;
use crate::metadata::{Broker, TopicMetadata};
use crate::routing::Client;

/// A response that is so much later than expected is a reason to ask another broker, and to ask again.
const SECOND_OPINION: Duration = Duration::from_millis(400);

/// The other broker may be silent, too.
const OTHER_BROKERS_TIME: Duration = Duration::from_secs(3);

impl Client {
    /// As [`Client::refresh_topic`], for clients that cannot go on without the leaders. It does not rely on a broker that is
    /// silent or knows none: that one may be cut off from the cluster.
    pub(crate) async fn refresh_leaders(&self, topic: &str) -> Result<TopicMetadata, ClientError> {
        let asked = self.any().await?.address().to_owned();
        let found = self.with_second_opinion(|| self.refresh_topic(topic)).await?;
        let lacks_leader = found.partitions.iter().any(|partition| partition.leader.is_none());
        if lacks_leader && self.any().await?.address() == asked {
            self.doubt(&asked);
        }
        Ok(found)
    }

    /// Runs `ask`, which turns to any broker. If that one is late, another one is asked as well.
    pub(crate) async fn with_second_opinion<T, Answer: Future<Output = Result<T, ClientError>>>(
        &self,
        ask: impl Fn() -> Answer,
    ) -> Result<T, ClientError> {
        let asked = self.any().await?.address().to_owned();
        let second_opinion = async {
            loop {
                sleep(SECOND_OPINION).await;
                if self.doubt(&asked)
                    && let Ok(Ok(answer)) = timeout(OTHER_BROKERS_TIME, ask()).await
                {
                    return answer;
                }
            }
        };
        tokio::select! {
            biased;
            first = self.ending_doubt(&asked, Duration::ZERO, ask()) => first,
            answer = Box::pin(second_opinion) => Ok(answer),
        }
    }

    /// Runs a `request` to this address. If it succeeds after all, its lateness is no reason for doubt any more.
    async fn ending_doubt<T>(
        &self,
        address: &str,
        expected: Duration,
        request: impl Future<Output = Result<T, ClientError>>,
    ) -> Result<T, ClientError> {
        let began = Instant::now();
        let response = request.await?;
        if began.elapsed() >= expected + SECOND_OPINION {
            self.end_doubt(address);
        }
        Ok(response)
    }

    /// Runs a `request` to the leader of these partitions, which may take the `expected` time. It fails early if one of them
    /// has got another leader.
    pub(crate) async fn while_it_leads<T>(
        &self,
        leader: i32,
        (topic, partitions): (&str, &[i32]),
        expected: Duration,
        request: impl Future<Output = Result<T, ClientError>>,
    ) -> Result<T, ClientError> {
        let epochs = self.cached_epochs(topic, partitions);
        let has_moved = async || {
            let Ok(found) = self.refresh_leaders(topic).await else { return false };
            // The broker that has answered may have older metadata than this client.
            epochs.iter().any(|&(index, epoch)| {
                found.partition(index).is_some_and(|now| {
                    now.leader_epoch >= epoch && now.leader.is_some_and(|next| next != leader)
                })
            })
        };
        let address = self.address_of(leader).await?;
        self.unless_replaced(&address, expected, has_moved, request).await
    }

    /// The same for a request to the coordinator of a group.
    pub(crate) async fn while_it_coordinates<T>(
        &self,
        coordinator: &Broker,
        group: &str,
        request: impl Future<Output = Result<T, ClientError>>,
    ) -> Result<T, ClientError> {
        let has_moved =
            async || self.coordinator(group).await.is_ok_and(|now| now.id != coordinator.id);
        self.unless_replaced(&coordinator.address(), Duration::ZERO, has_moved, request).await
    }

    async fn unless_replaced<T, Moved: Future<Output = bool>>(
        &self,
        address: &str,
        expected: Duration,
        has_moved: impl Fn() -> Moved,
        request: impl Future<Output = Result<T, ClientError>>,
    ) -> Result<T, ClientError> {
        let replacement = async {
            sleep(expected).await;
            loop {
                sleep(SECOND_OPINION).await;
                if self.doubt(address) && has_moved().await {
                    return;
                }
            }
        };
        tokio::select! {
            biased;
            response = self.ending_doubt(address, expected, request) => response,
            () = Box::pin(replacement) => {
                let reason = "it does not respond, and another broker has replaced it";
                self.close_connections(address, reason);
                Err(ClientError::Closed { address: address.to_owned(), reason: reason.to_owned() })
            }
        }
    }
}
