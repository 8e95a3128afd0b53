//! Refuses two extensions with one number. The library takes one for the other: it panics, or prints the wrong option.

use std::collections::{BTreeMap, BTreeSet};

use prost_reflect::FileDescriptor;
use prost_reflect::prost_types::{DescriptorProto, FieldDescriptorProto, FileDescriptorProto};

use crate::problem::{Problem, wrong};

/// The messages and the extensions of a file that is not linked yet.
#[derive(Default)]
struct Declared<'a> {
    /// Their full names, which begin with a dot.
    messages: BTreeSet<String>,
    /// Each has the full name of its scope.
    extensions: Vec<(String, &'a FieldDescriptorProto)>,
}

impl<'a> Declared<'a> {
    fn add(
        &mut self,
        scope: &str,
        extensions: &'a [FieldDescriptorProto],
        messages: &'a [DescriptorProto],
    ) {
        self.extensions.extend(extensions.iter().map(|field| (scope.to_owned(), field)));
        for message in messages {
            let name = format!("{scope}.{}", message.name());
            self.add(&name, &message.extension, &message.nested_type);
            self.messages.insert(name);
        }
    }

    /// The full name of a message of this file. That of an imported one stays as it is written.
    fn resolve(&self, scope: &str, name: &str) -> String {
        let outwards = std::iter::successors(Some(scope), |inner| Some(inner.rsplit_once('.')?.0));
        let mut candidates = outwards.map(|scope| format!("{scope}.{name}"));
        let own = candidates.find(|candidate| self.messages.contains(candidate));
        own.as_deref().unwrap_or(name).trim_start_matches('.').to_owned()
    }
}

fn conflict(one: &str, other: &str, message: &str, number: i64) -> Result<(), Problem> {
    wrong(format!(
        "the extensions {one} and {other} of {message} both have the number {number}; give one of them another number"
    ))
}

/// Checks the extensions of one file, before it is linked.
pub(super) fn check_numbers(file: &FileDescriptorProto) -> Result<(), Problem> {
    let (mut declared, mut names) = (Declared::default(), BTreeMap::new());
    let package = if file.package().is_empty() { "" } else { &format!(".{}", file.package()) };
    declared.add(package, &file.extension, &file.message_type);
    for (scope, field) in &declared.extensions {
        let message = declared.resolve(scope, field.extendee());
        if let Some(other) = names.insert((message.clone(), field.number()), field.name()) {
            return conflict(other, field.name(), &message, field.number().into());
        }
    }
    Ok(())
}

/// Files of different authors may choose the same number. That is harmless until `text` uses the option that is hidden.
pub(super) fn check_used_options(file: &FileDescriptor, text: &str) -> Result<(), Problem> {
    let in_brackets = text.split('(').skip(1).filter_map(|rest| Some(rest.split_once(')')?.0));
    let used = BTreeSet::from_iter(in_brackets.map(|name| name.trim().trim_start_matches('.')));
    for extension in file.parent_pool().all_extensions() {
        let (message, name) = (extension.containing_message(), extension.full_name());
        let mut spellings = std::iter::successors(Some(name), |rest| Some(rest.split_once('.')?.1));
        if let Some(found) = message.get_extension(extension.number())
            && found != extension
            && spellings.any(|spelling| used.contains(spelling))
        {
            let number = extension.number().into();
            return conflict(found.full_name(), name, message.full_name(), number);
        }
    }
    Ok(())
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
        let imports = ["a", "b"].map(|name| Import {
            name: format!("{name}.proto"),
            text: format!(
                "package {name}; import 'google/protobuf/descriptor.proto';
                extend google.protobuf.FileOptions {{ optional string owner = 5000; }}"
            ),
        });
        let using = |option: &str| {
            problem(&format!("import 'a.proto'; import 'b.proto'; {option}"), &imports)
        };
        assert_eq!([using(""), using("option (a.owner) = 'x';")], ["", ""]);
        let found = using("option (b.owner) = 'x';");
        assert!(found.contains("a.owner and b.owner"), "{found}");
    }
}
