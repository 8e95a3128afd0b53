//! This module counts the schemas that the registry has refused, and the records that fit none of
//! its schemas. The brokers have judged both already.

use std::collections::BTreeMap;

use crate::findings::{Culprit, Evidence, Findings, Tally};
use crate::kinds::Kind;
use crate::report::Subject;
use crate::room::Room;

#[derive(Default)]
pub(crate) struct SchemaTroubles {
    tallies: BTreeMap<Key, Tally>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Key {
    kind: Kind,
    client: String,
    /// The registry's subject of a refused schema, or the topic of records.
    name: String,
}

impl SchemaTroubles {
    pub(crate) fn refused(&mut self, client: &str, subject: &str, why: &str, room: &mut Room) {
        let key =
            Key { kind: Kind::RefusedSchema, client: client.to_owned(), name: subject.to_owned() };
        if let Some(tally) = room.entry(&mut self.tallies, &key) {
            let text = format!("{subject}: {why}");
            tally.add(1, Evidence { subject: Subject::RegistrySubject(key.name), text });
        }
    }

    /// Notes `count` keys and values in a topic that no schema decodes, in the way that `kind` says.
    pub(crate) fn misfits(
        &mut self,
        kind: Kind,
        client: &str,
        topic: &str,
        count: i64,
        why: &str,
        room: &mut Room,
    ) {
        let key = Key { kind, client: client.to_owned(), name: topic.to_owned() };
        if let Some(tally) = room.entry(&mut self.tallies, &key) {
            tally.add(count, Evidence::of_topic(topic, format!("{topic}: {why}")));
        }
    }

    pub(crate) fn judge(&self, findings: &mut Findings) {
        for (key, tally) in &self.tallies {
            findings.add_tally(key.kind, Culprit::client(&key.client), tally);
        }
    }
}
