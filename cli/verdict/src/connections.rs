//! This module finds an application that makes a new producer for each record, by the number of
//! connections that it closes after a single Produce request. It also counts the connections that
//! brokers close for the version of a request.

use std::collections::BTreeMap;

use kraft_base::tap::Entry;

use crate::findings::{Culprit, Evidence, Findings, Tally};
use crate::kinds::Kind;
use crate::report::Subject;
use crate::room::Room;

/// The client id of `kraft` commands, each of which is a process of its own.
pub(crate) const COMMANDS: &str = "kraft";

/// Fewer connections with a single request are those of a few short tests.
const FEWEST_SUSPICIOUS: i64 = 20;

/// The connections on which records were written, and the refused ones.
#[derive(Default)]
pub(crate) struct Connections {
    open: BTreeMap<u64, OpenConnection>,
    closed_by_client: BTreeMap<String, ClosedCounts>,
    refused: BTreeMap<RefusedApi, Tally>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct RefusedApi {
    client: String,
    api: String,
}

#[derive(Default)]
struct OpenConnection {
    client: String,
    /// The number of its Produce requests that have succeeded.
    requests: i64,
}

#[derive(Default)]
struct ClosedCounts {
    all: i64,
    with_single_request: i64,
}

impl Connections {
    /// Notes a Produce request that has succeeded.
    pub(crate) fn produced(&mut self, entry: &Entry, room: &mut Room) {
        if entry.client == COMMANDS {
            return;
        }
        let Some(connection) = room.entry(&mut self.open, &entry.connection) else { return };
        if connection.requests == 0 {
            connection.client = without_serial_number(&entry.client);
        }
        connection.requests += 1;
    }

    pub(crate) fn closed(&mut self, connection: u64, room: &mut Room) {
        let Some(closed) = room.remove(&mut self.open, &connection) else { return };
        let Some(counts) = room.entry(&mut self.closed_by_client, &closed.client) else { return };
        counts.all += 1;
        counts.with_single_request += i64::from(closed.requests == 1);
    }

    /// Notes a request whose version the broker lacks.
    pub(crate) fn refused(&mut self, client: &str, api: &str, why: &str, room: &mut Room) {
        let key = RefusedApi { client: without_serial_number(client), api: api.to_owned() };
        if let Some(tally) = room.entry(&mut self.refused, &key) {
            tally.add(1, Evidence { subject: Subject::Client, text: why.to_owned() });
        }
    }

    pub(crate) fn judge(&self, findings: &mut Findings) {
        for (key, tally) in &self.refused {
            findings.add_tally(Kind::RefusedVersion, Culprit::client(&key.client), tally);
        }
        for (client, &ClosedCounts { all, with_single_request: single }) in &self.closed_by_client {
            if single >= FEWEST_SUSPICIOUS && 2 * single > all {
                let text = format!("{single} of the {all} that have produced");
                let evidence = Evidence { subject: Subject::Client, text };
                findings.add(Kind::ConnectionPerRecord, Culprit::client(client), single, evidence);
            }
        }
    }
}

/// Java and kafka-python number their producers, so each new one has another client id.
fn without_serial_number(client: &str) -> String {
    let stem = client.trim_end_matches(|character: char| character.is_ascii_digit());
    if stem.ends_with("producer-") { format!("{stem}*") } else { client.to_owned() }
}
