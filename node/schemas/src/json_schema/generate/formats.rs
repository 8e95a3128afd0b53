//! Makes strings for the keyword `format`. Hosts and addresses are those that are reserved for examples.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use fastrand::Rng;
use kraft_text::date::iso;

use crate::samples::{self, SECONDS};

/// Returns some spellings of a value, because a pattern or a length may forbid the usual one. An unknown
/// format has none.
pub(super) fn spellings(format: &str, random: &mut Rng) -> Vec<String> {
    let word = samples::word(random);
    let number = random.u8(1..255);
    let timestamp = iso(1_000 * random.i64(SECONDS));
    let seconds = &timestamp[.."2020-01-01T00:00:00".len()];
    let (date, time) = seconds.split_once('T').unwrap_or_default();
    let with_zones = |time: &str| {
        [".000Z", "Z", "+00:00", ".000+00:00", ".000000Z", ".000000+00:00"]
            .map(|end| format!("{time}{end}"))
            .to_vec()
    };
    match format {
        "date-time" => with_zones(seconds),
        "time" => with_zones(time),
        "date" => vec![date.to_owned()],
        "duration" => vec![format!("PT{number}M"), format!("P{number}D")],
        "uuid" | "uuid4" | "guid" => {
            let uuid = samples::uuid(random);
            vec![uuid.clone(), uuid.to_uppercase()]
        }
        "email" | "idn-email" => {
            vec![format!("{word}@example.com"), format!("{}@a.test", &word[..2])]
        }
        "hostname" | "idn-hostname" => vec![format!("{word}.example.com"), word],
        "ipv4" | "ip-address" | "ipvanyaddress" => vec![format!("192.0.2.{number}")],
        "ipv6" => vec![
            format!("2001:db8::{number:x}"),
            format!("2001:0db8:0000:0000:0000:0000:0000:{number:04x}"),
        ],
        "uri" | "url" | "iri" | "uri-reference" | "iri-reference" | "uri-template" => {
            ["https://example.com/", "http://example.com/", "urn:example:"]
                .map(|start| format!("{start}{word}"))
                .to_vec()
        }
        "json-pointer" => vec![format!("/{word}")],
        "relative-json-pointer" => vec![format!("0/{word}")],
        "byte" | "base64" => vec![STANDARD.encode(word)],
        "int32" | "int64" | "uint64" | "decimal" => vec![number.to_string()],
        _ => Vec::new(),
    }
}
