//! The commands in the documents are understood. `tests/pages.py` runs those that are in blocks.

use std::fs;
use std::path::Path;

use clap::error::ErrorKind;

use super::help;

/// The placeholders in the documents, each with an example value.
const PLACEHOLDERS: [(&str, &str); 7] = [
    ("$CLUSTER", "TWtVM09FVkJOVGN3TlRKRQ"),
    ("CLUSTER", "TWtVM09FVkJOVGN3TlRKRQ"),
    ("DIRECTORY", "TWtVM09FVkJOVGN3TlRKRQ"),
    ("COMMAND", "up"),
    ("HOST:PORT", "localhost:9092"),
    ("NODE", "4"),
    ("PARTITION", "0"),
];

/// The texts of all pages.
fn pages() -> Vec<(String, String)> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let folders = [
        "",
        "docs",
        "docs/internals",
        "tla",
        "kits/go",
        "kits/java",
        "kits/node",
        "kits/python",
        "kits/rust",
    ];
    let mut pages = Vec::new();
    for folder in folders {
        for entry in fs::read_dir(root.join(folder)).expect("a folder of the repository") {
            let path = entry.expect("it is readable").path();
            if path.extension().is_some_and(|it| it == "md") {
                let text = fs::read_to_string(&path).expect("it is text");
                pages.push((path.display().to_string(), text));
            }
        }
    }
    pages
}

/// The commands in the lines of blocks, and those between backticks in a text.
fn commands(page: &str) -> (Vec<String>, Vec<String>) {
    let (mut blocks, mut inline) = (Vec::new(), Vec::new());
    for (index, part) in page.split("```").enumerate() {
        let (is_fenced, part) = (index % 2 == 1, part.replace("\\\n", " "));
        // Some pages indent their blocks instead.
        let lines = part.lines().filter(|line| is_fenced || line.starts_with("    "));
        blocks.extend(lines.map(|line| line.trim().to_owned()));
        if !is_fenced {
            let spans = part.split('`').skip(1).step_by(2);
            inline.extend(spans.map(|span| span.split_whitespace().collect::<Vec<_>>().join(" ")));
        }
    }
    let is_ours =
        |command: &String| command.starts_with("kraft ") && !command.starts_with("kraft kafka-");
    blocks.retain(is_ours);
    inline.retain(is_ours);
    (blocks, inline)
}

/// The words of a shell's command up to a comment, a pipe or another command.
fn words(command: &str) -> Vec<String> {
    let (mut words, mut word, mut quote) = (Vec::new(), None, None);
    for letter in command.chars().chain([' ']) {
        match letter {
            _ if quote == Some(letter) => (quote, word) = (None, word.or(Some(String::new()))),
            '\'' | '"' if quote.is_none() => quote = Some(letter),
            ' ' if quote.is_none() => words.extend(word.take()),
            // Square brackets are around options that may be missing.
            '[' | ']' if quote.is_none() => {}
            _ => word.get_or_insert_default().push(letter),
        }
    }
    let is_end = |word: &String| ["#", "|", "<", ">", "&&"].contains(&word.as_str());
    words.truncate(words.iter().position(is_end).unwrap_or(words.len()));
    words
}

fn error(command: &str) -> Option<ErrorKind> {
    let known = |word: String| {
        PLACEHOLDERS.iter().fold(word, |word, (written, value)| word.replace(written, value))
    };
    let words = words(command).into_iter().map(known);
    help::command().try_get_matches_from(words).err().map(|error| error.kind())
}

#[test]
fn the_commands_of_the_documents_are_understood() {
    let (mut wrong, mut count) = (Vec::new(), 0);
    for (page, text) in pages() {
        let (blocks, inline) = commands(&text);
        count += blocks.len() + inline.len();
        let is_wrong = |command: &String| error(command).is_some();
        wrong.extend(blocks.into_iter().filter(is_wrong).map(|it| format!("{page}: {it}")));
        // A text may name a command without its arguments.
        let is_wrong = |command: &String| {
            !matches!(
                error(command),
                None | Some(
                    ErrorKind::MissingRequiredArgument
                        | ErrorKind::MissingSubcommand
                        | ErrorKind::DisplayHelp
                        | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand
                )
            )
        };
        wrong.extend(inline.into_iter().filter(is_wrong).map(|it| format!("{page}: {it}")));
    }
    assert!(count > 150, "the documents have only {count} commands");
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}
