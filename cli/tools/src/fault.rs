//! Failures in the words of Kafka's tools, some of which print them to standard output.

use kraft_client::ClientError;
use kraft_model::ErrorCode;
use kraft_output::{Failure, advice, for_topic, line, visible};

pub(crate) enum Fault {
    Client(ClientError),
    /// The tool's own message.
    Said(String),
    /// A failure that needs no line on standard output.
    Other(Failure),
}

impl From<ClientError> for Fault {
    fn from(error: ClientError) -> Fault {
        Fault::Client(error)
    }
}

impl From<Failure> for Fault {
    fn from(failure: Failure) -> Fault {
        Fault::Other(failure)
    }
}

impl From<Fault> for Failure {
    fn from(fault: Fault) -> Failure {
        match fault {
            Fault::Client(error) => {
                let failure = Failure::new(exception(&error));
                match advice(&error) {
                    // These name options of kraft's own commands.
                    Some(advice) if !advice.contains("--if-not-exists") => {
                        failure.next(for_topic(advice, None))
                    }
                    _ => failure,
                }
            }
            Fault::Said(message) => Failure::new(visible(&message)),
            Fault::Other(failure) => failure,
        }
    }
}

impl Fault {
    /// Prints `before` and the message to standard output. `describe` makes that of a client's error.
    pub(crate) fn announced(self, before: &str, describe: fn(&ClientError) -> String) -> Failure {
        let message = match &self {
            Fault::Client(error) => describe(error),
            Fault::Said(message) => visible(message),
            Fault::Other(_) => return self.into(),
        };
        // The failure counts, also if nobody reads this.
        let _ = line(&format!("{before}{message}"));
        self.into()
    }
}

pub(crate) fn said<T>(message: impl Into<String>) -> Result<T, Fault> {
    Err(Fault::Said(message.into()))
}

pub(crate) fn code(error: &ClientError) -> Option<ErrorCode> {
    match error {
        ClientError::UnknownTopic(_) | ClientError::UnknownPartition { .. } => {
            Some(ErrorCode::UnknownTopicOrPartition)
        }
        _ => error.code().and_then(ErrorCode::from_code),
    }
}

/// The message of Java's exception: the broker's, or else the one that belongs to its code.
pub(crate) fn message(error: &ClientError) -> String {
    if let ClientError::Response { message: Some(message), .. } = error {
        return visible(message);
    }
    let message = match code(error) {
        Some(ErrorCode::UnknownTopicOrPartition) => {
            "This server does not host this topic-partition."
        }
        Some(ErrorCode::OffsetOutOfRange) => {
            "The requested offset is not within the range of offsets maintained by the server."
        }
        Some(ErrorCode::InvalidGroupId) => "The group id is invalid.",
        Some(ErrorCode::TopicAuthorizationFailed) => "Topic authorization failed.",
        Some(ErrorCode::GroupAuthorizationFailed) => "Group authorization failed.",
        Some(ErrorCode::NonEmptyGroup) => "The group is not empty.",
        Some(ErrorCode::GroupIdNotFound) => "The group id does not exist.",
        Some(ErrorCode::GroupSubscribedToTopic) => {
            "Deleting offsets of a topic is forbidden while the consumer group is actively subscribed to it."
        }
        _ => return visible(&error.to_string()),
    };
    message.to_owned()
}

/// The class of Java's exception and its message. Scripts search for the class.
pub(crate) fn exception(error: &ClientError) -> String {
    let class = match (code(error), error) {
        (Some(ErrorCode::TopicAlreadyExists), _) => "TopicExists".to_owned(),
        (Some(ErrorCode::NonEmptyGroup), _) => "GroupNotEmpty".to_owned(),
        (Some(ErrorCode::InvalidConfig), _) => "InvalidConfiguration".to_owned(),
        (Some(ErrorCode::MessageTooLarge), _) => "RecordTooLarge".to_owned(),
        (Some(ErrorCode::RequestTimedOut), _) => "Timeout".to_owned(),
        (Some(code), _) => format!("{code:?}").replace("AuthorizationFailed", "Authorization"),
        (_, ClientError::Login { .. }) => "SaslAuthentication".to_owned(),
        (_, ClientError::Handshake { .. }) => "SslAuthentication".to_owned(),
        (_, ClientError::Version { .. }) => "UnsupportedVersion".to_owned(),
        (_, ClientError::Delivery { .. }) => "Timeout".to_owned(),
        _ if error.is_retriable() => "Timeout".to_owned(),
        _ => return message(error),
    };
    format!("org.apache.kafka.common.errors.{class}Exception: {}", message(error))
}

/// The same as the result of a future.
pub(crate) fn execution_exception(error: &ClientError) -> String {
    format!("java.util.concurrent.ExecutionException: {}", exception(error))
}
