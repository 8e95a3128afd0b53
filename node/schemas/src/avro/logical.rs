//! Logical types as people write them: decimals as numbers; dates, times and UUIDs as strings.

use kraft_text::date::{DAY_MS, days_until, iso};

use crate::json::{Json, Members, find};
use crate::wire::uuid_text;

/// A decimal of more bytes stays bytes, because the conversion is quadratic.
const DECIMAL_BYTES: usize = 512;
const DAY_S: i64 = 86_400;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Logical {
    Decimal {
        precision: usize,
        scale: usize,
    },
    Uuid,
    Date,
    /// With the digits of a second.
    Time(usize),
    Timestamp {
        digits: usize,
        is_local: bool,
    },
}

impl Logical {
    /// One that does not fit its type is ignored, as the specification demands.
    pub(super) fn of(base: &str, properties: &Members) -> Option<Logical> {
        let number = |name| find(properties, name).and_then(Json::as_number::<usize>);
        Some(match (base, find(properties, "logicalType")?.as_text()?) {
            ("bytes" | "fixed", "decimal") => {
                let (precision, scale) = (number("precision")?, number("scale").unwrap_or(0));
                ((scale.max(1)..=2 * DECIMAL_BYTES).contains(&precision))
                    .then_some(Logical::Decimal { precision, scale })?
            }
            ("string" | "fixed", "uuid") => Logical::Uuid,
            ("int", "date") => Logical::Date,
            ("int", "time-millis") => Logical::Time(3),
            ("long", "time-micros") => Logical::Time(6),
            ("long", name) => {
                let unit = name.trim_start_matches("local-").strip_prefix("timestamp-")?;
                let digits =
                    3 + 3 * ["millis", "micros", "nanos"].iter().position(|it| *it == unit)?;
                Logical::Timestamp { digits, is_local: name.starts_with("local-") }
            }
            _ => return None,
        })
    }

    /// `None` if there is no such time, as in the years beyond 9999.
    pub(super) fn of_number(self, number: i64) -> Option<Json> {
        let at = |digits: usize| {
            let unit = 10_i64.pow(digits as u32);
            let text = iso(number.div_euclid(unit).checked_mul(1_000)?);
            Some(format!(
                "{}.{:0digits$}",
                text.strip_suffix(".000Z").filter(|it| it.len() == 19 && !it.starts_with('-'))?,
                number.rem_euclid(unit)
            ))
        };
        Some(Json::Text(match self {
            Logical::Date => Some(iso(number.checked_mul(DAY_MS)?))
                .filter(|it| it.len() == 24 && !it.starts_with('-'))?[..10]
                .to_owned(),
            Logical::Time(digits) => at(digits)?.strip_prefix("1970-01-01T")?.to_owned(),
            Logical::Timestamp { digits, is_local } => {
                at(digits)? + if is_local { "" } else { "Z" }
            }
            Logical::Decimal { .. } | Logical::Uuid => return None,
        }))
    }

    pub(super) fn to_number(self, text: &str) -> Option<i64> {
        match self {
            Logical::Date => days(text),
            Logical::Time(digits) => time(text, digits).map(|it| it as i64),
            Logical::Timestamp { digits, .. } => {
                let (date, rest) = text.split_once(['T', ' ']).unwrap_or((text, "00:00"));
                let (clock, zone) = rest.split_at(rest.find(['Z', '+', '-']).unwrap_or(rest.len()));
                let ahead = match zone.split_at_checked(1) {
                    None | Some(("Z", "")) => 0,
                    Some((sign, distance)) => {
                        time(distance, digits)? * if sign == "-" { -1 } else { 1 }
                    }
                };
                let midnight =
                    i128::from(days(date)?) * i128::from(DAY_S) * 10_i128.pow(digits as u32);
                (midnight + time(clock, digits)? - ahead).try_into().ok()
            }
            Logical::Decimal { .. } | Logical::Uuid => None,
        }
    }

    pub(super) fn of_bytes(self, bytes: &[u8]) -> Option<Json> {
        match self {
            Logical::Uuid => {
                Some(Json::Text(uuid_text(u128::from_be_bytes(bytes.try_into().ok()?))))
            }
            Logical::Decimal { scale, .. } if bytes.len() <= DECIMAL_BYTES => {
                Some(Json::Number(decimal_text(bytes, scale)))
            }
            _ => None,
        }
    }

    /// `size` is that of a fixed. A decimal is never rounded.
    pub(super) fn to_bytes(self, value: &Json, size: Option<usize>) -> Option<Vec<u8>> {
        match (self, value) {
            (Logical::Uuid, Json::Text(text)) if text.len() == 36 => {
                Some(u128::from_str_radix(&text.replace('-', ""), 16).ok()?.to_be_bytes().into())
            }
            (Logical::Decimal { precision, scale }, Json::Number(text) | Json::Text(text)) => {
                let bytes = decimal_bytes(text, precision, scale)?;
                let padding = size
                    .filter(|it| *it <= DECIMAL_BYTES)
                    .map_or(Some(0), |it| it.checked_sub(bytes.len()))?;
                Some([vec![if bytes[0] < 0x80 { 0 } else { 0xff }; padding], bytes].concat())
            }
            _ => None,
        }
    }
}

fn days(text: &str) -> Option<i64> {
    let mut parts = text.splitn(3, '-').map(|it| it.parse::<u16>().ok().map(i64::from));
    days_until(parts.next()??, parts.next()??, parts.next()??)
}

/// `01:55` or `01:55:02.5`, in units with so many digits of a second.
fn time(text: &str, digits: usize) -> Option<i128> {
    let (clock, fraction) = text.split_once('.').unwrap_or((text, ""));
    let mut parts =
        clock.splitn(3, ':').map(|it| it.parse::<u8>().ok().filter(|it| *it < 60).map(i128::from));
    let seconds = (parts.next()?.filter(|it| *it < 24)? * 60 + parts.next()??) * 60
        + parts.next().unwrap_or(Some(0))?;
    let fraction = Some(fraction.trim_end_matches('0')).filter(|it| it.len() <= digits)?;
    Some(
        seconds * 10_i128.pow(digits as u32)
            + i128::from(format!("{fraction:0<digits$}").parse::<u32>().ok()?),
    )
}

/// Two's complement, with the highest byte first.
fn negate(bytes: &mut [u8]) {
    let mut carries = true;
    for byte in bytes.iter_mut().rev() {
        (*byte, carries) = (!*byte).overflowing_add(carries.into());
    }
}

/// The digits of a number in another base, the lowest first.
fn rebased(digits: impl Iterator<Item = u8>, from: u32, to: u32) -> Vec<u8> {
    let mut result = Vec::new();
    for digit in digits {
        let mut carry = u32::from(digit);
        for place in &mut result {
            carry += u32::from(*place) * from;
            (*place, carry) = ((carry % to) as u8, carry / to);
        }
        while carry > 0 {
            result.push((carry % to) as u8);
            carry /= to;
        }
    }
    result
}

fn decimal_text(bytes: &[u8], scale: usize) -> String {
    let (mut magnitude, is_negative) = (bytes.to_vec(), bytes.first() >= Some(&0x80));
    if is_negative {
        negate(&mut magnitude);
    }
    let mut digits = rebased(magnitude.into_iter(), 256, 10);
    digits.resize(digits.len().max(scale + 1), 0);
    let mut text = String::from_iter(digits.iter().rev().map(|it| char::from(b'0' + it)));
    if scale > 0 {
        text.insert(text.len() - scale, '.');
    }
    if is_negative { format!("-{text}") } else { text }
}

fn decimal_bytes(text: &str, precision: usize, scale: usize) -> Option<Vec<u8>> {
    let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let unsigned = mantissa.strip_prefix('-').unwrap_or(mantissa);
    let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, ""));
    let all = Some(format!("{whole}{fraction}"))
        .filter(|it| !it.is_empty() && it.bytes().all(|it| it.is_ascii_digit()))?;
    let significant = all.trim_end_matches('0');
    let zeros = scale as i64 + i64::from(exponent.parse::<i16>().ok()?) + whole.len() as i64
        - significant.len() as i64;
    let digits = match significant.trim_start_matches('0') {
        "" => String::new(),
        digits => Some(digits.to_owned() + &"0".repeat(zeros.try_into().ok()?))
            .filter(|it| it.len() <= precision)?,
    };
    let mut bytes = rebased(digits.bytes().map(|it| it - b'0'), 10, 256);
    bytes.push(0);
    bytes.reverse();
    if mantissa.starts_with('-') {
        negate(&mut bytes);
    }
    if matches!(bytes[..], [0, 0..0x80, ..] | [0xff, 0x80..=0xff, ..]) {
        bytes.remove(0);
    }
    Some(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_decimal_has_the_fewest_bytes_and_is_never_rounded() {
        for (text, bytes) in [
            ("0.00", &[0][..]),
            ("1.27", &[127]),
            ("1.28", &[0, 128]),
            ("-1.28", &[128]),
            ("-1.29", &[255, 127]),
            ("-0.01", &[255]),
        ] {
            assert_eq!(
                (decimal_bytes(text, 4, 2).as_deref(), &*decimal_text(bytes, 2)),
                (Some(bytes), text)
            );
        }
        assert_eq!(decimal_bytes("1.2e1", 4, 2), decimal_bytes("12.000", 4, 2));
        assert!(
            ["0.001", "100", "1e999", "", "-", "1.2.3", "x"]
                .iter()
                .all(|it| decimal_bytes(it, 4, 2).is_none())
        );
    }

    #[test]
    fn a_time_is_read_with_its_zone_and_one_without_a_date_stays_a_number() {
        let micros = Logical::Timestamp { digits: 6, is_local: false };
        assert_eq!(micros.to_number("1970-01-01T00:59:59.5+01:00"), Some(-500_000));
        assert_eq!(micros.of_number(-1), Some(Json::text("1969-12-31T23:59:59.999999Z")));
        assert_eq!(
            [
                micros.of_number(i64::MAX),
                Logical::Time(3).of_number(-1),
                Logical::Date.of_number(-800_000)
            ],
            [None, None, None]
        );
        assert_eq!(Logical::Time(3).to_number("00:00:00.0001"), None);
    }
}
