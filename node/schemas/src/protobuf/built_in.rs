//! The files that a schema may import without a reference, as it may with Confluent's registry.
//!
//! `protox` has those of `google/protobuf`. The others are in `built_in.txt`.

use protox::Error;
use protox::file::{File, FileResolver, GoogleFileResolver};

/// Each file begins with a comment that has its name, and lacks its syntax and its package.
const FILES: &str = include_str!("built_in.txt");

pub(super) fn open(name: &str) -> Result<File, Error> {
    match source(name) {
        Some(text) => File::from_source(name, &text),
        None => GoogleFileResolver::new().open_file(name),
    }
}

pub(super) fn exists(name: &str) -> bool {
    open(name).is_ok()
}

fn source(name: &str) -> Option<String> {
    // Python's client has Confluent's types in another folder.
    let name = name.replace("confluent/types/", "confluent/type/");
    let (_, from_body) = FILES.split_once(&format!("\n// {name}\n"))?;
    let body = from_body.split("\n//").next()?;
    let (folder, _) = name.rsplit_once('/')?;
    Some(format!("syntax = \"proto3\"; package {}; {body}", folder.replace('/', ".")))
}
