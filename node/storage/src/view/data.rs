//! Reading a partition's log batch by batch.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use kraft_model::Offset;

use super::{BatchView, Stop, segments};
use crate::disk::open_files::FileKind;
use crate::error::{Context, StorageError};
use crate::fs::{self, File};
use crate::read::headers::{Floor, HeaderWalk, locate, not_a_batch};
use kraft_records::{BatchError, RecordBatch};

/// How thoroughly each batch is checked.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Depth {
    /// Only the header, and that it follows the previous batch.
    #[default]
    Headers,
    /// The whole batch with its checksum.
    Checksums,
}

/// Reads a log from its start.
#[derive(Debug)]
pub struct DataView {
    dir: PathBuf,
    depth: Depth,
    start: Offset,
    end: Offset,
    epoch: i32,
    place: Option<LogLocation>,
    stop: Option<Stop>,
}

/// The position of the next batch.
#[derive(Clone, Debug)]
struct LogLocation {
    file: Arc<File>,
    path: PathBuf,
    position: u64,
}

impl DataView {
    /// Opens the log in `dir`. Without any segment it begins and ends at 0.
    ///
    /// # Errors
    ///
    /// If the directory cannot be listed.
    pub fn open(dir: &Path, depth: Depth) -> Result<DataView, StorageError> {
        let start = segments(dir)?.first().copied().unwrap_or(Offset::ZERO);
        let (dir, epoch) = (dir.to_owned(), i32::MIN);
        Ok(DataView { dir, depth, start, end: start, epoch, place: None, stop: None })
    }

    /// The first offset. Retention may move it while the log is read.
    pub fn start(&self) -> Offset {
        self.start
    }

    /// The end of the batches that were read.
    pub fn end(&self) -> Offset {
        self.end
    }

    /// Why there is no batch at [`DataView::end`], if it was tried.
    pub fn stop(&self) -> Option<&Stop> {
        self.stop.as_ref()
    }

    /// The next batches that begin below `to`.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn read_below(&mut self, to: Offset) -> Result<Vec<BatchView>, StorageError> {
        let mut batches = Vec::new();
        self.visit_below(to, |batch| batches.push(batch.into()))?;
        Ok(batches)
    }

    /// As [`DataView::read_below`], with the whole headers.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn visit_below(
        &mut self,
        to: Offset,
        mut visit: impl FnMut(&RecordBatch),
    ) -> Result<(), StorageError> {
        while self.end < to && self.stop.is_none() {
            let Some(mut place) = self.place.take() else {
                self.enter_next(None)?;
                continue;
            };
            let seen = self.read_on(&mut place, to, &mut visit)?;
            if self.end < to && self.stop.is_none() {
                self.enter_next(Some((place, seen)))?;
            } else {
                self.place = Some(place);
            }
        }
        Ok(())
    }

    /// Reads from one segment, and returns its size.
    fn read_on(
        &mut self,
        place: &mut LogLocation,
        to: Offset,
        visit: &mut impl FnMut(&RecordBatch),
    ) -> Result<u64, StorageError> {
        let size = place.file.size().context("look at", &place.path)?;
        let file = Arc::clone(&place.file);
        let mut walk = HeaderWalk::new(&file, size);
        while self.end < to && place.position < size {
            match self.next(&mut walk, place) {
                Ok(batch) => {
                    place.position += batch.size as u64;
                    (self.end, self.epoch) = (batch.end(), batch.leader_epoch.0);
                    visit(&batch);
                }
                Err(error) if error.kind() == io::ErrorKind::InvalidData => {
                    // The batch may still be in the middle of a write; the caller compares the
                    // file's size.
                    if !is_cut(&error) {
                        self.stop = Some(self.damage(place, error.to_string()));
                    }
                    break;
                }
                Err(error) => return Err(error).context("read", &place.path),
            }
        }
        Ok(size)
    }

    fn next(&self, walk: &mut HeaderWalk<'_>, place: &LogLocation) -> io::Result<RecordBatch> {
        let mut batch = walk.at(place.position)?;
        if let Some(rest) = batch.gap_from(self.end) {
            // The log was compacted while it was read.
            batch = RecordBatch::read(&rest).map_err(not_a_batch)?;
            return Ok(batch);
        }
        let malformed = |reason| Err(not_a_batch(BatchError::Malformed(reason)));
        if batch.base != self.end {
            return malformed("the batch does not follow the one before it");
        }
        if batch.leader_epoch.0 < self.epoch {
            return malformed("the leader epoch goes back");
        }
        if self.depth == Depth::Checksums {
            let bytes = place.file.read_at(place.position, batch.size)?;
            batch.verify(&bytes).map_err(not_a_batch)?;
        }
        Ok(batch)
    }

    /// Opens the segment that begins where the last one ended, or records why there is none.
    fn enter_next(&mut self, last: Option<(LogLocation, u64)>) -> Result<(), StorageError> {
        let bases = segments(&self.dir)?;
        if let Some((place, seen)) = &last {
            // The segments were listed first: if there is a next segment, this one no longer grows.
            let size = place.file.size().context("look at", &place.path)?;
            if size > *seen {
                self.place = Some(place.clone());
                return Ok(());
            }
        }
        let next = bases.iter().copied().find(|base| *base >= self.end);
        if next != Some(self.end)
            && let Some((place, _)) = &last
            && let Some(merged) = self.find_merged(&bases, place).context("read", &place.path)?
        {
            self.place = Some(merged);
            return Ok(());
        }
        let is_first = next == bases.first().copied();
        if let (Some(base), Some((place, seen))) = (next, &last) {
            // A segment without a whole batch ends at the offset at which it begins.
            let path = FileKind::Log.path(&self.dir, base.0);
            let has_grown = || fs::status(&path).is_ok_and(|file| file.size > *seen);
            if path == place.path && !has_grown() {
                self.stop = Some(self.log_ends(last));
                return Ok(());
            }
        }
        match (next, last) {
            (Some(base), _) if base == self.end => self.enter(base),
            // Retention has deleted the next records.
            (Some(base), _) if is_first => {
                (self.start, self.end) = (base, base);
                self.enter(base)
            }
            (Some(base), Some((place, _))) => {
                let reason = format!("the segment ends, and the next one begins at {base}");
                self.stop = Some(self.damage(&place, reason));
                Ok(())
            }
            (_, last) => {
                self.stop = Some(self.log_ends(last));
                Ok(())
            }
        }
    }

    /// Compaction may have written the next batch into one segment with those that were read.
    fn find_merged(&self, bases: &[Offset], last: &LogLocation) -> io::Result<Option<LogLocation>> {
        let Some(base) = bases.iter().rfind(|base| **base < self.end) else { return Ok(None) };
        let path = FileKind::Log.path(&self.dir, base.0);
        let file = match fs::open(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            file => file?,
        };
        let (status, known) = (file.status()?, last.file.status()?);
        if status.inode == known.inode {
            return Ok(None);
        }
        let position = locate(&file, status.size, Floor::START, self.end)?;
        let place = LogLocation { file: Arc::new(file), path, position };
        Ok((position < status.size).then_some(place))
    }

    fn enter(&mut self, base: Offset) -> Result<(), StorageError> {
        let path = FileKind::Log.path(&self.dir, base.0);
        match fs::open(&path) {
            Ok(file) => {
                self.place = Some(LogLocation { file: Arc::new(file), path, position: 0 });
                Ok(())
            }
            // Deleted since it was listed. The next call lists the segments again.
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            Err(error) => Err(error).context("open", &path),
        }
    }

    fn damage(&self, place: &LogLocation, reason: String) -> Stop {
        let (file, position) = (place.path.clone(), place.position);
        Stop { at: self.end, file, position, reason, is_damage: true }
    }

    fn log_ends(&self, last: Option<(LogLocation, u64)>) -> Stop {
        let (file, position, seen) = match last {
            Some((place, seen)) => (place.path, place.position, seen),
            None => (self.dir.clone(), 0, 0),
        };
        let how = if position < seen { "the log ends inside a batch" } else { "the log ends" };
        Stop { at: self.end, file, position, reason: how.to_owned(), is_damage: false }
    }
}

/// Whether the bytes end inside a batch.
fn is_cut(error: &io::Error) -> bool {
    let inner = error.get_ref().and_then(|inner| inner.downcast_ref::<BatchError>());
    matches!(inner, Some(BatchError::Short { .. }))
}

#[cfg(test)]
mod tests {
    use std::fs::File;
    use std::os::unix::fs::FileExt;

    use super::*;
    use kraft_records::Records;

    const TO: Offset = Offset(1_000);

    /// A batch of three records.
    fn batch(base: i64, epoch: i32, content: &str) -> Records {
        let values = [content.as_bytes(); 3];
        Records::build(Offset(base), epoch, 1, false, values.into_iter())
    }

    fn segment(dir: &Path, batches: &[Records]) -> PathBuf {
        let path = FileKind::Log.path(dir, batches[0].base.0);
        let bytes: Vec<u8> = batches.iter().flat_map(|batch| batch.bytes.to_vec()).collect();
        std::fs::write(&path, bytes).expect("writes");
        path
    }

    fn bases(batches: &[BatchView]) -> Vec<i64> {
        batches.iter().map(|batch| batch.base.0).collect()
    }

    fn read_all(dir: &Path, depth: Depth) -> (Vec<i64>, Stop) {
        let mut view = DataView::open(dir, depth).expect("opens");
        let batches = view.read_below(TO).expect("reads");
        (bases(&batches), view.stop().expect("the log ends somewhere").clone())
    }

    #[test]
    fn a_log_is_read_in_pieces_across_its_segments() {
        let dir = tempfile::tempdir().expect("a directory for the test");
        segment(dir.path(), &[batch(3, 1, "a"), batch(6, 1, "b")]);
        segment(dir.path(), &[batch(9, 2, "c")]);
        let mut view = DataView::open(dir.path(), Depth::Headers).expect("opens");
        assert_eq!(view.start(), Offset(3));
        assert_eq!(bases(&view.read_below(Offset(4)).expect("reads")), [3]);
        assert_eq!(bases(&view.read_below(Offset(10)).expect("reads")), [6, 9]);
        assert_eq!((view.end(), view.stop()), (Offset(12), None));
        assert_eq!(bases(&view.read_below(TO).expect("reads")), [0; 0]);
        let stop = view.stop().expect("the log ends");
        assert_eq!((stop.at, stop.is_damage), (Offset(12), false));
    }

    #[test]
    fn records_that_are_appended_during_a_read_are_read() {
        let dir = tempfile::tempdir().expect("a directory for the test");
        let path = segment(dir.path(), &[batch(0, 1, "a")]);
        let mut view = DataView::open(dir.path(), Depth::Headers).expect("opens");
        assert_eq!(bases(&view.read_below(Offset(2)).expect("reads")), [0]);
        let whole = batch(3, 1, "b").bytes;
        let file = File::options().write(true).open(&path).expect("opens");
        let at = file.metadata().expect("is there").len();
        file.write_all_at(&whole, at).expect("writes");
        segment(dir.path(), &[batch(6, 1, "c")]);
        assert_eq!(bases(&view.read_below(Offset(7)).expect("reads")), [3, 6]);
        assert_eq!(view.stop(), None);
    }

    #[test]
    fn deleting_the_oldest_segments_moves_the_start() {
        let dir = tempfile::tempdir().expect("a directory for the test");
        let first = segment(dir.path(), &[batch(0, 1, "a")]);
        let second = segment(dir.path(), &[batch(3, 1, "b")]);
        segment(dir.path(), &[batch(6, 1, "c")]);
        let mut view = DataView::open(dir.path(), Depth::Headers).expect("opens");
        assert_eq!(bases(&view.read_below(Offset(1)).expect("reads")), [0]);
        std::fs::remove_file(first).expect("is there");
        std::fs::remove_file(second).expect("is there");
        assert_eq!(bases(&view.read_below(Offset(9)).expect("reads")), [6]);
        assert_eq!((view.start(), view.stop()), (Offset(6), None));
    }

    #[test]
    fn a_header_that_does_not_follow_is_damage_and_an_incomplete_end_is_not() {
        let dir = tempfile::tempdir().expect("a directory for the test");
        let mut wrong = batch(3, 2, "b").bytes.to_vec();
        wrong[7] = 4;
        let wrong = Records { bytes: wrong.into(), ..batch(3, 2, "b") };
        segment(dir.path(), &[batch(0, 2, "a"), wrong]);
        let (found, stop) = read_all(dir.path(), Depth::Headers);
        assert_eq!((found, stop.at, stop.is_damage), (vec![0], Offset(3), true));
        segment(dir.path(), &[batch(0, 2, "a"), batch(3, 1, "b")]);
        assert!(read_all(dir.path(), Depth::Headers).1.reason.contains("epoch"));
        let whole = batch(3, 2, "b");
        let cut = Records { bytes: whole.bytes.slice(..whole.bytes.len() - 1), ..whole };
        segment(dir.path(), &[batch(0, 2, "a"), cut]);
        let (found, stop) = read_all(dir.path(), Depth::Headers);
        assert_eq!((found, stop.at, stop.is_damage), (vec![0], Offset(3), false));
        assert!(stop.to_string().contains("inside a batch"), "{stop}");
    }

    #[test]
    fn a_log_can_end_with_a_segment_without_a_whole_batch() {
        let dir = tempfile::tempdir().expect("a directory for the test");
        segment(dir.path(), &[batch(0, 1, "a")]);
        for length in [0, 20] {
            let path = segment(dir.path(), &[batch(3, 1, "b")]);
            File::options().write(true).open(path).expect("opens").set_len(length).expect("cuts");
            let (found, stop) = read_all(dir.path(), Depth::Headers);
            assert_eq!((found, stop.at, stop.is_damage), (vec![0], Offset(3), false));
        }
    }

    #[test]
    fn a_gap_between_segments_is_damage() {
        let dir = tempfile::tempdir().expect("a directory for the test");
        segment(dir.path(), &[batch(0, 1, "a")]);
        segment(dir.path(), &[batch(6, 1, "c")]);
        let (found, stop) = read_all(dir.path(), Depth::Headers);
        assert_eq!((found, stop.at, stop.is_damage), (vec![0], Offset(3), true));
    }

    #[test]
    fn a_changed_payload_is_detected_only_with_checksums() {
        let dir = tempfile::tempdir().expect("a directory for the test");
        let mut wrong = batch(0, 1, "a").bytes.to_vec();
        let last = wrong.len() - 2;
        wrong[last] ^= 1;
        segment(dir.path(), &[Records { bytes: wrong.into(), ..batch(0, 1, "a") }]);
        assert_eq!(read_all(dir.path(), Depth::Headers).0, [0]);
        let (found, stop) = read_all(dir.path(), Depth::Checksums);
        assert_eq!((found, stop.is_damage), (vec![], true));
        assert!(stop.reason.contains("checksum"), "{stop}");
    }

    #[test]
    fn a_missing_log_is_empty() {
        let dir = tempfile::tempdir().expect("a directory for the test");
        let (found, stop) = read_all(&dir.path().join("orders-0"), Depth::Headers);
        assert_eq!((found, stop.at, stop.is_damage), (vec![], Offset(0), false));
    }
}
