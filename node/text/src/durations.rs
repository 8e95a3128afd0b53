//! Reads durations as people write them in options, settings and compose files.

use std::time::Duration;

/// Reads `500ms`, `7d`, `1.5h` or `1m30s`. Each number but 0 needs its unit.
pub fn parse_duration(text: &str) -> Option<Duration> {
    // To humantime `10M` is ten months and `1 5s` is 15 seconds, which nobody means.
    if text.contains('M') || text.contains(char::is_whitespace) {
        return None;
    }
    humantime::parse_duration(text).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_parts_of_a_duration_add_up_exactly() {
        for (text, ms) in [
            ("0s", 0),
            ("500ms", 500),
            ("0", 0),
            ("0.5s", 500),
            ("1m30s", 90_000),
            ("1.1h", 3_960_000),
            ("1d12h", 129_600_000),
            ("192h0m0s", 691_200_000),
            ("1w", 604_800_000),
        ] {
            assert_eq!(parse_duration(text), Some(Duration::from_millis(ms)), "{text}");
        }
        let too_long = format!("{}d", "9".repeat(30));
        for text in ["", "5", "s", ".s", "1m30", "-1s", "1x", "1 5s", "1.2.3s", "1M", &too_long] {
            assert_eq!(parse_duration(text), None, "{text}");
        }
    }
}
