//! The error report of a failed command: what failed, why, and what to do next.

use std::fmt;
use std::io;
use std::process::ExitCode;

use kraft_model::ErrorCode;

use kraft_client::{ApiKey, ClientError};

use crate::visible::visible;

/// Exit codes: 0 done, 1 it failed, 2 wrong usage, 3 a check found a violation.
const FAILED: u8 = 1;
const USAGE: u8 = 2;
const VIOLATION: u8 = 3;

/// Why a command ends early.
#[derive(Debug)]
pub enum Failure {
    Reported(Report),
    /// The reader of the output has ended (`kraft consume t | head`). This is not an error.
    ClosedPipe,
    /// A check found a violation and has printed it.
    Violation,
    /// The command that kraft has run for the user ended with this code.
    Command(u8),
}

#[derive(Debug)]
pub struct Report {
    code: u8,
    what: String,
    why: Option<String>,
    next: Option<String>,
}

impl Failure {
    /// `what` completes the sentence "kraft ...": "cannot create topic 'orders'".
    pub fn new(what: impl Into<String>) -> Failure {
        Failure::with_code(FAILED, what.into())
    }

    /// The command line itself is wrong.
    pub fn usage(what: impl Into<String>) -> Failure {
        Failure::with_code(USAGE, what.into())
    }

    fn with_code(code: u8, what: String) -> Failure {
        Failure::Reported(Report { code, what, why: None, next: None })
    }

    #[must_use]
    pub fn because(mut self, reason: impl fmt::Display) -> Failure {
        if let Failure::Reported(report) = &mut self {
            report.why = Some(reason.to_string());
        }
        self
    }

    /// Adds advice for the user.
    #[must_use]
    pub fn next(mut self, advice: impl Into<String>) -> Failure {
        if let Failure::Reported(report) = &mut self {
            report.next = Some(advice.into());
        }
        self
    }

    /// The cause, or else what has failed.
    pub fn reason(&self) -> &str {
        let Failure::Reported(report) = self else { return "" };
        report.why.as_ref().unwrap_or(&report.what)
    }

    /// Prints the report to standard error, if there is one.
    pub fn exit(&self) -> ExitCode {
        match self {
            Failure::ClosedPipe => ExitCode::SUCCESS,
            Failure::Violation => ExitCode::from(VIOLATION),
            Failure::Command(code) => ExitCode::from(*code),
            Failure::Reported(report) => {
                use io::Write;
                // Standard error may be closed as well.
                for line in self.to_string().lines() {
                    let _ = writeln!(io::stderr(), "{}", visible(&shortened(line)));
                }
                ExitCode::from(report.code)
            }
        }
    }
}

/// The line with only the beginning of each very long word, which is some input that the report quotes.
fn shortened(line: &str) -> String {
    const LONGEST_WORD: usize = 2_000;
    const BEGINNING: usize = 100;
    let word = |word: &str| match word.len() > LONGEST_WORD {
        true => format!(
            "{}... ({} bytes)",
            word.chars().take(BEGINNING).collect::<String>(),
            word.len()
        ),
        false => word.to_owned(),
    };
    line.split(' ').map(word).collect::<Vec<_>>().join(" ")
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Failure::Reported(report) = self else { return Ok(()) };
        let what = visible(&report.what);
        write!(f, "error: {what}")?;
        // A reason may have several lines, unless they may come from the name that has failed.
        let shown = |text: &str| if what == report.what { text.to_owned() } else { visible(text) };
        if let Some(why) = &report.why {
            write!(f, "\n  why:  {}", shown(why))?;
        }
        if let Some(next) = &report.next {
            write!(f, "\n  next: {}", shown(next))?;
        }
        Ok(())
    }
}

/// Adds what the command was doing when an error occurred.
pub trait Context<T> {
    fn doing(self, what: impl FnOnce() -> String) -> Result<T, Failure>;
}

impl<T> Context<T> for Result<T, ClientError> {
    fn doing(self, what: impl FnOnce() -> String) -> Result<T, Failure> {
        self.map_err(|error| {
            let what = what();
            let advice = advice(&error).map(|advice| for_topic(advice, what.split('\'').nth(1)));
            let failure = Failure::new(what).because(visible(&error.to_string()));
            match advice {
                Some(advice) => failure.next(advice),
                None => failure,
            }
        })
    }
}

impl<T> Context<T> for io::Result<T> {
    fn doing(self, what: impl FnOnce() -> String) -> Result<T, Failure> {
        self.map_err(|error| Failure::new(what()).because(error))
    }
}

/// Puts the name that the error is about into a command that helps.
pub fn for_topic(advice: &str, name: Option<&str>) -> String {
    let name = name.map(|name| format!(" {name}")).unwrap_or_default();
    advice.replace(" TOPIC", &name)
}

pub fn advice(error: &ClientError) -> Option<&'static str> {
    Some(match error {
        // A listener that encrypts closes such a connection at its first request.
        ClientError::Bootstrap { tried, .. } if tried.contains(" broke: ") => {
            "if the brokers encrypt, pass --command-config FILE with security.protocol=SSL, or \
             SASL_SSL if clients log in; otherwise see 'kraft status'"
        }
        ClientError::Handshake { .. } => {
            "pass --command-config FILE: its ssl.truststore.location names the authority of the \
             brokers, and ssl.keystore.location your certificate if they want one ('kraft up \
             --secure' has made DIR/secure/client.properties)"
        }
        ClientError::Login { .. } => {
            "check sasl.* in the file of --command-config; the broker's log has the reason"
        }
        ClientError::Bootstrap { .. } | ClientError::Connect { .. } => {
            "check that the brokers run ('kraft status'), or name one with --bootstrap-server"
        }
        ClientError::Timeout { .. } | ClientError::Closed { .. } => {
            "check the brokers ('kraft status', 'kraft logs')"
        }
        ClientError::UnknownBroker(_) => "list the brokers with 'kraft brokers list'",
        ClientError::UnknownTopic(name)
            if name.rsplit_once('-').is_some_and(|it| it.1.parse::<u16>().is_ok()) =>
        {
            "list the topics with 'kraft topics list'; for a partition, name its topic and pass --partition N"
        }
        ClientError::UnknownTopic(_) => {
            "list the topics with 'kraft topics list', or create it with 'kraft topics create'"
        }
        ClientError::UnknownPartition { .. } => {
            "see the partitions with 'kraft topics describe TOPIC'"
        }
        ClientError::NoLeader { .. } => {
            "all its replicas may be down: 'kraft topics describe TOPIC', 'kraft status'"
        }
        ClientError::Response { api: ApiKey::Metadata, code, .. }
            if *code == ErrorCode::InvalidTopic.code() =>
        {
            "a topic's name has only letters, digits, '.', '_' and '-'; a partition is chosen with --partition N"
        }
        ClientError::Response { code, .. } => return advice_on_code(*code),
        ClientError::Version { .. } => "upgrade the broker or this client",
        _ => return None,
    })
}

/// The reason for which a broker has refused a request, and a command that helps.
fn advice_on_code(code: i16) -> Option<&'static str> {
    Some(match ErrorCode::from_code(code)? {
        ErrorCode::UnknownTopicOrPartition => "list the topics with 'kraft topics list'",
        ErrorCode::TopicAlreadyExists => {
            "see it with 'kraft topics describe TOPIC', or pass --if-not-exists"
        }
        ErrorCode::InvalidReplicationFactor => {
            "see the brokers with 'kraft brokers list'; fewer replicas need fewer brokers"
        }

        ErrorCode::ClusterAuthorizationFailed => {
            "you lack a permission for the cluster, such as Describe: an administrator sees them with 'kraft acls list', \
             and adds one with 'kraft acls allow USER describe --whole-cluster'"
        }
        ErrorCode::TopicAuthorizationFailed
        | ErrorCode::GroupAuthorizationFailed
        | ErrorCode::TransactionalIdAuthorizationFailed => {
            "you lack a permission: an administrator sees them with 'kraft acls list', and adds \
             one with 'kraft acls allow'"
        }
        ErrorCode::SecurityDisabled => {
            "set authorizer.class.name on all nodes, and super.users for who adds the first ACLs"
        }
        ErrorCode::GroupIdNotFound => "list the groups with 'kraft groups list'",
        ErrorCode::InconsistentGroupProtocol => {
            "see the group's type with 'kraft groups list'; a share group needs --share"
        }
        ErrorCode::InvalidConfig => "see all keys with 'kraft configs describe --all KIND NAME'",
        ErrorCode::NotEnoughReplicas => {
            "the ISR is smaller than min.insync.replicas: 'kraft topics describe TOPIC'"
        }
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_has_the_error_its_cause_and_the_next_step() {
        let unknown: Result<(), _> = Err(ClientError::UnknownTopic("orders".to_owned()));
        let failure = unknown.doing(|| "cannot describe topic 'orders'".to_owned());
        let text = failure.expect_err("it failed").to_string();
        let mut lines = text.lines();
        assert_eq!(lines.next(), Some("error: cannot describe topic 'orders'"));
        assert_eq!(lines.next(), Some("  why:  topic 'orders' does not exist"));
        assert!(lines.next().is_some_and(|line| line.contains("kraft topics list")));
    }

    #[test]
    fn a_command_that_helps_has_the_name_of_the_topic() {
        let failed = || "cannot produce to 'orders'".to_owned();
        let code = ErrorCode::NotEnoughReplicas.code();
        let refused = ClientError::check(ApiKey::Produce, code, None).doing(failed);
        let text = refused.expect_err("it failed").to_string();
        assert!(text.ends_with("'kraft topics describe orders'"), "{text}");
    }
}
