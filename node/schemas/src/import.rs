//! A schema that another one uses.

/// Another schema, which one refers to. Those that it refers to itself come before it in a list.
#[derive(Clone, PartialEq, Eq, Debug, serde::Serialize, serde::Deserialize)]
pub struct Import {
    /// Avro's full name, Protobuf's import, or the `$ref` of JSON Schema.
    pub name: String,
    pub text: String,
}
