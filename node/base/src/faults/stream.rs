//! The streams of a node, with a place for faults.

use std::io::{self, IoSlice};
use std::os::fd::OwnedFd;
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll};

use kraft_model::NodeId;
use kraft_platform::Connection;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::late::Late;
use super::{End, Faults, Shared, Way};

/// A stream that may be cut or slow. Without orders it is the stream itself.
pub struct Faulty<S> {
    // First, because the line keeps the socket open if need be.
    inner: S,
    line: Option<Box<Line>>,
}

struct Line {
    shared: Arc<Shared>,
    end: Arc<OnceLock<End>>,
    late: Late,
    /// A second descriptor of a client's socket.
    socket: Option<OwnedFd>,
}

/// Names the node at the other end of an accepted stream, as soon as it is known.
pub struct Caller(Option<Arc<OnceLock<End>>>);

impl Caller {
    pub fn is(&self, node: NodeId) {
        if let Some(end) = &self.0 {
            // It is named once.
            let _ = end.set(End::Node(node));
        }
    }
}

impl Faults {
    /// A stream that this node has dialled.
    pub fn to<S>(&self, peer: NodeId, stream: S) -> Faulty<S> {
        let (stream, caller) = self.from_unknown(stream);
        caller.is(peer);
        stream
    }

    /// A stream that another node has dialled.
    pub fn from_unknown<S>(&self, inner: S) -> (Faulty<S>, Caller) {
        let end = self.shared.as_ref().map(|_| Arc::default());
        let line = self.line(end.clone(), None);
        (Faulty { inner, line }, Caller(end))
    }

    /// A client's stream.
    pub fn from_client(&self, inner: Connection) -> Faulty<Connection> {
        let end = self.shared.as_ref().map(|_| Arc::new(OnceLock::from(End::Client)));
        let socket = end.as_ref().and_then(|_| inner.second_descriptor());
        Faulty { line: self.line(end, socket), inner }
    }

    fn line(&self, end: Option<Arc<OnceLock<End>>>, socket: Option<OwnedFd>) -> Option<Box<Line>> {
        let shared = Arc::clone(self.shared.as_ref()?);
        Some(Box::new(Line { shared, end: end?, late: Late::default(), socket }))
    }
}

impl Line {
    fn is_cut(&self, way: Way, cx: &Context<'_>) -> bool {
        self.shared.closes_way(self.end.get().copied(), way, Some(cx))
    }
}

impl Drop for Line {
    fn drop(&mut self) {
        // In a silent network the other end does not notice that a socket is closed.
        if self.shared.closes(self.end.get().copied(), None)
            && let Some(socket) = self.socket.take()
        {
            self.shared.linger(socket);
        }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Faulty<S> {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let Faulty { inner, line } = self.get_mut();
        let Some(line) = line else { return Pin::new(inner).poll_read(cx, buf) };
        if line.is_cut(Way::In, cx) {
            return Poll::Pending;
        }
        let delay = line.shared.delay();
        match delay.is_zero() && line.late.is_empty() {
            true => Pin::new(inner).poll_read(cx, buf),
            false => line.late.poll_read(inner, delay, cx, buf),
        }
    }
}

impl<S: AsyncWrite + Unpin> Faulty<S> {
    /// The stream itself, unless it is cut.
    pub fn writer(&mut self, cx: &Context<'_>) -> Poll<Pin<&mut S>> {
        match self.line.as_ref().is_some_and(|line| line.is_cut(Way::Out, cx)) {
            true => Poll::Pending,
            false => Poll::Ready(Pin::new(&mut self.inner)),
        }
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Faulty<S> {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        std::task::ready!(self.get_mut().writer(cx)).poll_write(cx, bytes)
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        std::task::ready!(self.get_mut().writer(cx)).poll_write_vectored(cx, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.inner.is_write_vectored()
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.get_mut().inner).poll_flush(cx)
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut().writer(cx) {
            Poll::Ready(inner) => inner.poll_shutdown(cx),
            // The last message is lost.
            Poll::Pending => Poll::Ready(Ok(())),
        }
    }
}
