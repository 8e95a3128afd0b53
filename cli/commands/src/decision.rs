//! The records that kraft itself writes, as text.

use std::fmt::{Debug, Display};

use kraft_model::coordinator::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use kraft_model::{group, transaction};
use kraft_peer::record::decode;
use kraft_records::Record;
use kraft_storage::{METADATA_LOG, VoterNode, decode_voters};
use kraft_text::HostPort;

/// The controller's decision, or the quorum's own record.
pub(crate) fn decision(record: &Record<'_>) -> String {
    let value = record.value.unwrap_or_default();
    // Control records have a version and a type as their key; metadata records have no key.
    match (record.key, value) {
        (Some([_, _, 0, 2]), [_, _, a, b, c, d, ..]) => {
            format!("LeaderChange: node {}", i32::from_be_bytes([*a, *b, *c, *d]))
        }
        (Some([_, _, 0, 3]), _) => "begin of the snapshot".to_owned(),
        (Some([_, _, 0, 4]), _) => "end of the snapshot".to_owned(),
        (Some([_, _, 0, 5]), [_, _, high, low, ..]) => {
            format!("KRaftVersion {}", i16::from_be_bytes([*high, *low]))
        }
        (Some([_, _, 0, 6]), _) => format!("Voters {}", voters(value).unwrap_or_default()),
        _ => match decode(value) {
            Ok(decided) => without_none(&format!("{decided:?}")),
            Err(error) => format!("{} bytes: {error}", value.len()),
        },
    }
}

fn voters(value: &[u8]) -> Option<String> {
    let voter = |it: VoterNode| {
        let endpoints = it
            .endpoints
            .iter()
            .map(|at| format!(" {}://{}", at.name, HostPort::new(&at.host, at.port)));
        format!("{}{}", it.key.id.0, String::from_iter(endpoints))
    };
    Some(Vec::from_iter(decode_voters(value)?.into_iter().map(voter)).join(", "))
}

/// Turns a record into text.
pub(crate) type Decoder = fn(&Record<'_>) -> String;

/// For the records of the log in this directory, unless clients have written them.
pub(crate) fn decoder(dir: &str) -> Option<Decoder> {
    match dir.rsplit_once('-')?.0 {
        _ if dir == METADATA_LOG => Some(decision),
        OFFSETS_TOPIC => {
            Some(|it| text(group::codec::decode(it.key.unwrap_or_default(), it.value)))
        }
        TRANSACTIONS_TOPIC => {
            Some(|it| text(transaction::codec::decode(it.key.unwrap_or_default(), it.value)))
        }
        _ => None,
    }
}

fn text(decoded: Result<impl Debug, impl Display>) -> String {
    decoded.map_or_else(|why| format!("unreadable: {why}"), |record| format!("{record:?}"))
}

/// The end of a transaction, in any log.
pub(crate) fn marker(record: &Record<'_>) -> String {
    match (record.key, record.value) {
        (Some([_, _, 0, kind @ (0 | 1)]), Some([_, _, a, b, c, d, ..])) => {
            let epoch = i32::from_be_bytes([*a, *b, *c, *d]);
            format!("{}, coordinator epoch {epoch}", if *kind == 1 { "COMMIT" } else { "ABORT" })
        }
        _ => decision(record),
    }
}

/// A change lists only what it changes: the other fields are `None`.
fn without_none(text: &str) -> String {
    let mut short = String::new();
    for field in text.split(", ") {
        match field.split_once(": None") {
            // Brackets may close behind the last field.
            Some((name, rest)) if !name.contains(['{', '(']) => short += rest,
            _ => {
                short += if short.is_empty() { "" } else { ", " };
                short += field;
            }
        }
    }
    short
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_without_a_value_are_left_out() {
        let text = "Change(Change { id: 7, isr: None, leader: Some(4), elr: None })";
        assert_eq!(without_none(text), "Change(Change { id: 7, leader: Some(4) })");
    }
}
