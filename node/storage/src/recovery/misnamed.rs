//! D7: a segment's name is its base offset, and has no checksum. The batches show if it is wrong.

use std::io;

use kraft_model::Offset;

use crate::disk::open_files::FileKind;
use crate::fs;
use crate::log::SegmentedLog;
use crate::read::chunk_reader::ChunkReader;
use crate::segment::Segment;

impl SegmentedLog {
    /// Gives segments their names back. Only those are read that have no time index of the same name: `indexed` has the others.
    pub(super) fn correct_names(
        &mut self,
        bases: &mut Vec<Offset>,
        indexed: &[Offset],
    ) -> io::Result<()> {
        for name in bases.clone().into_iter().filter(|name| indexed.binary_search(name).is_err()) {
            let Some(base) = self.other_base(name, bases, indexed)? else { continue };
            tracing::warn!(log = %self.dir().display(), %name, %base, "a segment has a wrong name");
            bases.retain(|other| *other != name);
            match bases.binary_search(&base) {
                // A running broker has missed the file, and has written it again.
                Ok(_) => self.rename_away(name, crate::cleaner::REPLACED)?,
                Err(at) => {
                    let path = |base| self.home.path(FileKind::Log, base);
                    fs::rename(path(name), path(base))?;
                    self.home.files.forget(self.home.key(FileKind::Log, name));
                    self.names_changed = true;
                    bases.insert(at, base);
                }
            }
        }
        Ok(())
    }

    /// The base in the segment's first batch, if that is not its name, and a neighbour or an index confirms it.
    fn other_base(
        &self,
        name: Offset,
        bases: &[Offset],
        indexed: &[Offset],
    ) -> io::Result<Option<Offset>> {
        let file = self.home.open(FileKind::Log, name)?;
        let mut reader = ChunkReader::new(&file, file.size()?);
        let claimed = reader.header(0)?.ok().map(|header| header.base);
        let Some(base) = claimed.filter(|base| *base != name) else { return Ok(None) };
        let Ok(first) = reader.batch(0, base, i32::MIN)? else { return Ok(None) };
        let ends_there = |before: &Offset| {
            let size =
                fs::status(self.home.path(FileKind::Log, *before)).ok().map(|status| status.size);
            let measured = |size| Segment::found(*before..base, size).measure(&self.home).ok()?;
            size.is_some() && size.and_then(measured) == size
        };
        let is_confirmed = match file.size()? > first.size as u64 {
            true => reader.batch(first.size as u64, first.end(), i32::MIN)?.is_ok(),
            false => {
                let before = bases.iter().rfind(|other| **other < base && **other != name);
                indexed.contains(&base) || before.is_some_and(ends_there)
            }
        };
        Ok(is_confirmed.then_some(base))
    }
}
