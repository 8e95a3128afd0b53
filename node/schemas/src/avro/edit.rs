//! Copies a payload, and writes only its changed leaves anew.

use kraft_varint as varint;

use super::decode::Decoder;
use super::logical::Logical;
use super::types::{Avro, Kind, Primitive, Shape, Type};
use crate::json::Json;
use crate::leaves::{Changes, Edited, Role, Scalar, Visit};
use crate::problem::Problem;

struct Editor<'a> {
    avro: &'a Avro,
    decoder: Decoder<'a>,
    visit: Visit<'a>,
    out: Vec<u8>,
}

impl Avro {
    pub(crate) fn edit(&self, payload: &[u8], changes: &Changes) -> Result<Edited, Problem> {
        // If the whole schema is `bytes`, serializers write them without their length.
        let lacks_length = self.root.is(Primitive::Bytes);
        let mut whole = Vec::new();
        if lacks_length {
            varint::put(&mut whole, payload.len() as i64);
        }
        whole.extend(payload);
        let decoder = Decoder::new(self, &whole);
        let mut editor =
            Editor { avro: self, decoder, visit: Visit::new(changes), out: Vec::new() };
        editor.value(&self.root)?;
        editor.decoder.check_end()?;
        let mut payload = &editor.out[..];
        if lacks_length {
            varint::take(&mut payload);
        }
        Ok(Edited { payload: payload.to_vec(), leaves: editor.visit.leaves, dropped: Vec::new() })
    }

    fn is_plain_bytes(&self, schema: &Type) -> bool {
        match schema.kind {
            Kind::Named(index) => {
                let named = &self.definitions[index];
                matches!(named.shape, Shape::Fixed { .. }) && Logical::of_fixed(named).is_none()
            }
            _ => {
                schema.is(Primitive::Bytes)
                    && Logical::of_primitive(Primitive::Bytes, schema).is_none()
            }
        }
    }
}

impl<'a> Editor<'a> {
    fn value(&mut self, schema: &Type) -> Result<(), Problem> {
        self.decoder.budget.enter()?;
        match &schema.kind {
            Kind::Primitive(_) => self.leaf(schema, Role::Value)?,
            Kind::Array(of_items) => self.blocks(|editor| editor.value(of_items))?,
            Kind::Map(of_values) => self.blocks(|editor| {
                let key = Decoder::new(editor.avro, editor.decoder.rest).string()?;
                editor.leaf(
                    &Type::without_properties(Kind::Primitive(Primitive::String)),
                    Role::Name,
                )?;
                editor.member(key, of_values)
            })?,
            Kind::Union(branches) => {
                let index = self.copy(|decoder| decoder.index_below(branches.len(), "branch"))?;
                self.value(&branches[index])?;
            }
            Kind::Named(index) => match &self.avro.definitions[*index].shape {
                Shape::Record { fields, .. } => {
                    for field in fields {
                        self.member(&field.name, &field.schema)?;
                    }
                }
                Shape::Enum { .. } => self.leaf(schema, Role::Symbol)?,
                _ => self.leaf(schema, Role::Value)?,
            },
        }
        self.decoder.budget.leave();
        Ok(())
    }

    fn member(&mut self, name: &str, schema: &Type) -> Result<(), Problem> {
        self.visit.path.push(name.to_owned());
        self.value(schema).map_err(|problem| problem.within(name))?;
        self.visit.path.pop();
        Ok(())
    }

    fn blocks(&mut self, item: impl Fn(&mut Self) -> Result<(), Problem>) -> Result<(), Problem> {
        loop {
            let count = self.copy(Decoder::long)?;
            if count == 0 {
                return Ok(());
            }
            // A negative count is followed by the block's size, which changes with its items.
            if count < 0 {
                self.decoder.long()?;
            }
            let start = self.out.len();
            for _ in 0..count.unsigned_abs() {
                item(self)?;
            }
            if count < 0 {
                let items = self.out.split_off(start);
                varint::put(&mut self.out, items.len() as i64);
                self.out.extend(items);
            }
        }
    }

    fn leaf(&mut self, schema: &Type, role: Role) -> Result<(), Problem> {
        let avro = self.avro;
        let is_bytes = avro.is_plain_bytes(schema);
        let start = self.out.len();
        let old = match self.copy(|decoder| decoder.value(schema))? {
            Json::Text(text) if is_bytes => {
                Some(Scalar::of_bytes(&Vec::from_iter(text.chars().map(|byte| byte as u8))))
            }
            json => Scalar::of_json(json),
        };
        let Some(old) = old else { return Ok(()) };
        let encode = |new: &Scalar| {
            let new = if is_bytes { &Scalar::Bytes(new.as_bytes().to_vec()) } else { new };
            avro.encode_part(schema, &new.to_json()).ok()
        };
        let generate = |random: &mut _| Scalar::of_json(avro.generate_part(schema, random).ok()?);
        if let Some(bytes) = self.visit.leaf(role, old, encode, generate) {
            self.out.truncate(start);
            self.out.extend(bytes);
        }
        Ok(())
    }

    /// Copies the bytes that `read` takes.
    fn copy<T>(
        &mut self,
        read: impl FnOnce(&mut Decoder<'a>) -> Result<T, Problem>,
    ) -> Result<T, Problem> {
        let before = self.decoder.rest;
        let value = read(&mut self.decoder)?;
        self.out.extend(&before[..before.len() - self.decoder.rest.len()]);
        Ok(value)
    }
}
