//! The clean points of a log on disk: lines of `offset time`, after Kafka's two first lines, and a checksum.

use std::io;

use kraft_model::Offset;
use kraft_model::cleaner::CleanPoints;

use crate::disk::log_path::LogPath;
use crate::fs;
use crate::log::lease::{Done, Lease};
use crate::state_files::checksummed;

const NAME: &str = "clean-points";

fn text(points: &CleanPoints) -> String {
    let lines = points.points().iter().map(|(end, at)| format!("{end} {at}\n"));
    format!("0\n{}\n{}", points.points().len(), lines.collect::<String>())
}

fn parse(text: &str) -> Option<CleanPoints> {
    let mut lines = text.lines();
    let count: usize =
        lines.next().filter(|version| *version == "0").and(lines.next())?.parse().ok()?;
    let point = |line: &str| {
        let (end, at) = line.split_once(' ')?;
        Some((Offset(end.parse().ok()?), at.parse().ok()?))
    };
    let points: Option<Vec<(Offset, i64)>> = lines.map(point).collect();
    CleanPoints::from_points(points.filter(|points| points.len() == count)?)
}

/// Without a valid file the whole log counts as dirty, which only costs time.
pub(super) fn read(place: &LogPath) -> CleanPoints {
    let content = place.within(|dir| fs::read_to_string(dir.join(NAME)));
    // Earlier releases wrote no checksum. A wrong one is a line too many.
    let checked =
        |content: String| parse(checksummed::open(content.as_bytes()).unwrap_or(&content));
    content.ok().and_then(checked).unwrap_or_default()
}

/// Replaces the file, unless the log has changed. It needs no fsync: see [`read`].
pub(super) fn write(place: &LogPath, lease: &Lease, points: &CleanPoints) -> io::Result<()> {
    let beside = format!("{NAME}.tmp");
    let file = place.within(|dir| fs::create(dir.join(&beside)))?;
    file.write_all_at(checksummed::seal(text(points)).as_bytes(), 0)?;
    lease.complete(Done::All(points.clone()), || {
        place.within(|dir| fs::rename(dir.join(&beside), dir.join(NAME)))
    })
}

/// Deletes the file before the log loses records below its clean point.
pub(super) fn remove(place: &LogPath) -> io::Result<()> {
    match place.within(|dir| fs::remove_file(dir.join(NAME))) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clean_points_are_read_back_and_a_truncated_file_is_ignored() {
        let mut points = CleanPoints::default();
        points.note(Offset(5), 100, 0);
        points.note(Offset(9), 200, 1_000);
        let text = text(&points);
        assert_eq!(text, "0\n2\n5 100\n9 200\n");
        assert_eq!(parse(&text), Some(points));
        assert_eq!((parse("0\n2\n5 100\n"), parse(""), parse("1\n0\n")), (None, None, None));
    }
}
