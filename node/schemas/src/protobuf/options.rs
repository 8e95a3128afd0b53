//! Prints options and their values as a `.proto` file has them.
//!
//! The library has a printer for values too, but it would print a map in another order each time, and
//! a registry needs the same text for the same schema.

use prost_reflect::prost_types::UninterpretedOption;
use prost_reflect::{DynamicMessage, Kind, Value};

use super::disguise::written_name;
use super::fields::{MapKinds, items_of};

/// Prints `name = value` for each option that is set. A repeated option comes once for each item.
pub(super) fn assignments(options: &DynamicMessage) -> Vec<String> {
    let mut assignments = Vec::new();
    let mut assign = |name: &str, kind: Kind, value: &Value| {
        for item in items_of(value) {
            assignments.push(format!("{name} = {}", constant(&kind, item)));
        }
    };
    for (standard, value) in options.fields() {
        if standard.name() != "uninterpreted_option" {
            assign(standard.name(), standard.kind(), value);
        }
    }
    for (custom, value) in options.extensions() {
        assign(&format!("({})", custom.full_name()), custom.kind(), value);
    }
    assignments
}

/// Prints an option whose type is not known.
pub(super) fn written_assignment(option: &UninterpretedOption) -> String {
    let parts = option.name.iter().map(|part| {
        if part.is_extension { format!("({})", part.name_part) } else { part.name_part.clone() }
    });
    let value = if let Some(bytes) = &option.string_value {
        str::from_utf8(bytes).map_or_else(|_| format!("\"{}\"", bytes.escape_ascii()), quoted)
    } else if let Some(tokens) = &option.aggregate_value {
        format!("{{ {tokens} }}")
    } else if let Some(number) = option.positive_int_value {
        number.to_string()
    } else if let Some(number) = option.negative_int_value {
        number.to_string()
    } else if let Some(number) = option.double_value {
        format!("{number:?}")
    } else {
        option.identifier_value().to_owned()
    };
    format!("{} = {value}", Vec::from_iter(parts).join("."))
}

fn constant(kind: &Kind, value: &Value) -> String {
    match value {
        Value::String(text) => quoted(text),
        Value::Bytes(bytes) => format!("\"{}\"", bytes.escape_ascii()),
        // Protobuf writes `nan`, where Rust writes `NaN`.
        Value::F32(number) => format!("{number:?}").to_lowercase(),
        Value::F64(number) => format!("{number:?}").to_lowercase(),
        Value::EnumNumber(number) => {
            match kind.as_enum().and_then(|descriptor| descriptor.get_value(*number)) {
                Some(known) => written_name(known.name()).to_owned(),
                None => number.to_string(),
            }
        }
        Value::Message(message) => aggregate(message),
        _ => value.to_string(),
    }
}

/// Prints a message in Protobuf's text format: `{ name: "a" [pkg.extension]: 1 }`.
fn aggregate(message: &DynamicMessage) -> String {
    let mut content = String::new();
    for (field, value) in message.fields() {
        let kind = field.kind();
        let name = match &kind {
            Kind::Message(group) if field.is_group() => group.name(),
            _ => field.name(),
        };
        for item in constants(&kind, value) {
            content += &format!(" {name}: {item}");
        }
    }
    for (extension, value) in message.extensions() {
        for item in constants(&extension.kind(), value) {
            content += &format!(" [{}]: {item}", extension.full_name());
        }
    }
    format!("{{{content} }}")
}

/// Prints each value of a field: its only one, its items, or its sorted entries.
fn constants(kind: &Kind, value: &Value) -> Vec<String> {
    if let Value::Map(map) = value
        && let Some(kinds) = MapKinds::of_entry(kind)
    {
        let mut entries = Vec::new();
        for (key, value) in map {
            let key = constant(&kinds.key, &key.clone().into());
            entries.push(format!("{{ key: {key} value: {} }}", constant(&kinds.value, value)));
        }
        entries.sort();
        return entries;
    }
    items_of(value).iter().map(|item| constant(kind, item)).collect()
}

/// Prints a string in double quotes. Apostrophes and characters beyond ASCII need no escapes.
pub(super) fn quoted(text: &str) -> String {
    let mut escaped = String::new();
    for character in text.chars() {
        if character.is_ascii() && character != '\'' {
            escaped.extend((character as u8).escape_ascii().map(char::from));
        } else {
            escaped.push(character);
        }
    }
    format!("\"{escaped}\"")
}
