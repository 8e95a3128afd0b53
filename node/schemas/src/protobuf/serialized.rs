//! A file as a `FileDescriptorProto` in Base64, which the clients for Python, JavaScript and .NET ask for.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use prost_reflect::prost::Message;
use prost_reflect::{DynamicMessage, ReflectMessage, Value};

use super::parse::Protobuf;

impl Protobuf {
    pub(crate) fn serialized(&self) -> String {
        // The typed descriptor would drop custom options.
        let (kind, whole) =
            (self.file.file_descriptor_proto().descriptor(), self.file.encode_to_vec());
        let Ok(mut file) = DynamicMessage::decode(kind, &whole[..]) else {
            return STANDARD.encode(whole);
        };
        file.clear_field_by_name("source_code_info");
        self.put_maps_last(self.file.package_name(), &mut file, "message_type");
        STANDARD.encode(file.encode_to_vec())
    }

    /// These clients count the entries of maps in a record's indexes, and those that read the text do not.
    fn put_maps_last(&self, scope: &str, parent: &mut DynamicMessage, field: &str) {
        let full_name = |message: &Value| {
            let name = message
                .as_message()
                .and_then(|it| Some(it.get_field_by_name("name")?.as_str()?.to_owned()));
            [scope, &name.unwrap_or_default()].join(if scope.is_empty() { "" } else { "." })
        };
        let Some(messages) = parent.get_field_by_name_mut(field).and_then(Value::as_list_mut)
        else {
            return;
        };
        messages.sort_by_cached_key(|it| self.maps.contains(&full_name(it)));
        for message in messages {
            let name = full_name(message);
            message
                .as_message_mut()
                .into_iter()
                .for_each(|it| self.put_maps_last(&name, it, "nested_type"));
        }
    }
}
