//! One connection to one broker, and the versions that it serves.

use std::io;
use std::sync::atomic::{AtomicI32, Ordering};
use std::time::{Duration, Instant};

use bytes::Bytes;
use proto_kafka::messages::{
    ApiKey, ApiVersionsRequest, ApiVersionsResponse, MetadataRequest, SaslAuthenticateRequest,
    SaslHandshakeRequest,
};
use proto_kafka::protocol::{Request, StrBytes};
use tokio::io::{AsyncRead, AsyncWrite};

use crate::delays::Delays;
use crate::error::ClientError;
use crate::frame::{decode_response, encode_request};
use crate::guard;
use crate::login::Login;
use crate::options::ClientOptions;
use crate::pipeline::Pipeline;
use crate::versions::Versions;

/// The client's version of ApiVersions.
const API_VERSIONS: i16 = 3;
const UNSUPPORTED_VERSION: i16 = 35;

/// An open connection. Calls may overlap; dropping it closes it.
#[derive(Debug)]
pub struct Connection {
    address: String,
    client_id: StrBytes,
    delays: Delays,
    is_guarded: bool,
    versions: Versions,
    next_correlation_id: AtomicI32,
    pipeline: Pipeline,
    /// When the client has to log in again.
    ends: Option<Instant>,
}

impl Connection {
    /// Connects to `address` and asks for the broker's versions, all within the connection's timeout.
    pub async fn open(address: &str, options: &ClientOptions) -> Result<Connection, ClientError> {
        let failed = |reason: String, is_refusal| {
            let address = address.to_owned();
            ClientError::Connect { address, reason, is_refusal }
        };
        let opened = async {
            let stream = kraft_platform::connect_to(address).await.map_err(|error| {
                let is_refusal = error.kind() == io::ErrorKind::ConnectionRefused;
                failed(error.to_string(), is_refusal)
            })?;
            let stream = options.security.protect(stream, address).await?;
            match stream {
                kraft_platform::Connection::Tcp(stream) => {
                    let (read, write) = stream.into_split();
                    Connection::over(read, write, address, options).await
                }
                other => {
                    let (read, write) = tokio::io::split(other);
                    Connection::over(read, write, address, options).await
                }
            }
        };
        let opened = async { opened.await.map_err(|error| options.security.explain(error)) };
        let timeout = options.connect_timeout;
        let timeout_ms = match tokio::time::timeout(timeout, opened).await {
            // The first requests have the same timeout, or end with a deadline. Either timer may come first.
            Ok(Err(ClientError::Timeout { timeout_ms, .. })) => timeout_ms,
            Err(_) => timeout.as_millis(),
            Ok(opened) => return opened,
        };
        Err(failed(format!("no response in {timeout_ms} ms"), false))
    }

    /// Speaks over any stream, given as its two halves. `address` is for messages.
    pub async fn over(
        read: impl AsyncRead + Unpin + Send + 'static,
        write: impl AsyncWrite + Unpin + Send + 'static,
        address: &str,
        options: &ClientOptions,
    ) -> Result<Connection, ClientError> {
        let mut connection = Connection {
            address: address.to_owned(),
            client_id: StrBytes::from_string(options.client_id.clone()),
            delays: options.delays.clone(),
            is_guarded: options.is_guarded,
            versions: Versions::default(),
            next_correlation_id: AtomicI32::new(0),
            pipeline: Pipeline::new(read, write, address),
            ends: None,
        };
        connection.versions = connection.ask_versions(options.connect_timeout).await?;
        if let Some(login) = &options.security.login {
            connection.ends = connection.log_in(login, options.connect_timeout).await?;
        }
        if let Some(on_cluster) = guard::cluster_watcher().filter(|_| options.is_guarded) {
            let request = MetadataRequest::default().with_topics(Some(Vec::new()));
            match connection.call_unguarded(&request, options.connect_timeout).await {
                Ok(response) => on_cluster(&response.into()),
                // The first request fails alike, and its error gets the advice about logins.
                Err(ClientError::Closed { .. } | ClientError::Version { .. }) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(connection)
    }

    pub(crate) fn close(&self, reason: &str) {
        self.pipeline.fail(reason);
    }

    pub(crate) fn address(&self) -> &str {
        &self.address
    }

    /// Whether further requests can be sent.
    pub fn is_open(&self) -> bool {
        self.pipeline.is_open() && self.ends.is_none_or(|ends| Instant::now() < ends)
    }

    /// Logs in. Returns when the broker would want the client to log in again, if it does. The client opens
    /// another connection instead.
    async fn log_in(
        &self,
        login: &Login,
        timeout: Duration,
    ) -> Result<Option<Instant>, ClientError> {
        let refused = |reason: String| ClientError::Login { address: self.address.clone(), reason };
        let mechanism = StrBytes::from_static_str(login.mechanism.name());
        let request = SaslHandshakeRequest::default().with_mechanism(mechanism);
        let answer = self.call(&request, timeout).await?;
        if answer.error_code != 0 {
            let enabled: Vec<&str> = answer.mechanisms.iter().map(|name| &**name).collect();
            let enabled = if enabled.is_empty() { "none".to_owned() } else { enabled.join(", ") };
            let reason = format!("it has no logins by {}; it has: {enabled}", login.mechanism);
            return Err(refused(reason));
        }
        let (mut step, mut message) = login.begin();
        loop {
            let bytes = Bytes::copy_from_slice(message.expose());
            let request = SaslAuthenticateRequest::default().with_auth_bytes(bytes);
            let answer = self.call(&request, timeout).await?;
            if answer.error_code != 0 {
                return Err(refused(
                    answer.error_message.as_deref().unwrap_or_default().to_owned(),
                ));
            }
            match step.next(&answer.auth_bytes).map_err(|error| refused(error.to_string()))? {
                Some(next) => (step, message) = next,
                None => {
                    let session = u64::try_from(answer.session_lifetime_ms).unwrap_or_default();
                    // Kafka's clients, too, do not wait until the end.
                    let session = Duration::from_millis(session) * 17 / 20;
                    return Ok((!session.is_zero()).then(|| Instant::now() + session));
                }
            }
        }
    }

    /// The highest version of `api` that both the client and the broker know.
    pub fn version(&self, api: ApiKey) -> Result<i16, ClientError> {
        self.versions
            .negotiate(api)
            .ok_or_else(|| ClientError::Version { address: self.address.clone(), api })
    }

    /// The key and the first and last version of each API that the broker supports.
    pub fn supported(&self) -> impl Iterator<Item = (i16, i16, i16)> + '_ {
        self.versions.ranges()
    }

    /// Sends `request` in the highest common version and waits for the response.
    pub async fn call<R: Request>(
        &self,
        request: &R,
        timeout: Duration,
    ) -> Result<R::Response, ClientError> {
        self.call_in(self.version(api_of::<R>())?, request, timeout).await
    }

    pub(crate) async fn call_in<R: Request>(
        &self,
        version: i16,
        request: &R,
        timeout: Duration,
    ) -> Result<R::Response, ClientError> {
        let response = self.exchange(request, version, timeout).await?;
        self.decode::<R>(response, version)
    }

    /// Sends one of the guard's own questions.
    pub(crate) async fn call_unguarded<R: Request>(
        &self,
        request: &R,
        timeout: Duration,
    ) -> Result<R::Response, ClientError> {
        let version = self.version(api_of::<R>())?;
        let (frame, correlation_id) = self.encode(request, version)?;
        let response = self.send(api_of::<R>(), frame, correlation_id, timeout).await?;
        self.decode::<R>(response, version)
    }

    /// Sends a request to which the broker sends no response (Produce with acks=0).
    pub(crate) async fn send_only<R: Request>(&self, request: &R) -> Result<(), ClientError> {
        let version = self.version(api_of::<R>())?;
        let (frame, _) = self.encode(request, version)?;
        if self.is_guarded && guard::is_installed() {
            // Nothing is looked up for such a request, so it needs no time.
            Box::pin(self.admit(R::KEY, version, &frame, Duration::ZERO)).await?;
        }
        self.pipeline.send(frame).await
    }

    /// KIP-511: a broker that does not know the client's version of ApiVersions responds in version 0 and
    /// lists the versions that it knows.
    async fn ask_versions(&self, timeout: Duration) -> Result<Versions, ClientError> {
        let request = api_versions_request();
        let mut version = API_VERSIONS;
        loop {
            let frame = self.exchange(&request, version, timeout).await?;
            // The response header always has version 0: the error code follows the correlation id.
            let refused =
                frame.get(4..6).is_some_and(|code| code == UNSUPPORTED_VERSION.to_be_bytes());
            if refused && version > 0 {
                version = 0;
                continue;
            }
            let response: ApiVersionsResponse =
                self.decode::<ApiVersionsRequest>(frame, version)?;
            ClientError::check(ApiKey::ApiVersions, response.error_code, None)?;
            return Ok(Versions::new(&response));
        }
    }

    async fn exchange<R: Request>(
        &self,
        request: &R,
        version: i16,
        timeout: Duration,
    ) -> Result<Bytes, ClientError> {
        let (frame, correlation_id) = self.encode(request, version)?;
        if self.is_guarded && guard::is_installed() {
            Box::pin(self.admit(R::KEY, version, &frame, timeout)).await?;
        }
        self.send(api_of::<R>(), frame, correlation_id, timeout).await
    }

    async fn send(
        &self,
        api: ApiKey,
        frame: Bytes,
        correlation_id: i32,
        timeout: Duration,
    ) -> Result<Bytes, ClientError> {
        let silent = |time: Duration| {
            let (address, timeout_ms) = (self.address.clone(), time.as_millis());
            ClientError::Timeout { address, api, timeout_ms }
        };
        let exchange = self.delays.watch(self.pipeline.exchange(frame, correlation_id), silent);
        match tokio::time::timeout(timeout, exchange).await {
            Ok(result) => result,
            Err(_) => {
                // Responses come in order: every later one would wait behind this one.
                self.pipeline.fail("a request timed out");
                Err(silent(timeout))
            }
        }
    }

    fn encode<R: Request>(&self, request: &R, version: i16) -> Result<(Bytes, i32), ClientError> {
        let correlation_id = self.next_correlation_id.fetch_add(1, Ordering::Relaxed);
        let frame = encode_request(request, version, correlation_id, &self.client_id)
            .map_err(|reason| ClientError::Encode { api: api_of::<R>(), reason })?;
        Ok((frame, correlation_id))
    }

    fn decode<R: Request>(&self, frame: Bytes, version: i16) -> Result<R::Response, ClientError> {
        let failed = |reason| ClientError::Decode {
            address: self.address.clone(),
            api: api_of::<R>(),
            reason,
        };
        decode_response::<R>(frame, version).map_err(failed)
    }
}

pub(crate) fn api_versions_request() -> ApiVersionsRequest {
    ApiVersionsRequest::default()
        .with_client_software_name(StrBytes::from_static_str("kraft"))
        .with_client_software_version(StrBytes::from_static_str(env!("CARGO_PKG_VERSION")))
}

/// The protocol crate has no name for StreamsGroupDescribe, which errors therefore call DescribeGroups.
fn api_of<R: Request>() -> ApiKey {
    ApiKey::try_from(R::KEY).unwrap_or(ApiKey::DescribeGroups)
}
