//! The two disguises in which `relax` brings a file past the linker, and how to see through them.
//!
//! The name of an enum's value, or the JSON name of a field, gets a suffix if it clashes with another.
//! A file of proto3 is linked as proto2, which has fewer rules, and has a mark among its positions.

use prost_reflect::prost_types::SourceCodeInfo;
use prost_reflect::prost_types::source_code_info::Location;
use prost_reflect::{FileDescriptor, Syntax};

const SUFFIX_SEPARATOR: &str = "\0of ";
/// No declaration has this path.
const PROTO3_MARK: [i32; 1] = [i32::MAX];

pub(super) fn unique_name(name: &str, owner: &str) -> String {
    format!("{name}{SUFFIX_SEPARATOR}{owner}")
}

pub(super) fn written_name(name: &str) -> &str {
    name.split_once(SUFFIX_SEPARATOR).map_or(name, |(written, _)| written)
}

pub(super) fn proto3_mark() -> SourceCodeInfo {
    SourceCodeInfo { location: vec![Location { path: PROTO3_MARK.into(), ..Location::default() }] }
}

/// Whether the file was written in proto3, which its linked form need not say.
pub(super) fn is_proto3(file: &FileDescriptor) -> bool {
    let positions = file.file_descriptor_proto().source_code_info.as_ref();
    let last = positions.and_then(|positions| positions.location.last());
    file.syntax() == Syntax::Proto3 || last.is_some_and(|location| location.path == PROTO3_MARK)
}
