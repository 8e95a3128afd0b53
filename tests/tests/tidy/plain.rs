//! The crates that read plainly stay so: each idiom that hides a name or a type is refused, with what to write instead.

use super::sources;

const PLAIN: [&str; 10] = [
    "cli/crash",
    "cli/docker",
    "cli/durability",
    "cli/output",
    "cli/shell",
    "cli/verdict",
    "node/isolation",
    "node/registry",
    "node/schemas",
    "node/storage",
];

const IDIOMS: [(&str, &str); 3] = [
    ("|it|", "name the argument for what it is, or write a method or a loop"),
    ("then_some(())?", "write `if … { return None; }`"),
    ("Option<Option<", "write an enum with a name for each of the three cases"),
];

#[test]
fn no_idiom_hides_a_name_or_a_type() {
    let mut found = Vec::new();
    for (path, text) in PLAIN.iter().flat_map(|folder| sources(&format!("{folder}/src"))) {
        for (index, line) in text.lines().enumerate() {
            for (idiom, instead) in IDIOMS.iter().filter(|(idiom, _)| line.contains(idiom)) {
                found.push(format!(
                    "{}:{}: instead of {idiom}, {instead}",
                    path.display(),
                    index + 1
                ));
            }
        }
    }
    assert!(found.is_empty(), "\n{}", found.join("\n"));
}
