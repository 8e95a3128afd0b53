//! Writes Kafka's primitive types.

use std::collections::BTreeSet;

#[derive(Default)]
pub(crate) struct Writer {
    pub bytes: Vec<u8>,
}

impl Writer {
    pub(crate) fn i8(&mut self, value: i8) {
        self.bytes.extend(value.to_be_bytes());
    }

    pub(crate) fn i16(&mut self, value: i16) {
        self.bytes.extend(value.to_be_bytes());
    }

    pub(crate) fn i32(&mut self, value: i32) {
        self.bytes.extend(value.to_be_bytes());
    }

    pub(crate) fn i64(&mut self, value: i64) {
        self.bytes.extend(value.to_be_bytes());
    }

    /// Cuts a text that is longer than the type allows. That does not happen, because requests have
    /// the same limit.
    pub(crate) fn text(&mut self, text: &str) {
        let mut length = text.len().min(i16::MAX as usize);
        while !text.is_char_boundary(length) {
            length -= 1;
        }
        self.i16(length as i16);
        self.bytes.extend(&text.as_bytes()[..length]);
    }

    pub(crate) fn nullable_text(&mut self, text: Option<&str>) {
        match text {
            Some(text) => self.text(text),
            None => self.i16(-1),
        }
    }

    pub(crate) fn bytes(&mut self, bytes: &[u8]) {
        self.i32(bytes.len() as i32);
        self.bytes.extend(bytes);
    }

    pub(crate) fn compact_text(&mut self, text: &str) {
        self.compact_length(text.len());
        self.bytes.extend(text.as_bytes());
    }

    pub(crate) fn nullable_compact_text(&mut self, text: Option<&str>) {
        match text {
            Some(text) => self.compact_text(text),
            None => self.varint(0),
        }
    }

    pub(crate) fn compact_texts(&mut self, texts: &BTreeSet<String>) {
        self.compact_length(texts.len());
        texts.iter().for_each(|text| self.compact_text(text));
    }

    pub(crate) fn compact_numbers(&mut self, numbers: &[i32]) {
        self.compact_length(numbers.len());
        numbers.iter().for_each(|&number| self.i32(number));
    }

    pub(crate) fn list<I: IntoIterator<IntoIter: ExactSizeIterator>>(
        &mut self,
        items: I,
        each: impl Fn(&mut Writer, I::Item),
    ) {
        let items = items.into_iter();
        self.compact_length(items.len());
        items.for_each(|item| each(self, item));
    }

    pub(crate) fn compact_length(&mut self, length: usize) {
        self.varint(length as u32 + 1);
    }

    /// The end of a flexible struct with one tagged field.
    pub(crate) fn tag(&mut self, tag: u32, field: &[u8]) {
        self.tags(&[(tag, field.to_vec())]);
    }

    /// The end of a flexible struct with these tagged fields, in the order of their numbers.
    pub(crate) fn tags(&mut self, fields: &[(u32, Vec<u8>)]) {
        self.varint(fields.len() as u32);
        for (tag, field) in fields {
            self.varint(*tag);
            self.varint(field.len() as u32);
            self.bytes.extend(field);
        }
    }

    pub(crate) fn varint(&mut self, value: u32) {
        kraft_varint::put_unsigned(&mut self.bytes, value.into());
    }
}
