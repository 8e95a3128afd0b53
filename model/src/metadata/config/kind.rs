//! The types of configuration values.

use std::collections::BTreeSet;

/// The type of a key's value, with its bounds.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Kind {
    Bool,
    /// A 16-bit number within these bounds.
    Short(i64, i64),
    /// A 32-bit number within these bounds.
    Int(i64, i64),
    /// A 32-bit number within these bounds, or -1 for "no limit" or "the default".
    IntOrNone(i64, i64),
    /// A 64-bit number within these bounds.
    Long(i64, i64),
    /// A 64-bit number of at least this, or -1 for "no limit".
    LongOrNone(i64),
    /// A fraction within these bounds.
    Double(f64, f64),
    Text,
    /// Text that no log and no response contains.
    Secret,
    /// Comma-separated.
    List,
    /// Comma-separated, each element one of these. Can be empty.
    ListOf(&'static [&'static str]),
    /// One of these.
    OneOf(&'static [&'static str]),
    /// `*`, or a comma-separated list of `partition:broker`.
    Throttles,
    /// A boolean that must be false.
    Off,
    /// The name of a Java class.
    Class,
    /// `earliest`, `latest`, or `by_duration:` with a duration in ISO 8601.
    OffsetReset,
    /// Comma-separated, each element `property=pattern` with a property of clients (KIP-714).
    ClientPatterns,
}

const CLIENT_PROPERTIES: [&str; 6] = [
    "client_instance_id",
    "client_id",
    "client_software_name",
    "client_software_version",
    "client_source_address",
    "client_source_port",
];

impl Kind {
    /// Whether operators can append to the value and subtract from it.
    pub(crate) fn is_list(self) -> bool {
        matches!(self, Kind::List | Kind::ListOf(_) | Kind::Throttles | Kind::ClientPatterns)
    }

    /// Checks one value.
    ///
    /// # Errors
    /// The valid values, as the end of the sentence "expected ...".
    pub fn check(self, value: &str) -> Result<(), String> {
        if value.len() > self.longest() {
            return Err(self.expected());
        }
        let value = value.trim();
        let number = |right: &dyn Fn(i64) -> bool| value.parse().is_ok_and(right);
        let right = match self {
            Kind::Text | Kind::Secret | Kind::List | Kind::Class => true,
            Kind::Bool => parse_bool(value).is_some(),
            Kind::Off => parse_bool(value) == Some(false),
            Kind::Short(min, max) | Kind::Int(min, max) | Kind::Long(min, max) => {
                number(&|it| (min..=max).contains(&it))
            }
            Kind::IntOrNone(min, max) => number(&|it| it == -1 || (min..=max).contains(&it)),
            Kind::LongOrNone(min) => number(&|it| it == -1 || it >= min),
            Kind::Double(min, max) => {
                parse_double(value).is_some_and(|number| (min..=max).contains(&number))
            }
            Kind::OneOf(names) => names.contains(&value),
            Kind::ListOf(names) => {
                value.is_empty() || value.split(',').all(|element| names.contains(&element.trim()))
            }
            Kind::Throttles => elements(value).eq(["*"]) || elements(value).all(is_throttle),
            Kind::OffsetReset => match value.strip_prefix("by_duration:") {
                Some(duration) => duration_ms(duration).is_some(),
                None => matches!(value, "earliest" | "latest"),
            },
            Kind::ClientPatterns => value.is_empty() || value.split(',').all(is_client_pattern),
        };
        if right { Ok(()) } else { Err(self.expected()) }
    }

    /// A valid value as Kafka prints it after it has read it: ` 05 ` is `5`, and `TRUE` is `true`.
    pub fn normal(self, value: &str) -> String {
        let value = value.trim();
        let parts = || value.split(',').map(str::trim);
        let normal = match self {
            Kind::Bool | Kind::Off => parse_bool(value).map(|flag| flag.to_string()),
            Kind::Short(..)
            | Kind::Int(..)
            | Kind::IntOrNone(..)
            | Kind::Long(..)
            | Kind::LongOrNone(_) => value.parse().ok().map(|number: i64| number.to_string()),
            Kind::Double(..) => parse_double(value).map(java_double),
            Kind::Throttles => Some(parts().collect::<Vec<_>>().join(",")),
            Kind::List | Kind::ListOf(_) | Kind::ClientPatterns => {
                let mut seen = BTreeSet::new();
                Some(parts().filter(|part| seen.insert(*part)).collect::<Vec<_>>().join(","))
            }
            Kind::Text | Kind::Secret | Kind::Class | Kind::OneOf(_) | Kind::OffsetReset => None,
        };
        normal.unwrap_or_else(|| value.to_owned())
    }

    /// A number with thousands of zeros before it would be a valid one, and is in every description.
    fn longest(self) -> usize {
        match self {
            Kind::Text | Kind::Secret | Kind::List | Kind::Throttles | Kind::ClientPatterns => {
                usize::MAX
            }
            _ => 256,
        }
    }

    /// The valid values in words.
    fn expected(self) -> String {
        match self {
            Kind::Bool => "true or false".to_owned(),
            Kind::Long(i64::MIN, _) => "a whole number".to_owned(),
            Kind::Short(min, max) | Kind::Int(min, max) | Kind::Long(min, max) => match max {
                i64::MAX => format!("a whole number of at least {min}"),
                _ => format!("a whole number from {min} to {max}"),
            },
            Kind::IntOrNone(min, max) => format!("a whole number from {min} to {max}, or -1"),
            Kind::LongOrNone(min) => format!("a whole number of at least {min}, or -1"),
            Kind::Double(min, max) => format!("a number from {min} to {max}"),
            Kind::Text | Kind::Secret => "text".to_owned(),
            Kind::List => "a comma-separated list".to_owned(),
            Kind::OneOf(names) => format!("one of {}", names.join(", ")),
            Kind::ListOf(names) => format!("a comma-separated list of {}", names.join(", ")),
            Kind::Throttles => "* or a comma-separated list of partition:broker".to_owned(),
            Kind::Off => "false".to_owned(),
            Kind::Class => "the name of a class".to_owned(),
            Kind::OffsetReset => "earliest, latest, or a time such as by_duration:PT1H".to_owned(),
            Kind::ClientPatterns => format!(
                "a comma-separated list of property=pattern, with the properties {}",
                CLIENT_PROPERTIES.join(", ")
            ),
        }
    }
}

/// Kafka ignores the case.
pub fn parse_bool(value: &str) -> Option<bool> {
    match value.trim() {
        value if value.eq_ignore_ascii_case("true") => Some(true),
        value if value.eq_ignore_ascii_case("false") => Some(false),
        _ => None,
    }
}

/// The elements of a comma-separated list, trimmed and without empty ones.
pub fn elements(value: &str) -> impl Iterator<Item = &str> {
    value.split(',').map(str::trim).filter(|element| !element.is_empty())
}

/// Java allows a letter for the type behind a number.
pub(super) fn parse_double(value: &str) -> Option<f64> {
    value.strip_suffix(['f', 'F', 'd', 'D']).unwrap_or(value).parse().ok()
}

/// As Java's `Double.toString`.
pub(crate) fn java_double(number: f64) -> String {
    if number == 0.0 || (1e-3..1e7).contains(&number.abs()) {
        return format!("{number:?}");
    }
    let text = format!("{number:E}");
    if text.contains('.') { text } else { text.replace('E', ".0E") }
}

/// The milliseconds of `PnDTnHnMn.nS`, which has at least one of the parts.
pub fn duration_ms(text: &str) -> Option<i64> {
    let text = text.to_ascii_uppercase();
    let text = text.strip_prefix('P').filter(|text| text.ends_with(['D', 'H', 'M', 'S']))?;
    let seconds = |mut rest: &str, units: &[(char, f64)]| {
        let mut sum = 0.0;
        for &(unit, seconds) in units {
            let is_part = |c: char| c.is_ascii_digit() || (c == '.' && unit == 'S');
            if let Some((number, after)) =
                rest.split_once(unit).filter(|it| it.0.chars().all(is_part))
            {
                (sum, rest) = (sum + number.parse::<f64>().ok()? * seconds, after);
            }
        }
        rest.is_empty().then_some(sum)
    };
    let (days, time) = text.split_once('T').unwrap_or((text, ""));
    let time = seconds(time, &[('H', 3_600.0), ('M', 60.0), ('S', 1.0)])?;
    Some(((seconds(days, &[('D', 86_400.0)])? + time) * 1e3) as i64)
}

fn is_client_pattern(item: &str) -> bool {
    item.split_once('=').is_some_and(|(property, pattern)| {
        CLIENT_PROPERTIES.contains(&property.trim())
            && !pattern.is_empty()
            && !pattern.contains('=')
    })
}

fn is_throttle(item: &str) -> bool {
    let is_id = |text: &str| text.trim().parse::<i32>().is_ok_and(|id| id >= 0);
    item.split_once(':').is_some_and(|(partition, broker)| is_id(partition) && is_id(broker))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check_values(kind: Kind, right: &[&str], wrong: &[&str], expected: &str) {
        for value in right {
            assert_eq!(kind.check(value), Ok(()), "{value}");
        }
        for value in wrong {
            assert_eq!(kind.check(value), Err(expected.to_owned()), "{value}");
        }
    }

    #[test]
    fn numbers_outside_their_bounds_are_refused() {
        let wrong = ["0", "10", "nine", "", "5.0"];
        check_values(Kind::Int(1, 9), &["1", "9", " 5 "], &wrong, "a whole number from 1 to 9");
        check_values(Kind::Long(-1, i64::MAX), &["-1"], &["-2"], "a whole number of at least -1");
        let (kind, right) = (Kind::IntOrNone(1, 9), ["-1", "1", "9"]);
        check_values(kind, &right, &["0", "-2", "10"], "a whole number from 1 to 9, or -1");
        let wrong = ["0", "-2"];
        check_values(
            Kind::LongOrNone(1),
            &["-1", "1"],
            &wrong,
            "a whole number of at least 1, or -1",
        );
        let wrong = ["-0.1", "1.1", "half", "NaN"];
        check_values(Kind::Double(0.0, 1.0), &["0", "0.5", "1.0"], &wrong, "a number from 0 to 1");
        check_values(Kind::Bool, &["true", "FALSE"], &["yes", ""], "true or false");
    }

    #[test]
    fn only_known_names_are_valid() {
        let names = &["compact", "delete"];
        check_values(Kind::OneOf(names), &["delete"], &["Delete", ""], "one of compact, delete");
        let (right, wrong) = (["delete", "compact, delete", ""], ["delete,", "remove", ","]);
        check_values(
            Kind::ListOf(names),
            &right,
            &wrong,
            "a comma-separated list of compact, delete",
        );
    }

    #[test]
    fn values_are_printed_as_kafka_prints_them() {
        let ratio = Kind::Double(0.0, 1.0);
        let printed = ["1", ".10", " 0.5f", "1e-4", "0.00025"].map(|value| ratio.normal(value));
        assert_eq!(printed, ["1.0", "0.1", "0.5", "1.0E-4", "2.5E-4"]);
        assert_eq!(Kind::Long(0, 9).normal(" +007 "), "7");
        assert_eq!(Kind::Bool.normal("TRUE"), "true");
        assert_eq!(Kind::List.normal("compact, delete,compact"), "compact,delete");
    }

    #[test]
    fn an_offset_is_reset_to_an_end_or_by_a_duration() {
        let right = ["latest", "by_duration:P1D", "by_duration:PT1H2.5S", "by_duration:p1dt3m"];
        let wrong =
            ["none", "by_duration:", "by_duration:P", "by_duration:P1H", "by_duration:P1DT"];
        let expected = "earliest, latest, or a time such as by_duration:PT1H";
        check_values(Kind::OffsetReset, &right, &wrong, expected);
    }

    #[test]
    fn throttles_name_partitions_and_brokers() {
        let right = ["", "*", "0:1", "0:1, 3:2", "0:1,"];
        let wrong = ["0", "0:", ":1", "-1:1", "0:-1", "0:1;0:2", "*,0:1"];
        let expected = "* or a comma-separated list of partition:broker";
        check_values(Kind::Throttles, &right, &wrong, expected);
    }
}
