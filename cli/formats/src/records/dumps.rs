//! Records in the JSON of other tools.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::value::RawValue;

use super::fields::{Data, Fields, bytes, headers, optional, text};
use super::record::{self, FileRecord, Header, Purpose};
use super::remarks::Remarks;

/// What the tools say about a record, and no producer can set.
#[rustfmt::skip]
const DESCRIPTIONS: &[&str] = &[
    "Offset", "Topic", "tstype", "broker", "compression", "isTransactional", "timestampType", "partition_id",
    "keySize", "valueSize", "headersSize", "exceededFields", "truncated", "__confluent_index",
];
const NO_TIME: &str = "a timestamp is neither a number nor like 2026-12-24T01:55:00Z";
const CUT: &str =
    "the tool has cut it short or left its value out; 'kraft fixture save' copies whole records";
/// The tool has decoded the record with a schema.
const SCHEMA_IDS: [&str; 6] = [
    "key_schema_id",
    "value_schema_id",
    "keySchemaId",
    "valueSchemaId",
    "KeySchemaID",
    "ValueSchemaID",
];

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Tool {
    Kcat,
    /// AKHQ, Kafdrop and Confluent's consoles have nearly the same fields.
    Rpk,
    /// And Kafbat UI.
    Kafkactl,
    RedpandaConsole,
}

impl Tool {
    /// `None` for kraft's own form.
    pub(super) fn of(fields: &Fields<'_>) -> Option<Tool> {
        let has_any = |names: &[&str]| names.iter().any(|it| fields.has(it));
        if has_any(&["timestamp_ms", "value_hex", "key_hex", "headers_hex"]) {
            None
        } else if fields.has("partitionID") && fields.has("offset") {
            Some(Tool::RedpandaConsole)
        } else if fields.has("payload") && !fields.has("value") {
            Some(Tool::Kcat)
        } else if ["partition", "offset", "timestamp"].iter().all(|it| fields.has(it)) {
            Some(Tool::Rpk)
        } else {
            (has_any(&["Value", "Offset"]) && !fields.has("value")).then_some(Tool::Kafkactl)
        }
    }

    fn name(self) -> &'static str {
        match self {
            Tool::Kcat => "kcat",
            Tool::Rpk => "rpk, AKHQ, Kafdrop or Confluent's console",
            Tool::Kafkactl => "kafkactl or Kafbat UI",
            Tool::RedpandaConsole => "Redpanda Console",
        }
    }

    pub(super) fn record(
        self,
        fields: &mut Fields<'_>,
        purpose: Purpose,
        remarks: &Remarks,
    ) -> Result<FileRecord, String> {
        remarks.say(&format!("reading the JSON of {}", self.name()));
        let data: Data<'_> = if self == Tool::RedpandaConsole { &unwrapped } else { &bytes };
        let names = ["value", "payload", "Value", "Content", "message"];
        let value = names.into_iter().find_map(|name| fields.take(name));
        if fields.peek(&["truncated"]) == Some("true")
            || fields.peek(&["exceededFields"]).is_some_and(|it| it.contains('"'))
        {
            return Err(CUT.to_owned());
        }
        fields.take_any(DESCRIPTIONS);
        if SCHEMA_IDS
            .iter()
            .filter_map(|it| fields.take(it))
            .filter(|it| it.get() != "null")
            .count()
            > 0
        {
            remarks.warn(
                "the tool has decoded records with their schemas, so they are written as JSON",
            );
        }
        let all = fields.take_any(&["headers", "Headers"]);
        let partition = fields.take_any(&["partitionID", "partition", "Partition"]);
        let time = fields.take_any(&["ts", "timestamp", "Timestamp"]);
        let is_of_a_tool = fields.has("offset") || self == Tool::Kafkactl;
        let timestamp_ms = match time.and_then(|it| it.get().parse().ok()).filter(|_| is_of_a_tool)
        {
            Some(ms) => Ok(Some(ms)),
            None => optional(time, record::time),
        };
        let record = FileRecord {
            key: fields.take_any(&["key", "Key"]).map(data).transpose()?.flatten(),
            value: value.map(data).transpose()?.flatten(),
            headers: all
                .filter(|_| self == Tool::Kcat)
                .and_then(alternating)
                .map_or_else(|| headers(all, data), Ok)?,
            timestamp_ms: match timestamp_ms {
                Err(_) if purpose == Purpose::Produce => {
                    return Err(format!("{NO_TIME}; correct or remove it"));
                }
                Err(_) => {
                    remarks.warn(&format!("{NO_TIME}, so its record gets the present time"));
                    None
                }
                Ok(time) => time,
            },
            partition: optional(
                partition.filter(|_| purpose != Purpose::Produce),
                record::partition,
            )?,
            ..FileRecord::default()
        };
        if value.is_none() {
            fields.take_any(&["topic", "offset"]);
            if fields.names().any(|it| it != "aborted") {
                return Err(fields.lack_of_value());
            }
            remarks.warn("records without a value are tombstones");
        }
        let is_damaged = |bytes: &Vec<u8>| bytes.windows(3).any(|it| it == "\u{fffd}".as_bytes());
        if record.key.iter().chain(&record.value).any(is_damaged) {
            remarks.warn("it has U+FFFD, with which the tool replaces bytes that are no text; 'kraft fixture save' keeps them");
        }
        Ok(record)
    }
}

/// kcat's headers: `["a", "1", "b", "2"]`.
fn alternating(all: &RawValue) -> Option<Vec<Header>> {
    let texts: Vec<Option<String>> = serde_json::from_str(all.get()).ok()?;
    let (pairs, []) = texts.as_chunks::<2>() else { return None };
    pairs.iter().cloned().map(|[name, value]| Some((name?.into(), value.map(Into::into)))).collect()
}

/// Redpanda Console has each key and value in an object, with the encoding that it has guessed.
fn unwrapped(wrapped: &RawValue) -> Result<Option<Vec<u8>>, String> {
    let Some(mut fields) = Fields::of(wrapped.get()).filter(|it| it.has("encoding")) else {
        return bytes(wrapped);
    };
    let mut field = |name| fields.take(name).map(text).transpose().map(Option::flatten);
    let (encoding, raw, payload) =
        (field("encoding")?.unwrap_or_default(), field("rawPayload")?, field("payload")?);
    match (&*encoding, raw) {
        _ if field("isPayloadNull")?.is_some_and(|it| it == "true") => Ok(None),
        _ if field("isPayloadTooLarge")?.is_some_and(|it| it == "true") => Err(CUT.to_owned()),
        (_, Some(raw)) if !raw.is_empty() => {
            STANDARD.decode(raw).map(Some).map_err(|_| "its rawPayload is not Base64".to_owned())
        }
        ("null" | "none", _) => Ok(None),
        _ if payload.as_deref().is_none_or(str::is_empty)
            && field("size")?.is_some_and(|it| it != "0") =>
        {
            Err(CUT.to_owned())
        }
        ("text" | "json", _) => Ok(Some(payload.unwrap_or_default().into())),
        _ => Err(format!(
            "its payload was decoded from {encoding}; export it again with \"Include raw data\""
        )),
    }
}

/// kcat puts bytes into its strings as they are, so that its JSON need not be UTF-8.
pub(super) fn with_raw_bytes(
    text: &[u8],
    purpose: Purpose,
    remarks: &Remarks,
) -> Option<FileRecord> {
    let letters = String::from_iter(text.iter().copied().map(char::from));
    let mut fields = Fields::of(&letters).filter(|it| it.has("tstype") && it.has("payload"))?;
    let mut record = Tool::Kcat.record(&mut fields, purpose, remarks).ok()?;
    let headers = record.headers.iter_mut().flat_map(|(name, value)| [Some(name), value.as_mut()]);
    for bytes in headers.flatten().chain(&mut record.key).chain(&mut record.value) {
        *bytes = str::from_utf8(bytes)
            .ok()?
            .chars()
            .map(|it| u8::try_from(it).ok())
            .collect::<Option<_>>()?;
    }
    Some(record)
}

/// Whether a line looks like a record that kraft or another tool has printed.
pub(super) fn is_dumped(line: &[u8]) -> bool {
    let has_all = |it: Fields<'_>| {
        ["topic", "partition", "offset"].iter().all(|name| it.has(name))
            && (it.has("value") || it.has("payload"))
    };
    str::from_utf8(line).ok().and_then(Fields::of).is_some_and(has_all)
}
