//! Files of the repository, and commands that are written as one line.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Output;

use kraft_tests::local::Local;

pub fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

/// The folder of each release.
pub fn releases() -> Vec<PathBuf> {
    let mut folders = entries(&root().join("tests/releases"));
    folders.retain(|folder| folder.join("stopped.tar.gz").exists());
    assert!(folders.len() >= 6, "the releases are {folders:?}");
    folders
}

pub fn entries(dir: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir).into_iter().flatten();
    let mut paths: Vec<_> = entries.map(|entry| entry.expect("it is readable").path()).collect();
    paths.sort();
    paths
}

/// All files below a folder; none if it does not exist.
pub fn files(dir: &Path) -> Vec<PathBuf> {
    let below = |path: PathBuf| if path.is_dir() { files(&path) } else { vec![path] };
    entries(dir).into_iter().flat_map(below).collect()
}

pub fn has_extension(file: &Path, extension: &str) -> bool {
    file.extension().is_some_and(|it| it == extension)
}

pub fn read(file: &Path) -> String {
    fs::read_to_string(file).unwrap_or_else(|error| panic!("{}: {error}", file.display()))
}

pub fn write(file: &Path, content: impl AsRef<[u8]>) {
    fs::write(file, content).unwrap_or_else(|error| panic!("{}: {error}", file.display()));
}

pub fn append(file: &Path, lines: &str) {
    write(file, read(file) + lines);
}

pub fn words(line: &str) -> Vec<&str> {
    line.split_whitespace().collect()
}

/// The output of a command that must succeed.
#[track_caller]
pub fn run(local: &Local, line: &str) -> String {
    String::from_utf8_lossy(&local.run(&words(line))).into_owned()
}

/// Standard output, then standard error.
pub fn printed(output: &Output) -> String {
    String::from_utf8_lossy(&[&output.stdout[..], &output.stderr].concat()).into_owned()
}

/// A request such as `PUT /mode {"mode": "IMPORT"}` as its method with its path, and its body.
pub fn head_and_body(request: &str) -> (&str, &str) {
    match request.match_indices(' ').nth(1) {
        Some((end, _)) => request.split_at(end),
        None => (request, ""),
    }
}
