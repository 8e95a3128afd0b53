//! The keys that kraft adds to `meta.properties`: the directory's format level (K8), and the checksum of its ids.

use std::path::Path;

use kraft_model::metadata::FormatLevel;

use crate::error::{Context, StorageError};
use crate::state_files::durable;

pub(crate) const META_PROPERTIES: &str = "meta.properties";

/// Only kraft writes this key. Without it, the file is from Apache Kafka.
pub(crate) const FORMAT_KEY: &str = "kraft.format";

/// The file gets the checksum of its ids with the cluster's level.
const CHECKSUM_KEY: &str = "kraft.crc32c";

/// A directory has this level until its node has replayed that of the cluster.
pub(crate) const NEW_DIRECTORY: FormatLevel = FormatLevel(1);

/// The level of a formatted directory. Does not lock it.
///
/// # Errors
///
/// If kraft has not formatted it, or its level is above `newest`.
pub fn read_level(dir: &Path, newest: FormatLevel) -> Result<FormatLevel, StorageError> {
    parse(dir, &read(dir)?, newest)
}

/// From now on releases without this level refuse the directory. The caller holds its lock.
///
/// # Errors
///
/// As [`read_level`], and I/O errors.
pub fn raise_level(dir: &Path, level: FormatLevel) -> Result<(), StorageError> {
    let text = read(dir)?;
    if level <= parse(dir, &text, FormatLevel::NEWEST)? {
        return Ok(());
    }
    let raised = text.lines().map(|line| match value(line, FORMAT_KEY) {
        Some(_) => format!("{FORMAT_KEY}={level}\n"),
        None => format!("{line}\n"),
    });
    let mut raised: String = raised.collect();
    if value(&text, CHECKSUM_KEY).is_none() {
        raised.push_str(&format!("{CHECKSUM_KEY}={}\n", checksum_of_ids(&text)));
    }
    let path = dir.join(META_PROPERTIES);
    durable::replace_file(&path, raised.as_bytes()).context("write", &path)
}

/// The checksum of the three ids. Comments and the order of the lines do not matter.
fn checksum_of_ids(text: &str) -> String {
    let ids =
        ["cluster.id", "node.id", "directory.id"].map(|key| value(text, key).unwrap_or_default());
    format!("{:08x}", crc32c::crc32c(ids.join(" ").as_bytes()))
}

/// Q14: with one changed letter in an id the node would be another one.
pub(crate) fn check_ids(dir: &Path, text: &str) -> Result<(), StorageError> {
    match value(text, CHECKSUM_KEY) {
        Some(checksum) if checksum != checksum_of_ids(text) => {
            Err(StorageError::ChangedIds { path: dir.join(META_PROPERTIES) })
        }
        _ => Ok(()),
    }
}

/// The text of the directory's `meta.properties`.
pub(crate) fn read(dir: &Path) -> Result<String, StorageError> {
    let path = dir.join(META_PROPERTIES);
    match durable::read_if_there(&path).context("read", &path)? {
        Some(bytes) => Ok(String::from_utf8_lossy(&bytes).into_owned()),
        None => Err(StorageError::NotFormatted { dir: dir.to_owned() }),
    }
}

pub(crate) fn parse(
    dir: &Path,
    text: &str,
    newest: FormatLevel,
) -> Result<FormatLevel, StorageError> {
    let Some(version) = value(text, FORMAT_KEY) else {
        return Err(StorageError::ForeignKafka { dir: dir.to_owned() });
    };
    let invalid = |reason| StorageError::MetaProperties { path: dir.join(META_PROPERTIES), reason };
    if let Some(other) = values(text, FORMAT_KEY).find(|other| *other != version) {
        return Err(invalid(format!(
            "{FORMAT_KEY} is both {version} and {other}: keep the higher one"
        )));
    }
    match version.parse().map(FormatLevel) {
        Ok(level) if (NEW_DIRECTORY..=newest).contains(&level) => Ok(level),
        Ok(level) if level > newest => {
            let supported = newest.0.unsigned_abs().into();
            Err(StorageError::FormatVersion { dir: dir.to_owned(), version, supported })
        }
        _ => Err(invalid(format!("{FORMAT_KEY} is '{version}', which is no format level"))),
    }
}

/// The value of a key in the text of a properties file.
pub(crate) fn value(text: &str, key: &str) -> Option<String> {
    values(text, key).next()
}

fn values(text: &str, key: &str) -> impl Iterator<Item = String> {
    let lines = text.trim_start_matches('\u{feff}').lines().filter(|line| !line.starts_with('#'));
    let pairs = lines.filter_map(|line| line.split_once(['=', ':']));
    pairs.filter(move |(found, _)| found.trim() == key).map(|(_, value)| value.trim().to_owned())
}
