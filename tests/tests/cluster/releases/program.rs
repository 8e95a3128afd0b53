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
    folders.retain(|folder| folder.join("offered.txt").exists());
    assert!(folders.len() >= 2, "the releases are {folders:?}");
    folders
}

fn entries(dir: &Path) -> Vec<PathBuf> {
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

/// The texts of all files with this extension below a folder, as one.
pub fn sources(dir: &Path, extension: &str) -> String {
    files(dir).iter().filter(|file| has_extension(file, extension)).map(|it| read(it)).collect()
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

/// The strings in quotation marks of a line of source code.
pub fn literals(line: &str) -> impl Iterator<Item = &str> {
    line.split('"').skip(1).step_by(2)
}
