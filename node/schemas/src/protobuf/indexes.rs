//! The *message indexes*, by which a record says which message of its schema it is.
//!
//! They are zigzag varints: a count, and then the position of each message from the file inwards. The
//! numbers `2 1 0`, which are the bytes `04 02 00`, name the first message within the second one. The
//! first message of the file is just `0`.

use kraft_varint as varint;
use prost_reflect::MessageDescriptor;

use super::parse::Protobuf;

impl Protobuf {
    /// The messages that indexes count within a message, or within the file if there is no `parent`.
    pub(super) fn messages_in(&self, parent: Option<&MessageDescriptor>) -> Vec<MessageDescriptor> {
        let mut messages: Vec<_> = match parent {
            Some(parent) => parent.child_messages().collect(),
            None => self.file.messages().collect(),
        };
        messages.retain(|message| !self.hidden_entries.contains(message.full_name()));
        messages
    }

    /// Takes the indexes from the front of `bytes`, and returns the message that they name.
    pub(super) fn take_indexes(&self, bytes: &mut &[u8]) -> Option<MessageDescriptor> {
        let count = u8::try_from(varint::take(bytes)?).ok()?;
        if count == 0 {
            return self.file.messages().next();
        }
        let mut message = None;
        for _ in 0..count {
            let index = usize::try_from(varint::take(bytes)?).ok()?;
            message = Some(self.message_at(message.as_ref(), index)?);
        }
        message
    }

    /// No record is the entry of a map. An index that names one, or none of the messages, is from a
    /// client that counts the entries in another way than the stored text.
    fn message_at(
        &self,
        parent: Option<&MessageDescriptor>,
        index: usize,
    ) -> Option<MessageDescriptor> {
        let mut candidates = self.messages_in(parent);
        if let Some(named) = candidates.get(index)
            && !named.is_map_entry()
        {
            return Some(named.clone());
        }
        if index >= parent?.child_messages().len() {
            return None;
        }
        // JavaScript's client sends a descriptor, and still does not count the entries. A client that
        // counts more of them has got this schema only if they shift no other message than the last.
        candidates.retain(|candidate| !candidate.is_map_entry());
        candidates.get(index).or(candidates.last()).cloned()
    }

    pub(super) fn encode_indexes(&self, message: MessageDescriptor) -> Vec<u8> {
        let mut from_inside = Vec::new();
        let mut next = Some(message);
        while let Some(message) = next {
            let parent = message.parent_message();
            let siblings = self.messages_in(parent.as_ref());
            from_inside.extend(siblings.iter().position(|sibling| *sibling == message));
            next = parent;
        }
        if from_inside == [0] {
            from_inside.clear();
        }
        let mut bytes = Vec::new();
        varint::put(&mut bytes, from_inside.len() as i64);
        for index in from_inside.into_iter().rev() {
            varint::put(&mut bytes, index as i64);
        }
        bytes
    }
}
