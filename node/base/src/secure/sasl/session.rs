//! The logins of one connection: the first one, and later ones on the same connection (KIP-368).

use std::cell::RefCell;
use std::fmt;
use std::net::IpAddr;
use std::rc::Rc;
use std::sync::Arc;
use std::time::{Duration, Instant};

use kraft_model::Offset;
use kraft_model::access::Principal;
use kraft_model::access::login::{Input, Stage};
use kraft_model::metadata::{Image, ScramMechanism};
use kraft_sasl::{Mechanism, oauth};

use super::SaslSettings;
use super::exchange::{Exchange, LoginError, Progress};
use super::passwords::Passwords;
use crate::audit::{Audit, Event, Subject};
use crate::failed_logins::FailedLogins;
use crate::limits::LOGIN_BYTES;

/// The state of a connection's logins. The default is that of a listener without SASL.
#[derive(Debug, Default)]
pub struct Session {
    sasl: Option<Sasl>,
    state: RefCell<State>,
    allows_repeated_nonce: bool,
}

/// The state that the connections of a listener share.
#[derive(Clone, Debug)]
pub struct Logins {
    pub settings: Arc<SaslSettings>,
    pub failures: FailedLogins,
}

#[derive(Debug)]
struct Sasl {
    logins: Logins,
    listener: Rc<str>,
    address: IpAddr,
    audit: Audit,
}

#[derive(Debug, Default)]
struct State {
    stage: Stage,
    /// The mechanism of the login in progress, or else of the last one.
    mechanism: Option<Mechanism>,
    exchange: Option<Exchange>,
    /// The client's token is rejected. The login fails with its next message (RFC 7628).
    is_rejected: bool,
    user: Option<String>,
    /// When the client has to log in again.
    ends: Option<Instant>,
    /// The metadata in which the user was last seen.
    seen: Offset,
    /// Why the connection must be closed.
    over: Option<SessionError>,
}

/// Why a connection is closed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum SessionError {
    #[error("the client did not log in: set its security.protocol to SASL_PLAINTEXT or SASL_SSL")]
    Order,
    #[error("the client's login has failed")]
    Failed,
    #[error("the client wants a mechanism that is not in sasl.enabled.mechanisms")]
    Mechanism,
    #[error(
        "the client did not log in again before the end of its token or of connections.max.reauth.ms"
    )]
    Expired,
    #[error("the client's user was removed")]
    Removed,
}

/// The answer to a message of a login.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Answered {
    pub message: String,
    /// The time until the client has to log in again; zero if it never has to.
    pub session: Duration,
}

impl Session {
    pub fn new(logins: Logins, listener: Rc<str>, address: IpAddr, audit: Audit) -> Session {
        let sasl = Some(Sasl { logins, listener, address, audit });
        Session { sasl, ..Session::default() }
    }

    /// See [`kraft_sasl::scram::Server::allow_repeated_nonce`].
    #[must_use]
    pub fn allowing_repeated_nonce(self, allows_repeated_nonce: bool) -> Session {
        Session { allows_repeated_nonce, ..self }
    }

    pub fn stage(&self) -> Stage {
        self.state.borrow().stage
    }

    /// The mechanism of the latest login.
    pub fn mechanism(&self) -> Option<Mechanism> {
        self.state.borrow().mechanism
    }

    /// The user who has logged in.
    pub fn user(&self) -> Option<String> {
        self.state.borrow().user.clone()
    }

    /// Checks whether the client may send this now. Every request and message passes here first.
    ///
    /// # Errors
    /// If the connection must be closed.
    pub fn receive(&self, input: Input, image: &Image) -> Result<(), SessionError> {
        let Some(sasl) = &self.sasl else { return Ok(()) };
        let mut state = self.state.borrow_mut();
        if let Some(error) = state.over {
            return Err(error);
        }
        // As in Kafka, a client that was silent for longer can still log in again.
        let is_login = matches!(input, Input::SaslHandshake { .. } | Input::SaslAuthenticate);
        if !is_login && state.ends.is_some_and(|ends| ends <= Instant::now()) {
            return Err(SessionError::Expired);
        }
        if image.end != state.seen {
            if state.is_removed(&sasl.logins.settings, image) {
                return Err(SessionError::Removed);
            }
            state.seen = image.end;
        }
        state.stage = state.stage.next(input).ok_or(SessionError::Order)?;
        Ok(())
    }

    /// # Errors
    /// If the connection must be closed, because a login has failed.
    pub fn check(&self) -> Result<(), SessionError> {
        self.state.borrow().over.map_or(Ok(()), Err)
    }

    /// Logs why a client cannot log in, and delays the next attempt. A failed login is already logged.
    pub async fn refuse(&self, cause: &dyn fmt::Display) {
        if let Some(sasl) = &self.sasl
            && self.state.borrow().over != Some(SessionError::Failed)
        {
            sasl.delay(cause).await;
        }
    }

    /// Begins a login by the mechanism with this name.
    ///
    /// # Errors
    /// The names of the mechanisms that are possible. The connection is then closed.
    pub fn begin(&self, name: &str) -> Result<Vec<&'static str>, Vec<&'static str>> {
        let enabled = self.sasl.as_ref().map_or(&[][..], |sasl| &sasl.logins.settings.mechanisms);
        let names = enabled.iter().map(|mechanism| mechanism.name()).collect();
        let mut state = self.state.borrow_mut();
        let Some(mechanism) = enabled.iter().copied().find(|mechanism| mechanism.name() == name)
        else {
            state.over = Some(SessionError::Mechanism);
            return Err(names);
        };
        // A later login must be by the same mechanism, and fails otherwise.
        let is_same = state.mechanism.is_none_or(|earlier| earlier == mechanism);
        state.exchange = is_same.then(|| Exchange::begin(mechanism));
        state.mechanism = Some(mechanism);
        Ok(names)
    }

    /// Whether the listener has logins at all.
    pub fn has_logins(&self) -> bool {
        self.sasl.is_some()
    }

    /// Handles a message of the mechanism. A failure is answered late.
    ///
    /// # Errors
    /// If the login has failed. The connection is then closed.
    pub async fn authenticate(
        &self,
        message: &[u8],
        image: &Image,
    ) -> Result<Answered, SessionError> {
        let Some(sasl) = &self.sasl else { return Err(SessionError::Order) };
        if self.state.borrow().is_rejected {
            self.state.borrow_mut().over = Some(SessionError::Failed);
            return Err(SessionError::Failed);
        }
        let tokens = sasl.logins.settings.tokens.as_deref();
        let mut exchange = self.state.borrow_mut().exchange.take();
        if let Some(Exchange::ScramProof { server, .. }) = &mut exchange
            && self.allows_repeated_nonce
        {
            server.allow_repeated_nonce();
        }
        let passwords = Passwords { image, plain_users: &sasl.logins.settings.plain_users };
        let result = match exchange {
            // A later login arrives in ordinary frames, which can be longer.
            Some(_) if message.len() > LOGIN_BYTES => Err(LoginError::TooLong),
            Some(exchange) => exchange.next(message, passwords, tokens).await,
            None => Err(LoginError::Changed),
        };
        let result = result.and_then(|(progress, message)| {
            let mut state = self.state.borrow_mut();
            let session = state.advance(progress, sasl.logins.settings.session)?;
            if let (Stage::LoggedIn, Some(user)) = (state.stage, &state.user) {
                let details = || vec![("mechanism", state.mechanism.map(Mechanism::name).into())];
                sasl.audit.record(Event::Login, sasl.subject(&Principal::user(user)), details);
            }
            Ok(Answered { message, session })
        });
        match result {
            Ok(answered) => Ok(answered),
            Err(LoginError::Token(cause)) => {
                self.state.borrow_mut().is_rejected = true;
                sasl.delay(&cause).await;
                let message = tokens.map_or(oauth::REJECTION.to_owned(), |it| it.rejection(cause));
                Ok(Answered { message, session: Duration::ZERO })
            }
            Err(cause) => {
                self.state.borrow_mut().over = Some(SessionError::Failed);
                sasl.delay(&cause).await;
                Err(SessionError::Failed)
            }
        }
    }
}

impl State {
    fn advance(
        &mut self,
        progress: Progress,
        session: Option<Duration>,
    ) -> Result<Duration, LoginError> {
        let (input, session) = match progress {
            Progress::Continued(exchange) => {
                self.exchange = Some(exchange);
                (Input::Continued, None)
            }
            Progress::Accepted { user, valid_for } => {
                if self.user.as_ref().is_some_and(|earlier| *earlier != user) {
                    return Err(LoginError::Changed);
                }
                self.user = Some(user);
                let session = session.into_iter().chain(valid_for).min();
                self.ends = session.map(|session| Instant::now() + session);
                (Input::Accepted, session)
            }
        };
        self.stage = self.stage.next(input).ok_or(LoginError::Changed)?;
        Ok(session.unwrap_or_default())
    }

    /// Whether the password with which the client has logged in was removed. A new password does not end
    /// a session.
    fn is_removed(&self, settings: &SaslSettings, image: &Image) -> bool {
        let (Some(user), Some(mechanism)) = (&self.user, self.mechanism) else { return false };
        let has = |mechanism: ScramMechanism| image.users.contains_key(&(user.clone(), mechanism));
        match mechanism {
            Mechanism::Scram(mechanism) => !has(mechanism),
            Mechanism::OAuthBearer => false,
            Mechanism::Plain => {
                !settings.plain_users.iter().any(|(name, _)| name == user)
                    && !ScramMechanism::ALL.into_iter().any(has)
            }
        }
    }
}

impl Sasl {
    fn subject<'a>(&'a self, principal: &'a Principal) -> Subject<'a> {
        Subject { principal, address: self.address, listener: &self.listener }
    }

    async fn delay(&self, cause: &dyn fmt::Display) {
        let delay = self.logins.fail(&self.listener, self.address, &self.audit, cause);
        tokio::time::sleep(delay).await;
    }
}

impl Logins {
    /// Logs a failed login. Returns how long the other side has to wait for its answer.
    pub fn fail(
        &self,
        listener: &str,
        address: IpAddr,
        audit: &Audit,
        cause: &dyn fmt::Display,
    ) -> Duration {
        let consequence = self.failures.count(address, Instant::now());
        if let Some(failures) = consequence.logged {
            tracing::warn!(listener, %address, failures, %cause, "a login has failed");
            let details = || vec![("cause", cause.to_string().into()), ("count", failures.into())];
            let subject = Subject { principal: &Principal::anonymous(), address, listener };
            audit.record(Event::LoginFailed, subject, details);
        }
        consequence.delay
    }
}
