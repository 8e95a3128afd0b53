//! Messages as JSON, and the indexes by which a record names its message.

use prost_reflect::prost::Message;
use prost_reflect::{DynamicMessage, MessageDescriptor, SerializeOptions};

use super::parse::Protobuf;
use crate::json::Json;
use crate::problem::{Problem, wrong};
use crate::varint;
use crate::wire::Framed;

impl Protobuf {
    pub(crate) fn decode(&self, framed: &Framed<'_>) -> Result<String, Problem> {
        let (mut payload, mut of_header) = (framed.payload, framed.of_header);
        let descriptor = self.indexed(of_header.as_mut().unwrap_or(&mut payload));
        let descriptor =
            descriptor.ok_or_else(|| Problem::new("its indexes name no message of the schema"))?;
        let message = DynamicMessage::decode(descriptor, payload).map_err(Problem::new)?;
        let options = SerializeOptions::new()
            .use_proto_field_name(true)
            .stringify_64_bit_integers(false)
            .skip_default_fields(false);
        let mut json = serde_json::Serializer::new(Vec::new());
        message.serialize_with_options(&mut json, &options).map_err(Problem::new)?;
        String::from_utf8(json.into_inner()).map_err(Problem::new)
    }

    /// A count, and the path through the nested messages. An empty path is the first message.
    fn indexed(&self, bytes: &mut &[u8]) -> Option<MessageDescriptor> {
        let mut found = None;
        for _ in 0..u8::try_from(varint::take(bytes)?).ok()? {
            let (mut all, at) =
                (self.messages_in(found.as_ref()), usize::try_from(varint::take(bytes)?).ok()?);
            // No record is a map's entry. JavaScript's client sends a descriptor, and does not count them.
            if all.get(at)?.is_map_entry() {
                all.retain(|it| !it.is_map_entry());
            }
            found = Some(all.get(at)?.clone());
        }
        found.or_else(|| self.file.messages().next())
    }

    pub(crate) fn encode(&self, json: &str, name: Option<&str>) -> Result<Vec<u8>, Problem> {
        Json::parse(json)?;
        let message = DynamicMessage::deserialize(
            self.message(name)?,
            &mut serde_json::Deserializer::from_str(json),
        );
        Ok(self.with_indexes(&message.map_err(|error| located(json, &error))?))
    }

    /// The same message as in `old`, behind its indexes unless a header has them.
    pub(crate) fn encode_like(&self, json: &str, old: &Framed<'_>) -> Result<Vec<u8>, Problem> {
        let name = self
            .indexed(&mut old.of_header.unwrap_or(old.payload))
            .map(|it| it.full_name().to_owned());
        let whole = self.encode(json, name.as_deref())?;
        let mut payload = &whole[..];
        if old.of_header.is_some() {
            self.indexed(&mut payload);
        }
        Ok(payload.to_vec())
    }

    /// By its full name, or by the part behind the package.
    pub(super) fn message(&self, name: Option<&str>) -> Result<MessageDescriptor, Problem> {
        let Some(name) = name else {
            return self
                .file
                .messages()
                .next()
                .ok_or_else(|| Problem::new("the schema has no message"));
        };
        let found = [format!("{}.{name}", self.file.package_name()), name.to_owned()]
            .map(|it| self.file.parent_pool().get_message_by_name(&it));
        match found
            .into_iter()
            .flatten()
            .find(|it| it.parent_file() == self.file && !self.maps.contains(it.full_name()))
        {
            Some(message) => Ok(message),
            None => wrong(format!(
                "the schema has no message {name}, but {}",
                Vec::from_iter(self.file.messages().map(|it| it.name().to_owned())).join(", ")
            )),
        }
    }

    pub(super) fn with_indexes(&self, message: &DynamicMessage) -> Vec<u8> {
        let outwards = std::iter::successors(
            Some(prost_reflect::ReflectMessage::descriptor(message)),
            MessageDescriptor::parent_message,
        );
        let mut path = Vec::from_iter(outwards.filter_map(|it| {
            self.messages_in(it.parent_message().as_ref()).iter().position(|other| *other == it)
        }));
        if path == [0] {
            path.clear();
        }
        let mut out = Vec::new();
        [path.len()]
            .iter()
            .chain(path.iter().rev())
            .for_each(|it| varint::put(&mut out, *it as i64));
        [out, message.encode_to_vec()].concat()
    }
}

/// The library gives a position, and a person wants the field.
fn located(json: &str, error: &serde_json::Error) -> Problem {
    let text = error.to_string();
    let problem = Problem::new(text.rsplit_once(" at line ").map_or(&*text, |it| it.0));
    let line = json.lines().nth(error.line().saturating_sub(1)).unwrap_or_default();
    let before = line.get(..error.column()).unwrap_or(line);
    let name = before.rsplit_once("\":").and_then(|it| it.0.rsplit('"').next());
    match name.filter(|_| !text.starts_with("unrecognized field")) {
        Some(name) => Problem::new(format!("{name}: {problem}")),
        None => problem,
    }
}
