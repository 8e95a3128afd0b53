//! A schema that another one uses. A registry calls it a reference.

/// A schema that another one refers to. In a list, its own imports come before it.
#[derive(Clone, PartialEq, Eq, Debug, serde::Serialize, serde::Deserialize)]
pub struct Import {
    /// The name that the other schema uses: Avro's full name, Protobuf's import, or a `$ref`.
    pub name: String,
    pub text: String,
}
