//! Converts the values that are no messages to JSON, and from JSON to their bytes.

use std::str::FromStr;

use base64::Engine;
use base64::engine::general_purpose::{STANDARD, STANDARD_NO_PAD};
use prost_reflect::prost::encoding::encode_varint;
use prost_reflect::{EnumDescriptor, Kind, Value};

use super::disguise::written_name;
use super::slots::NULL_VALUE;
use crate::json::Json;
use crate::problem::Problem;

/// Up to here a double has every integer.
const MAX_EXACT_DOUBLE: f64 = (1_u64 << 53) as f64;

pub(super) fn to_json(kind: &Kind, value: &Value) -> Json {
    match (value, kind) {
        (Value::List(items), _) => {
            Json::Array(items.iter().map(|item| to_json(kind, item)).collect())
        }
        (Value::Bool(value), _) => Json::Bool(*value),
        (Value::String(text), _) => Json::text(text),
        (Value::Bytes(bytes), _) => Json::Text(STANDARD.encode(bytes)),
        (Value::F32(number), _) => real_to_json(*number),
        (Value::F64(number), _) => real_to_json(*number),
        (_, Kind::Enum(symbols)) if symbols.full_name() == NULL_VALUE => Json::Null,
        (Value::EnumNumber(number), Kind::Enum(symbols)) => match symbols.get_value(*number) {
            Some(symbol) => Json::text(written_name(symbol.name())),
            None => Json::number(number),
        },
        (integer, _) => Json::number(integer),
    }
}

fn real_to_json(number: impl Into<f64> + Copy + serde::Serialize) -> Json {
    match number.into() {
        f64::INFINITY => Json::text("Infinity"),
        f64::NEG_INFINITY => Json::text("-Infinity"),
        wide if wide.is_nan() => Json::text("NaN"),
        _ => Json::Number(serde_json::to_string(&number).unwrap_or_default()),
    }
}

/// Encodes a value without its key and its length.
pub(super) fn to_bytes(kind: &Kind, json: &Json) -> Result<Vec<u8>, Problem> {
    bytes_if_fitting(kind, json)
        .ok_or_else(|| Problem::new(format!("{} is no {kind:?}", json.brief())))
}

fn bytes_if_fitting(kind: &Kind, json: &Json) -> Option<Vec<u8>> {
    Some(match (kind, json) {
        (Kind::Double, _) => real::<f64>(json)?.to_le_bytes().into(),
        (Kind::Float, _) => real::<f32>(json)?.to_le_bytes().into(),
        (Kind::Int32, _) => varint(integer::<i32>(json)? as u64),
        (Kind::Int64, _) => varint(integer::<i64>(json)? as u64),
        (Kind::Uint32, _) => varint(integer::<u32>(json)?.into()),
        (Kind::Uint64, _) => varint(integer(json)?),
        (Kind::Sint32, _) => zigzag(integer::<i32>(json)?.into()),
        (Kind::Sint64, _) => zigzag(integer(json)?),
        (Kind::Fixed32, _) => integer::<u32>(json)?.to_le_bytes().into(),
        (Kind::Fixed64, _) => integer::<u64>(json)?.to_le_bytes().into(),
        (Kind::Sfixed32, _) => integer::<i32>(json)?.to_le_bytes().into(),
        (Kind::Sfixed64, _) => integer::<i64>(json)?.to_le_bytes().into(),
        (Kind::Enum(symbols), _) => varint(enum_number(symbols, json)? as u64),
        (Kind::Bool, Json::Bool(value)) => vec![u8::from(*value)],
        (Kind::String, Json::Text(text)) => text.clone().into(),
        (Kind::Bytes, Json::Text(text)) => {
            // The mapping allows both alphabets of Base64, with and without padding.
            let standard = text.trim_end_matches('=').replace('-', "+").replace('_', "/");
            STANDARD_NO_PAD.decode(standard).ok()?
        }
        _ => return None,
    })
}

fn enum_number(symbols: &EnumDescriptor, json: &Json) -> Option<i32> {
    match json {
        Json::Null if symbols.full_name() == NULL_VALUE => Some(0),
        Json::Text(name) => {
            let symbol = symbols.values().find(|symbol| written_name(symbol.name()) == name)?;
            Some(symbol.number())
        }
        _ => integer(json),
    }
}

/// An integer may be in quotes, or be written as `1e3`.
fn integer<T: FromStr>(json: &Json) -> Option<T> {
    let (Json::Number(digits) | Json::Text(digits)) = json else { return None };
    digits.parse().ok().or_else(|| {
        let exact = real::<f64>(json).filter(|number| number.abs() <= MAX_EXACT_DOUBLE)?;
        exact.to_string().parse().ok()
    })
}

/// Only a word stands for infinity, and not a number that is too large.
fn real<T: FromStr + Into<f64> + Copy>(json: &Json) -> Option<T> {
    let (Json::Number(digits) | Json::Text(digits)) = json else { return None };
    let is_word = !digits.contains(|letter: char| letter.is_ascii_digit());
    digits.parse().ok().filter(|number: &T| is_word || (*number).into().is_finite())
}

fn varint(number: u64) -> Vec<u8> {
    let mut bytes = Vec::new();
    encode_varint(number, &mut bytes);
    bytes
}

fn zigzag(number: i64) -> Vec<u8> {
    let mut bytes = Vec::new();
    kraft_varint::put(&mut bytes, number);
    bytes
}
