//! Gives a file as a `FileDescriptorProto` in Base64. The clients for Python, JavaScript and .NET ask
//! for this form.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use prost_reflect::prost::Message;
use prost_reflect::{DynamicMessage, ReflectMessage, Value};

use super::disguise::{is_proto3, written_name};
use super::fields::{full_name, text_at};
use super::parse::Protobuf;

impl Protobuf {
    pub(crate) fn serialized(&self) -> String {
        // The file is changed by reflection, because the typed descriptor would drop custom options.
        let of_files = self.file.file_descriptor_proto().descriptor();
        let encoded = self.file.encode_to_vec();
        let Ok(mut file) = DynamicMessage::decode(of_files, &encoded[..]) else {
            return STANDARD.encode(encoded);
        };
        file.clear_field_by_name("source_code_info");
        if is_proto3(&self.file) {
            file.set_field_by_name("syntax", Value::String("proto3".to_owned()));
        }
        restore_names(&mut file);
        self.put_entries_last(self.file.package_name(), &mut file, "message_type");
        STANDARD.encode(file.encode_to_vec())
    }

    /// These clients count the entries of maps in a record's indexes, and those that read the text do
    /// not. With the entries last, both get the same indexes. `list` is the field of `parent` that has
    /// its messages.
    fn put_entries_last(&self, scope: &str, parent: &mut DynamicMessage, list: &str) {
        let Some(Value::List(messages)) = parent.get_field_by_name_mut(list) else { return };
        let mut entries = Vec::new();
        for mut message in std::mem::take(messages) {
            let name = full_name(scope, &declared_name(&message).unwrap_or_default());
            if let Value::Message(message) = &mut message {
                self.put_entries_last(&name, message, "nested_type");
            }
            if self.hidden_entries.contains(&name) {
                entries.push(message);
            } else {
                messages.push(message);
            }
        }
        messages.extend(entries);
    }
}

fn declared_name(message: &Value) -> Option<String> {
    Some(text_at(message.as_message()?, "name"))
}

fn restore_names(declaration: &mut DynamicMessage) {
    for (field, value) in declaration.fields_mut() {
        match value {
            Value::String(name) if field.name().ends_with("name") => {
                name.truncate(written_name(name).len())
            }
            Value::List(parts) => {
                parts.iter_mut().filter_map(Value::as_message_mut).for_each(restore_names)
            }
            _ => {}
        }
    }
}
