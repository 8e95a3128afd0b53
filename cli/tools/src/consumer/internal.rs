//! The records of `__consumer_offsets` and `__transaction_state` as the JSON of Kafka's formatters.

use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use kraft_output::printable;

use self::Type::{Bytes, Id, Integer, List, Struct, Text};
use self::When::{Only, Since, Tag};

/// A type of record.
pub(super) struct Schema {
    /// The number with which its key begins.
    number: i64,
    key: &'static [Field],
    value: &'static [Field],
    /// The first version of its value with compact lengths and tagged fields.
    flexible: i64,
}

type Field = (&'static str, Type, When);

#[derive(Clone, Copy)]
enum Type {
    /// With so many bytes.
    Integer(usize),
    Text,
    Bytes,
    Id,
    List(&'static Type),
    Struct(&'static [Field]),
}

/// The versions that have a field, or its tag.
#[derive(Clone, Copy, PartialEq, Eq)]
enum When {
    Since(i64),
    Only(i64),
    Tag(usize),
}

const ALWAYS: When = Since(0);
const OFFSET_KEY: &[Field] =
    &[("group", Text, ALWAYS), ("topic", Text, ALWAYS), ("partition", Integer(4), ALWAYS)];
const OFFSET: &[Field] = &[
    ("offset", Integer(8), ALWAYS),
    ("leaderEpoch", Integer(4), Since(3)),
    ("metadata", Text, ALWAYS),
    ("commitTimestamp", Integer(8), ALWAYS),
    ("expireTimestamp", Integer(8), Only(1)),
    ("topicId", Id, Tag(0)),
];
const MEMBER: &[Field] = &[
    ("memberId", Text, ALWAYS),
    ("groupInstanceId", Text, Since(3)),
    ("clientId", Text, ALWAYS),
    ("clientHost", Text, ALWAYS),
    ("rebalanceTimeout", Integer(4), Since(1)),
    ("sessionTimeout", Integer(4), ALWAYS),
    ("subscription", Bytes, ALWAYS),
    ("assignment", Bytes, ALWAYS),
];
const GROUP: &[Field] = &[
    ("protocolType", Text, ALWAYS),
    ("generation", Integer(4), ALWAYS),
    ("protocol", Text, ALWAYS),
    ("leader", Text, ALWAYS),
    ("currentStateTimestamp", Integer(8), Since(2)),
    ("members", List(&Struct(MEMBER)), ALWAYS),
];
const PARTITIONS: &[Field] =
    &[("topic", Text, ALWAYS), ("partitionIds", List(&Integer(4)), ALWAYS)];
const TRANSACTION: &[Field] = &[
    ("producerId", Integer(8), ALWAYS),
    ("previousProducerId", Integer(8), Tag(0)),
    ("nextProducerId", Integer(8), Tag(1)),
    ("producerEpoch", Integer(2), ALWAYS),
    ("nextProducerEpoch", Integer(2), Tag(3)),
    ("transactionTimeoutMs", Integer(4), ALWAYS),
    ("transactionStatus", Integer(1), ALWAYS),
    ("transactionPartitions", List(&Struct(PARTITIONS)), ALWAYS),
    ("transactionLastUpdateTimestampMs", Integer(8), ALWAYS),
    ("transactionStartTimestampMs", Integer(8), ALWAYS),
    ("clientTransactionVersion", Integer(2), Tag(2)),
];

pub(super) const OFFSETS: &[Schema] = &[
    Schema { number: 0, key: OFFSET_KEY, value: OFFSET, flexible: 4 },
    Schema { number: 1, key: OFFSET_KEY, value: OFFSET, flexible: 4 },
];
pub(super) const GROUPS: &[Schema] =
    &[Schema { number: 2, key: &[("group", Text, ALWAYS)], value: GROUP, flexible: 4 }];
pub(super) const TRANSACTIONS: &[Schema] = &[Schema {
    number: 0,
    key: &[("transactionalId", Text, ALWAYS)],
    value: TRANSACTION,
    flexible: 1,
}];

/// Empty for a record of another type, and `None` for a malformed one.
pub(super) fn json(schemas: &[Schema], key: &[u8], value: Option<&[u8]>) -> Option<String> {
    let mut key = Input { rest: key, version: 0, is_flexible: false };
    let number = key.integer(2)?;
    let Some(schema) = schemas.iter().find(|it| it.number == number) else {
        return Some(String::new());
    };
    let value = match value {
        Some(rest) => {
            let mut value = Input { rest, ..key };
            let version = value.integer(2)?;
            let data = Input { version, is_flexible: version >= schema.flexible, ..value }
                .object(schema.value)?;
            format!(r#"{{"version":{version},"data":{data}}}"#)
        }
        None => "null".to_owned(),
    };
    Some(format!(
        r#"{{"key":{{"type":{number},"data":{}}},"value":{value}}}"#,
        key.object(schema.key)?
    ))
}

#[derive(Clone, Copy)]
struct Input<'a> {
    rest: &'a [u8],
    version: i64,
    is_flexible: bool,
}

impl<'a> Input<'a> {
    fn take(&mut self, count: usize) -> Option<&'a [u8]> {
        self.rest.split_off(..count)
    }

    fn integer(&mut self, size: usize) -> Option<i64> {
        let (first, rest) = self.take(size)?.split_first()?;
        Some(
            rest.iter()
                .fold(i64::from(*first as i8), |number, byte| number << 8 | i64::from(*byte)),
        )
    }

    fn varint(&mut self) -> Option<usize> {
        kraft_varint::take_unsigned(&mut self.rest).ok()?.try_into().ok()
    }

    /// `size`: that of the length in versions that are not flexible. The inner `None` is null.
    fn length(&mut self, size: usize) -> Option<Option<usize>> {
        Some(if self.is_flexible {
            self.varint()?.checked_sub(1)
        } else {
            self.integer(size)?.try_into().ok()
        })
    }

    fn value(&mut self, of: Type) -> Option<String> {
        let length = match of {
            Integer(size) => return Some(self.integer(size)?.to_string()),
            Id => return Some(format!("\"{}\"", URL_SAFE_NO_PAD.encode(self.take(16)?))),
            Struct(fields) => return self.object(fields),
            Text => self.length(2)?,
            Bytes | List(_) => self.length(4)?,
        };
        match (of, length) {
            (_, None) => Some("null".to_owned()),
            (List(of), Some(count)) => {
                let items = (0..count).map(|_| self.value(*of)).collect::<Option<Vec<_>>>()?;
                Some(format!("[{}]", items.join(",")))
            }
            (Text, Some(length)) => {
                let text = String::from_utf8_lossy(self.take(length)?);
                Some(printable(&serde_json::to_string(&text).ok()?))
            }
            (_, Some(length)) => Some(format!("\"{}\"", STANDARD.encode(self.take(length)?))),
        }
    }

    fn object(&mut self, fields: &[Field]) -> Option<String> {
        let mut values = Vec::new();
        for (_, of, when) in fields {
            let is_present = matches!(when, Since(first) if self.version >= *first)
                || *when == Only(self.version);
            values.push(if is_present { Some(self.value(*of)?) } else { None });
        }
        for _ in 0..if self.is_flexible { self.varint()? } else { 0 } {
            let (tag, length) = (self.varint()?, self.varint()?);
            let rest = self.take(length)?;
            if let Some(at) = fields.iter().position(|field| field.2 == Tag(tag)) {
                values[at] = Some(Input { rest, ..*self }.value(fields[at].1)?);
            }
        }
        let named = fields
            .iter()
            .zip(values)
            .filter_map(|(field, value)| Some(format!("\"{}\":{}", field.0, value?)));
        Some(format!("{{{}}}", named.collect::<Vec<_>>().join(",")))
    }
}
