//! A cluster's directory that was moved or copied.
//!
//! The configurations of nodes and clients have absolute paths, because other programs read them too. Their `log.dirs`
//! says where the directory was before, in all releases. Each command first writes the present path into them.

use std::fs::{metadata, read_dir};
use std::io::{self, ErrorKind};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use kraft_config::{parse_properties, read_properties};
use kraft_output::{Context, Failure};

use super::files::{STATE, is_cluster, is_supervised};
use super::secure::{self, escaped};
use crate::stored::{self, PUBLIC, Replacement};

/// The paths of a node, relative to the cluster's directory.
pub(super) struct NodeFiles {
    pub config: PathBuf,
    pub data: PathBuf,
}

/// Makes the files in `dir` point to `dir`, and not to the directory of which it is a copy.
pub(super) fn settle(dir: &Path, nodes: impl Iterator<Item = NodeFiles>) -> Result<(), Failure> {
    let here = dir.canonicalize().doing(|| format!("cannot use '{}'", dir.display()))?;
    let moved = nodes.filter_map(|node| origin(&here, &node).map(|origin| (node, origin)));
    let moved: Vec<_> = moved.collect();
    for (node, origin) in &moved {
        check(&here, node, origin)?;
    }
    // Otherwise the cluster was moved while it ran, and the processes are its own.
    if !moved.is_empty() && !is_supervised(&here)? {
        forget_processes(&here)?;
    }
    for (node, origin) in &moved {
        // The node's file comes last: if this is interrupted, the next command does it again.
        for file in files_of_clients(&here)?.into_iter().chain([here.join(&node.config)]) {
            rewrite(&file, origin, &here)?;
        }
        if self::origin(&here, node).is_some() {
            return Err(cannot_use(&here, origin)
                .because(format!("{} still names the old place", here.join(&node.config).display()))
                .next("write the present path into that file"));
        }
    }
    Ok(())
}

/// Git ignores the whole directory, with its data, keys and passwords. A cluster also works without that.
pub fn keep_out_of_git(dir: &Path) {
    let file = dir.join(".gitignore");
    if file.symlink_metadata().is_err() {
        let _ = stored::write(&file, b"# Written by kraft.\n*\n", PUBLIC);
    }
}

fn forget_processes(here: &Path) -> Result<(), Failure> {
    let path = here.join(STATE);
    match std::fs::remove_file(&path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        removed => removed.doing(|| format!("cannot delete {}", path.display())),
    }
}

/// The directories in which a node stores data. None if its file is wrong: the node's start reports that.
fn data_directories(here: &Path, node: &NodeFiles) -> Vec<PathBuf> {
    let text = read_properties(&here.join(&node.config)).unwrap_or_default();
    let properties = parse_properties(&text).unwrap_or_default();
    let last = |key: &str| properties.iter().rfind(|(known, _)| known == key);
    let values = [last("log.dirs").or_else(|| last("log.dir")), last("metadata.log.dir")];
    let paths = values.into_iter().flatten().flat_map(|(_, value)| value.split(','));
    paths.map(|path| PathBuf::from(path.trim())).collect()
}

/// The directory for which a node's configuration was written, if that is another one.
fn origin(here: &Path, node: &NodeFiles) -> Option<PathBuf> {
    data_directories(here, node).into_iter().find_map(|data| {
        let origin = data.ancestors().nth(2).filter(|it| it.is_absolute())?;
        let is_here = origin.canonicalize().is_ok_and(|it| it == here);
        // The user may have put the node's data on another disk, under the same names.
        let was_cluster = is_cluster(origin) || (!data.exists() && here.join(&node.data).exists());
        (origin.join(&node.data) == data && !is_here && was_cluster).then(|| origin.to_owned())
    })
}

fn cannot_use(here: &Path, origin: &Path) -> Failure {
    let (here, origin) = (here.display(), origin.display());
    Failure::new(format!("cannot use the cluster in '{here}', which comes from '{origin}'"))
}

/// Refuses a place that `log.dirs` cannot name.
pub(super) fn check_name(dir: &Path, failure: impl Fn() -> Failure) -> Result<(), Failure> {
    if dir.to_str().is_none_or(|path| path.contains([',', '\n', '\r'])) {
        return Err(failure()
            .because("log.dirs cannot have a path with a comma or a line break, or one that is not UTF-8")
            .next("rename the directory"));
    }
    Ok(())
}

/// Refuses such a place, and a copy that would share data with its original.
fn check(here: &Path, node: &NodeFiles, origin: &Path) -> Result<(), Failure> {
    check_name(here, || cannot_use(here, origin))?;
    for old in data_directories(here, node).iter().filter(|_| is_cluster(origin)) {
        let new = old.strip_prefix(origin).map_or_else(|_| old.clone(), |rest| here.join(rest));
        if let Ok(shared) = new.canonicalize()
            && old.canonicalize().is_ok_and(|old| old == shared)
        {
            let config = here.join(&node.config);
            return Err(cannot_use(here, origin)
                .because(format!("both would keep data in {}", shared.display()))
                .next(format!(
                    "copy that directory too, and name the copy in {}",
                    config.display()
                )));
        }
    }
    Ok(())
}

pub(super) fn files_of_clients(here: &Path) -> Result<Vec<PathBuf>, Failure> {
    let dir = secure::dir(here);
    if !dir.exists() {
        return Ok(Vec::new());
    }
    let files = read_dir(&dir).and_then(|all| all.map(|entry| Ok(entry?.path())).collect());
    let mut files: Vec<PathBuf> = files.doing(|| format!("cannot read {}", dir.display()))?;
    files.retain(|file| file.extension().is_some_and(|it| it == "properties" || it == "conf"));
    Ok(files)
}

fn rewrite(file: &Path, origin: &Path, here: &Path) -> Result<(), Failure> {
    let failed = || format!("cannot write the cluster's new place into {}", file.display());
    let is_javas = file.extension().is_some_and(|it| it == "properties");
    let [old, new] = [origin, here].map(|dir| format!("{}/", dir.display()));
    let [old, new] = if is_javas { [escaped(&old), escaped(&new)] } else { [old, new] };
    edit(file, |text| with_prefix(text, &old, &new)).doing(failed)
}

/// Replaces a file as a whole, by one with the same permissions.
pub(super) fn edit(file: &Path, change: impl FnOnce(&str) -> String) -> io::Result<()> {
    edited(file, change)?.map_or(Ok(()), Replacement::commit)
}

/// The next version of a file. `None` if nothing changes.
pub(super) fn edited(
    file: &Path,
    change: impl FnOnce(&str) -> String,
) -> io::Result<Option<Replacement>> {
    let before = read_properties(file)?;
    let (after, mode) = (change(&before), metadata(file)?.permissions().mode());
    (after != before).then(|| Replacement::write(file, after.as_bytes(), mode)).transpose()
}

/// Replaces `old` where a value or an item of a list begins with it.
fn with_prefix(text: &str, old: &str, new: &str) -> String {
    let (mut changed, mut rest) = (String::new(), text);
    while let Some(letter) = rest.chars().next() {
        let begins = changed.trim_end_matches([' ', '\t']).ends_with(['=', ':', ',']);
        // If the new place is inside the old one, a path that is right already begins with both.
        let done = rest.strip_prefix(new).filter(|_| new.starts_with(old));
        if let Some(after) = done.or_else(|| rest.strip_prefix(old)).filter(|_| begins) {
            changed.push_str(new);
            rest = after;
        } else {
            changed.push(letter);
            rest = &rest[letter.len_utf8()..];
        }
    }
    changed
}
