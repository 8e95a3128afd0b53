//! The public declarations of the kits, from their source code, because a test cannot rely on their compilers. The kit for
//! Rust is a crate, which `tests/releases/crates.py` compares.

use std::path::Path;

use super::Items;
use crate::releases::program::{files, has_extension, read, sources};

pub fn offered(source: &Path) -> Items {
    let kits = source.join("kits");
    let mut go_files = files(&kits.join("go"));
    go_files.retain(|it| has_extension(it, "go") && !it.to_string_lossy().ends_with("_test.go"));
    let go_text: String = go_files.iter().map(|file| read(file)).collect();
    let file = |name: &str| std::fs::read_to_string(kits.join(name)).unwrap_or_default();
    let all = [
        ("python", python(&sources(&kits.join("python/kraft_kafka"), "py"))),
        ("node", node(&file("node/index.d.ts"), &file("node/index.js"))),
        ("go", go(&go_text)),
        ("java", java(&sources(&kits.join("java/src/main"), "java"))),
    ];
    let named = |(kit, items): (&'static str, Vec<String>)| {
        items.into_iter().map(move |item| format!("kit {kit} {item}"))
    };
    all.into_iter().flat_map(named).collect()
}

/// `before(one, two) after` in its parts.
fn signature(text: &str) -> Option<(&str, Vec<&str>, &str)> {
    let (before, rest) = text.split_once('(')?;
    let mut depth = 1;
    let (parameters, after) = rest.split_once(|letter| {
        depth += i32::from(letter == '(') - i32::from(letter == ')');
        depth == 0
    })?;
    Some((before, parameters.split(", ").filter(|it| !it.is_empty()).collect(), after))
}

/// The function, and each parameter with its place. So a further parameter is an addition.
fn with_parameters(function: &str, parameters: &[&str]) -> Vec<String> {
    let each = (1..).zip(parameters).map(|(place, it)| format!("{function} #{place} {it}"));
    each.chain([function.to_owned()]).collect()
}

fn python(text: &str) -> Vec<String> {
    // A list of parameters can have several lines.
    let text = without_brackets(&text.replace(",\n", ", "));
    let (mut items, mut class) = (Vec::new(), "");
    let is_public = |name: &str| !name.starts_with('_') || name.starts_with("__");
    for line in text.lines() {
        if let Some(rest) = line.strip_prefix("class ") {
            class = rest.split(['(', ':']).next().unwrap_or_default();
            items.push(format!("class {class}"));
        } else if let Some((name, parameters, _)) =
            line.trim().strip_prefix("def ").and_then(signature)
            && is_public(name)
        {
            if !line.starts_with(' ') {
                class = "";
            }
            // A function inside a function, or a hook that only pytest calls.
            if (class.is_empty() && line.starts_with(' ')) || name.starts_with("pytest_runtest_") {
                continue;
            }
            let owner = if line.starts_with(' ') { format!("{class}.") } else { String::new() };
            let names = parameters.iter().filter_map(|it| it.trim().split([':', '=']).next());
            let names: Vec<_> = names.filter(|name| *name != "self").collect();
            // From a star on, their order does not matter.
            let ordered = names.iter().take_while(|name| !name.starts_with('*')).count();
            items.extend(with_parameters(&format!("{owner}{name}"), &names[..ordered]));
            items.extend(names[ordered..].iter().map(|it| format!("{owner}{name} {it}")));
        } else if let Some((targets, _)) = line.split_once(" = ") {
            let names = targets.trim().split(", ").filter_map(|it| it.strip_prefix("self."));
            let names = names.filter_map(|typed| typed.split(':').next());
            items.extend(names.filter(|it| is_public(it)).map(|name| format!("{class}.{name}")));
        }
    }
    items
}

/// A comma in a type such as `Mapping[str, str]` does not end a parameter.
fn without_brackets(text: &str) -> String {
    let mut depth = 0;
    let is_outside = |letter: &char| {
        depth += i32::from(*letter == '[') - i32::from(*letter == ']');
        depth == 0 && *letter != ']'
    };
    text.chars().filter(is_outside).collect()
}

/// What the types declare, if the code has it too.
fn node(types: &str, code: &str) -> Vec<String> {
    let mut items = Vec::new();
    for line in types.lines().map(str::trim).filter(|line| !line.starts_with(['/', '*', '}'])) {
        let head = line.split(['(', ':', '?', '=', '{']).next().unwrap_or_default().trim();
        let Some(name) = head.split(' ').next_back().filter(|name| !name.is_empty()) else {
            continue;
        };
        match signature(line) {
            Some((_, parameters, _)) if code.contains(&format!(" {name}(")) => {
                let types = parameters.iter().filter_map(|it| it.split(": ").nth(1));
                items.extend(with_parameters(head, &types.collect::<Vec<_>>()));
            }
            None if code.contains(name) || head.contains("type ") => items.push(head.to_owned()),
            _ => {}
        }
    }
    items
}

fn go(text: &str) -> Vec<String> {
    let is_public = |name: &str| name.starts_with(char::is_uppercase);
    let (mut items, mut owner) = (Vec::new(), None);
    for line in text.lines() {
        let head = line.split(['{', '`']).next().unwrap_or_default();
        let head = head.split_whitespace().collect::<Vec<_>>().join(" ");
        if let Some(rest) = head.strip_prefix("type ").filter(|rest| is_public(rest)) {
            owner = rest.strip_suffix(" struct").map(str::to_owned);
            items.push(head);
        } else if line == "}" {
            owner = None;
        } else if let Some(owner) = owner.as_ref().filter(|_| is_public(&head)) {
            items.push(format!("field {owner}.{head}"));
        } else if let Some(rest) = line.strip_prefix("func ").and(head.strip_prefix("func ")) {
            let method = rest.strip_prefix('(').and_then(|rest| rest.split_once(") "));
            let receiver = method.and_then(|(receiver, _)| receiver.split(' ').next_back());
            let receiver = receiver.map(|name| format!("({name}) ")).unwrap_or_default();
            let parts = signature(method.map_or(rest, |(_, rest)| rest));
            if let Some((name, parameters, result)) = parts.filter(|(name, ..)| is_public(name)) {
                // In `a, b string` the first has no type of its own.
                let from = |at: usize| parameters[at..].iter().find_map(|it| it.split_once(' '));
                let types = (0..parameters.len()).filter_map(from).map(|(_, kind)| kind);
                let types = types.collect::<Vec<_>>().join(", ");
                items.push(format!("func {receiver}{name}({types}){result}"));
            }
        }
    }
    items
}

fn java(text: &str) -> Vec<String> {
    let (mut items, mut owner) = (Vec::new(), None);
    for line in text.lines() {
        let head = line.split([';', '{']).next().unwrap_or_default().trim();
        if line.starts_with("public ") {
            let mut words = head.split(' ').skip_while(|it| !["class", "@interface"].contains(it));
            owner = words.nth(1);
            items.extend(owner.map(str::to_owned));
        } else if line == "}" {
            owner = None;
        } else if let (Some(owner), Some((before, parameters, after))) = (owner, signature(head))
            && (before.starts_with("public ") || after.starts_with(" default"))
        {
            let types = parameters.iter().filter_map(|it| Some(it.rsplit_once(' ')?.0));
            items.push(format!("{owner}: {before}({})", types.collect::<Vec<_>>().join(", ")));
        }
    }
    items
}
