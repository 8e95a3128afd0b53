//! A request or a response as one short line without secrets, for `kraft watch`. It is read from its bytes, by Kafka's schema.

use std::borrow::Cow;
use std::collections::VecDeque;

use kraft_base::tap::Exchange;
use kraft_model::metadata::Image;
use kraft_model::metadata::config::topic_key;
use kraft_model::{ErrorCode, TopicId};
use kraft_records::RecordBatch;

use super::schemas::{self, Field, Kind};

/// The rest of a longer line is left out, but its topics and groups still count.
pub(super) const LONGEST: usize = 256 << 10;

/// Values that say nothing.
const BLANK: [&str; 8] = [
    "",
    "null",
    "false",
    "\"\"",
    "[]",
    "{}",
    "-2147483648",
    "00000000-0000-0000-0000-000000000000",
];
/// In other fields -1 means that there is no value.
const WITH_MINUS_ONE: [&str; 4] = ["acks", "timestamp", "committed_offset", "member_epoch"];
/// The length and the correlation id.
const RESPONSE_HEAD: usize = 8;

/// The fields of the body of a request, or of the whole frame of a response, which is in these parts. Adds its topics and
/// groups to `exchange`.
pub(super) fn describe(parts: Vec<&[u8]>, image: &Image, exchange: &mut Exchange) -> String {
    let Some(message) = schemas::message(&exchange.api, exchange.is_response) else {
        return String::new();
    };
    let is_flexible = exchange.version >= message.flexible_from;
    let mut reader =
        Reader { parts: parts.into(), is_flexible, image, exchange, line: String::new() };
    let is_whole = reader.head().and_then(|()| reader.fields(&message.fields)).is_some();
    let mut line = reader.line;
    for names in [&mut exchange.topics, &mut exchange.groups] {
        names.sort_unstable();
        names.dedup();
    }
    if !is_whole || line.len() > LONGEST {
        let end = (0..=LONGEST.min(line.len())).rfind(|&at| line.is_char_boundary(at));
        line.replace_range(end.unwrap_or_default().., " ...");
    }
    line
}

/// Its methods return `None` where the bytes end, or do not fit the schema.
struct Reader<'a> {
    parts: VecDeque<&'a [u8]>,
    is_flexible: bool,
    image: &'a Image,
    exchange: &'a mut Exchange,
    line: String,
}

/// What the earlier fields of a struct say about later ones.
#[derive(Default)]
struct Siblings {
    /// `name` is a key of topics. Those of brokers and plugins may have passwords.
    is_public: bool,
    resource: Option<Kind>,
}

impl<'a> Reader<'a> {
    fn head(&mut self) -> Option<()> {
        if self.exchange.is_response {
            self.take(RESPONSE_HEAD)?;
            // A client must be able to read this one before it knows the versions (KIP-511).
            if self.exchange.api != "ApiVersions" {
                self.fields(&[])?;
            }
        }
        Some(())
    }

    fn fields(&mut self, fields: &[Field]) -> Option<()> {
        let (version, mut siblings) = (self.exchange.version, Siblings::default());
        let present = fields.iter().filter(|it| it.versions.contains(&version));
        for field in present.clone().filter(|it| it.tag.is_none()) {
            self.field(field, &mut siblings)?;
        }
        for _ in 0..if self.is_flexible { self.varint()? } else { 0 } {
            let (tag, size) = (self.varint()?, self.varint()?);
            match present.clone().find(|it| it.tag == Some(tag)) {
                Some(field) => {
                    let before = self.left();
                    self.field(field, &mut siblings)?;
                    (before - self.left() == size as usize).then_some(())?;
                }
                None => {
                    self.take(size as usize)?;
                    self.begin(&format!("tag_{tag}=<bytes>"));
                }
            }
        }
        Some(())
    }

    fn field(&mut self, field: &Field, siblings: &mut Siblings) -> Option<()> {
        let (name, before) = (field.name, self.line.len());
        self.begin(&format!("{name}="));
        let start = self.line.len();
        if !field.is_array {
            self.value(field, siblings)?;
        } else if let Some(count) = self.length(4)? {
            self.line.push('[');
            for _ in 0..count {
                self.begin("");
                self.value(field, siblings)?;
            }
            self.line.push(']');
        }
        let value = &self.line[start..];
        match (name, value) {
            ("name", _) => siblings.is_public = topic_key(value.trim_matches('"')).is_some(),
            ("resource_type", "2") => siblings.resource = Some(Kind::Topic),
            // ACLs and configurations have different numbers for groups.
            ("resource_type", "3" | "32") => siblings.resource = Some(Kind::Group),
            _ => {}
        }
        if BLANK.contains(&value)
            || value == "-1" && !WITH_MINUS_ONE.contains(&name)
            || value == "0" && (name.ends_with("error_code") || name == "throttle_time_ms")
        {
            self.line.truncate(before);
        }
        Some(())
    }

    /// Begins a field or an element.
    fn begin(&mut self, text: &str) {
        if !self.line.is_empty() && !self.line.ends_with(['[', '{']) {
            self.line.push(' ');
        }
        self.line.push_str(text);
    }

    fn value(&mut self, field: &Field, siblings: &Siblings) -> Option<()> {
        let text = match field.kind {
            Kind::OptionalStruct if self.signed(1)? < 0 => "null".to_owned(),
            Kind::Struct | Kind::OptionalStruct => {
                self.line.push('{');
                self.fields(&field.fields)?;
                "}".to_owned()
            }
            Kind::Bool => (self.signed(1)? != 0).to_string(),
            Kind::Signed(size) => number(field.name, self.signed(size)?),
            Kind::Port => (self.signed(2)? as u16).to_string(),
            Kind::Float => format!("{:?}", f64::from_bits(self.signed(8)? as u64)),
            Kind::Uuid => {
                let id = uuid::Uuid::from_slice(&self.take(16)?).ok()?;
                match self.image.topic(TopicId(id.as_u128())) {
                    Some(topic) => self.name(Kind::Topic, &topic.name),
                    None => id.to_string(),
                }
            }
            kind @ (Kind::Bytes | Kind::Records) => match self.sized(4)? {
                Some(bytes) if !bytes.is_empty() && kind == Kind::Records => summary(&bytes),
                Some(bytes) if !bytes.is_empty() => "<bytes>".to_owned(),
                _ => "null".to_owned(),
            },
            kind => match (self.sized(2)?, kind) {
                (None, _) => "null".to_owned(),
                (Some(_), Kind::Setting) if !siblings.is_public => "<hidden>".to_owned(),
                (Some(text), _) => {
                    let resource = siblings.resource.filter(|_| kind == Kind::Resource);
                    self.name(resource.unwrap_or(kind), &String::from_utf8_lossy(&text))
                }
            },
        };
        self.line.push_str(&text);
        Some(())
    }

    fn name(&mut self, kind: Kind, text: &str) -> String {
        match kind {
            _ if text.is_empty() => {}
            Kind::Topic => self.exchange.topics.push(text.to_owned()),
            Kind::Group => self.exchange.groups.push(text.to_owned()),
            _ => {}
        }
        format!("{text:?}")
    }

    /// A string or bytes, which may be null. `size` is that of its length before the flexible versions.
    fn sized(&mut self, size: usize) -> Option<Option<Cow<'a, [u8]>>> {
        match self.length(size)? {
            Some(length) => self.take(length).map(Some),
            None => Some(None),
        }
    }

    fn length(&mut self, size: usize) -> Option<Option<usize>> {
        let length =
            if self.is_flexible { i64::from(self.varint()?) - 1 } else { self.signed(size)? };
        Some(usize::try_from(length).ok())
    }

    fn signed(&mut self, size: usize) -> Option<i64> {
        let bytes = self.take(size)?;
        let (first, rest) = bytes.split_first()?;
        Some(rest.iter().fold(i64::from(*first as i8), |value, &it| value << 8 | i64::from(it)))
    }

    fn varint(&mut self) -> Option<u32> {
        let value = kraft_varint::read_unsigned(|| self.take(1)?.first().copied()).ok()?;
        Some(value as u32)
    }

    fn left(&self) -> usize {
        self.parts.iter().map(|part| part.len()).sum()
    }

    /// Records are a part of their own, so they are not copied.
    fn take(&mut self, size: usize) -> Option<Cow<'a, [u8]>> {
        let mut taken = Cow::Borrowed(&[][..]);
        while taken.len() < size {
            let part = self.parts.pop_front()?;
            let (head, rest) = part.split_at(part.len().min(size - taken.len()));
            match taken.is_empty() {
                true => taken = Cow::Borrowed(head),
                false => taken.to_mut().extend(head),
            }
            if !rest.is_empty() {
                self.parts.push_front(rest);
            }
        }
        Some(taken)
    }
}

fn number(field: &str, value: i64) -> String {
    let code = i16::try_from(value).ok().filter(|&it| it != 0 && field.ends_with("error_code"));
    code.and_then(ErrorCode::from_code).map_or_else(|| value.to_string(), |it| it.name().to_owned())
}

/// A few words about record batches.
fn summary(mut bytes: &[u8]) -> String {
    let (size, mut batches) = (bytes.len(), Vec::new());
    while let Ok(batch) = RecordBatch::read(bytes)
        && let Some(rest) = bytes.get(batch.size..)
    {
        batches.push(batch);
        bytes = rest;
    }
    let data = batches.iter().filter(|it| !it.is_control());
    let count: i64 = data.map(|it| i64::from(it.record_count)).sum();
    match batches[..] {
        // They are sent straight from their file, or are no batches.
        [] => format!("<{size} bytes>"),
        [one] if one.base_sequence >= 0 => format!(
            "<{count} in {size} bytes, producer {} sequence {}>",
            one.producer_id.0, one.base_sequence
        ),
        _ => format!("<{count} in {size} bytes>"),
    }
}
