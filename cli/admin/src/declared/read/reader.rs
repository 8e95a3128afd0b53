//! Collects what the files declare, whichever format they have.

use std::sync::Arc;

use kraft_formats::yaml::Mistake;
use kraft_model::access::Acl;
use kraft_model::metadata::check_topic_name;

use crate::declared::boundary::Names;
use crate::declared::declaration::{Declaration, Place, Topic};

/// An item stands for its operations times its resources, so a small file can have many ACLs.
/// About 200,000 with usual names fit, twice as many as a cluster of kraft can have.
const ACL_MEBIBYTES: usize = 40;
/// A topic can be one value, but its plan takes kilobytes.
const MOST_TOPICS: usize = 200_000;

#[derive(Default)]
pub(super) struct Reader {
    pub declaration: Declaration,
    /// The file that is being read.
    pub file: Arc<str>,
    /// These topics are owned by documents without `topics:`.
    pub lone_boundaries: Vec<(Place, Names)>,
    acl_bytes: usize,
}

impl Reader {
    pub(super) fn place(&self, line: usize) -> Place {
        Place { file: self.file.clone(), line }
    }

    pub(super) fn suspect(&mut self, line: usize, why: &str) {
        self.declaration.suspicions.push(format!("{}: {why}", self.place(line)));
    }

    pub(super) fn add_topic(&mut self, name: &str, topic: Topic) -> Result<(), Mistake> {
        let line = topic.place.line;
        check_topic_name(name).map_err(|refusal| Mistake { line, why: refusal.message })?;
        let topics = self.declaration.topics.get_or_insert_default();
        if topics.len() == MOST_TOPICS {
            let why = format!("there are more than {MOST_TOPICS} topics, the limit for one run");
            return Err(Mistake { line, why });
        }
        // As for Strimzi, a resource that is not managed does not compete with another one.
        if topic.is_unmanaged && topics.contains_key(name) {
            return Ok(());
        }
        match topics.insert(name.to_owned(), topic).filter(|earlier| !earlier.is_unmanaged) {
            Some(Topic { place, .. }) => Err(Mistake {
                line,
                why: format!("topic '{name}' is declared already, in {place}"),
            }),
            None => Ok(()),
        }
    }

    pub(super) fn add_acl(&mut self, acl: Acl, line: usize) -> Result<(), Mistake> {
        self.acl_bytes += acl.bytes();
        if self.acl_bytes > ACL_MEBIBYTES << 20 {
            let why = format!(
                "the ACLs up to here take more than {ACL_MEBIBYTES} MiB, the limit for one run"
            );
            return Err(Mistake { line, why });
        }
        let place = self.place(line);
        self.declaration.acls.get_or_insert_default().insert(acl, place);
        Ok(())
    }
}
