//! The list of possible changes, from `cargo mutants --list`.

use std::collections::HashMap;
use std::path::Path;
use std::process::Command;

use serde::Deserialize;

use crate::Result;

/// Code that is built only for the checkers and traces, which they test themselves: their states,
/// and how they access machines.
const CHECKERS: [&str; 5] = ["checked.rs", "projected.rs", "small_log.rs", "packed/*", "traced.rs"];

#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq, Hash)]
pub struct At {
    pub line: usize,
    /// From 1, in characters.
    pub column: usize,
}

#[derive(Debug, Deserialize)]
struct Span {
    start: At,
}

#[derive(Debug, Deserialize)]
struct Listed {
    file: String,
    genre: Genre,
    name: String,
    replacement: String,
    span: Span,
}

#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq, Hash)]
pub enum Genre {
    FnValue,
    BinaryOperator,
    UnaryOperator,
    MatchArmGuard,
    MatchArm,
    StructField,
}

#[derive(Debug)]
pub struct Mutant {
    /// The number of its switch, counted from 1.
    pub id: u32,
    pub file: String,
    pub genre: Genre,
    /// Its name, which does not depend on the line number: the file, the change, and a number if
    /// there are several equal ones.
    pub name: String,
    pub at: At,
    pub replacement: String,
}

/// The folders of the machines, from entries of their list such as `Quorum: raft::Quorum<R>, ...`.
fn folders(machines: &str) -> impl Iterator<Item = &str> {
    let entries = machines.lines().skip_while(|line| *line != "machines! {");
    let entries = entries.take_while(|line| *line != "}");
    let folders = entries.filter_map(|entry| entry.split_once(": ")?.1.split("::").next());
    folders.chain(["coordinator"])
}

pub fn all(root: &Path) -> Result<Vec<Mutant>> {
    let mut command = Command::new("cargo");
    command.args(["mutants", "--list", "--json", "-p", "kraft-model"]).current_dir(root);
    let machines = std::fs::read_to_string(root.join("model/src/trace/machines.rs"))?;
    for folder in folders(&machines) {
        command.args(["-f", &format!("model/src/{folder}/**")]);
    }
    for checkers in CHECKERS {
        command.args(["-e", &format!("model/src/**/{checkers}")]);
    }
    let out = command.output()?;
    if !out.status.success() {
        let why = String::from_utf8_lossy(&out.stderr);
        return Err(
            format!("cargo mutants, which 'cargo install cargo-mutants' brings: {why}").into()
        );
    }
    let mut alike: HashMap<String, usize> = HashMap::new();
    let listed: Vec<Listed> = serde_json::from_slice(&out.stdout)?;
    let mutants =
        listed.into_iter().filter(|listed| !listed.file.ends_with("/checked.rs")).zip(1..);
    Ok(mutants
        .map(|(listed, id)| {
            let what = listed.name.splitn(4, ':').last().unwrap_or_default().trim();
            let plain = format!("{}: {what}", listed.file);
            let nth = alike.entry(plain.clone()).and_modify(|nth| *nth += 1).or_insert(1);
            let name = if *nth == 1 { plain } else { format!("{plain} ({nth})") };
            let Listed { file, genre, replacement, span, .. } = listed;
            Mutant { id, file, genre, name, at: span.start, replacement }
        })
        .collect())
}
