//! `kraft logs`: the logs of all nodes as one story.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::time::Duration;

use kraft_formats::moment::now_ms;
use kraft_formats::moment::{duration_ms, iso};
use kraft_local::cluster::{Cluster, Node};
use kraft_local::target::Dir;
use kraft_output::{self as output, Context, Failure};

use super::select::node;

/// At most this much of a log's end is read at first.
const TAIL_BYTES: u64 = 4 * 1024 * 1024;
const POLL: Duration = Duration::from_millis(100);
const LINES: usize = 100;
/// Of each node, for a failed test.
const LAST_LINES: usize = 10;
/// `2026-12-24T01:55:02.123`; more digits may follow.
const TIME: usize = 23;

/// Show the logs of nodes, by time
///
/// The whole lines are in DIR/node-N/node.log.
#[derive(Debug, clap::Args)]
pub struct LogsArgs {
    /// Only these nodes
    #[arg(value_parser = node)]
    nodes: Vec<i32>,
    #[command(flatten)]
    dir: Dir,
    /// Print new lines as they are written
    #[arg(long, short)]
    follow: bool,
    /// The number of lines [default: 100, or all with --since]
    #[arg(long, short = 'n')]
    lines: Option<usize>,
    /// Only the lines of this recent period, such as 10s, 5m or 2h
    #[arg(long, value_name = "TIME", value_parser = since)]
    since: Option<i64>,
}

fn since(text: &str) -> Result<i64, String> {
    duration_ms(text).ok_or_else(|| "a time such as 10s, 5m or 2h is expected".to_owned())
}

/// A log and the position up to which it was read.
struct Log {
    node: i32,
    path: PathBuf,
    position: u64,
    /// The beginning of an unfinished line.
    partial: Vec<u8>,
    /// The time of the last line.
    time: String,
}

#[derive(PartialEq, Eq, Debug)]
struct Line {
    time: String,
    node: i32,
    text: String,
}

pub fn run(args: &LogsArgs) -> Result<(), Failure> {
    let cluster = Cluster::load(&args.dir.dir)?;
    let shown: Vec<&Node> = match args.nodes.is_empty() {
        true => cluster.nodes.iter().collect(),
        false => args.nodes.iter().map(|id| cluster.node(*id)).collect::<Result<_, _>>()?,
    };
    let log = |node: &&Node| Log::new(node.id, node.log(&args.dir.dir));
    let mut logs: Vec<Log> = shown.iter().map(log).collect();
    for log in &mut logs {
        log.position = log.end()?.saturating_sub(TAIL_BYTES);
    }
    let mut lines = new_lines(&mut logs)?;
    if let Some(since) = args.since {
        let first = iso(now_ms() as i64 - since);
        lines.retain(|line| line.time.as_str() >= &first[..TIME]);
    }
    let most = args.lines.unwrap_or(if args.since.is_some() { usize::MAX } else { LINES });
    print(&lines[lines.len().saturating_sub(most)..])?;
    if !args.follow {
        return Ok(());
    }
    loop {
        std::thread::sleep(POLL);
        print(&new_lines(&mut logs)?)?;
    }
}

/// Prints the end of each node's log. That of a node that is down may be much older than the others.
pub(crate) fn print_ends(dir: &Path, cluster: &Cluster) -> Result<(), Failure> {
    output::line("\nthe last log lines of each node:")?;
    for node in &cluster.nodes {
        let mut log = Log::new(node.id, node.log(dir));
        log.position = log.end()?.saturating_sub(TAIL_BYTES);
        let lines = log.new_lines()?;
        print(&lines[lines.len().saturating_sub(LAST_LINES)..])?;
    }
    Ok(())
}

fn new_lines(logs: &mut [Log]) -> Result<Vec<Line>, Failure> {
    let mut lines = Vec::new();
    for log in logs {
        lines.extend(log.new_lines()?);
    }
    // A stable sort: lines of one node keep their order.
    lines.sort_by(|one, other| one.time.cmp(&other.time));
    Ok(lines)
}

fn print(lines: &[Line]) -> Result<(), Failure> {
    for Line { time, node, text } in lines {
        let time = time.get(11..).unwrap_or_default();
        output::line(&format!("{time:12} {node} | {text}"))?;
    }
    Ok(())
}

impl Log {
    fn new(node: i32, path: PathBuf) -> Log {
        Log { node, path, position: 0, partial: Vec::new(), time: String::new() }
    }

    /// A node that never ran has no log yet.
    fn end(&self) -> Result<u64, Failure> {
        match std::fs::metadata(&self.path) {
            Ok(metadata) => Ok(metadata.len()),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(0),
            Err(error) => Err(error).doing(|| format!("cannot read {}", self.path.display())),
        }
    }

    fn new_lines(&mut self) -> Result<Vec<Line>, Failure> {
        let end = self.end()?;
        // The log was rotated.
        if end < self.position {
            self.position = 0;
        }
        if end == self.position {
            return Ok(Vec::new());
        }
        let failed = || format!("cannot read {}", self.path.display());
        let mut file = File::open(&self.path).doing(failed)?;
        file.seek(SeekFrom::Start(self.position)).doing(failed)?;
        let mut bytes = std::mem::take(&mut self.partial);
        let read = file.take(end - self.position).read_to_end(&mut bytes).doing(failed)?;
        self.position += read as u64;
        let whole = bytes.iter().rposition(|byte| *byte == b'\n').map_or(0, |last| last + 1);
        self.partial = bytes.split_off(whole);
        let text = String::from_utf8_lossy(&bytes);
        Ok(text.lines().map(|line| self.line(line)).collect())
    }

    /// Splits the time off, and the module, which only developers of kraft need. Lines without a time
    /// belong to the one before.
    fn line(&mut self, line: &str) -> Line {
        let (first, rest) = line.split_once(' ').unwrap_or((line, ""));
        let is_time = first.len() > TIME && first.as_bytes()[10] == b'T' && first.ends_with('Z');
        if !is_time || !first.is_ascii() {
            return Line { time: self.time.clone(), node: self.node, text: line.to_owned() };
        }
        self.time = first[..TIME].to_owned();
        let (level, rest) = rest.trim_start().split_once(' ').unwrap_or((rest, ""));
        let text = match rest.split_once(": ") {
            Some((module, text)) if !module.contains(' ') => text,
            _ => rest,
        };
        Line { time: self.time.clone(), node: self.node, text: format!("{level:5} {text}") }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn texts(log: &mut Log) -> Vec<String> {
        let lines = log.new_lines().expect("readable").into_iter();
        lines.map(|line| format!("{} {}", line.time, line.text)).collect()
    }

    #[test]
    fn only_complete_lines_are_printed() {
        let dir = tempfile::tempdir().expect("a temporary directory can be made");
        let path = dir.path().join("node.log");
        let mut log = Log::new(1, path.clone());
        assert!(texts(&mut log).is_empty(), "absence is fine");
        std::fs::write(&path, "one\ntw").expect("the directory is writable");
        assert_eq!(texts(&mut log), [" one"]);
        std::fs::write(&path, "one\ntwo\n").expect("the directory is writable");
        assert_eq!(texts(&mut log), [" two"]);
    }

    #[test]
    fn lines_of_two_nodes_are_sorted_by_time() {
        let dir = tempfile::tempdir().expect("a temporary directory can be made");
        let log = |node, lines: &[(i32, &str)]| {
            let path = dir.path().join(format!("{node}"));
            let line = |(second, text): &(i32, &str)| {
                format!(
                    "2026-12-24T01:55:0{second}.123456Z  INFO kraft_node::x: {text} a=1\n  why\n"
                )
            };
            std::fs::write(&path, lines.iter().map(line).collect::<String>()).expect("it is ours");
            Log::new(node, path)
        };
        let mut logs = [log(1, &[(1, "one"), (3, "three")]), log(2, &[(2, "two")])];
        let lines = new_lines(&mut logs).expect("readable");
        let texts: Vec<_> = lines.iter().map(|line| line.text.as_str()).collect();
        let expected =
            ["INFO  one a=1", "  why", "INFO  two a=1", "  why", "INFO  three a=1", "  why"];
        assert_eq!(texts, expected);
        assert_eq!(lines[2].time, "2026-12-24T01:55:02.123");
    }
}
