//! `partition.metadata`, the file with the id of a log's topic. It is synced before any segment counts as flushed.

use std::io;
use std::path::Path;

use kraft_model::TopicId;

use crate::disk::log_path::LogPath;
use crate::error::{Context, StorageError};
use crate::state_files::durable;

pub(crate) const NAME: &str = "partition.metadata";

pub(crate) fn text(topic: TopicId) -> String {
    format!("version: 0\ntopic_id: {topic}\n")
}

/// `None` if the file is missing or incomplete.
pub fn read_topic(dir: &Path) -> Result<Option<TopicId>, StorageError> {
    let path = dir.join(NAME);
    let content = durable::read_if_there(&path).context("read", &path)?.unwrap_or_default();
    let topic = |line: &str| line.strip_prefix("topic_id: ")?.trim().parse().ok();
    Ok(String::from_utf8_lossy(&content).lines().find_map(topic))
}

/// D7: writes the file again if it is not that of `topic`. Waits for the disk.
pub(crate) fn restore(place: &LogPath, topic: TopicId) -> io::Result<()> {
    let (right, found) =
        (text(topic), place.within(|dir| durable::read_if_there(&dir.join(NAME)))?);
    if found.as_deref() == Some(right.as_bytes()) || place.is_deleted() {
        return Ok(());
    }
    place.replace_file(NAME, right.as_bytes())?;
    tracing::warn!(log = %place.dir().display(), "{NAME} was damaged, and is written again");
    Ok(())
}
