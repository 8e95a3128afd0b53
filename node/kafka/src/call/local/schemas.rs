//! The names and types of the fields of all requests and responses, from `schemas.txt`, whose head describes its form.

use std::collections::HashMap;
use std::iter::Peekable;
use std::ops::RangeInclusive;
use std::sync::LazyLock;

pub(super) struct Message {
    pub flexible_from: i16,
    pub fields: Vec<Field>,
}

pub(super) struct Field {
    pub name: &'static str,
    pub kind: Kind,
    pub(crate) is_array: bool,
    pub versions: RangeInclusive<i16>,
    pub(crate) tag: Option<u32>,
    /// Those of a struct.
    pub fields: Vec<Field>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Bool,
    /// With so many bytes.
    Signed(usize),
    Port,
    Float,
    Uuid,
    Text,
    Topic,
    Group,
    /// The name of a topic, a group or something else: the field `resource_type` before it tells.
    Resource,
    /// The value of a configuration key, which may be a password.
    Setting,
    /// Logins, keys and tokens are bytes.
    Bytes,
    Records,
    Struct,
    OptionalStruct,
}

/// Read when the first request is watched.
static MESSAGES: LazyLock<HashMap<&str, Message>> = LazyLock::new(|| {
    let lines = include_str!("schemas.txt").lines().filter(|line| !line.starts_with('#'));
    let (mut lines, mut messages) = (lines.peekable(), HashMap::new());
    while let Some((name, flexible_from)) = lines.next().and_then(|line| line.split_once(' ')) {
        let flexible_from = flexible_from.parse().unwrap_or(i16::MAX);
        messages.insert(name, Message { flexible_from, fields: fields(&mut lines, 1) });
    }
    messages
});

/// `api` is a name such as `Produce`.
pub(super) fn message(api: &str, is_response: bool) -> Option<&'static Message> {
    MESSAGES.get(format!("{api}{}", if is_response { "Response" } else { "Request" }).as_str())
}

fn fields(lines: &mut Peekable<impl Iterator<Item = &'static str>>, depth: usize) -> Vec<Field> {
    let mut found = Vec::new();
    while let Some(line) = lines.next_if(|line| line.len() - line.trim_start().len() == depth) {
        found.push(field(line, fields(lines, depth + 1)).expect("shapes.py writes such lines"));
    }
    found
}

fn field(line: &'static str, fields: Vec<Field>) -> Option<Field> {
    let mut words = line.split_whitespace();
    let (name, kind, (first, last)) =
        (words.next()?, words.next()?, words.next()?.split_once('-')?);
    Some(Field {
        name,
        kind: Kind::named(kind.trim_start_matches("[]"))?,
        is_array: kind.starts_with("[]"),
        versions: first.parse().ok()?..=last.parse().unwrap_or(i16::MAX),
        tag: words.next().and_then(|tag| tag.parse().ok()),
        fields,
    })
}

impl Kind {
    fn named(name: &str) -> Option<Kind> {
        Some(match name {
            "bool" => Kind::Bool,
            "int8" => Kind::Signed(1),
            "int16" => Kind::Signed(2),
            "int32" => Kind::Signed(4),
            "int64" => Kind::Signed(8),
            "uint16" => Kind::Port,
            "float64" => Kind::Float,
            "uuid" => Kind::Uuid,
            "string" => Kind::Text,
            "topic" => Kind::Topic,
            "group" => Kind::Group,
            "resource" => Kind::Resource,
            "setting" => Kind::Setting,
            "bytes" => Kind::Bytes,
            "records" => Kind::Records,
            "struct" => Kind::Struct,
            "struct?" => Kind::OptionalStruct,
            _ => return None,
        })
    }
}
