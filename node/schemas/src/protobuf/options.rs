//! Options and constants as a `.proto` file has them.

use prost_reflect::{DynamicMessage, Kind, Value};

/// `name = value` for each. An option of a list comes once for each item.
pub(super) fn options(all: &DynamicMessage) -> Vec<String> {
    let own = all
        .fields()
        .filter(|it| it.0.name() != "uninterpreted_option")
        .map(|(it, value)| (it.name().to_owned(), it.kind(), value));
    let added =
        all.extensions().map(|(it, value)| (format!("({})", it.full_name()), it.kind(), value));
    let each = |(name, kind, value): (String, Kind, &Value)| {
        let items = value.as_list().unwrap_or(std::slice::from_ref(value));
        Vec::from_iter(items.iter().map(|it| format!("{name} = {}", constant(&kind, it))))
    };
    own.chain(added).flat_map(each).collect()
}

pub(super) fn constant(kind: &Kind, value: &Value) -> String {
    match value {
        Value::String(text) => quoted(text),
        Value::Bytes(bytes) => format!("\"{}\"", bytes.escape_ascii()),
        Value::F32(number) => format!("{number:?}").to_lowercase(),
        Value::F64(number) => format!("{number:?}").to_lowercase(),
        Value::EnumNumber(number) => kind
            .as_enum()
            .and_then(|it| it.get_value(*number))
            .map_or(number.to_string(), |it| it.name().to_owned()),
        Value::Message(message) => aggregate(message),
        _ => value.to_string(),
    }
}

/// The library would print maps in another order each time.
fn aggregate(message: &DynamicMessage) -> String {
    let own = message.fields().map(|(it, value)| (it.name().to_owned(), it.kind(), value));
    let added =
        message.extensions().map(|(it, value)| (format!("[{}]", it.full_name()), it.kind(), value));
    let mut parts = Vec::new();
    for (name, kind, value) in own.chain(added) {
        let mut items: Vec<_> = match (value, &kind) {
            (Value::Map(map), Kind::Message(entry)) => {
                let (of_key, of_value) =
                    (entry.map_entry_key_field().kind(), entry.map_entry_value_field().kind());
                map.iter()
                    .map(|(key, value)| {
                        format!(
                            "{{ key: {} value: {} }}",
                            constant(&of_key, &key.clone().into()),
                            constant(&of_value, value)
                        )
                    })
                    .collect()
            }
            _ => value
                .as_list()
                .unwrap_or(std::slice::from_ref(value))
                .iter()
                .map(|it| constant(&kind, it))
                .collect(),
        };
        if value.as_map().is_some() {
            items.sort();
        }
        parts.extend(items.iter().map(|it| format!(" {name}: {it}")));
    }
    format!("{{{} }}", parts.concat())
}

pub(super) fn quoted(text: &str) -> String {
    let letter = |it: char| {
        if it.is_ascii() && it != '\'' {
            (it as u8).escape_ascii().to_string()
        } else {
            it.to_string()
        }
    };
    format!("\"{}\"", String::from_iter(text.chars().map(letter)))
}
