//! Finds the commit for `kraft version`. Only this crate knows it, so that a new commit compiles no other one again.

use std::path::Path;
use std::process::Command;

/// `git archive` replaces this by the commit (`.gitattributes`).
const ARCHIVED: &str = "$Format:%H$";
/// The digits by which releases are named.
const DIGITS: usize = 8;

fn git(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").args(arguments).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

fn checked_out() -> Option<String> {
    // A copy of the sources may lie in the repository of another project.
    git(&["rev-parse", "--show-prefix"]).filter(|folder| folder == "cli/")?;
    // One of these changes with the commit. For a missing file cargo would run this script at each build.
    for name in ["HEAD", "logs/HEAD", "reftable"] {
        let file = git(&["rev-parse", "--git-path", name]);
        if let Some(file) = file.filter(|file| Path::new(file).exists()) {
            println!("cargo::rerun-if-changed={file}");
        }
    }
    git(&["rev-parse", "HEAD"])
}

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    let commit = if ARCHIVED.starts_with('$') { checked_out() } else { Some(ARCHIVED.to_owned()) };
    let commit = commit.as_deref().and_then(|commit| commit.get(..DIGITS));
    println!("cargo::rustc-env=BUILT_COMMIT={}", commit.unwrap_or("unknown"));
}
