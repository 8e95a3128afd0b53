//! Finds the coordinator of a group.
//!
//! The first FindCoordinator in a cluster creates the coordinators' topic. If the guard forbids
//! changes, a client that only reads first makes sure that the topic exists.

use std::sync::atomic::Ordering;
use std::time::Duration;

use kraft_model::ErrorCode;
use kraft_model::coordinator::OFFSETS_TOPIC;
use proto_kafka::messages::{ApiKey, DescribeGroupsRequest, FindCoordinatorRequest, GroupId};

use crate::connection::Connection;
use crate::deadline::within;
use crate::error::{ClientError, check_lengths};
use crate::fields::{first, text};
use crate::guard::{self, Effect};
use crate::metadata::Broker;
use crate::overlap::together;
use crate::retry::retrying;
use crate::routing::Client;
use crate::scatter::{Answers, KEYS_PER_REQUEST};

const API: ApiKey = ApiKey::FindCoordinator;
/// The first version of FindCoordinator that looks for several at once.
const LIST_VERSION: i16 = 4;
const GROUP: i8 = 0;
/// A broker that hangs must not use up the time for a question that another one can answer.
const LISTING_TIME: Duration = Duration::from_secs(3);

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
            let request = async {
                let connection = self.connection(&coordinator.address()).await?;
                attempt(&connection, &coordinator).await
            };
            self.while_it_coordinates(&coordinator, group, request).await
        })
        .await
    }

    /// Does the same for an `attempt` that only reads. `absent` is its result without any group.
    pub(crate) async fn ask_coordinator<T>(
        &self,
        group: &str,
        absent: impl Fn() -> Result<T, ClientError>,
        mut attempt: impl AsyncFnMut(&Connection, &Broker) -> Result<T, ClientError>,
    ) -> Result<T, ClientError> {
        retrying(self.options(), async || {
            if !self.may_find_coordinators().await? {
                return self.check_visible(group).await.and_then(|()| absent());
            }
            let coordinator = self.find_coordinator(group, GROUP).await?;
            let connection = self.connection(&coordinator.address()).await?;
            attempt(&connection, &coordinator).await
        })
        .await
    }

    /// Returns false if the guard forbids changes, and the client sees no sign of any group.
    async fn may_find_coordinators(&self) -> Result<bool, ClientError> {
        // The first connection may bring the protection.
        self.any().await?;
        if guard::allows(Effect::Changes) || self.has_offsets_topic().load(Ordering::Relaxed) {
            return Ok(true);
        }
        // Most users may not describe the topic, and some systems hide it or have none.
        let exists = self.refresh_topic(OFFSETS_TOPIC).await.is_ok()
            || within(LISTING_TIME, self.groups_by_broker())
                .await?
                .values()
                .any(|listed| !listed.as_ref().is_ok_and(Vec::is_empty));
        self.has_offsets_topic().fetch_or(exists, Ordering::Relaxed);
        Ok(exists)
    }

    /// Brokers do not list a group that the client may not describe. Any of them says so if asked.
    async fn check_visible(&self, group: &str) -> Result<(), ClientError> {
        check_lengths(API, [group])?;
        let request = DescribeGroupsRequest::default().with_groups(vec![GroupId(text(group))]);
        let response = self.any().await?.call(&request, self.options().request_timeout).await?;
        let denied = ErrorCode::GroupAuthorizationFailed.code();
        let is_denied = response.groups.iter().any(|found| found.error_code == denied);
        ClientError::check(ApiKey::DescribeGroups, if is_denied { denied } else { 0 }, None)
    }

    /// The broker that coordinates the group, for a change. Sent once.
    pub(crate) async fn coordinator(&self, group: &str) -> Result<Broker, ClientError> {
        self.coordinator_of(group, GROUP).await
    }

    /// `key_type`: 0 for a group, 1 for a transactional id.
    pub(crate) async fn coordinator_of(
        &self,
        key: &str,
        key_type: i8,
    ) -> Result<Broker, ClientError> {
        self.any().await?;
        if self.options().is_guarded && !guard::allows(Effect::Changes) {
            let refused = |reason| ClientError::Encode { api: API, reason };
            guard::check(Effect::Changes).map_err(refused)?;
        }
        self.with_second_opinion(|| self.find_coordinator(key, key_type)).await
    }

    async fn find_coordinator(&self, key: &str, key_type: i8) -> Result<Broker, ClientError> {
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

    /// As [`Client::scatter`], at the coordinators of groups, for an `ask` that only reads.
    /// `absent` is the answer for each group in a cluster without any.
    pub(crate) async fn at_coordinators<T>(
        &self,
        api: ApiKey,
        groups: &[String],
        absent: impl Fn() -> Result<T, ClientError>,
        ask: impl AsyncFn(&Connection, i32, &[String]) -> Result<Answers<String, T>, ClientError>,
    ) -> Answers<String, T> {
        let locate = async |due: &[String]| self.coordinators(due).await;
        let mut answers = self.scatter(api, groups, Duration::MAX, locate, ask).await;
        for (group, answer) in &mut answers {
            if let Err(ClientError::Response { api: API, code, .. }) = answer
                && *code == ErrorCode::GroupIdNotFound.code()
            {
                *answer = self.check_visible(group).await.and_then(|()| absent());
            }
        }
        answers
    }

    async fn coordinators(
        &self,
        groups: &[String],
    ) -> Result<Answers<String, Broker>, ClientError> {
        check_lengths(API, groups)?;
        if !self.may_find_coordinators().await? {
            return no_such_group(API);
        }
        let (connection, mut coordinators) = (self.any().await?, Answers::new());
        for groups in groups.chunks(KEYS_PER_REQUEST) {
            if connection.version(API)? < LIST_VERSION {
                let calls =
                    groups.iter().map(|group| self.find_coordinator(group, GROUP)).collect();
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

/// Returns the error of Kafka 4 for a group that does not exist.
pub(crate) fn no_such_group<T>(api: ApiKey) -> Result<T, ClientError> {
    Err(ClientError::Response { api, code: ErrorCode::GroupIdNotFound.code(), message: None })
}

fn broker(id: i32, host: &str, port: i32) -> Result<Broker, ClientError> {
    let incomplete = |_| ClientError::Incomplete { api: API, what: "a port".to_owned() };
    let port = u16::try_from(port).map_err(incomplete)?;
    Ok(Broker { id, host: host.to_owned(), port, rack: None })
}
