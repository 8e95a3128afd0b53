//! Answers questions about fields and names that several modules ask.

use prost_reflect::{DynamicMessage, FieldDescriptor, Kind, OneofDescriptor, Value};

/// The types of a `map<K, V>`. A descriptor has it as a list of *entries*: messages with two fields.
pub(super) struct MapKinds {
    pub key: Kind,
    pub value: Kind,
}

impl MapKinds {
    pub(super) fn of(field: &FieldDescriptor) -> Option<MapKinds> {
        if field.is_map() { MapKinds::of_entry(&field.kind()) } else { None }
    }

    pub(super) fn of_entry(entry: &Kind) -> Option<MapKinds> {
        let entry = entry.as_message()?;
        let key = entry.map_entry_key_field().kind();
        Some(MapKinds { key, value: entry.map_entry_value_field().kind() })
    }
}

/// The type of a field, or of its values if it is a map.
pub(super) fn value_kind(field: &FieldDescriptor) -> Kind {
    match MapKinds::of(field) {
        Some(map) => map.value,
        None => field.kind(),
    }
}

/// The oneof in which the text has a field. The compiler also invents one for each `optional` of proto3.
pub(super) fn declared_oneof(field: &FieldDescriptor) -> Option<OneofDescriptor> {
    field.containing_oneof().filter(|oneof| !oneof.is_synthetic())
}

/// The items of a repeated field, or the one value of another field.
pub(super) fn items_of(value: &Value) -> &[Value] {
    value.as_list().unwrap_or(std::slice::from_ref(value))
}

/// `scope` is the package or the full name of the message around a declaration. It may be empty.
pub(super) fn full_name(scope: &str, name: &str) -> String {
    if scope.is_empty() { name.to_owned() } else { format!("{scope}.{name}") }
}

/// The name that `protoc` gives a field in JSON: `order_id` becomes `orderId`.
pub(super) fn camel_case(name: &str) -> String {
    let mut camel = String::new();
    let mut begins_word = false;
    for letter in name.chars() {
        if letter != '_' {
            camel.push(if begins_word { letter.to_ascii_uppercase() } else { letter });
        }
        begins_word = letter == '_';
    }
    camel
}

/// A string of a declaration, such as its name. It is empty if the declaration has no such field.
pub(super) fn text_at(declaration: &DynamicMessage, field: &str) -> String {
    let value = declaration.get_field_by_name(field);
    value.as_deref().and_then(Value::as_str).unwrap_or_default().to_owned()
}

/// The declarations in one list of another, such as the fields of a message.
pub(super) fn parts_mut<'a>(
    declaration: &'a mut DynamicMessage,
    list: &str,
) -> impl Iterator<Item = &'a mut DynamicMessage> {
    let parts = declaration.get_field_by_name_mut(list).and_then(Value::as_list_mut);
    parts.into_iter().flatten().filter_map(Value::as_message_mut)
}
