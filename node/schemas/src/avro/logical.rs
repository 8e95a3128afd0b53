//! Converts the values of Avro's logical types to and from what people write: decimals are numbers,
//! and dates, times and UUIDs are strings.

use kraft_text::date::{DAY_MS, iso, parse_date, parse_time_ns, parse_timestamp_ns};

use super::decimal;
use super::types::{Definition, Primitive, Type};
use crate::json::{Json, Member, find};
use crate::wire::uuid_text;

pub(super) const DAY_S: i64 = 86_400;

/// A time counts in fractions of a second, which have `digits` digits: 3 for milliseconds, 6 for
/// microseconds, and 9 for nanoseconds.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Logical {
    /// A decimal has at most `precision` digits, of which `scale` are behind its point.
    Decimal {
        precision: usize,
        scale: usize,
    },
    Uuid,
    /// A date is the number of days since 1970.
    Date,
    /// A time of day counts from midnight.
    Time {
        digits: usize,
    },
    /// A timestamp counts from 1970. A local one has no time zone.
    Timestamp {
        digits: usize,
        is_local: bool,
    },
}

pub(super) fn units_per_second(digits: usize) -> i64 {
    10_i64.pow(digits as u32)
}

impl Logical {
    /// A logical type that is unknown, or does not fit its type, is ignored, as the specification
    /// demands.
    pub(super) fn of_primitive(primitive: Primitive, schema: &Type) -> Option<Logical> {
        match (primitive, logical_name(&schema.properties)?) {
            (Primitive::Bytes, "decimal") => Logical::decimal(&schema.properties),
            (Primitive::String, "uuid") => Some(Logical::Uuid),
            (Primitive::Int, "date") => Some(Logical::Date),
            (Primitive::Int, "time-millis") => Some(Logical::Time { digits: 3 }),
            (Primitive::Long, "time-micros") => Some(Logical::Time { digits: 6 }),
            (Primitive::Long, name) => Logical::timestamp(name),
            _ => None,
        }
    }

    pub(super) fn of_fixed(fixed: &Definition) -> Option<Logical> {
        match logical_name(&fixed.properties)? {
            "decimal" => Logical::decimal(&fixed.properties),
            "uuid" => Some(Logical::Uuid),
            _ => None,
        }
    }

    fn decimal(properties: &[Member]) -> Option<Logical> {
        let precision: usize = find(properties, "precision")?.as_number()?;
        let scale: usize = find(properties, "scale").and_then(Json::as_number).unwrap_or(0);
        if precision == 0 || precision < scale || precision > decimal::MAX_PRECISION {
            return None;
        }
        Some(Logical::Decimal { precision, scale })
    }

    fn timestamp(name: &str) -> Option<Logical> {
        let digits = match name.trim_start_matches("local-") {
            "timestamp-millis" => 3,
            "timestamp-micros" => 6,
            "timestamp-nanos" => 9,
            _ => return None,
        };
        Some(Logical::Timestamp { digits, is_local: name.starts_with("local-") })
    }

    /// Shows an `int` or a `long` as a date or a time, if there is one in the years 0 to 9999.
    pub(super) fn show_number(self, number: i64) -> Option<String> {
        match self {
            Logical::Date => {
                let midnight = iso_with_short_year(number.checked_mul(DAY_MS)?)?;
                Some(midnight[.."1970-01-01".len()].to_owned())
            }
            Logical::Time { digits } => {
                Some(date_and_time(number, digits)?.strip_prefix("1970-01-01T")?.to_owned())
            }
            Logical::Timestamp { digits, is_local } => {
                let zone = if is_local { "" } else { "Z" };
                Some(date_and_time(number, digits)? + zone)
            }
            Logical::Decimal { .. } | Logical::Uuid => None,
        }
    }

    /// Reads a date or a time as the `int` or the `long` that is written for it.
    pub(super) fn to_number(self, text: &str) -> Option<i64> {
        match self {
            Logical::Date => parse_date(text),
            Logical::Time { digits } => in_units(parse_time_ns(text)?, digits),
            Logical::Timestamp { digits, .. } => in_units(parse_timestamp_ns(text)?, digits),
            Logical::Decimal { .. } | Logical::Uuid => None,
        }
    }

    /// Shows `bytes` or a `fixed` as a UUID or a decimal, if their length allows that.
    pub(super) fn show_bytes(self, bytes: &[u8]) -> Option<Json> {
        match self {
            Logical::Uuid => {
                let uuid = u128::from_be_bytes(bytes.try_into().ok()?);
                Some(Json::Text(uuid_text(uuid)))
            }
            Logical::Decimal { scale, .. } if bytes.len() <= decimal::MAX_BYTES => {
                Some(Json::Number(decimal::to_text(bytes, scale)))
            }
            _ => None,
        }
    }

    /// Reads a UUID or a decimal as the bytes that are written for it.
    pub(super) fn to_bytes(self, value: &Json, fixed_size: Option<usize>) -> Option<Vec<u8>> {
        match (self, value) {
            (Logical::Uuid, Json::Text(text)) if text.len() == 36 => {
                let uuid = u128::from_str_radix(&text.replace('-', ""), 16).ok()?;
                Some(uuid.to_be_bytes().into())
            }
            (Logical::Decimal { precision, scale }, Json::Number(text) | Json::Text(text)) => {
                let bytes = decimal::to_bytes(text, precision, scale)?;
                match fixed_size {
                    Some(size) if size <= decimal::MAX_BYTES => decimal::padded(&bytes, size),
                    _ => Some(bytes),
                }
            }
            _ => None,
        }
    }
}

fn logical_name(properties: &[Member]) -> Option<&str> {
    find(properties, "logicalType")?.as_text()
}

/// Prints a time in ISO 8601, unless its year has a sign or more than four digits.
fn iso_with_short_year(ms: i64) -> Option<String> {
    let text = iso(ms);
    let has_short_year = text.len() == "1970-01-01T00:00:00.000Z".len() && !text.starts_with('-');
    if has_short_year { Some(text) } else { None }
}

/// Prints a timestamp with all digits of its fraction, and without a zone.
fn date_and_time(timestamp: i64, digits: usize) -> Option<String> {
    let seconds = timestamp.div_euclid(units_per_second(digits));
    let fraction = timestamp.rem_euclid(units_per_second(digits));
    let text = iso_with_short_year(seconds.checked_mul(1_000)?)?;
    Some(format!("{}.{fraction:0digits$}", text.strip_suffix(".000Z")?))
}

/// A fraction with more than `digits` digits is refused, not rounded.
fn in_units(nanoseconds: i128, digits: usize) -> Option<i64> {
    let unit_ns = i128::from(1_000_000_000 / units_per_second(digits));
    if nanoseconds % unit_ns != 0 {
        return None;
    }
    (nanoseconds / unit_ns).try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_is_read_with_its_zone_and_one_without_a_date_stays_a_number() {
        let micros = Logical::Timestamp { digits: 6, is_local: false };
        let time_of_day = Logical::Time { digits: 3 };
        assert_eq!(micros.to_number("1970-01-01T00:59:59.5+01:00"), Some(-500_000));
        assert_eq!(micros.show_number(-1).as_deref(), Some("1969-12-31T23:59:59.999999Z"));
        assert_eq!(micros.show_number(i64::MAX), None);
        assert_eq!(time_of_day.show_number(-1), None);
        assert_eq!(Logical::Date.show_number(-800_000), None);
        assert_eq!(time_of_day.to_number("00:00:00.0001"), None);
    }
}
