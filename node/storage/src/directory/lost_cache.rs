//! Whether a disk has lost its cache although the machine has stayed up. The boot id cannot tell, but the journal can.

use std::path::Path;

use kraft_model::TopicPartition;

use crate::disk::log_path::topic_partition;
use crate::error::{Context, StorageError};
use crate::journal::Replay;
use crate::state_files::truncation_notes::has_replaced_log;
use crate::{fs, read_topic, recovery};

/// Whether any log in the log directory lacks what the journal has of it. Changes nothing.
pub(super) fn has_lost_cache(dir: &Path) -> Result<bool, StorageError> {
    let replay = Replay::read(dir)?;
    if replay.logs.is_empty() {
        return Ok(false);
    }
    for log in fs::list(dir).context("list", dir)? {
        let Some(name) = log.file_name().and_then(|name| name.to_str()) else { continue };
        let Some((_, partition)) = topic_partition(name) else { continue };
        let is_lacking = match read_topic(&log) {
            Ok(Some(topic)) => match replay.logs.get(&TopicPartition { topic, partition }) {
                Some(journaled) => {
                    recovery::has_lost_cache(&log, journaled).context("read the log", &log)?
                }
                None => false,
            },
            Ok(None) => replay.is_new_log(name) && !has_replaced_log(&log),
            // Opening the log reports that.
            Err(_) => false,
        };
        if is_lacking {
            return Ok(true);
        }
    }
    Ok(false)
}
