//! Accepts connections, counts them, and serves those of clients.

use std::io;
use std::net::SocketAddr;
use std::rc::Rc;
use std::sync::Arc;
use std::task::{self, Poll, ready};
use std::time::Duration;

use bytes::BytesMut;
use kraft_base::audit::{Event, Subject};
use kraft_base::faults::{Faults, Faulty};
use kraft_base::http;
use kraft_base::secure::sasl::{Logins, Session};
use kraft_config::effective::Effective;
use kraft_model::access::Principal;
use kraft_platform::{Connection, Socket};
use kraft_storage::fs::File;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout_at};

use super::answer::AnswerError;
use super::answers::SendError;
use super::backend::Backend;
use super::call::{Context, Origin};
use super::connection::{ConnectionError, serve_socket};
use super::connection_limits::ConnectionLimits;
use super::connections::{ConnectionSlot, Connections};
use super::encryption::{Encryption, Opened, OpeningError, PeerStream};
use super::handler::Handlers;
use super::login::log_in;
use super::socket::{self, Part};

/// The pause after an accept that failed because no file descriptor was free.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// A listener on one thread. Several threads may each run one with a clone of the same socket.
pub struct Listener<P> {
    pub name: String,
    pub encryption: Encryption,
    /// How clients log in. `None` if they do not.
    pub logins: Option<Logins>,
    /// The broker that serves clients. `None` on a controller's listener, which accepts only peers.
    pub backend: Option<Rc<dyn Backend>>,
    /// Handles the connection of another node.
    pub on_peer: P,
    pub connections: Connections,
    pub faults: Faults,
    pub limits: ConnectionLimits,
}

impl<P: Fn(PeerStream, SocketAddr) + 'static> Listener<P> {
    /// Accepts connections until the future is dropped, which closes all clients' connections. Must
    /// run where local tasks can be spawned (an arbiter, a `LocalSet`).
    ///
    /// # Errors
    /// If the socket cannot listen. An error on a connection closes only that connection.
    pub async fn run(self, socket: impl Into<Socket>) -> io::Result<()> {
        self.run_with(socket, Handlers::compiled_by_caller()).await
    }

    /// As [`Listener::run`], with handlers that another crate has compiled.
    ///
    /// # Errors
    /// If the socket cannot listen.
    pub async fn run_with(self, socket: impl Into<Socket>, handlers: Handlers) -> io::Result<()> {
        let socket = socket.into().listen()?;
        let listener = Rc::new(self);
        let name: Rc<str> = listener.name.as_str().into();
        let answers_by = Instant::now() + listener.limits.start;
        let mut clients = JoinSet::new();
        loop {
            while clients.try_join_next().is_some() {}
            let (stream, address) = match socket.accept().await {
                Ok(accepted) => accepted,
                Err(error) => {
                    tracing::warn!(listener = %name, %error, "accepting a connection failed");
                    tokio::time::sleep(ACCEPT_PAUSE).await;
                    continue;
                }
            };
            let place = listener.connections.open(address.ip());
            let id = place.id;
            let (greeting, name) = (listener.clone(), name.clone());
            let task = clients.spawn_local(async move {
                greeting.greet(stream, address, place, name, answers_by, handlers).await;
            });
            listener.connections.runs(id, task);
        }
    }

    /// Finds out who connects, then serves the client or passes the peer's stream on.
    async fn greet(
        &self,
        stream: Connection,
        address: SocketAddr,
        place: ConnectionSlot,
        name: Rc<str>,
        answers_by: Instant,
        handlers: Handlers,
    ) {
        if let Err(error) = stream.set_nodelay() {
            tracing::debug!(listener = %name, %address, %error, "the connection is already closed");
            return;
        }
        let opening = self.encryption.open(stream, address, self.admit(address));
        let (stream, first, principal) = match opening.await {
            Ok(Opened::Client { stream, first, principal }) => (stream, first, principal),
            Ok(Opened::Peer(stream)) => return (self.on_peer)(stream, address),
            Err(error) => return self.log_refusal(&name, address, &error),
        };
        let Some(backend) = self.backend.clone() else {
            tracing::warn!(
                listener = %name, %address,
                "a controller's listener accepts the peer protocol only; clients connect to brokers"
            );
            return;
        };
        let Some(memory) = place.for_client(&self.limits.memory) else {
            tracing::warn!(listener = %name, %address, "too many connections: the new one is closed");
            return;
        };
        if backend.config().registry_at_listeners && http::is_request(&first) {
            let (first, from) = (first.into(), address);
            let opened = http::Opened { stream, first, from, principal, users: None };
            return backend.serve_http(opened, self.logins.clone());
        }
        if timeout_at(answers_by, backend.ready()).await.is_err() {
            tracing::debug!(listener = %name, %address, "this broker cannot serve clients yet");
            return;
        }
        let mut limits = ConnectionLimits {
            memory,
            last_request: Arc::clone(&place.last_request),
            ..self.limits.clone()
        };
        let session = match self.logins.clone() {
            Some(logins) => {
                let config = backend.config();
                Session::new(logins, name.clone(), address.ip(), backend.audit().clone())
                    .allowing_repeated_nonce(config.legacy_clients || config.redpanda.is_some())
            }
            None => Session::default(),
        };
        let origin = Origin {
            listener: name.clone(),
            address: address.ip(),
            principal,
            session: Rc::new(session),
            number: place.id,
        };
        let mut stream = self.faults.from_client(stream);
        let mut received = BytesMut::from(&first[..]);
        let origin = match self.logins {
            None if origin.principal == Principal::anonymous() => origin,
            None => {
                let details = || vec![("mechanism", "SSL".into())];
                backend.audit().record(Event::Login, origin.subject(), details);
                origin
            }
            Some(_) => {
                let context = Context::new(backend.clone(), origin, limits.memory.of_connection());
                match log_in(&mut stream, &mut received, &Rc::new(context), handlers).await {
                    Ok(origin) => origin,
                    Err(error) => {
                        tracing::debug!(listener = %name, %address, %error, "no login");
                        return;
                    }
                }
            }
        };
        // Users behind one address must not take each other's memory.
        if origin.principal != Principal::anonymous() {
            let Some(memory) = place.for_user(&origin.principal, &self.limits.memory) else {
                return;
            };
            limits.memory = memory;
        }
        let socket = socket::Socket::new(stream, by_kernel, self.encryption.server.is_some());
        if let Err(error) = serve_socket(&socket, received, origin, backend, limits, handlers).await
        {
            log_end(&name, address, &error);
        }
    }
}

impl<P> Listener<P> {
    /// Applies the limits for new connections of clients.
    async fn admit(&self, from: SocketAddr) -> Result<(), OpeningError> {
        let Some(backend) = &self.backend else { return Ok(()) };
        let image = backend.image();
        let effective = Effective { image: &image, config: backend.config() };
        let rate = effective.broker_value("max.connection.creation.rate").parse().ok();
        let rate = rate.filter(|&rate| rate < i32::MAX);
        match backend.usage().admit(&image.quotas, from.ip(), rate).await {
            true => Ok(()),
            false => Err(OpeningError::Throttled),
        }
    }

    /// Mistakes of an operator are logged at a visible level, but not each time: clients try again.
    fn log_refusal(&self, listener: &str, address: SocketAddr, error: &OpeningError) {
        let cause = std::error::Error::source(error).map(ToString::to_string).unwrap_or_default();
        if let (Some(backend), OpeningError::Handshake(_) | OpeningError::Nobody(_)) =
            (&self.backend, error)
        {
            let subject =
                Subject { principal: &Principal::anonymous(), address: address.ip(), listener };
            let text =
                if cause.is_empty() { error.to_string() } else { format!("{error}: {cause}") };
            backend.audit().record_failed_handshake(subject, &text, Instant::now().into_std());
        }
        let is_usual = matches!(error, OpeningError::Closed(_) | OpeningError::Slow);
        if !is_usual && self.encryption.warned.now() {
            tracing::warn!(listener, %address, %error, cause, "a connection is refused");
        } else {
            tracing::debug!(listener, %address, %error, cause, "a connection is refused");
        }
    }
}

/// The [`SendFile`](socket::SendFile) of a listener's streams.
fn by_kernel(
    stream: &mut Faulty<Connection>,
    cx: &mut task::Context<'_>,
    part: Part<'_>,
) -> Poll<io::Result<Option<usize>>> {
    match part {
        Part::Prefix(slices) => ready!(stream.writer(cx)).poll_send_prefix(cx, slices),
        Part::Range(range) => {
            let File::Linux(file) = &*range.file else { return Poll::Ready(Ok(None)) };
            ready!(stream.writer(cx)).poll_send_file(cx, file, range.position, range.size)
        }
    }
}

/// Clients' mistakes are logged at a visible level, broken connections are not.
fn log_end(listener: &str, address: SocketAddr, error: &ConnectionError) {
    let cause = std::error::Error::source(error).map(ToString::to_string).unwrap_or_default();
    match error {
        ConnectionError::Send(SendError::Answer(AnswerError::Encode(_))) => {
            tracing::error!(listener, %address, %error, cause, "a response is malformed: please report this bug");
        }
        ConnectionError::Request(_)
        | ConnectionError::Send(SendError::Answer(
            AnswerError::TooLong(_) | AnswerError::NoMemory(_),
        )) => {
            tracing::warn!(listener, %address, %error, cause, "the client's connection is closed");
        }
        _ => {
            tracing::debug!(listener, %address, %error, cause, "the client's connection is closed")
        }
    }
}
