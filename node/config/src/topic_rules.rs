//! What the configuration of a topic requires of produced batches.

use kraft_model::metadata::config::{
    INTERNAL_SEGMENT_BYTES, KEY_VALIDATION, MIRROR_SOURCE, TIMESTAMP_DIFFERENCE, VALUE_VALIDATION,
    parse_bool, topic_key,
};
use kraft_records::{Codec, Compression};

/// The rules of a topic's configuration for clients' batches.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TopicRules {
    pub max_bytes: i64,
    pub segment_bytes: i64,
    pub is_compacted: bool,
    /// The topic uses `LogAppendTime`.
    pub has_append_time: bool,
    pub before_max_ms: i64,
    pub after_max_ms: i64,
    /// How the leader stores records. `None`: as their producer has compressed them.
    pub compression: Option<Compression>,
    /// M1
    pub is_mirror: bool,
    /// Whether keys, and values, must fit a registered schema.
    pub needs_schemas: [bool; 2],
}

impl TopicRules {
    /// Reads the rules. `text` returns the value of a key.
    pub fn read(text: impl Fn(&'static str) -> String) -> TopicRules {
        let number = |name| text(name).parse().unwrap_or(i64::MAX);
        let gzip = text("compression.gzip.level").parse().ok().filter(|level| *level > 0);
        let zstd = text("compression.zstd.level").parse().ok();
        let level = |codec| match codec {
            Codec::Gzip => gzip,
            Codec::Zstd => zstd,
            _ => None,
        };
        let difference_ms = number(TIMESTAMP_DIFFERENCE.name);
        let distance_ms = |name| {
            let is_default = topic_key(name).is_some_and(|key| key.default == text(name));
            let is_open = is_default || number(name) == i64::MAX;
            if is_open && difference_ms < i64::MAX { difference_ms } else { number(name) }
        };
        TopicRules {
            max_bytes: number("max.message.bytes"),
            segment_bytes: text(INTERNAL_SEGMENT_BYTES.name)
                .parse()
                .unwrap_or(number("segment.bytes")),
            is_mirror: !text(MIRROR_SOURCE.name).is_empty(),
            needs_schemas: [KEY_VALIDATION, VALUE_VALIDATION]
                .map(|key| parse_bool(&text(key.name)) == Some(true)),
            is_compacted: text("cleanup.policy").contains("compact"),
            has_append_time: text("message.timestamp.type") == "LogAppendTime",
            before_max_ms: distance_ms("message.timestamp.before.max.ms"),
            after_max_ms: distance_ms("message.timestamp.after.max.ms"),
            compression: match text("compression.type").as_str() {
                "producer" => None,
                "uncompressed" => Some(Codec::None.into()),
                name => name.parse().ok().map(|codec| Compression { codec, level: level(codec) }),
            },
        }
    }
}
