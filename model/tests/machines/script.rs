//! Scenarios as scripts: commands, each with the output that it must have.
//!
//! ```text
//! ## A title begins a scenario, in a new world
//!
//! # A comment.
//! command word option=value
//!     a line of output
//! ```
//!
//! `KRAFT_TEST_BLESS=1` writes the present output into the script. Read its diff before you commit it.

use std::collections::{BTreeMap, VecDeque};
use std::fmt::Debug;
use std::path::Path;
use std::str::FromStr;

const INDENT: &str = "    ";

/// What the commands of a scenario act on.
pub trait World: Default {
    /// Returns the lines of output.
    fn run(&mut self, command: &mut Command) -> Vec<String>;
}

/// A line of a script. The world must take each of its words and options.
#[derive(Default, PartialEq, Debug)]
pub struct Command {
    words: VecDeque<String>,
    options: BTreeMap<String, String>,
}

impl Command {
    fn parse(line: &str) -> Command {
        let mut command = Command::default();
        for word in line.split_whitespace() {
            match word.split_once('=') {
                Some((name, value)) => drop(command.options.insert(name.into(), value.into())),
                None => command.words.push_back(word.to_owned()),
            }
        }
        command
    }

    pub fn word(&mut self) -> String {
        self.words.pop_front().expect("the command needs another word")
    }

    pub fn number<T: FromStr<Err: Debug>>(&mut self) -> T {
        self.word().parse().expect("a number")
    }

    pub fn remaining_words(&mut self) -> Vec<String> {
        self.words.drain(..).collect()
    }

    /// Whether the command has this word.
    pub fn flag(&mut self, name: &str) -> bool {
        let at = self.words.iter().position(|word| word == name);
        at.and_then(|at| self.words.remove(at)).is_some()
    }

    pub fn option<T: FromStr<Err: Debug>>(&mut self, name: &str) -> Option<T> {
        self.options.remove(name).map(|value| value.parse().expect(name))
    }

    /// An option with values between commas.
    pub fn list(&mut self, name: &str) -> Option<Vec<String>> {
        let values = self.options.remove(name)?;
        Some(values.split_terminator(',').map(str::to_owned).collect())
    }
}

/// The script with the output that its commands have.
fn play<W: World>(script: &str) -> String {
    let (mut world, mut played) = (W::default(), String::new());
    for line in script.lines().filter(|line| !line.starts_with(INDENT)) {
        played += &format!("{line}\n");
        if line.starts_with("## ") {
            world = W::default();
        } else if !line.is_empty() && !line.starts_with('#') {
            // A failed test shows how far it came.
            println!("{line}");
            let mut command = Command::parse(line);
            played.extend(world.run(&mut command).iter().map(|it| format!("{INDENT}{it}\n")));
            assert_eq!(command, Command::default(), "this is left of '{line}'");
        }
    }
    played
}

/// Plays a script, whose path begins in this folder.
pub fn check<W: World>(path: &str) {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/machines").join(path);
    let script = std::fs::read_to_string(&file).expect(path);
    let played = play::<W>(&script);
    if std::env::var_os("KRAFT_TEST_BLESS").is_some() {
        return std::fs::write(&file, played).expect(path);
    }
    for (number, (expected, got)) in (1..).zip(script.lines().zip(played.lines())) {
        assert_eq!(got, expected, "{path}:{number}; KRAFT_TEST_BLESS=1 writes the whole output");
    }
    assert_eq!(played.lines().count(), script.lines().count(), "the lines of {path}");
}
