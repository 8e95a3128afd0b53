//! Durations, sizes and counts, short enough for a table or a sentence.

use std::time::Duration;

/// `850 ms`, `12 s`, `3 m 5 s`, `2 h 7 m`, `4 d 1 h`.
pub fn duration(duration: Duration) -> String {
    let seconds = duration.as_secs();
    match seconds {
        0 => format!("{} ms", duration.as_millis()),
        1..60 => format!("{seconds} s"),
        60..3_600 => format!("{} m {} s", seconds / 60, seconds % 60),
        3_600..86_400 => format!("{} h {} m", seconds / 3_600, seconds / 60 % 60),
        _ => format!("{} d {} h", seconds / 86_400, seconds / 3_600 % 24),
    }
}

/// `512 B`, `1.5 MB`, in powers of 1,000.
pub fn size(bytes: u64) -> String {
    match bytes.checked_ilog(1_000).unwrap_or(0) as usize {
        0 => format!("{bytes} B"),
        power => format!(
            "{:.1} {}B",
            bytes as f64 / 1e3_f64.powi(power as i32),
            &"kMGTPE"[power - 1..power]
        ),
    }
}

/// `1 partition`, `2 partitions`.
pub fn counted(count: usize, noun: &str) -> String {
    format!("{} {noun}{}", grouped(count as u64), if count == 1 { "" } else { "s" })
}

/// `1,234,567`.
pub fn grouped(number: u64) -> String {
    let digits = number.to_string();
    let mut text = String::new();
    for (index, digit) in digits.chars().enumerate() {
        if index > 0 && (digits.len() - index).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_grouped_by_thousands() {
        assert_eq!(grouped(7), "7");
        assert_eq!(grouped(1_234_567), "1,234,567");
    }

    #[test]
    fn sizes_have_decimal_units() {
        assert_eq!([0, 999, 1_500_000, u64::MAX].map(size), ["0 B", "999 B", "1.5 MB", "18.4 EB"]);
    }

    #[test]
    fn durations_are_short() {
        assert_eq!(duration(Duration::from_millis(850)), "850 ms");
        assert_eq!(duration(Duration::from_secs(185)), "3 m 5 s");
        assert_eq!(duration(Duration::from_secs(90_000)), "1 d 1 h");
    }
}
