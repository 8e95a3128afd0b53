//! The topics that the metadata has had, and those that users have deleted. Any other topic that is missing was lost.
//!
//! Each node appends what it replays to `NODE.topics`, with ids in hexadecimal:
//!
//! ```text
//!   created ID NAME
//!   deleted ID
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use kraft_model::metadata::Image;
use kraft_model::{NodeId, TopicId};
use kraft_storage::descriptors::retry_for_descriptor;
use kraft_storage::{read_if_there, replace_file};

use super::flaw::UnwrittenMark;
use super::sum::SUM_AT;
use super::{Flaw, Ledger, files};

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Topics {
    names: BTreeMap<TopicId, String>,
    deleted: BTreeSet<TopicId>,
}

impl Topics {
    pub fn is_deleted(&self, id: TopicId) -> bool {
        self.deleted.contains(&id)
    }

    /// The name of a topic that the metadata must have. 0.2.0 has noted no topics, so one without a name may have been
    /// deleted under that release.
    pub fn kept(&self, id: TopicId) -> Option<&str> {
        if self.is_deleted(id) {
            return None;
        }
        self.names.get(&id).map(String::as_str)
    }

    /// Adds all valid lines, and fails if there are others.
    pub(super) fn add_encoded(&mut self, bytes: &[u8]) -> Result<(), Flaw> {
        let mut result = Ok(());
        for line in String::from_utf8_lossy(whole_lines(bytes)).lines() {
            if self.add_line(line).is_none() {
                result = Err(Flaw::Damaged);
            }
        }
        result
    }

    fn add_line(&mut self, line: &str) -> Option<()> {
        let mut words = line.split(' ');
        let event = words.next()?;
        let id = TopicId(u128::from_str_radix(words.next()?, 16).ok()?);
        match event {
            "created" => {
                self.names.insert(id, words.next()?.to_owned());
            }
            "deleted" => {
                self.deleted.insert(id);
            }
            _ => return None,
        }
        Some(())
    }

    fn encode(&self) -> String {
        let created = self.names.iter().map(|(&id, name)| created_line(id, name));
        let deleted = self.deleted.iter().map(|&id| deleted_line(id));
        created.chain(deleted).collect()
    }
}

fn created_line(id: TopicId, name: &str) -> String {
    format!("created {:032x} {name}\n", id.0)
}

fn deleted_line(id: TopicId) -> String {
    format!("deleted {:032x}\n", id.0)
}

/// A kill can cut the last line short, and a power failure can leave zeros in the place of the last ones.
fn whole_lines(bytes: &[u8]) -> &[u8] {
    let written = bytes.split(|byte| *byte == 0).next().unwrap_or_default();
    match written.iter().rposition(|byte| *byte == b'\n') {
        Some(last) => &written[..=last],
        None => &[],
    }
}

/// One node's file of topics. Its methods wait for the disk.
pub struct TopicWriter {
    dir: PathBuf,
    path: PathBuf,
    /// What is in the file, or in `unwritten`.
    noted: Topics,
    unwritten: String,
    unwritten_mark: UnwrittenMark,
    /// The bytes of the file's whole lines. `None` until it has been read.
    size: Option<u64>,
}

impl TopicWriter {
    pub fn new(dir: &Path, node: NodeId) -> TopicWriter {
        let path = dir.join(format!("{node}.topics"));
        TopicWriter {
            dir: dir.to_owned(),
            unwritten_mark: UnwrittenMark::at(files::unwritten_mark(&path)),
            path,
            noted: Topics::default(),
            unwritten: String::new(),
            size: None,
        }
    }

    /// Whether lines wait for another call of [`TopicWriter::write`].
    pub fn is_behind(&self) -> bool {
        !self.unwritten.is_empty()
    }

    /// Writes and syncs the topics and deletions that the file lacks.
    pub fn write(&mut self, image: &Image, deleted: &[TopicId]) {
        let size = match self.size {
            Some(size) => Ok(size),
            None => self.read(),
        };
        for topic in image.topics.values() {
            if !self.noted.names.contains_key(&topic.id) {
                self.unwritten += &created_line(topic.id, &topic.name);
                self.noted.names.insert(topic.id, topic.name.to_string());
            }
        }
        for &id in deleted {
            if self.noted.deleted.insert(id) {
                self.unwritten += &deleted_line(id);
            }
        }
        if self.unwritten.is_empty() {
            return;
        }
        match size.and_then(|size| self.append(size)) {
            Ok(()) => self.unwritten_mark.clear(),
            Err(error) => self.unwritten_mark.set(&error),
        }
    }

    /// Returns the size. A large file first loses the topics of which the ledger has no records.
    fn read(&mut self) -> io::Result<u64> {
        let bytes = read_if_there(&self.path)?.unwrap_or_default();
        let mut size = whole_lines(&bytes).len();
        let mut topics = Topics::default();
        let is_valid = topics.add_encoded(&bytes).is_ok();
        if is_valid && size > SUM_AT {
            let ledger = Ledger::read(&self.dir)?;
            let needed: BTreeSet<TopicId> = ledger.accounts.keys().map(|id| id.topic).collect();
            topics.names.retain(|id, _| needed.contains(id));
            topics.deleted.retain(|id| needed.contains(id));
            let text = topics.encode();
            replace_file(&self.path, text.as_bytes())?;
            size = text.len();
        }
        self.noted.names.append(&mut topics.names);
        self.noted.deleted.append(&mut topics.deleted);
        self.size = Some(size as u64);
        Ok(size as u64)
    }

    fn append(&mut self, size: u64) -> io::Result<()> {
        let file = retry_for_descriptor(|| {
            File::options().write(true).create(true).truncate(false).open(&self.path)
        })?;
        file.set_len(size)?;
        file.write_all_at(self.unwritten.as_bytes(), size)?;
        files::sync_with_names(&self.dir, std::slice::from_ref(&self.path))?;
        self.size = Some(size + self.unwritten.len() as u64);
        self.unwritten.clear();
        Ok(())
    }
}
