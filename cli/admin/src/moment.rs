//! Points in time, as people write and read them. All are in UTC.

use std::time::{SystemTime, UNIX_EPOCH};

pub use kraft_base::date::iso;
use kraft_base::date::{DAY_MS, SECOND_MS, days_until};

/// Milliseconds since the Unix epoch.
pub fn now_ms() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
}

/// `10s`, `5m`, `2h` or `1d`, in milliseconds; without a unit it is seconds.
pub fn duration_ms(text: &str) -> Option<i64> {
    let (number, unit) = text.split_at(text.find(|it: char| !it.is_ascii_digit())?.min(text.len()));
    let unit = match unit {
        "ms" => 1,
        "s" => SECOND_MS,
        "m" => 60 * SECOND_MS,
        "h" => 3_600 * SECOND_MS,
        "d" => DAY_MS,
        _ => return None,
    };
    number.parse::<i64>().ok()?.checked_mul(unit)
}

/// Milliseconds since the Unix epoch, a date with or without a time, or `-10m` for ten minutes ago.
pub fn parse(text: &str, now_ms: i64) -> Option<i64> {
    if let Some(ago) = text.strip_prefix('-') {
        return duration_ms(ago).map(|ago| now_ms - ago);
    }
    if let Ok(ms) = text.parse() {
        return Some(ms);
    }
    let (date, time) = text.split_once(['T', ' ']).unwrap_or((text, ""));
    let mut parts = date.splitn(3, '-').map(str::parse::<i64>);
    let mut part = || parts.next()?.ok();
    let (year, month, day) = (part()?, part()?, part()?);
    let midnight = days_until(year, month, day)?.checked_mul(DAY_MS)?;
    midnight.checked_add(time_ms(time.trim_end_matches('Z'))?)
}

/// `01:55` or `01:55:02.123`.
fn time_ms(text: &str) -> Option<i64> {
    if text.is_empty() {
        return Some(0);
    }
    let mut parts = text.splitn(3, ':');
    let hour: i64 = parts.next()?.parse().ok().filter(|hour| (0..24).contains(hour))?;
    let minute: i64 = parts.next()?.parse().ok().filter(|minute| (0..60).contains(minute))?;
    let second: f64 = parts.next().unwrap_or("0").parse().ok()?;
    let second = Some(second).filter(|second| (0.0..60.0).contains(second))?;
    Some((hour * 60 + minute) * 60 * SECOND_MS + (second * SECOND_MS as f64).round() as i64)
}

#[cfg(test)]
mod tests {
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
        assert_eq!(parse("5", 0), Some(5));
        assert_eq!(parse("1970-01-02 00:01", 0), Some(DAY_MS + 60_000));
        for wrong in ["", "yesterday", "2026-02-30", "2026-01-01T25:00", "-10x", "-"] {
            assert_eq!(parse(wrong, 0), None, "{wrong}");
        }
    }
}
