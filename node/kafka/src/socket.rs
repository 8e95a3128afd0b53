//! A client's stream, which the two halves of its connection share.

use std::cell::RefCell;
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use kraft_base::limits::one_at_a_time::{OneAtATime, Permit};
use kraft_storage::FileRange;

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// The bytes of a file that are copied at once. TLS buffers no more.
const COPIED: usize = 64 * 1024;

/// An encrypted connection that has more to do waits for this permit, and yields with it. Between
/// two of them all other tasks of the thread run, so a request waits for one turn, and not for one
/// of each connection. The permit must end before the work, which may wait for the client.
pub(crate) async fn next_turn() -> Permit {
    thread_local!(static TURNS: OneAtATime = OneAtATime::default());
    TURNS.with(OneAtATime::clone).acquire().await
}

/// A part of a response with ranges of files.
pub enum Part<'a> {
    /// The bytes before a range.
    Prefix(&'a [IoSlice<'a>]),
    Range(&'a FileRange),
}

/// Sends the beginning of a part, a range without a copy, and returns its size. `None` if the stream cannot.
pub(crate) type SendFile<S> =
    fn(&mut S, &mut Context<'_>, Part<'_>) -> Poll<io::Result<Option<usize>>>;

pub struct Socket<S> {
    stream: RefCell<S>,
    send_file: SendFile<S>,
    /// Each byte that it sends costs processor time.
    pub(crate) is_encrypted: bool,
}

impl<S: AsyncWrite + Unpin> Socket<S> {
    pub fn new(stream: S, send_file: SendFile<S>, is_encrypted: bool) -> Socket<S> {
        Socket { stream: RefCell::new(stream), send_file, is_encrypted }
    }

    pub(crate) fn poll_write(
        &self,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let stream = &mut *self.stream.borrow_mut();
        match slices {
            // TLS would go on with a single slice until the socket is full.
            [one] if self.is_encrypted => {
                Pin::new(stream).poll_write(cx, &one[..one.len().min(COPIED)])
            }
            [one] => Pin::new(stream).poll_write(cx, one),
            _ => Pin::new(stream).poll_write_vectored(cx, slices),
        }
    }

    /// As [`Socket::poll_write`], for bytes that a range follows at once.
    pub(crate) fn poll_write_prefix(
        &self,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let sent =
            ready!((self.send_file)(&mut self.stream.borrow_mut(), cx, Part::Prefix(slices)))?;
        sent.map_or_else(|| self.poll_write(cx, slices), |sent| Poll::Ready(Ok(sent)))
    }

    /// Sends the beginning of a range, and returns its size.
    pub(crate) fn poll_send(
        &self,
        cx: &mut Context<'_>,
        range: &FileRange,
    ) -> Poll<io::Result<usize>> {
        if let Some(sent) =
            ready!((self.send_file)(&mut self.stream.borrow_mut(), cx, Part::Range(range)))?
        {
            return Poll::Ready(Ok(sent));
        }
        // What a full buffer does not take would be read twice.
        ready!(self.poll_flush(cx))?;
        let bytes = range.file.read_at(range.position, range.size.min(COPIED))?;
        self.poll_write(cx, &[IoSlice::new(&bytes)])
    }

    pub(crate) fn poll_flush(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut *self.stream.borrow_mut()).poll_flush(cx)
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for &Socket<S> {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut *self.stream.borrow_mut()).poll_read(cx, buf)
    }
}
