//! Writes records to standard output, and knows which ones have got there.

use std::fs::File;
use std::io::{self, Write};
use std::ops::Range;
use std::os::fd::AsFd;
use std::os::unix::fs::FileTypeExt;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use kraft_client::{ClientError, Fetched};
use kraft_records::{BatchView, Record};
use tokio::io::Interest;
use tokio::net::unix::pipe;
use tokio::sync::oneshot;

use kraft_admin::registry::{Decoded, Schemas};
use kraft_admin::signals::Signals;
use kraft_output::{Failure, stdout_failed};

/// So much text is gathered before it is written.
const BUFFER: usize = 1 << 20;
/// The size of a pipe. After a signal, a piece that was begun counts as not written.
const PIECE: usize = 64 * 1024;
/// After a signal, the reader of the output has this time to take what is being written.
const GRACE: Duration = Duration::from_secs(1);

/// Where a record is.
pub struct Origin<'a> {
    pub topic: &'a str,
    pub partition: i32,
    pub batch: &'a BatchView,
    /// Its key and its value, if they name a schema and a registry is asked.
    pub decoded: [Option<Decoded>; 2],
}

/// Appends the text of a record.
pub type Format<'a> =
    &'a mut dyn FnMut(&mut Vec<u8>, &Origin<'_>, &Record<'_>) -> Result<(), Failure>;

/// Why printing has ended early.
#[derive(Debug)]
pub enum Stop {
    Idle,
    /// With the exit code for it.
    Signal(u8),
    /// A signal has come while the consumer was leaving.
    Impatience(u8),
    Client(ClientError),
    /// A batch cannot be read. The next one is at this partition and offset.
    Damage(ClientError, (i32, i64)),
    Failed(Failure),
}

impl From<ClientError> for Stop {
    fn from(error: ClientError) -> Stop {
        Stop::Client(error)
    }
}

pub struct Printer<'a> {
    pub signals: Signals,
    /// The records that it may still print.
    pub left: u64,
    pub count: u64,
    pub schemas: Option<Schemas>,
    format: Format<'a>,
    out: Arc<File>,
    /// The output again, if it is a pipe.
    watched: Option<pipe::Sender>,
    text: Vec<u8>,
    /// Where each record ends in `text`, and its offset.
    marks: Vec<(usize, i64)>,
    scratch: Vec<u8>,
}

/// The offset from which records were not printed, if there are such; and the reason, unless it is a limit.
type Printed = (Option<i64>, Result<(), Stop>);

/// Waits until nobody reads the pipe any more. Linux reports that as an error, and macOS as the end of writing.
async fn reader_ended(pipe: &pipe::Sender) -> io::Result<()> {
    loop {
        let ready = pipe.ready(Interest::WRITABLE | Interest::ERROR).await?;
        if ready.is_error() || ready.is_write_closed() {
            return Ok(());
        }
        // The pipe only has room. This forgets that, so that the next turn waits.
        let _ = pipe.try_io(|| Err::<(), _>(io::ErrorKind::WouldBlock.into()));
    }
}

impl<'a> Printer<'a> {
    pub fn new(format: Format<'a>, most: Option<u64>) -> Result<Printer<'a>, Failure> {
        let out = io::stdout().as_fd().try_clone_to_owned().map_err(stdout_failed)?;
        let out = Arc::new(File::from(out));
        let is_pipe = |file: &File| file.metadata().is_ok_and(|it| it.file_type().is_fifo());
        let watched = out
            .try_clone()
            .ok()
            .filter(is_pipe)
            .and_then(|it| pipe::Sender::from_file_unchecked(it).ok());
        let (text, marks, scratch) = Default::default();
        let (signals, left) = (Signals::catch()?, most.unwrap_or(u64::MAX));
        Ok(Printer {
            signals,
            left,
            count: 0,
            schemas: None,
            format,
            out,
            watched,
            text,
            marks,
            scratch,
        })
    }

    /// Does `work` unless a signal comes first, or the reader of the output ends.
    pub async fn meanwhile<T>(&mut self, work: impl Future<Output = T>) -> Result<T, Stop> {
        let closed = async {
            if let Some(pipe) = &self.watched
                && reader_ended(pipe).await.is_ok()
            {
                return;
            }
            std::future::pending().await
        };
        tokio::select! {
            biased;
            done = self.signals.unless(work) => done.map_err(Stop::Signal),
            () = closed => Err(Stop::Failed(Failure::ClosedPipe)),
        }
    }

    /// Prints the records below `end`.
    pub async fn print(&mut self, topic: &str, fetched: &Fetched, end: i64) -> Printed {
        if let Some(schemas) = &mut self.schemas {
            let learnt =
                self.signals.unless(schemas.learn(&fetched.batches)).await.map_err(Stop::Signal);
            if let Err(stop) = learnt.and_then(|it| it.map_err(Stop::Failed)) {
                return (Some(fetched.from), Err(stop));
            }
        }
        for (index, batch) in fetched.batches.iter().enumerate() {
            let (rest, gathered) =
                self.gather((topic, fetched.partition), batch, fetched.from..end);
            if rest.is_some() || self.text.len() >= BUFFER || index + 1 == fetched.batches.len() {
                let (unwritten, written) = self.write().await;
                let following = fetched.batches.get(index + 1).map(|_| batch.end_offset());
                match written.and(gathered) {
                    Ok(()) if rest.is_none() => {}
                    result => return (unwritten.or(rest).or(following), result),
                }
            }
        }
        (None, Ok(()))
    }

    fn gather(
        &mut self,
        (topic, partition): (&str, i32),
        batch: &BatchView,
        Range { start: from, end }: Range<i64>,
    ) -> Printed {
        let Printer { left, count, format, text, marks, scratch, schemas, .. } = self;
        let in_use = schemas.as_ref().filter(|schemas| schemas.ids().next().is_some());
        let mut decoded =
            in_use.map(|schemas| schemas.decode(batch, from..end, *left)).unwrap_or_default();
        let (mut next, mut rest, mut result) = (from.max(batch.header.base.0), None, Ok(()));
        let read = batch.for_each_record(scratch, |record| {
            let (offset, length) = (record.offset.0, text.len());
            if offset < from || rest.is_some() {
                return;
            } else if offset >= end || *left == 0 {
                rest = Some(offset);
                return;
            }
            (*left, *count, next) = (*left - 1, *count + 1, offset + 1);
            let origin = Origin { topic, partition, batch, decoded: decoded.take(&record) };
            match format(text, &origin, &record) {
                Ok(()) => marks.push((text.len(), offset)),
                // As for Kafka's tool, the next run begins behind it.
                Err(failure) => {
                    text.truncate(length);
                    (rest, result) = (Some(next), Err(Stop::Failed(failure)));
                }
            }
        });
        match read {
            Err(error) if rest.is_none() => {
                let error = ClientError::Records { topic: topic.to_owned(), partition, error };
                (Some(next), Err(Stop::Damage(error, (partition, batch.end_offset()))))
            }
            _ => (rest, result),
        }
    }

    /// On a thread, so that heartbeats and signals do not wait for a full pipe.
    async fn write(&mut self) -> Printed {
        let (text, marks) = (std::mem::take(&mut self.text), std::mem::take(&mut self.marks));
        let (out, written) = (Arc::clone(&self.out), Arc::new(AtomicUsize::new(0)));
        let (progress, (sender, mut done)) = (Arc::clone(&written), oneshot::channel());
        std::thread::spawn(move || {
            let write = |piece: &[u8]| {
                (&*out)
                    .write_all(piece)
                    .map(|()| _ = progress.fetch_add(piece.len(), Ordering::SeqCst))
            };
            // The command may have given up.
            let _ = sender.send(text.chunks(PIECE).try_for_each(write));
        });
        let result = match self.signals.unless(&mut done).await {
            Ok(sent) => sent
                .unwrap_or_else(|error| Err(io::Error::other(error)))
                .map_err(|it| Stop::Failed(stdout_failed(it))),
            Err(code) => {
                let _ = tokio::time::timeout(GRACE, done).await;
                Err(Stop::Signal(code))
            }
        };
        let written = written.load(Ordering::SeqCst);
        (marks.iter().find(|mark| mark.0 > written).map(|mark| mark.1), result)
    }
}

#[cfg(test)]
mod tests {
    use kraft_records::{BatchBuilder, BatchIter, Codec, Identity};

    use super::*;

    /// The offsets 0 to 3, of which the first was read before.
    fn fetched() -> Fetched {
        let mut builder = BatchBuilder::new(256);
        for value in [b"a", b"b", b"c", b"d"] {
            builder.append(7, None, Some(value));
        }
        let sealed = builder.seal(Codec::None, Identity::NONE).expect("nothing is compressed");
        let batches = BatchIter::new(sealed.bytes).collect::<Result<_, _>>();
        Fetched { partition: 3, from: 1, batches: batches.expect("it is whole") }
    }

    async fn print(fetched: &Fetched, most: u64, end: i64) -> (String, Printed) {
        let mut format = |out: &mut Vec<u8>, _: &Origin<'_>, record: &Record<'_>| {
            out.extend(record.value.unwrap_or_default());
            Ok(())
        };
        let (reader, writer) = io::pipe().expect("a pipe");
        let mut printer = Printer::new(&mut format, Some(most)).expect("it has an output");
        printer.out = Arc::new(std::os::fd::OwnedFd::from(writer).into());
        let printed = printer.print("t", fetched, end).await;
        drop(printer);
        (io::read_to_string(reader).expect("it is ASCII"), printed)
    }

    #[tokio::test]
    async fn the_first_record_that_is_not_printed_is_named() {
        for (most, end, text, rest) in
            [(9, 3, "bc", Some(3)), (1, 4, "b", Some(2)), (3, 4, "bcd", None)]
        {
            let (printed, (found, result)) = print(&fetched(), most, end).await;
            assert_eq!((&*printed, found, result.is_ok()), (text, rest, true));
        }
    }

    #[tokio::test]
    async fn an_unreadable_batch_comes_with_the_place_behind_it() {
        let mut fetched = fetched();
        fetched.batches[0].header.record_count = 9;
        let (_, (_, result)) = print(&fetched, 9, 9).await;
        assert!(matches!(result, Err(Stop::Damage(_, (3, 4)))), "{result:?}");
    }
}
