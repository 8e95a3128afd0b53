//! The messages of one login, by its mechanism.

use std::time::Duration;

use kraft_model::metadata::ScramMechanism;
use kraft_sasl::Mechanism;
use kraft_sasl::oauth::{Bearer, TokenError};
use kraft_sasl::plain::{self, PlainError};
use kraft_sasl::scram::{self, ScramError};
use uuid::Uuid;

use super::passwords::Passwords;
use super::tokens::Tokens;

/// Why a login fails. Only the log has it: the client gets the same message for all causes, so that it
/// does not learn whether a user exists.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum LoginError {
    #[error(transparent)]
    Plain(#[from] PlainError),
    #[error(transparent)]
    Scram(#[from] ScramError),
    #[error(transparent)]
    Token(#[from] TokenError),
    #[error("the password is wrong, or there is no such user")]
    Password,
    #[error("a later login on the same connection is by another mechanism or user")]
    Changed,
    #[error("a message of the login is too long")]
    TooLong,
}

/// A login that waits for the client's next message.
#[derive(Debug)]
pub enum Exchange {
    Plain,
    ScramName(ScramMechanism),
    ScramProof { user: String, server: scram::Server },
    Token,
}

/// The result of a message.
pub enum Progress {
    /// The login goes on.
    Continued(Exchange),
    Accepted {
        user: String,
        /// The remaining time of a token.
        valid_for: Option<Duration>,
    },
}

impl Exchange {
    pub fn begin(mechanism: Mechanism) -> Exchange {
        match mechanism {
            Mechanism::Plain => Exchange::Plain,
            Mechanism::Scram(mechanism) => Exchange::ScramName(mechanism),
            Mechanism::OAuthBearer => Exchange::Token,
        }
    }

    /// Handles a message, and returns the answer.
    pub async fn next(
        self,
        message: &[u8],
        passwords: Passwords<'_>,
        tokens: Option<&Tokens>,
    ) -> Result<(Progress, String), LoginError> {
        match self {
            Exchange::Plain => {
                let (user, password) = plain::read(message)?;
                match passwords.check_plain(user, password).await {
                    true => Ok((
                        Progress::Accepted { user: user.to_owned(), valid_for: None },
                        String::new(),
                    )),
                    false => Err(LoginError::Password),
                }
            }
            Exchange::ScramName(mechanism) => {
                let first = scram::FirstMessage::read(message)?;
                let user = first.user.clone();
                let credential = passwords.scram(mechanism, &user);
                let nonce = Uuid::new_v4().simple().to_string();
                let (server, answer) = scram::Server::begin(first, mechanism, credential, &nonce);
                Ok((Progress::Continued(Exchange::ScramProof { user, server }), answer))
            }
            Exchange::ScramProof { user, server } => {
                let answer = server.finish(message)?;
                Ok((Progress::Accepted { user, valid_for: None }, answer))
            }
            Exchange::Token => {
                let Bearer { user, valid_for } = tokens.ok_or(TokenError::Key)?.verify(message)?;
                Ok((Progress::Accepted { user, valid_for: Some(valid_for) }, String::new()))
            }
        }
    }
}
