//! Prints the text by which a registry recognises a file in another spelling. It is never stored.
//!
//! Clients print a file from its descriptor. So types get their full names, `extend` blocks are
//! joined, and a map becomes a list of entries, which the client then counts in its message indexes.

use prost_reflect::MessageDescriptor;

use super::fields::camel_case;
use super::parse::Protobuf;
use super::print::Style;

impl Protobuf {
    /// Files with this identity have the same message indexes. The order of their fields counts,
    /// because it is that of the columns for Connect and ksqlDB.
    pub(crate) fn identity(&self) -> String {
        self.with_maps(0).print(Style::Identity)
    }

    /// Here entries may shift the index of the last message beside them, which `take_indexes` still
    /// finds. If they shifted two, one index would mean either.
    pub(crate) fn normalized_identity(&self) -> String {
        self.with_maps(1).print(Style::NormalizedIdentity)
    }

    /// Hides the entries after which at most `max_shifted` ordinary messages are declared.
    fn with_maps(&self, max_shifted: usize) -> Protobuf {
        let mut schema = self.clone();
        let mut pending = self.messages_in(None);
        while let Some(parent) = pending.pop() {
            let children = self.messages_in(Some(&parent));
            let mut shifted = 0;
            for child in children.iter().rev() {
                if !is_entry_of_map(child, &parent) {
                    shifted += 1;
                } else if shifted <= max_shifted {
                    schema.hidden_entries.insert(child.full_name().to_owned());
                }
            }
            pending.extend(children);
        }
        schema
    }
}

/// Whether a compiler would make this message for a `map<K, V>` of its parent.
fn is_entry_of_map(entry: &MessageDescriptor, parent: &MessageDescriptor) -> bool {
    entry.is_map_entry()
        && parent.fields().any(|field| {
            field.is_map()
                && field.kind().as_message() == Some(entry)
                && entry.name() == camel_case(&format!("_{}_entry", field.name()))
        })
}
