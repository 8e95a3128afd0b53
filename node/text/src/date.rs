//! Points in time as text, in UTC.

use time::format_description::BorrowedFormatItem;
use time::macros::format_description;
use time::parsing::Parsed;
use time::{Date, Duration, Month, OffsetDateTime, Time};

pub const SECOND_MS: i64 = 1_000;
pub const DAY_MS: i64 = 86_400 * SECOND_MS;

/// The calendar repeats after this time. [`Date`] ends with the year 9999, but the timestamp of a record can be
/// any number, so whole cycles are counted apart.
const CYCLE_YEARS: i64 = 400;
const CYCLE_DAYS: i64 = 146_097;

const FIRST_DAY: Date = OffsetDateTime::UNIX_EPOCH.date();

type Format = &'static [BorrowedFormatItem<'static>];

const DATE: Format = format_description!("[year]-[month padding:none]-[day padding:none]");
const BEFORE_TIME: Format = format_description!(version = 2, "[first [T] [ ]]");
const TIME: Format = format_description!(
    version = 2,
    "[hour padding:none]:[minute][optional [:[second][optional [[first [.] [,]][subsecond]]]]]"
);
const ZONE: Format = format_description!(
    version = 2,
    "[optional [ ]][first [Z] [UTC] [[offset_hour sign:mandatory][optional [[optional [:]][offset_minute]]]]]"
);

/// Reads `2026-12-24` as days since 1970.
pub fn parse_date(text: &str) -> Option<i64> {
    Some((Date::parse(text, DATE).ok()? - FIRST_DAY).whole_days())
}

/// Reads `01:55` or `01:55:02.5` as nanoseconds since midnight.
pub fn parse_time_ns(text: &str) -> Option<i128> {
    Some((Time::parse(text, TIME).ok()? - Time::MIDNIGHT).whole_nanoseconds())
}

/// Reads `2026-12-24T01:55:02+01:00` as nanoseconds since 1970. The time defaults to midnight, and the zone to UTC.
pub fn parse_timestamp_ns(text: &str) -> Option<i128> {
    let mut parsed = Parsed::new().with_hour_24(0)?.with_offset_hour(0)?;
    let mut rest = parsed.parse_items(text.as_bytes(), DATE).ok()?;
    if !rest.is_empty() {
        rest = parsed.parse_items(rest, BEFORE_TIME).ok()?;
        rest = parsed.parse_items(rest, TIME).ok()?;
    }
    if !rest.is_empty() {
        rest = parsed.parse_items(rest, ZONE).ok()?;
    }
    let timestamp = OffsetDateTime::try_from(parsed).ok()?;
    rest.is_empty().then(|| timestamp.unix_timestamp_nanos())
}

/// `2026-12-24T01:55:02.123Z`
pub fn iso(ms: i64) -> String {
    let (year, month, day) = date_of(ms.div_euclid(DAY_MS));
    let time = Time::MIDNIGHT + Duration::milliseconds(ms.rem_euclid(DAY_MS));
    let (hour, minute, second, ms) = time.as_hms_milli();
    format!("{year:04}-{month:02}-{day:02}T{hour:02}:{minute:02}:{second:02}.{ms:03}Z")
}

/// Year, month and day, so many days after 1970-01-01.
pub fn date_of(days: i64) -> (i64, i64, i64) {
    let date = FIRST_DAY + Duration::days(days.rem_euclid(CYCLE_DAYS));
    let year = i64::from(date.year()) + days.div_euclid(CYCLE_DAYS) * CYCLE_YEARS;
    (year, u8::from(date.month()).into(), date.day().into())
}

/// The days from 1970-01-01 to a date, if it exists.
pub fn days_until(year: i64, month: i64, day: i64) -> Option<i64> {
    let month = Month::try_from(u8::try_from(month).ok()?).ok()?;
    let within = i32::try_from(year.rem_euclid(CYCLE_YEARS)).ok()?;
    let date = Date::from_calendar_date(within, month, u8::try_from(day).ok()?).ok()?;
    let cycles = year.div_euclid(CYCLE_YEARS).checked_mul(CYCLE_DAYS)?;
    cycles.checked_add((date - FIRST_DAY).whole_days())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_timestamp_has_a_date() {
        assert_eq!(iso(-1), "1969-12-31T23:59:59.999Z");
        assert_eq!(iso(i64::MAX), "292278994-08-17T07:12:55.807Z");
        assert_eq!(iso(i64::MIN), "-292275055-05-16T16:47:04.192Z");
    }

    #[test]
    fn a_timestamp_needs_only_its_date() {
        for (text, seconds) in [
            ("1970-01-02", 86_400),
            ("1970-1-2 0:01", 86_460),
            ("1970-01-01T00:00:07Z", 7),
            ("1970-01-01T01:00+01", 0),
            ("1970-01-01T00:00-00:30", 1_800),
        ] {
            assert_eq!(parse_timestamp_ns(text), Some(seconds * 1_000_000_000), "{text}");
        }
        for text in ["70-01-01", "1970-01-01T", "1970-01-01T01", "1970-01-01T00:00Zulu"] {
            assert_eq!(parse_timestamp_ns(text), None, "{text}");
        }
    }

    #[test]
    fn only_dates_that_exist_have_a_number() {
        assert_eq!(days_until(2000, 2, 29), Some(11_016));
        for (year, month, day) in [(2100, 2, 29), (2026, 13, 1), (2026, 1, 257), (i64::MAX, 1, 1)] {
            assert_eq!(days_until(year, month, day), None);
        }
    }
}
