//! Many clusters, each with a random choice of faults, clients and limits, and a list of those that failed.

use std::fs::{self, OpenOptions};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::Output;
use std::time::{Duration, Instant};

use clap::Args;

#[derive(Args)]
pub struct Swarm {
    /// Simulate until this is interrupted, beginning with a random seed.
    #[arg(long, conflicts_with = "from")]
    pub forever: bool,
    /// Start no cluster after this time.
    #[arg(long)]
    pub minutes: Option<f64>,
    /// How many clusters are simulated at the same time. All processors are used by default.
    #[arg(long)]
    pub jobs: Option<usize>,
    /// Append a line to this file for each failed cluster: its seed, the build, and the broken promise.
    #[arg(long)]
    pub keep: Option<PathBuf>,
}

impl Swarm {
    /// When to start no more clusters.
    pub fn end(&self) -> Option<Instant> {
        let time = Duration::try_from_secs_f64(self.minutes? * 60.0).ok()?;
        Instant::now().checked_add(time)
    }

    pub fn jobs(&self) -> usize {
        let all = || std::thread::available_parallelism().map_or(1, usize::from);
        self.jobs.unwrap_or_else(all).max(1)
    }

    /// Keeps the result of a cluster, if it has failed.
    pub fn note(&self, options: &str, build: &str, run: &Output) {
        let Some(path) = self.keep.as_deref().filter(|_| !run.status.success()) else { return };
        // If the program itself has crashed, the reason is in its errors.
        let outputs = [&run.stdout, &run.stderr].map(|bytes| String::from_utf8_lossy(bytes));
        let reason = outputs.iter().flat_map(|text| text.lines()).next().unwrap_or_default();
        if let Err(error) = append(path, &format!("{options}\tbuild {build}\t{reason}\n")) {
            eprintln!("{}: {error}", path.display());
        }
    }
}

fn append(path: &Path, line: &str) -> io::Result<()> {
    OpenOptions::new().create(true).append(true).open(path)?.write_all(line.as_bytes())
}

/// Distinguishes this program from those of other commits, for which a seed gives another cluster.
pub fn build() -> io::Result<String> {
    let mut hasher = DefaultHasher::new();
    fs::read(std::env::current_exe()?)?.hash(&mut hasher);
    Ok(format!("{:016x}", hasher.finish()))
}
