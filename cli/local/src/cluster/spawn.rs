//! Nodes as processes.

use std::fs::{File, OpenOptions};
use std::io::{Read, Seek, SeekFrom, Write};
use std::net::TcpListener;
use std::os::fd::OwnedFd;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use kraft_config::variable_of_key;
use kraft_output::{Context, Failure};

use super::layout::Node;

const LAST_LINES: usize = 5;
const TAIL_BYTES: u64 = 4 * 1024;

#[derive(Clone, Debug)]
pub struct Options {
    pub dir: PathBuf,
    /// Runs as `program node --config FILE`: this binary.
    pub program: PathBuf,
    /// Restart nodes that ended.
    pub restart: bool,
    /// The port of the live page.
    pub page: Option<u16>,
    /// That of the schema registry. 0: any.
    pub registry: u16,
}

/// `key=value`, if the nodes get this key from the environment.
pub(super) fn inherited_setting(key: &str) -> Option<String> {
    std::env::var(variable_of_key(key)).ok().map(|value| format!("{key}={value}"))
}

/// Where the nodes look for the faults of `kraft cut` and its like.
pub fn faults_dir(cluster: &Path) -> PathBuf {
    cluster.join("faults")
}

/// Starts a node in a process group of its own: Ctrl-C at the terminal reaches the supervisor only.
pub(super) fn spawn(
    options: &Options,
    node: &Node,
    registry: &TcpListener,
) -> Result<Child, Failure> {
    let failed = || format!("cannot start node {}", node.id);
    let path = node.log(&options.dir);
    let log = OpenOptions::new().create(true).append(true).open(&path).doing(failed)?;
    let errors = log.try_clone().doing(failed)?;
    let mut command = Command::new(&options.program);
    command.arg("node").arg("--config").arg(node.config(&options.dir));
    command.arg("--supervisor").arg(std::process::id().to_string());
    command.arg("--log").arg(&path).arg("--faults").arg(faults_dir(&options.dir));
    command.args(kraft_storage::fs::skips_syncs().then_some("--no-fsync"));
    let metrics = node.metrics_address(&options.dir);
    // That of the last process, if there was one.
    let _ = std::fs::remove_file(&metrics);
    if options.page.is_some() {
        command.arg("--metrics-address").arg(metrics);
    }
    command.stdin(Stdio::null());
    if node.broker_port.is_some() {
        command.arg("--registry-socket").stdin(OwnedFd::from(registry.try_clone().doing(failed)?));
    }
    command.stdout(log).stderr(errors).process_group(0);
    command.spawn().doing(|| format!("{} with '{}'", failed(), options.program.display()))
}

/// The last lines in the log of a process that has failed. On a full disk its reason is not among them, so a further line
/// says that.
pub(super) fn last_words(path: &Path) -> Vec<String> {
    let mut lines = last_lines(path);
    let appended = OpenOptions::new().append(true).open(path).and_then(|mut log| {
        let length = log.metadata()?.len();
        log.write_all(b"\n").and_then(|()| log.set_len(length))
    });
    if let Err(error) = appended {
        lines.push(format!("error: cannot write {}: {error}", path.display()));
    }
    lines
}

/// The end of a log. It is empty if the file cannot be read.
pub(super) fn tail(path: &Path, most_bytes: u64) -> String {
    let read = || {
        let mut file = File::open(path)?;
        let length = file.metadata()?.len();
        file.seek(SeekFrom::Start(length.saturating_sub(most_bytes)))?;
        let mut bytes = Vec::new();
        file.take(most_bytes).read_to_end(&mut bytes)?;
        std::io::Result::Ok(String::from_utf8_lossy(&bytes).into_owned())
    };
    read().unwrap_or_default()
}

/// The last lines of a node's log.
pub(super) fn last_lines(path: &Path) -> Vec<String> {
    let tail = tail(path, TAIL_BYTES);
    let lines: Vec<_> = tail.lines().filter(|line| !line.trim().is_empty()).collect();
    let first = lines.len().saturating_sub(LAST_LINES);
    lines[first..].iter().map(|line| (*line).to_owned()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_lines_of_a_log_are_its_last_non_empty_ones() {
        let dir = tempfile::tempdir().expect("a temporary directory can be made");
        let path = dir.path().join("node.log");
        let text: String = (0..2_000).map(|n| format!("line {n}\n\n")).collect();
        std::fs::write(&path, text).expect("the directory is writable");
        let lines = last_lines(&path);
        assert_eq!(lines.len(), LAST_LINES);
        assert_eq!(lines.last().map(String::as_str), Some("line 1999"));
        assert!(last_lines(&dir.path().join("absent")).is_empty());
    }
}
