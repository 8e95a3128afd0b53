//! The JSON of a schema as Java's library reads it: it may have comments, and its fractions become
//! doubles. A schema must be printed as Confluent's registry prints it, or it would get another GUID.

use std::ops::Range;

use serde_json::value::RawValue;

use crate::json::Json;
use crate::problem::Problem;

/// Java prints a double of this magnitude without an exponent.
const WITHOUT_EXPONENT: Range<f64> = 1e-3..1e7;

pub(super) fn parse_json(text: &str) -> Result<Json, Problem> {
    let mut json = Json::parse(&without_comments(text))?;
    json.change_all(respell_fraction);
    Ok(json)
}

/// Turns `//` and `/* */` comments into spaces, so that errors keep their positions.
fn without_comments(text: &str) -> String {
    let mut kept = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(start) = rest.find(['"', '/']) {
        kept.push_str(&rest[..start]);
        rest = &rest[start..];
        if let Some(length) = comment_length(rest) {
            for character in rest[..length].chars() {
                kept.push(if character == '\n' { '\n' } else { ' ' });
            }
            rest = &rest[length..];
        } else if let Some(length) = string_length(rest) {
            kept.push_str(&rest[..length]);
            rest = &rest[length..];
        } else {
            // This is no JSON, and the parser will say why.
            break;
        }
    }
    kept + rest
}

/// The length of the comment with which `text` begins.
fn comment_length(text: &str) -> Option<usize> {
    if text.starts_with("//") {
        return Some(text.find('\n').map_or(text.len(), |end| end + 1));
    }
    let content = text.strip_prefix("/*")?.find("*/")?;
    Some("/*".len() + content + "*/".len())
}

/// The length of the string with which `text` begins, including its quotes.
fn string_length(text: &str) -> Option<usize> {
    let mut values = serde_json::Deserializer::from_str(text).into_iter::<&RawValue>();
    let string = values.next()?.ok()?;
    Some(string.get().len())
}

fn respell_fraction(json: &mut Json) {
    if let Json::Number(digits) = json
        && digits.contains(['.', 'e', 'E'])
        && let Some(double) = parse_double(digits)
    {
        *json = double;
    }
}

/// Reads a finite number, and spells it as `Double.toString` does: `1.0`, or `1.0E7`.
pub(super) fn parse_double(text: &str) -> Option<Json> {
    let number = text.parse::<f64>().ok().filter(|number| number.is_finite())?;
    if number == 0.0 || WITHOUT_EXPONENT.contains(&number.abs()) {
        return Some(Json::Number(with_point(&number.to_string())));
    }
    let scientific = format!("{number:e}");
    let (mantissa, exponent) = scientific.split_once('e')?;
    Some(Json::Number(format!("{}E{exponent}", with_point(mantissa))))
}

fn with_point(digits: &str) -> String {
    if digits.contains('.') { digits.to_owned() } else { format!("{digits}.0") }
}
