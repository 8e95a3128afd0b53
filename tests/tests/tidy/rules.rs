//! `docs/internals/rules.md` defines the protocol rules that the code cites, and names their bugs.

use std::collections::{BTreeMap, BTreeSet};

use super::{files, read, sources};

const PAGE: &str = "docs/internals/rules.md";
const GUARDS: &str = "model/src/rules.rs";
const VERDICTS: &str = "model/check/results/proof.md";

/// `Q7`, but not `P50`, `I64`, the solver or a part of a longer word. Only rules of access have such numbers.
fn is_rule(word: &str) -> bool {
    let number = word.strip_prefix(|first: char| first.is_ascii_uppercase() && first != 'Z');
    number.is_some_and(|number| {
        !number.starts_with('0')
            && number.parse().is_ok_and(|number: u8| number < 50 || word.starts_with('A'))
    })
}

fn rules_in(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|word| is_rule(word))
}

/// The rules at the beginning of a comment or a message, as in "Q2, Q3: one vote an epoch".
fn title(text: &str) -> Vec<&str> {
    let Some((title, _)) = text.split_once(':') else { return Vec::new() };
    let words: Vec<_> = title.split([' ', ',']).filter(|word| !word.is_empty()).collect();
    let is_title = words.iter().all(|word| is_rule(word) || *word == "to");
    if is_title { rules_in(title).collect() } else { Vec::new() }
}

/// The rules that a line cites. In Rust only comments and messages count, because integers of
/// Kafka's schemas have similar names.
fn cited<'a>(path: &str, line: &'a str) -> Vec<&'a str> {
    if !path.ends_with(".rs") {
        return rules_in(line).collect();
    }
    let (code, comment) = line.split_once("//").unwrap_or((line, ""));
    let messages = code.split('"').skip(1).step_by(2);
    messages.flat_map(title).chain(rules_in(comment)).collect()
}

/// All defined rules, with the text below their headings.
fn definitions(page: &str) -> Vec<(&str, &str)> {
    let sections = page.split("\n### ").skip(1);
    let texts = sections.map(|section| section.split("\n## ").next().unwrap_or_default());
    texts.filter_map(|text| text.split_once('\n')).collect()
}

/// The `Bugs`, `Tests` or `Source` of a definition.
fn listed<'a>(definition: &'a str, what: &str) -> &'a str {
    let list = definition.split_once(&format!("\n* {what}: ")).map_or("", |(_, list)| list);
    list.split("\n* ").next().unwrap_or_default().trim_end()
}

/// The text between backticks.
fn code(text: &str) -> Vec<&str> {
    text.split('`').skip(1).step_by(2).collect()
}

fn assert_none(faults: &[String]) {
    assert!(faults.is_empty(), "{}\nrecipes.md says how to define a rule", faults.join("\n"));
}

#[test]
fn every_rule_that_is_cited_is_defined_once_and_every_defined_one_is_cited() {
    let page = read(PAGE);
    let mut faults = Vec::new();
    let mut defined = BTreeSet::new();
    for (name, text) in definitions(&page) {
        if !defined.insert(name) {
            faults.push(format!("{PAGE} defines {name} twice"));
        }
        if !page.contains(&format!("[{name}](#{})", name.to_lowercase())) {
            faults.push(format!("{PAGE}: the table at the top has no link to {name}"));
        }
        let is_held = !listed(text, "Bugs").is_empty() || !listed(text, "Tests").is_empty();
        if listed(text, "Source").is_empty() || !is_held {
            faults.push(format!("{PAGE}: {name} needs a Source, and Bugs or Tests"));
        }
    }
    let mut in_code = BTreeSet::new();
    let files = files("", &["rs", "tla", "md", "py", "toml"]);
    for (path, text) in &files {
        let path = path.to_string_lossy();
        for (number, line) in (1..).zip(text.lines()) {
            for name in cited(&path, line) {
                if !defined.contains(name) {
                    faults.push(format!(
                        "{path}:{number} cites {name}, which {PAGE} does not define; what is no rule needs another name"
                    ));
                }
                if path.ends_with(".rs") {
                    in_code.insert(name);
                }
            }
        }
    }
    let unused = defined.difference(&in_code);
    faults.extend(unused.map(|name| format!("{PAGE} defines {name}, which no Rust file cites")));
    assert_none(&faults);
}

/// All bugs with the rules in their comments.
fn bugs(source: &str) -> BTreeMap<&str, Vec<&str>> {
    let mut bugs = BTreeMap::new();
    let mut comment = Vec::new();
    let list = source.rsplit("bugs! {").next().unwrap_or_default();
    for line in list.lines().map(str::trim) {
        if let Some(text) = line.strip_prefix("/// ") {
            comment.push(text);
        } else if let Some((_, name)) = line.split_once(" = ") {
            let rules = comment.first().map(|first| title(first)).unwrap_or_default();
            bugs.insert(name.trim_matches(['"', ',']), rules);
            comment.clear();
        }
    }
    bugs
}

/// The checks that fail with the bug, according to the table of mutations: the models, or otherwise simulated
/// clusters.
fn verdict(proof: &str, bug: &str) -> Option<String> {
    let row = proof.lines().rfind(|line| line.starts_with(&format!("| `{bug}` | ")))?;
    let cells: Vec<_> = row.split(" | ").collect();
    let judges = cells.get(1)?.split("<br>").filter_map(|judge| judge.split_once(": "));
    let failed = judges.filter(|(_, verdict)| !verdict.starts_with("survives"));
    let models: Vec<_> = failed.map(|(model, _)| format!("`{model}`")).collect();
    let simulated = cells.get(2)?;
    Some(match models.is_empty() {
        false => models.join(", "),
        true if simulated.starts_with("survives") || *simulated == "-" => "survives".to_owned(),
        true => "simulator".to_owned(),
    })
}

#[test]
fn every_bug_is_listed_below_its_rules_with_what_fails_without_it() {
    let (page, source, proof) = (read(PAGE), read(GUARDS), read(VERDICTS));
    let bugs = bugs(&source);
    let mut faults = Vec::new();
    let mut pairs = BTreeSet::new();
    for (rule, text) in definitions(&page) {
        let list = listed(text, "Bugs").replace("\n ", "");
        for entry in list.split_terminator(')') {
            let (bug, judges) = entry.split_once(" (").unwrap_or((entry, ""));
            let bug = bug.trim_matches([',', ' ', '`']);
            let Some((&bug, _)) = bugs.get_key_value(bug) else {
                faults.push(format!("{PAGE}: {rule} names the bug {bug}, which {GUARDS} lacks"));
                continue;
            };
            pairs.insert((bug, rule));
            match verdict(&proof, bug) {
                None => faults.push(format!(
                    "{VERDICTS} has no row for {bug}: recipes.md says how to write it"
                )),
                Some(verdict) if verdict != judges => faults.push(format!(
                    "{PAGE}: {rule} says ({judges}) of {bug}, {VERDICTS} says ({verdict})"
                )),
                Some(_) => {}
            }
        }
    }
    for (bug, rules) in &bugs {
        if rules.is_empty() {
            faults.push(format!("{GUARDS}: the comment of {bug} does not begin with its rule"));
        }
        let missing = rules.iter().filter(|rule| !pairs.remove(&(*bug, **rule)));
        faults.extend(missing.map(|rule| format!("{PAGE}: {rule} does not list the bug {bug}")));
    }
    faults.extend(pairs.iter().map(|(bug, rule)| {
        format!("{PAGE}: {rule} lists {bug}, whose comment in {GUARDS} does not name {rule}")
    }));
    assert_none(&faults);
}

#[test]
fn every_test_that_holds_a_rule_exists() {
    let page = read(PAGE);
    let sources: Vec<_> = ["model", "node", "tests"].into_iter().flat_map(sources).collect();
    let mut faults = Vec::new();
    for (rule, text) in definitions(&page) {
        for test in code(listed(text, "Tests")) {
            let signature = format!("fn {test}()");
            if !sources.iter().any(|(_, source)| source.contains(&signature)) {
                faults.push(format!("{PAGE}: {rule} names the test {test}, which does not exist"));
            }
        }
    }
    assert_none(&faults);
}
