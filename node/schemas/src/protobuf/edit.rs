//! Copies a payload field by field, and writes only its changed leaves anew. Fields that the schema
//! lacks are dropped, because nobody can tell what they hide.
//!
//! Paths are those of Protobuf's JSON, in which wrappers, `Struct` and `Any` add no names.

use fastrand::Rng;
use kraft_varint::put_unsigned;
use prost_reflect::prost::encoding::{DecodeContext, WireType, decode_varint, skip_field};
use prost_reflect::prost_types::Timestamp;
use prost_reflect::{Kind, MessageDescriptor};

use super::disguise::written_name;
use super::parse::Protobuf;
use super::slots::{Occurrence, Shape, Slot, message_at, occurrences};
use crate::leaves::{Changes, Edited, Role, Scalar, Visit};
use crate::limits::Budget;
use crate::problem::{Problem, wrong};
use crate::wire::Framed;

struct Editor<'a> {
    visit: Visit<'a>,
    dropped: Vec<Vec<String>>,
    budget: Budget,
}

impl Protobuf {
    pub(crate) fn edit(&self, framed: &Framed<'_>, changes: &Changes) -> Result<Edited, Problem> {
        let mut body = framed.payload;
        let message = match framed.of_header {
            Some(mut indexes) => self.take_indexes(&mut indexes),
            None => self.take_indexes(&mut body),
        };
        let Some(message) = message else {
            return wrong("its indexes name no message of the schema");
        };
        let mut editor =
            Editor { visit: Visit::new(changes), dropped: Vec::new(), budget: Budget::default() };
        let payload = [taken(framed.payload, body), &editor.message(&message, body)?].concat();
        Ok(Edited { payload, leaves: editor.visit.leaves, dropped: editor.dropped })
    }
}

impl Editor<'_> {
    fn message(&mut self, message: &MessageDescriptor, bytes: &[u8]) -> Result<Vec<u8>, Problem> {
        self.budget.enter()?;
        let mut fields = occurrences(bytes).map_err(Problem::new)?;
        let written_count = fields.len();
        // A scalar with its default value is not written, but it is a leaf all the same.
        for declared in message.fields() {
            let is_implicit = Slot::of_field(&declared).shape == Shape::Implicit;
            if is_implicit && fields.iter().all(|field| field.number != declared.number()) {
                fields.push(Occurrence::absent(declared.number(), declared.kind().wire_type()));
            }
        }
        let first = fields[..written_count].iter().rfind(|field| field.number == 1);
        let first = first
            .zip(message.get_field(1))
            .and_then(|(field, declared)| read(&declared.kind(), field.content));
        let label = first.as_ref().and_then(Scalar::as_text).unwrap_or_default();
        let mut out = Vec::new();
        for field in &fields {
            let Some((name, kind)) = field.declaration_in(message) else {
                self.dropped.push(self.visit.path.clone());
                continue;
            };
            let depth = self.visit.path.len();
            if message.is_map_entry() && field.number == 2 {
                self.visit.path.push(label.to_owned());
            } else if !message.is_map_entry() && message.package_name() != "google.protobuf" {
                self.visit.path.push(name.clone());
            }
            let content =
                self.field(message, label, &kind, field).map_err(|problem| problem.within(name))?;
            self.visit.path.truncate(depth);
            field.write(&content, &mut out);
        }
        self.budget.leave();
        Ok(out)
    }

    /// Returns the new content. `label` is the first field of `parent`, which in an `Any` names the type.
    fn field(
        &mut self,
        parent: &MessageDescriptor,
        label: &str,
        kind: &Kind,
        field: &Occurrence<'_>,
    ) -> Result<Vec<u8>, Problem> {
        let mut content = field.content;
        Ok(match (parent.full_name().strip_prefix("google.protobuf."), field.number, kind) {
            (_, _, Kind::Message(inner)) => self.message(inner, content)?,
            // The precision and the scale belong to the column.
            (_, 2.., _) if parent.full_name() == "confluent.type.Decimal" => content.to_vec(),
            (_, 1, _) if parent.is_map_entry() => self.scalar(Role::Name, kind, content),
            (Some("Any"), 1, _) => self.scalar(Role::Description, kind, content),
            (Some("Any"), ..) if !content.is_empty() => match message_at(label, parent) {
                Some(inner) => self.message(&inner, content)?,
                None => self.foreign(content),
            },
            (Some("Timestamp"), 1, _) => self.seconds(content),
            // The fraction of a second stays, and so does a null.
            (Some("Timestamp"), ..) | (Some("Value"), 1, _) => content.to_vec(),
            _ if field.wire_type == kind.wire_type() => self.scalar(Role::Value, kind, content),
            _ => {
                let mut packed = Vec::new();
                while !content.is_empty() {
                    let item = take_value(kind.wire_type(), field.number, &mut content)?;
                    packed.extend(self.scalar(Role::Value, kind, item));
                }
                packed
            }
        })
    }

    fn scalar(&mut self, role: Role, kind: &Kind, content: &[u8]) -> Vec<u8> {
        let role = if kind.as_enum().is_some() { Role::Symbol } else { role };
        let old = read(kind, content).unwrap_or_else(|| Scalar::Bytes(content.to_vec()));
        let generate = |random: &mut Rng| match kind {
            Kind::Enum(symbols) => {
                Some(Scalar::Text(written_name(random.choice(symbols.values())?.name()).to_owned()))
            }
            _ => Some(Scalar::Number(random.i32(0..).to_string())),
        };
        self.visit
            .leaf(role, old, |new| written(kind, new), generate)
            .unwrap_or_else(|| content.to_vec())
    }

    /// A `Timestamp` is shown as text, so that it equals the same time in other formats.
    fn seconds(&mut self, content: &[u8]) -> Vec<u8> {
        let seconds = decode_varint(&mut &*content).unwrap_or_default() as i64;
        let old = Scalar::Text(Timestamp { seconds, nanos: 0 }.to_string());
        let encode =
            |new: &Scalar| Some(varint(new.as_text()?.parse::<Timestamp>().ok()?.seconds as u64));
        self.visit.leaf(Role::Value, old, encode, |_| None).unwrap_or_else(|| content.to_vec())
    }

    fn foreign(&mut self, content: &[u8]) -> Vec<u8> {
        let old = Scalar::Bytes(content.to_vec());
        self.visit
            .leaf(Role::Foreign, old, |_| Some(Vec::new()), |_| None)
            .unwrap_or_else(|| content.to_vec())
    }
}

impl<'a> Occurrence<'a> {
    fn absent(number: u32, wire_type: WireType) -> Occurrence<'a> {
        let content: &[u8] = match wire_type {
            WireType::Varint => &[0],
            WireType::ThirtyTwoBit => &[0; 4],
            WireType::SixtyFourBit => &[0; 8],
            _ => &[],
        };
        Occurrence { number, wire_type, whole: &[], content }
    }

    /// Finds its name and its type. As in Java, a field that is written as another type is unknown.
    fn declaration_in(&self, message: &MessageDescriptor) -> Option<(String, Kind)> {
        let (name, kind, is_list) = match message.get_field(self.number) {
            Some(field) => (field.name().to_owned(), field.kind(), field.is_list()),
            None => {
                let extension = message.get_extension(self.number)?;
                (extension.name().to_owned(), extension.kind(), extension.is_list())
            }
        };
        let fits = match self.wire_type {
            WireType::StartGroup => kind.as_message().is_some(),
            WireType::LengthDelimited if is_list => true,
            wire_type => wire_type == kind.wire_type(),
        };
        if fits { Some((name, kind)) } else { None }
    }

    fn write(&self, content: &[u8], out: &mut Vec<u8>) {
        if content == self.content {
            return out.extend(self.whole);
        }
        let tag = |wire_type: WireType| u64::from(self.number) << 3 | wire_type as u64;
        put_unsigned(out, tag(self.wire_type));
        if self.wire_type == WireType::LengthDelimited {
            put_unsigned(out, content.len() as u64);
        }
        out.extend(content);
        if self.wire_type == WireType::StartGroup {
            put_unsigned(out, tag(WireType::EndGroup));
        }
    }
}

fn take_value<'a>(
    wire_type: WireType,
    number: u32,
    rest: &mut &'a [u8],
) -> Result<&'a [u8], Problem> {
    let before = *rest;
    skip_field(wire_type, number, rest, DecodeContext::default()).map_err(Problem::new)?;
    Ok(taken(before, rest))
}

fn taken<'a>(before: &'a [u8], rest: &[u8]) -> &'a [u8] {
    &before[..before.len() - rest.len()]
}

fn read(kind: &Kind, content: &[u8]) -> Option<Scalar> {
    let bits = match kind.wire_type() {
        WireType::Varint => decode_varint(&mut &*content).ok()?,
        WireType::ThirtyTwoBit => u32::from_le_bytes(content.try_into().ok()?).into(),
        WireType::SixtyFourBit => u64::from_le_bytes(content.try_into().ok()?),
        _ if *kind == Kind::String => {
            return Some(Scalar::Text(str::from_utf8(content).ok()?.to_owned()));
        }
        _ => return Some(Scalar::of_bytes(content)),
    };
    if let Some(symbol) = kind.as_enum().and_then(|symbols| symbols.get_value(bits as i32)) {
        return Some(Scalar::Text(written_name(symbol.name()).to_owned()));
    }
    Some(Scalar::Number(match kind {
        Kind::Bool => return Some(Scalar::Bool(bits != 0)),
        Kind::Float => format!("{:?}", f32::from_bits(bits as u32)).replace("inf", "Infinity"),
        Kind::Double => format!("{:?}", f64::from_bits(bits)).replace("inf", "Infinity"),
        Kind::Int32 | Kind::Sfixed32 => (bits as i32).to_string(),
        Kind::Int64 | Kind::Sfixed64 => (bits as i64).to_string(),
        Kind::Sint32 | Kind::Sint64 => ((bits >> 1) as i64 ^ -((bits & 1) as i64)).to_string(),
        _ => bits.to_string(),
    }))
}

/// Returns `None` if the value is not of this kind.
fn written(kind: &Kind, value: &Scalar) -> Option<Vec<u8>> {
    let text = value.as_text().unwrap_or_default();
    let zigzag = |number: i64| (number << 1 ^ number >> 63) as u64;
    let bits = match kind {
        Kind::String | Kind::Bytes | Kind::Message(_) => return Some(value.as_bytes().to_vec()),
        Kind::Bool => (*value == Scalar::Bool(true)).into(),
        Kind::Enum(symbols) => {
            symbols.values().find(|symbol| written_name(symbol.name()) == text)?.number() as u64
        }
        Kind::Float => text.parse::<f32>().ok()?.to_bits().into(),
        Kind::Double => text.parse::<f64>().ok()?.to_bits(),
        Kind::Int32 | Kind::Sfixed32 => text.parse::<i32>().ok()? as u64,
        Kind::Int64 | Kind::Sfixed64 => text.parse::<i64>().ok()? as u64,
        Kind::Sint32 => zigzag(text.parse::<i32>().ok()?.into()),
        Kind::Sint64 => zigzag(text.parse().ok()?),
        Kind::Uint32 | Kind::Fixed32 => text.parse::<u32>().ok()?.into(),
        Kind::Uint64 | Kind::Fixed64 => text.parse().ok()?,
    };
    Some(match kind.wire_type() {
        WireType::ThirtyTwoBit => (bits as u32).to_le_bytes().into(),
        WireType::SixtyFourBit => bits.to_le_bytes().into(),
        _ => varint(bits),
    })
}

fn varint(bits: u64) -> Vec<u8> {
    let mut bytes = Vec::new();
    put_unsigned(&mut bytes, bits);
    bytes
}
