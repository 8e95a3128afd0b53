//! Sizes and times with units, as people write them in settings and quotas.

use kraft_formats::moment::duration_ms;

/// Reads `4096`, `1.5kB` or `1GiB`. A `kB` has 1,000 bytes, and a `KiB` 1,024.
pub fn bytes(text: &str) -> Option<u64> {
    let text = text.trim().to_lowercase();
    let (number, unit) = text.split_at(text.find(char::is_alphabetic).unwrap_or(text.len()));
    let unit = unit.strip_suffix('b').unwrap_or(unit);
    let (prefix, base) = unit.strip_suffix('i').map_or((unit, 1e3_f64), |prefix| (prefix, 1024.0));
    let power = ["", "k", "m", "g", "t"].iter().position(|known| *known == prefix)?;
    let bytes = number.trim().parse::<f64>().ok()? * base.powi(power as i32);
    (0.0..1e18).contains(&bytes).then_some(bytes.round() as u64)
}

/// The value of a setting as brokers take it: `1d` and `1GB` become numbers. All else stays as it is.
pub(crate) fn without_unit(key: &str, value: &str) -> String {
    let number = match value.trim() {
        text if !text.ends_with(char::is_alphabetic) => None,
        text if key.ends_with(".ms") => duration_ms(text).map(|ms| ms.to_string()),
        text if key.contains(".bytes") || key.ends_with(".throttled.rate") => {
            bytes(text).map(|bytes| bytes.to_string())
        }
        _ => None,
    };
    number.unwrap_or(value.to_owned())
}

/// The value of a setting or a quota as people write it, in the largest unit that keeps it exact.
pub(crate) fn with_unit(key: &str, value: &str) -> String {
    const TIMES: [(&str, u64); 5] =
        [("d", 86_400_000), ("h", 3_600_000), ("m", 60_000), ("s", 1_000), ("ms", 1)];
    const SIZES: [(&str, u64); 8] = [
        ("TiB", 1 << 40),
        ("TB", 1_000_000_000_000),
        ("GiB", 1 << 30),
        ("GB", 1_000_000_000),
        ("MiB", 1 << 20),
        ("MB", 1_000_000),
        ("KiB", 1 << 10),
        ("kB", 1_000),
    ];
    let units: &[_] = match key {
        _ if key.ends_with(".ms") => &TIMES,
        _ if key.contains(".bytes") || key.ends_with("_byte_rate") => &SIZES,
        _ => &[],
    };
    let number = value.trim().parse::<u64>().ok().filter(|number| *number > 0);
    let exact = |&(unit, size): &(&str, u64)| {
        number.filter(|number| number % size == 0).map(|number| format!("{}{unit}", number / size))
    };
    units.iter().find_map(exact).unwrap_or(value.to_owned())
}

/// Returns the value of a broker's key in the unit of the topics' key.
pub(crate) fn in_unit_of_topics(key: &str, value: &str) -> Option<String> {
    let unit: i64 = match key.rsplit('.').next() {
        Some("hours") => 3_600_000,
        Some("minutes") => 60_000,
        _ => return Some(value.to_owned()),
    };
    Some(value.trim().parse::<i64>().ok()?.checked_mul(unit)?.max(-1).to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_with_its_unit_means_the_same() {
        for (key, number, written) in [
            ("retention.ms", "604800000", "7d"),
            ("retention.ms", "360000", "6m"),
            ("retention.ms", "90001", "90001ms"),
            ("retention.ms", "-1", "-1"),
            ("segment.bytes", "1073741824", "1GiB"),
            ("retention.bytes", "10000000000", "10GB"),
            ("max.message.bytes", "1048588", "1048588"),
            ("flush.messages", "1000", "1000"),
        ] {
            assert_eq!(with_unit(key, number), written);
            assert_eq!(without_unit(key, written), number);
        }
    }
}
