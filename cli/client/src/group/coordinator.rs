//! Finds the coordinator of a group.

use std::time::Duration;

use proto_kafka::messages::{ApiKey, FindCoordinatorRequest};

use crate::connection::Connection;
use crate::error::{ClientError, check_lengths};
use crate::fields::{first, text};
use crate::metadata::Broker;
use crate::overlap::together;
use crate::retry::retrying;
use crate::routing::Client;
use crate::scatter::{Answers, KEYS_PER_REQUEST};

const API: ApiKey = ApiKey::FindCoordinator;
/// The first version of FindCoordinator that looks for several at once.
const LIST_VERSION: i16 = 4;

impl Client {
    /// Runs `attempt` on the group's coordinator until it succeeds. The coordinator is looked for each time, because it
    /// may have moved.
    pub(crate) async fn with_coordinator<T>(
        &self,
        group: &str,
        mut attempt: impl AsyncFnMut(&Connection, &Broker) -> Result<T, ClientError>,
    ) -> Result<T, ClientError> {
        retrying(self.options(), async || {
            let coordinator = self.coordinator(group).await?;
            let connection = self.connection(&coordinator.address()).await?;
            attempt(&connection, &coordinator).await
        })
        .await
    }

    /// The broker that coordinates the group. Sent once.
    pub(crate) async fn coordinator(&self, group: &str) -> Result<Broker, ClientError> {
        self.coordinator_of(group, 0).await
    }

    /// `key_type`: 0 for a group, 1 for a transactional id.
    pub(crate) async fn coordinator_of(
        &self,
        key: &str,
        key_type: i8,
    ) -> Result<Broker, ClientError> {
        check_lengths(API, [key])?;
        let connection = self.any().await?;
        let is_list = connection.version(API)? >= LIST_VERSION;
        let request = match is_list {
            true => FindCoordinatorRequest::default().with_coordinator_keys(vec![text(key)]),
            false => FindCoordinatorRequest::default().with_key(text(key)),
        };
        let request = request.with_key_type(key_type);
        let response = connection.call(&request, self.options().request_timeout).await?;
        let (code, message, id, host, port) = match is_list {
            true => {
                let found = first(API, "the coordinator", response.coordinators)?;
                (found.error_code, found.error_message, found.node_id, found.host, found.port)
            }
            false => (
                response.error_code,
                response.error_message,
                response.node_id,
                response.host,
                response.port,
            ),
        };
        ClientError::check(API, code, message.as_deref())?;
        broker(id.0, &host, port)
    }

    /// As [`Client::scatter`], at the coordinators of groups.
    pub(crate) async fn at_coordinators<T>(
        &self,
        api: ApiKey,
        groups: &[String],
        ask: impl AsyncFn(&Connection, i32, &[String]) -> Result<Answers<String, T>, ClientError>,
    ) -> Answers<String, T> {
        self.scatter(api, groups, Duration::MAX, async |due| self.coordinators(due).await, ask)
            .await
    }

    async fn coordinators(
        &self,
        groups: &[String],
    ) -> Result<Answers<String, Broker>, ClientError> {
        check_lengths(API, groups)?;
        let (connection, mut coordinators) = (self.any().await?, Answers::new());
        for groups in groups.chunks(KEYS_PER_REQUEST) {
            if connection.version(API)? < LIST_VERSION {
                let calls = groups.iter().map(|group| self.coordinator(group)).collect();
                let found = together(calls).await;
                coordinators.extend(groups.iter().cloned().zip(found));
                continue;
            }
            let keys = groups.iter().map(|group| text(group)).collect();
            let request = FindCoordinatorRequest::default().with_coordinator_keys(keys);
            for found in
                connection.call(&request, self.options().request_timeout).await?.coordinators
            {
                let coordinator =
                    ClientError::check(API, found.error_code, found.error_message.as_deref())
                        .and_then(|()| broker(found.node_id.0, &found.host, found.port));
                coordinators.insert(found.key.to_string(), coordinator);
            }
        }
        Ok(coordinators)
    }
}

fn broker(id: i32, host: &str, port: i32) -> Result<Broker, ClientError> {
    let incomplete = |_| ClientError::Incomplete { api: API, what: "a port".to_owned() };
    let port = u16::try_from(port).map_err(incomplete)?;
    Ok(Broker { id, host: host.to_owned(), port, rack: None })
}
