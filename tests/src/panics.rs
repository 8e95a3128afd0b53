//! Fails a test whose nodes have logged a panic. The process has then ended, but most tests expect that processes end.

use std::fs;
use std::path::Path;

/// Looks at the logs of all nodes below `dir`, unless the test is failing already.
pub(crate) fn assert_none(dir: &Path) {
    // A test's directory, a cluster's in it, and a node's in that.
    const LEVELS: usize = 3;
    if !std::thread::panicking()
        && let Some(found) = find(dir, LEVELS)
    {
        panic!("a node has panicked. {found}");
    }
}

fn find(dir: &Path, levels: usize) -> Option<String> {
    fs::read_dir(dir).ok()?.flatten().find_map(|entry| {
        let path = entry.path();
        if !entry.file_name().to_string_lossy().starts_with("node.log") {
            return if levels > 1 { find(&path, levels - 1) } else { None };
        }
        let log = fs::read(&path).ok()?;
        let log = String::from_utf8_lossy(&log);
        let from_panic = log.lines().skip_while(|line| !line.contains("panicked at"));
        let lines: Vec<&str> = from_panic.take(20).collect();
        (!lines.is_empty()).then(|| format!("{}:\n{}", path.display(), lines.join("\n")))
    })
}
