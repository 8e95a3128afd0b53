//! Clients send a Protobuf file as text or as a serialized descriptor, and some rules differ between the two.

use protox::file::File;

/// How a file was sent.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    Text,
    Descriptor,
}

impl Origin {
    pub(super) fn of(file: &File) -> Origin {
        if file.source().is_some() { Origin::Text } else { Origin::Descriptor }
    }
}
