//! The lines of the audit log.

use std::net::IpAddr;

use kraft_model::access::Principal;
use kraft_storage::clock::now_ms;
use serde_json::Value;

use kraft_text::date::iso;
use kraft_text::printable;

/// Longer texts are cut, because clients choose most of them.
pub const TEXT_BYTES: usize = 1024;
/// The client id is in each line of a request, and JSON needs six bytes for a control character.
const CLIENT_ID_BYTES: usize = 64;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Event {
    Login,
    LoginFailed,
    Denied,
    /// An operation that creates, alters or deletes is allowed.
    Allowed,
    /// The same for the deletion of a topic, which has its own budget.
    AllowedDeletion,
    /// An operation that reads, writes or describes is allowed.
    Accessed,
    /// A change of ACLs, users or quotas goes to the controller.
    Change,
}

impl Event {
    fn name(self) -> &'static str {
        match self {
            Event::Login => "login",
            Event::LoginFailed => "login_failed",
            Event::Denied => "denied",
            Event::Allowed | Event::AllowedDeletion => "allowed",
            Event::Accessed => "accessed",
            Event::Change => "change",
        }
    }
}

/// The client that a line is about.
#[derive(Clone, Copy, Debug)]
pub struct Subject<'a> {
    pub principal: &'a Principal,
    pub address: IpAddr,
    pub listener: &'a str,
}

/// Fields of a line, in their order.
pub type Details = Vec<(&'static str, Value)>;

pub(super) fn line(event: Event, subject: Subject<'_>, mut details: Details) -> String {
    let mut fields = vec![
        ("principal", subject.principal.as_str().into()),
        ("address", subject.address.to_canonical().to_string().into()),
        ("listener", subject.listener.into()),
    ];
    fields.append(&mut details);
    object(event.name(), fields)
}

/// The line in place of `count` others.
pub(super) fn omitted(principal: Option<&Principal>, event: Event, count: u64) -> String {
    let principal = ("principal", principal.map(Principal::as_str).into());
    object("omitted", vec![principal, ("of", event.name().into()), ("count", count.into())])
}

fn object(event: &str, fields: Details) -> String {
    let fields =
        fields.into_iter().map(|(name, value)| format!(r#","{name}":{}"#, cut(name, value)));
    let (time, fields) = (iso(now_ms()), fields.collect::<String>());
    printable(&format!(r#"{{"time":"{time}","event":"{event}"{fields}}}"#)) + "\n"
}

fn cut(field: &str, mut value: Value) -> Value {
    let most = if field == "client_id" { CLIENT_ID_BYTES } else { TEXT_BYTES };
    if let Value::String(text) = &mut value
        && let Some(end) = (most..text.len()).find(|&at| text.is_char_boundary(at))
    {
        text.replace_range(end.., "...");
    }
    value
}

#[cfg(test)]
mod tests {
    #[test]
    fn no_name_can_command_a_terminal() {
        let line = super::object("allowed", vec![("name", "a\u{9b}\u{202e}\x1b".into())]);
        assert!(line.ends_with("\"a\\u009b\\u202e\\u001b\"}\n"), "{line}");
    }

    #[test]
    fn a_client_id_cannot_make_a_line_long() {
        let fields = vec![("client_id", "\x01".repeat(1024).into())];
        assert!(super::object("allowed", fields).len() < 500);
    }
}
