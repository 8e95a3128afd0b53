//! Points in time, as people write and read them.  Without a zone they are in UTC.

use std::time::{SystemTime, UNIX_EPOCH};

use kraft_output::warn;
pub use kraft_text::date::iso;
use kraft_text::date::{SECOND_MS, parse_timestamp_ns};
use kraft_text::parse_duration;

/// Milliseconds since the Unix epoch.
pub fn now_ms() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
}

/// `10s`, `1m30s`, `1.5h` or `1d`, if that is a whole number of milliseconds.
pub fn duration_ms(text: &str) -> Option<i64> {
    let duration = parse_duration(text).filter(|time| time.subsec_nanos() % 1_000_000 == 0)?;
    duration.as_millis().try_into().ok()
}

const EXAMPLES: &str = "now, -10m, 2026-12-24T01:55+01:00, or seconds or milliseconds since 1970";

/// The time in an option.
pub fn of_option(text: &str) -> Result<i64, String> {
    let ms = parse(text, now_ms() as i64)
        .ok_or_else(|| format!("'{text}' is not a time such as {EXAMPLES}"))?;
    let is_a_date = text.len() == 8 && (19_000_101..22_000_000).contains(&ms);
    if is_a_date || (15..=19).contains(&text.len()) && text.parse() == Ok(ms) && ms < i64::MAX {
        // Still true: the command obeys the time as it is written.
        warn(format!("{text} is taken as milliseconds, which is {}", iso(ms)));
    }
    Ok(ms)
}

/// As [`absolute`], or `now`, or `-10m` or `10m` for ten minutes ago.
pub fn parse(text: &str, now_ms: i64) -> Option<i64> {
    if text == "now" {
        return Some(now_ms);
    }
    absolute(text).or_else(|| Some(now_ms - duration_ms(text.strip_prefix('-').unwrap_or(text))?))
}

/// A date with or without a time and a zone, or a number since the Unix epoch. Ten digits are seconds, as `date +%s`
/// prints them; as milliseconds they would be in early 1970.
pub fn absolute(text: &str) -> Option<i64> {
    let whole = text.split('.').next().unwrap_or_default();
    if whole.bytes().all(|it| it.is_ascii_digit()) {
        let seconds = text.parse::<f64>().ok().filter(|it| whole.len() == 10 && *it < 1e10);
        return seconds.map(|it| (it * SECOND_MS as f64).round() as i64).or(text.parse().ok());
    }
    let rounded_ms = (parse_timestamp_ns(text.trim_end())? + 500_000).div_euclid(1_000_000);
    rounded_ms.try_into().ok()
}

#[cfg(test)]
mod tests {
    use kraft_text::date::DAY_MS;

    use super::*;

    #[test]
    fn a_time_is_written_and_read_back() {
        assert_eq!(iso(0), "1970-01-01T00:00:00.000Z");
        assert_eq!(iso(1_798_077_302_123), "2026-12-24T01:55:02.123Z");
        for day in [-1, 0, 59, 11_016, 11_017, 20_000, 47_541] {
            let ms = day * DAY_MS + 7;
            assert_eq!(parse(&iso(ms), 0), Some(ms), "{}", iso(ms));
        }
    }

    #[test]
    fn a_time_may_be_relative_or_a_date() {
        assert_eq!(parse("-10m", 1_000_000), Some(400_000));
        assert_eq!(parse("now", 7), Some(7));
        assert_eq!(parse("5", 0), Some(5));
        assert_eq!(parse("0", 7), Some(0));
        assert_eq!(parse("1970-01-02 00:01", 0), Some(DAY_MS + 60_000));
        assert_eq!(parse("1d", DAY_MS + 5), Some(5));
        for same in [
            "1700000000",
            "1700000000.000",
            "1700000000000",
            "2023-11-14T23:13:20+01:00",
            "2023-11-14 16:43:20,0 -0530",
            "2023-11-14T22:13:20 UTC",
        ] {
            assert_eq!(parse(same, 0), Some(1_700_000_000_000), "{same}");
        }
        for wrong in [
            "",
            "yesterday",
            "2026-01-01T01:00+1",
            "2026-01-01T01:00 CET",
            "24.12.2026",
            "1.7E+12",
            "2026-02-30",
            "2026-01-01T25:00",
            "-10x",
            "-",
        ] {
            assert_eq!(parse(wrong, 0), None, "{wrong}");
        }
    }
}
