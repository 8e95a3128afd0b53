//! The logins of a connection.

use kraft_base::secure::sasl::{Answered, Session, SessionError};
use kraft_model::access::Principal;
use kraft_model::access::login::Input;

use super::{Call, Context, Origin};

impl Context {
    pub(crate) fn session(&self) -> &Session {
        &self.origin.session
    }

    /// Checks whether the client may send this now. Every request passes here first.
    ///
    /// # Errors
    /// If the connection must be closed.
    pub fn receive(&self, input: Input) -> Result<(), SessionError> {
        match self.session().has_logins() {
            true => self.session().receive(input, &self.backend.image()),
            false => Ok(()),
        }
    }

    /// Handles a message of a login.
    ///
    /// # Errors
    /// If the login has failed, after a delay.
    pub async fn authenticate(&self, message: &[u8]) -> Result<Answered, SessionError> {
        self.session().authenticate(message, &self.backend.image()).await
    }

    /// The origin of the connection's requests, now that its client has logged in.
    pub(crate) fn logged_in(&self) -> Option<Origin> {
        let principal = Principal::user(&self.session().user()?);
        Some(Origin { principal, ..self.origin.clone() })
    }
}

impl Call {
    pub(crate) fn session(&self) -> &Session {
        self.context.session()
    }

    /// Handles a message of a login.
    ///
    /// # Errors
    /// If the login has failed, after a delay.
    pub async fn authenticate(&self, message: &[u8]) -> Result<Answered, SessionError> {
        self.context.authenticate(message).await
    }
}
