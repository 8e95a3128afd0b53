//! Which items the user manual shows: README.md and the pages in `docs`, without `docs/internals`.

use std::collections::BTreeSet;

use crate::releases::program::{entries, has_extension, read, root};

pub struct Manual {
    text: String,
    names: BTreeSet<String>,
    /// The names in the lines that speak of JSON, because most fields are ordinary words.
    json_names: BTreeSet<String>,
}

impl Manual {
    pub fn read() -> Manual {
        let mut pages = entries(&root().join("docs"));
        pages.retain(|page| has_extension(page, "md"));
        pages.push(root().join("README.md"));
        let text = String::from_iter(pages.iter().map(|page| read(page)));
        let about_json = text.lines().filter(|line| line.to_lowercase().contains("json"));
        let json_names = about_json.flat_map(names).map(str::to_owned).collect();
        Manual { names: names(&text).map(str::to_owned).collect(), json_names, text }
    }

    pub fn shows(&self, item: &str) -> bool {
        let has = |text: &str| names(text).all(|name| self.names.contains(name));
        match item.split(' ').collect::<Vec<_>>()[..] {
            ["exit", _code, command, ref arguments @ ..] => {
                let mut options = arguments.iter().filter(|word| word.starts_with("--"));
                self.text.contains(&format!("kraft {command}")) && options.all(|option| has(option))
            }
            ["json", ..] => {
                let (_command, field) = item.split_once(": ").expect("a command and its field");
                let path = field.split_once(' ').map_or(field, |(path, _type)| path);
                names(path).all(|name| self.json_names.contains(name))
            }
            ["metric", name, "counter"] => has(&format!("{name}_total")),
            ["metric", name, "gauge" | "histogram"] | ["variable", name, ..] => has(name),
            ["metric", name, label] => has(name.trim_end_matches("_bucket")) && has(label),
            ["name", _of, name] => self.text.contains(&format!("`{name}`")),
            ["route", _method, path, _status] => has(path),
            _ => panic!("'{item}' is of no known kind"),
        }
    }
}

/// The words that can be a field, an option or a variable. Numbers are left out.
fn names(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|letter: char| !letter.is_alphanumeric() && !"_-".contains(letter));
    words.filter(|word| word.contains(char::is_alphabetic))
}

/// The commands whose section of the reference has a line that begins with `JSON`.
pub fn commands_with_json() -> Vec<String> {
    let reference = read(&root().join("docs/commands.md"));
    let sections = reference.split("## kraft ").skip(1);
    let with_json = sections.filter(|section| section.contains("\nJSON"));
    with_json.filter_map(|section| section.lines().next()).map(str::to_owned).collect()
}
