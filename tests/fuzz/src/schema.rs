//! Arbitrary bytes as two schemas and a payload, separated by 0xFF. The first byte chooses the format, or descriptors. Nothing panics,
//! because that would stop a broker, and what a registry stores can be parsed again.
#![no_main]

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use kraft_schemas::wire::{Framed, framed};
use kraft_schemas::{Format, Level, Policy, Schema};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    let Some((first, rest)) = bytes.split_first() else { return };
    let format =
        [Format::Avro, Format::Protobuf, Format::Json, Format::Protobuf][usize::from(*first) % 4];
    let text = |part| {
        if first % 4 == 3 {
            STANDARD.encode(part)
        } else {
            String::from_utf8_lossy(part).into_owned()
        }
    };
    let mut parts = rest.splitn(3, |it| *it == 0xff);
    let mut next = || Schema::parse(format, &text(parts.next()?), &[]).ok();
    let (Some(schema), other) = (next(), next()) else { return };
    if format != Format::Protobuf {
        let again = Schema::parse(format, &schema.printed(), &[]);
        assert!(again.is_ok(), "{}", schema.printed());
    }
    drop((schema.printed(), schema.inlined(), schema.normalized(), schema.serialized()));
    let level: Level = "FULL".parse().expect("it is a level");
    drop(level.problems(Policy::Strict, &schema, other.as_ref().unwrap_or(&schema), "the other"));
    let record = framed(1, parts.next().unwrap_or_default());
    let record = Framed::of(&record, None).expect("it has an id");
    drop(schema.validate(&record));
    if let Ok(json) = schema.decode(&record) {
        drop(schema.encode(&json, None));
    }
});
