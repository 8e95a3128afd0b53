//! Kafka's own tools by their names, for the health checks, compose files and scripts that call
//! them: `kafka-topics.sh --list` if the binary is linked under this name, or `kraft kafka-topics
//! --list`. They take the usual options, and do what kraft's commands do. Their output has
//! Kafka's form, because scripts read it.

mod cluster;
mod configs;
mod consumer;
mod groups;
mod producer;
mod properties;
mod topics;
mod transactions;
mod versions;

use std::ffi::OsString;
use std::path::Path;

use clap::Parser;

use crate::report::Failure;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Tool {
    Topics,
    Producer,
    Consumer,
    Groups,
    Configs,
    Transactions,
    Versions,
}

const TOOLS: [(&str, Tool); 7] = [
    ("kafka-topics", Tool::Topics),
    ("kafka-console-producer", Tool::Producer),
    ("kafka-console-consumer", Tool::Consumer),
    ("kafka-consumer-groups", Tool::Groups),
    ("kafka-configs", Tool::Configs),
    ("kafka-transactions", Tool::Transactions),
    ("kafka-broker-api-versions", Tool::Versions),
];

/// Runs the tool that the command line names, if it names one.
pub fn run(words: &[OsString]) -> Option<Result<(), Failure>> {
    // The program's own name comes first.
    let at = (0..words.len().min(2)).find(|at| named(&words[*at]).is_some())?;
    let (tool, words) = (named(&words[at])?, &words[at..]);
    Some(match tool {
        Tool::Topics => topics::Args::parse_from(words).run(),
        Tool::Producer => producer::Args::parse_from(words).run(),
        Tool::Consumer => consumer::Args::parse_from(words).run(),
        Tool::Groups => groups::Args::parse_from(words).run(),
        Tool::Configs => configs::Args::parse_from(words).run(),
        Tool::Transactions => transactions::Args::parse_from(words).run(),
        Tool::Versions => versions::Args::parse_from(words).run(),
    })
}

/// `/opt/kafka/bin/kafka-topics.sh` or `kafka-topics`.
fn named(word: &OsString) -> Option<Tool> {
    let name = Path::new(word).file_name()?.to_str()?;
    let name = name.strip_suffix(".sh").unwrap_or(name);
    TOOLS.into_iter().find(|(known, _)| *known == name).map(|(_, tool)| tool)
}

/// Runs one of kraft's own commands.
fn kraft(words: Vec<String>) -> Result<(), Failure> {
    let words = std::iter::once("kraft".to_owned()).chain(words);
    crate::args::parse(words.map(OsString::from)).run()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tool_is_known_by_the_programs_name_or_the_first_word() {
        assert_eq!(named(&"/opt/kafka/bin/kafka-topics.sh".into()), Some(Tool::Topics));
        assert_eq!(named(&"kafka-configs".into()), Some(Tool::Configs));
        assert_eq!(named(&"topics".into()), None);
        assert!(run(&["kraft".into(), "topics".into()]).is_none());
    }

    #[test]
    fn the_options_of_each_tool_are_consistent() {
        use clap::CommandFactory;
        topics::Args::command().debug_assert();
        producer::Args::command().debug_assert();
        consumer::Args::command().debug_assert();
        groups::Args::command().debug_assert();
        configs::Args::command().debug_assert();
        transactions::Args::command().debug_assert();
        versions::Args::command().debug_assert();
    }
}
