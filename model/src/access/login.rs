//! A client's login by SASL: which message its connection accepts next (KIP-43, KIP-152, KIP-368).
//!
//! ```text
//!            ApiVersions              SaslHandshake                accepted
//! Connected ─────────────▶ Introduced ─────────────▶ LoggingIn ─────────────▶ LoggedIn
//!     └──────────────── SaslHandshake ──────────────▶    ▲  └── rejected ──▶ closed  │
//!                                                        └────── SaslHandshake ──────┘
//! ```
//!
//! Any other message closes the connection, so nothing reaches the cluster before a login.

/// The stage of a connection's login.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum Stage {
    #[default]
    Connected,
    /// The client has the supported versions.
    Introduced,
    /// The client has chosen a mechanism, and exchanges its messages with the broker.
    LoggingIn {
        /// The messages come without a request's header, as in the first version of SaslHandshake.
        is_bare: bool,
    },
    LoggedIn,
}

/// A message of the client, or the mechanism's verdict about the last one.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Input {
    ApiVersions {
        /// Otherwise the client repeats the request with a version from the response (KIP-511).
        is_supported: bool,
    },
    SaslHandshake {
        version: i16,
    },
    SaslAuthenticate,
    /// A message of the mechanism without a request's header.
    BareMessage,
    OtherRequest,
    /// The mechanism needs another message.
    Continued,
    Accepted,
    Rejected,
}

impl Stage {
    /// The stage after `input`. `None` closes the connection.
    #[must_use]
    pub fn next(self, input: Input) -> Option<Stage> {
        match (self, input) {
            (Stage::Connected, Input::ApiVersions { is_supported: true }) => {
                Some(Stage::Introduced)
            }
            (Stage::Connected, Input::ApiVersions { is_supported: false }) => {
                Some(Stage::Connected)
            }
            (_, Input::SaslHandshake { version }) if !self.is_logging_in() => {
                Some(Stage::LoggingIn { is_bare: version == 0 && self != Stage::LoggedIn })
            }
            (Stage::LoggingIn { is_bare: false }, Input::SaslAuthenticate)
            | (Stage::LoggingIn { is_bare: true }, Input::BareMessage)
            | (Stage::LoggingIn { .. }, Input::Continued) => Some(self),
            (Stage::LoggingIn { .. }, Input::Accepted) => Some(Stage::LoggedIn),
            (Stage::LoggedIn, Input::ApiVersions { .. } | Input::OtherRequest) => Some(self),
            _ => None,
        }
    }

    fn is_logging_in(self) -> bool {
        matches!(self, Stage::LoggingIn { .. })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const INPUTS: [Input; 10] = [
        Input::ApiVersions { is_supported: true },
        Input::ApiVersions { is_supported: false },
        Input::SaslHandshake { version: 0 },
        Input::SaslHandshake { version: 1 },
        Input::SaslAuthenticate,
        Input::BareMessage,
        Input::OtherRequest,
        Input::Continued,
        Input::Accepted,
        Input::Rejected,
    ];

    /// Calls `visit` with each sequence of inputs that leaves the connection open.
    fn explore(stage: Stage, done: &mut Vec<Input>, visit: &mut impl FnMut(Stage, &[Input])) {
        visit(stage, done);
        if done.len() == 6 {
            return;
        }
        for input in INPUTS {
            if let Some(next) = stage.next(input) {
                done.push(input);
                explore(next, done, visit);
                done.pop();
            }
        }
    }

    #[test]
    fn no_sequence_of_messages_replaces_a_login() {
        let mut logins = 0;
        explore(Stage::Connected, &mut Vec::new(), &mut |stage, done| {
            let position = |of: Input| done.iter().position(|input| *input == of);
            let accepted = position(Input::Accepted);
            let others = position(Input::OtherRequest);
            assert!(others.is_none_or(|at| accepted.is_some_and(|login| login < at)), "{done:?}");
            assert!(stage != Stage::LoggedIn || accepted.is_some(), "{done:?}");
            logins += usize::from(stage == Stage::LoggedIn);
        });
        assert!(logins > 100, "{logins}");
    }

    #[test]
    fn a_login_needs_its_messages_in_order() {
        let bare = |version| Stage::Connected.next(Input::SaslHandshake { version });
        assert_eq!(bare(0), Some(Stage::LoggingIn { is_bare: true }));
        let logging_in = bare(1).expect("a mechanism is chosen");
        assert_eq!(logging_in, Stage::LoggingIn { is_bare: false });
        for wrong in [Input::BareMessage, Input::SaslHandshake { version: 1 }, Input::Rejected] {
            assert_eq!(logging_in.next(wrong), None, "{wrong:?}");
        }
        let introduced = Stage::Connected.next(Input::ApiVersions { is_supported: true });
        assert_eq!(introduced.and_then(|it| it.next(INPUTS[0])), None, "a second ApiVersions");
    }
}
