//! Reads traces from files.

use std::fs;
use std::path::{Path, PathBuf};

use kraft_formats::input::FileLimit;
use kraft_model::trace::Recorded;
use kraft_output::{self as output, Context, Failure};

/// Above the default of `trace.max.bytes`.
const TRACE: FileLimit = FileLimit { mebibytes: 6144, of: "a file of a trace" };
const STREAM: FileLimit = FileLimit { mebibytes: 256, of: "a trace in a pipe" };

/// The recordings in these files and directories, by node and time.
pub(super) fn load(paths: &[PathBuf]) -> Result<Vec<Recorded>, Failure> {
    let mut files = Vec::new();
    for path in paths {
        collect(path, &mut files)?;
    }
    files.sort();
    files.dedup();
    if files.is_empty() {
        return Err(Failure::new("there is no trace to replay")
            .because("there is no file with the extension .trace")
            .next("nodes record traces if trace.dir is set"));
    }
    let read = |path: PathBuf| {
        let name = path.display().to_string();
        let limit = if path.is_file() { TRACE } else { STREAM };
        let bytes = limit.read(&path).doing(|| format!("cannot read {name}"))?;
        Ok((name, bytes))
    };
    let files = files.into_iter().map(read).collect::<Result<Vec<_>, Failure>>()?;
    let recordings = Recorded::gather(files).map_err(|(name, error)| {
        Failure::new(format!("cannot read the trace {name}"))
            .because(error)
            .next("pass the whole directory, because a trace begins in its first file")
    })?;
    let own = env!("CARGO_PKG_VERSION");
    if let Some(other) = recordings.iter().find(|it| it.header.version != own) {
        let version = &other.header.version;
        output::notice(&format!("recorded by kraft {version}; this is {own}: digests may differ"));
    }
    Ok(recordings)
}

fn collect(path: &Path, files: &mut Vec<PathBuf>) -> Result<(), Failure> {
    let failed = || format!("cannot read {}", path.display());
    if !fs::metadata(path).doing(failed)?.is_dir() {
        files.push(path.to_owned());
        return Ok(());
    }
    for entry in fs::read_dir(path).doing(failed)? {
        let path = entry.doing(failed)?.path();
        if path.is_dir() || path.extension().is_some_and(|extension| extension == "trace") {
            collect(&path, files)?;
        }
    }
    Ok(())
}
