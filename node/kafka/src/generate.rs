//! Generates requests from their schemas, so that tests and simulated clients cover every API of the table.

use bytes::{BufMut, Bytes, BytesMut};

use super::schema::{Field, FieldKind, Schema};

/// Chooses the contents of a request. `None` is null.
pub trait Values {
    /// A number or an id, of which the last `size` bytes are used.
    fn number(&mut self, size: usize) -> i128;
    fn text(&mut self) -> Option<String>;
    fn bytes(&mut self) -> Option<Bytes>;
    /// The length of an array. For a nullable struct: whether it is there.
    fn count(&mut self) -> Option<usize>;
}

impl Schema {
    /// The body of a request, without tagged fields.
    pub fn generate(&self, version: i16, values: &mut impl Values) -> Bytes {
        let is_flexible = version >= self.flexible_from;
        let mut writer = Writer { version, is_flexible, values, out: BytesMut::new() };
        writer.fields(self.fields);
        writer.out.freeze()
    }
}

struct Writer<'a, V> {
    version: i16,
    is_flexible: bool,
    values: &'a mut V,
    out: BytesMut,
}

impl<V: Values> Writer<'_, V> {
    fn fields(&mut self, fields: &[Field]) {
        let version = self.version;
        fields.iter().filter(|it| it.is_in(version)).for_each(|it| self.value(it.kind));
        if self.is_flexible {
            self.out.put_u8(0);
        }
    }

    fn value(&mut self, kind: FieldKind) {
        match kind {
            FieldKind::Fixed(size) => {
                let number = self.values.number(size).to_be_bytes();
                self.out.put_slice(&number[number.len() - size..]);
            }
            FieldKind::Text => {
                let text = self.values.text();
                self.length(text.as_ref().map(String::len), size_of::<i16>());
                self.out.put_slice(text.unwrap_or_default().as_bytes());
            }
            FieldKind::Bytes => {
                let bytes = self.values.bytes();
                self.length(bytes.as_ref().map(Bytes::len), size_of::<i32>());
                self.out.put(bytes.unwrap_or_default());
            }
            FieldKind::Values(of) => self.array(|writer| writer.value(of.kind)),
            FieldKind::Structs(fields) => self.array(|writer| writer.fields(fields)),
            FieldKind::Optional(fields) => match self.values.count() {
                None => self.out.put_i8(-1),
                Some(_) => {
                    self.out.put_i8(1);
                    self.fields(fields);
                }
            },
        }
    }

    fn array(&mut self, mut element: impl FnMut(&mut Self)) {
        let count = self.values.count();
        self.length(count, size_of::<i32>());
        (0..count.unwrap_or(0)).for_each(|_| element(self));
    }

    /// `size`: the bytes of a length in versions that are not flexible.
    fn length(&mut self, length: Option<usize>, size: usize) {
        if !self.is_flexible {
            return self.out.put_int(length.map_or(-1, |length| length as i64), size);
        }
        kraft_varint::put_unsigned(&mut self.out, length.map_or(0, |length| length as u64 + 1));
    }
}
