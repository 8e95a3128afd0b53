//! Points in time as text, in UTC.

use time::{Date, Duration, Month, OffsetDateTime};

pub const SECOND_MS: i64 = 1_000;
pub const DAY_MS: i64 = 86_400 * SECOND_MS;

/// The calendar repeats after this time. [`Date`] ends with the year 9999, but the timestamp of a record can be
/// any number, so whole cycles are counted apart.
const CYCLE_YEARS: i64 = 400;
const CYCLE_DAYS: i64 = 146_097;

const FIRST_DAY: Date = OffsetDateTime::UNIX_EPOCH.date();

/// `2026-12-24T01:55:02.123Z`
pub fn iso(ms: i64) -> String {
    let (year, month, day) = date_of(ms.div_euclid(DAY_MS));
    let time = time::Time::MIDNIGHT + Duration::milliseconds(ms.rem_euclid(DAY_MS));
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
    fn only_dates_that_exist_have_a_number() {
        assert_eq!(days_until(2000, 2, 29), Some(11_016));
        for (year, month, day) in [(2100, 2, 29), (2026, 13, 1), (2026, 1, 257), (i64::MAX, 1, 1)] {
            assert_eq!(days_until(year, month, day), None);
        }
    }
}
