//! No two source files import each other, directly or through others: every pair has a natural order.
//!
//! A module declares its children and re-exports their names. An import of such a name counts as an import of the file
//! that defines it. Names that a containing module defines itself do not count.

use std::collections::{BTreeMap, BTreeSet};

use super::{read, sources};

/// A path of names: of a module in its crate, or as a `use` has it.
type Names = Vec<String>;

/// Splits `a, b::{c, d}` at the commas that are in no braces.
fn branches(tree: &str) -> Vec<&str> {
    let mut depth = 0;
    let is_border = |letter: char| {
        depth += i32::from(letter == '{') - i32::from(letter == '}');
        letter == ',' && depth == 0
    };
    tree.split(is_border).map(str::trim).filter(|branch| !branch.is_empty()).collect()
}

/// Each path of a `use` tree.
fn paths(tree: &str, before: &[String], found: &mut Vec<Names>) {
    let (start, group) =
        tree.split_once('{').map_or((tree, None), |(start, group)| (start, Some(group)));
    let start = start.split(" as ").next().unwrap_or_default();
    let names = start.split("::").map(str::trim).filter(|name| !name.is_empty()).map(str::to_owned);
    let path: Names = before.iter().cloned().chain(names).collect();
    match group {
        Some(group) => {
            let group = group.trim_end().strip_suffix('}').expect("a closed group");
            branches(group).into_iter().for_each(|tree| paths(tree, &path, found));
        }
        None => found.push(path),
    }
}

/// Paths such as `super::a::B` within a line of code.
fn inline_paths(line: &str) -> impl Iterator<Item = Names> {
    let words = line.split(|letter: char| !(letter.is_alphanumeric() || "_:".contains(letter)));
    let paths = words.filter(|word| word.starts_with("super::") || word.starts_with("crate::"));
    paths.map(|path| path.split(':').filter(|name| !name.is_empty()).map(str::to_owned).collect())
}

/// The imports of a file, and its re-exports. Its unit tests do not count.
fn uses(text: &str) -> (Vec<Names>, Vec<Names>) {
    let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
    let lines: Vec<_> =
        code.lines().map(|line| line.split("//").next().unwrap_or_default().trim()).collect();
    let (mut imports, mut exports) = (Vec::new(), Vec::new());
    for (at, line) in lines.iter().enumerate() {
        let Some((visibility, _)) = line.split_once("use ") else {
            imports.extend(inline_paths(line));
            continue;
        };
        let found = match visibility.trim_end() {
            "" => &mut imports,
            "pub" | "pub(super)" | "pub(crate)" => &mut exports,
            _ => continue,
        };
        let rest = lines[at..].join(" ");
        let (statement, _) = rest.split_once(';').expect("a whole statement");
        paths(&statement[visibility.len() + "use ".len()..], &[], found);
    }
    (imports, exports)
}

/// A source file, with the names that it imports and re-exports.
struct Module {
    file: String,
    imports: Vec<Names>,
    exports: Vec<Names>,
}

/// The modules of a crate.
fn modules(folder: &str) -> BTreeMap<Names, Module> {
    let mut modules = BTreeMap::new();
    for (path, text) in sources(folder) {
        let within = path.strip_prefix(folder).expect("a file of the folder").with_extension("");
        let mut module: Names =
            within.iter().map(|name| name.to_string_lossy().into_owned()).collect();
        if matches!(module.last().map(String::as_str), Some("mod" | "lib" | "main")) {
            module.pop();
        }
        if !module.iter().any(|name| name == "tests") {
            let (imports, exports) = uses(&text);
            let file = path.to_string_lossy().into_owned();
            modules.insert(module, Module { file, imports, exports });
        }
    }
    modules
}

/// The module that `path` leads to from another one, if it is of the same crate.
fn target(modules: &BTreeMap<Names, Module>, from: &Names, path: &Names) -> Option<Names> {
    let mut at = if path[0] == "crate" { Names::new() } else { from.clone() };
    let relative = path.iter().skip(usize::from(path[0] == "crate" || path[0] == "self"));
    for (index, name) in relative.enumerate() {
        if name == "super" {
            at.pop();
            continue;
        }
        at.push(name.clone());
        if !modules.contains_key(&at) {
            at.pop();
            // `std::fs`, or a name in the module that the path has led to.
            return (index > 0 || path[0] == "crate" || path[0] == "self").then_some(at);
        }
    }
    Some(at)
}

/// The module that defines the name at the end of `path`. [`target`] may only re-export it.
fn origin(modules: &BTreeMap<Names, Module>, from: &Names, path: &Names) -> Option<Names> {
    let target = target(modules, from, path)?;
    let name = path.last().filter(|name| !["self", "*"].contains(&name.as_str()));
    let mut exports = modules[&target].exports.iter();
    match exports.find(|export| export.last() == name) {
        Some(export) => origin(modules, &target, export),
        None => Some(target),
    }
}

/// All files that can be reached from one; itself only if there is a way back.
fn reached<'a>(arrows: &BTreeMap<&'a str, BTreeSet<&'a str>>, from: &'a str) -> BTreeSet<&'a str> {
    let (mut found, mut next) = (BTreeSet::new(), vec![from]);
    while let Some(file) = next.pop() {
        next.extend(arrows[file].iter().filter(|file| found.insert(**file)));
    }
    found
}

/// Each import by which a file takes part in a circle.
fn circular_imports(folder: &str) -> Vec<(String, String)> {
    let modules = modules(folder);
    let mut arrows: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for (name, module) in &modules {
        let origins = module.imports.iter().filter_map(|path| origin(&modules, name, path));
        let others = origins.filter(|origin| !name.starts_with(origin));
        arrows.insert(module.file.as_str(), others.map(|it| modules[&it].file.as_str()).collect());
    }
    let pairs = arrows.iter().flat_map(|(from, to)| to.iter().map(|to| (*from, *to)));
    let circular = pairs.filter(|(from, to)| reached(&arrows, to).contains(from));
    circular.map(|(from, to)| (from.to_owned(), to.to_owned())).collect()
}

#[test]
fn no_two_files_import_each_other() {
    let manifest = read("Cargo.toml");
    let (_, members) = manifest.split_once("\nmembers = [").expect("a workspace");
    let (members, _) = members.split_once(']').expect("a list of crates");
    let crates = members.split(',').map(|name| format!("{}/src", name.trim().trim_matches('"')));
    let crates = crates.chain(["node/simulation/tests/crash".to_owned()]);
    let circular = crates.flat_map(|folder| circular_imports(&folder));
    let found: String = circular.map(|(from, to)| format!("\n{from} imports {to}")).collect();
    assert!(found.is_empty(), "these files import each other, directly or through others:{found}");
}

#[test]
fn a_use_tree_is_read_as_its_paths() {
    let text = "use super::{\n    a::{self, B as C},\n    d, // not e,\n};\npub(super) use g::H;\nuse crate::f::*;\nlet i: super::I = 0;\n";
    let (imports, exports) = uses(text);
    let imports: Vec<_> = imports.iter().map(|path| path.join("::")).collect();
    assert_eq!(imports, ["super::a::self", "super::a::B", "super::d", "crate::f::*", "super::I"]);
    assert_eq!(exports, [["g", "H"]]);
}
