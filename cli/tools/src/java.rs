//! How Java parses, orders and formats what the tools read and print.

use std::fmt::{Display, LowerExp};

use kraft_output::visible;

/// `Duration.parse`: ISO 8601, from days to seconds.
pub(crate) fn duration_ms(text: &str) -> Result<i64, &'static str> {
    kraft_model::metadata::config::duration_ms(text)
        .ok_or("expected a duration like PT30M or P1DT12H")
}

/// `String.hashCode`.
pub(crate) fn hash(text: &str) -> u32 {
    text.encode_utf16().fold(0, |hash: u32, unit| hash.wrapping_mul(31).wrapping_add(unit.into()))
}

/// Sorts as a `HashMap` iterates. `capacity`: its first one, by default 16.
pub(crate) fn sort_by_hash<T>(items: &mut [T], capacity: usize, hash: impl Fn(&T) -> u32) {
    let buckets = capacity.max((items.len() * 4).div_ceil(3)).next_power_of_two();
    items.sort_by_cached_key(|item| {
        let hash = hash(item);
        (hash ^ (hash >> 16)) as usize % buckets
    });
}

/// `Double.toString` and `Float.toString`.
pub(crate) fn floating<T: Display + LowerExp + Into<f64> + Copy>(number: T) -> String {
    let size = number.into().abs();
    let with_point =
        |text: &str| if text.contains('.') { text.to_owned() } else { format!("{text}.0") };
    match format!("{number:e}").split_once('e') {
        None => number.to_string().replace("inf", "Infinity"),
        Some(_) if size == 0.0 || (1e-3..1e7).contains(&size) => with_point(&number.to_string()),
        Some((digits, exponent)) => format!("{}E{exponent}", with_point(digits)),
    }
}

/// `1,2,3`.
pub(crate) fn joined(numbers: &[i32]) -> String {
    numbers.iter().map(i32::to_string).collect::<Vec<_>>().join(",")
}

/// `orders-0`.
pub(crate) fn partition((topic, index): &(String, i32)) -> String {
    format!("{topic}-{index}")
}

/// The width of a column that is as wide as its widest cell.
#[derive(Clone, Copy)]
pub(crate) enum Width {
    AtLeast(usize),
    /// A longer cell moves the rest of its row.
    Fixed(usize),
}

/// Columns of `%-15s` with a space between them, the titles first. No line end follows the last row.
pub(crate) fn table(columns: &[(&str, Width)], rows: &[Vec<String>]) -> String {
    let rows: Vec<Vec<String>> =
        rows.iter().map(|row| row.iter().map(|cell| visible(cell)).collect()).collect();
    let width = |(index, (_, width)): (usize, &(&str, Width))| match *width {
        Width::Fixed(width) => width,
        Width::AtLeast(least) => {
            rows.iter().map(|row| row[index].chars().count()).fold(least, usize::max)
        }
    };
    let widths: Vec<usize> = columns.iter().enumerate().map(width).collect();
    let titles: Vec<String> = columns.iter().map(|(title, _)| (*title).to_owned()).collect();
    let text = |row: &Vec<String>| {
        let padded = |(cell, width): (&String, &usize)| {
            cell.clone() + &" ".repeat(width.saturating_sub(cell.chars().count()))
        };
        row.iter().zip(&widths).map(padded).collect::<Vec<_>>().join(" ")
    };
    std::iter::once(&titles).chain(&rows).map(text).collect::<Vec<_>>().join("\n")
}
