//! Refuses two extensions of one message that have the same number.
//!
//! The library would take one for the other: it panics, or prints the wrong option.

use std::collections::{BTreeMap, BTreeSet};

use prost_reflect::FileDescriptor;
use prost_reflect::prost_types::{DescriptorProto, FieldDescriptorProto, FileDescriptorProto};

use crate::problem::{Problem, wrong};

/// Checks the extensions of one file, before it is linked.
pub(super) fn check_numbers(file: &FileDescriptorProto) -> Result<(), Problem> {
    let package = if file.package().is_empty() { "" } else { &format!(".{}", file.package()) };
    let mut declared = Declared::default();
    declared.add(package, &file.extension, &file.message_type);
    let mut names = BTreeMap::new();
    for Extension { scope, field } in &declared.extensions {
        let message = declared.resolve(scope, field.extendee());
        if let Some(other) = names.insert((message.clone(), field.number()), field.name()) {
            return conflict(other, field.name(), &message, field.number().into());
        }
    }
    Ok(())
}

/// Checks a linked file against its imports. Files of different authors may choose the same number,
/// which hides one of their options. That is harmless until `text` uses the hidden one.
pub(super) fn check_used_options(file: &FileDescriptor, text: &str) -> Result<(), Problem> {
    let used = names_in_parentheses(text);
    for extension in file.parent_pool().all_extensions() {
        let message = extension.containing_message();
        if let Some(found) = message.get_extension(extension.number())
            && found != extension
            && is_any_suffix_in(extension.full_name(), &used)
        {
            let number = extension.number().into();
            return conflict(found.full_name(), extension.full_name(), message.full_name(), number);
        }
    }
    Ok(())
}

/// A custom option is written as `(name)`.
fn names_in_parentheses(text: &str) -> BTreeSet<&str> {
    let mut names = BTreeSet::new();
    for after_opening in text.split('(').skip(1) {
        if let Some((name, _)) = after_opening.split_once(')') {
            names.insert(name.trim().trim_start_matches('.'));
        }
    }
    names
}

/// `a.b.c` may be written as `a.b.c`, `b.c` or `c`.
fn is_any_suffix_in(full_name: &str, names: &BTreeSet<&str>) -> bool {
    let mut suffix = full_name;
    while !names.contains(suffix) {
        let Some((_, shorter)) = suffix.split_once('.') else { return false };
        suffix = shorter;
    }
    true
}

fn conflict(one: &str, other: &str, message: &str, number: i64) -> Result<(), Problem> {
    wrong(format!(
        "the extensions {one} and {other} of {message} both have the number {number}; give one of them another number"
    ))
}

/// The messages and the extensions of a file that is not linked yet. Full names begin with a dot here.
#[derive(Default)]
struct Declared<'a> {
    messages: BTreeSet<String>,
    extensions: Vec<Extension<'a>>,
}

struct Extension<'a> {
    /// The full name of the package or the message in which it is declared.
    scope: String,
    field: &'a FieldDescriptorProto,
}

impl<'a> Declared<'a> {
    fn add(
        &mut self,
        scope: &str,
        extensions: &'a [FieldDescriptorProto],
        messages: &'a [DescriptorProto],
    ) {
        for field in extensions {
            self.extensions.push(Extension { scope: scope.to_owned(), field });
        }
        for message in messages {
            let name = format!("{scope}.{}", message.name());
            self.add(&name, &message.extension, &message.nested_type);
            self.messages.insert(name);
        }
    }

    /// Finds the full name of a message of this file, from the innermost scope outwards. The name of
    /// an imported message stays as it is written.
    fn resolve(&self, mut scope: &str, name: &str) -> String {
        loop {
            let candidate = format!("{scope}.{name}");
            if self.messages.contains(&candidate) {
                return candidate.trim_start_matches('.').to_owned();
            }
            match scope.rsplit_once('.') {
                Some((outer, _)) => scope = outer,
                None => return name.trim_start_matches('.').to_owned(),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::{Format, Import, Schema};

    fn problem(text: &str, imports: &[Import]) -> String {
        let parsed = Schema::parse(Format::Protobuf, text, imports);
        parsed.err().map(|problem| problem.to_string()).unwrap_or_default()
    }

    #[test]
    fn a_number_is_unique_for_the_message_that_a_name_means() {
        let nested = |name: &str| {
            format!(
                "message {name} {{ message M {{ extensions 1; }} extend M {{ optional bool a = 1; }} }}"
            )
        };
        let text = format!("package p; {} {}", nested("A"), nested("B"));
        assert_eq!(problem(&text, &[]), "");
        let found = problem(&format!("{text} extend .p.B.M {{ optional bool b = 1; }}"), &[]);
        assert!(found.contains("b and a of p.B.M both have the number 1"), "{found}");
    }

    #[test]
    fn imports_may_share_a_number_unless_the_hidden_option_is_used() {
        let imports = ["a", "b"].map(|name| {
            Import::new(
                format!("{name}.proto"),
                format!(
                    "package {name}; import 'google/protobuf/descriptor.proto';
                extend google.protobuf.FileOptions {{ optional string owner = 5000; }}"
                ),
            )
        });
        let using = |option: &str| {
            problem(&format!("import 'a.proto'; import 'b.proto'; {option}"), &imports)
        };
        assert_eq!([using(""), using("option (a.owner) = 'x';")], ["", ""]);
        let found = using("option (b.owner) = 'x';");
        assert!(found.contains("a.owner and b.owner"), "{found}");
    }
}
