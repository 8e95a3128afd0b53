//! Connections to other processes.

use std::fs::File;
use std::io::{self, IoSlice};
use std::net::SocketAddr;
use std::os::fd::{AsFd, OwnedFd};
use std::pin::Pin;
use std::task::{Context, Poll};

use rustix::net::{SendFlags, sendmsg};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;

use super::names::look_up;
use super::{is_replaced, replaced};

/// The bytes of a connection that is not TCP.
pub trait Stream: AsyncRead + AsyncWrite + Unpin + Send {
    /// As [`Connection::second_descriptor`], if there is a TCP socket below.
    fn second_descriptor(&self) -> Option<OwnedFd> {
        None
    }
}

pub enum Connection {
    Tcp(TcpStream),
    /// Encrypted, or of the platform that has [replaced](super::replace) this computer.
    Other {
        stream: Box<dyn Stream>,
        peer: SocketAddr,
    },
}

impl From<TcpStream> for Connection {
    fn from(stream: TcpStream) -> Connection {
        Connection::Tcp(stream)
    }
}

/// Connects to an address.
pub async fn connect(address: SocketAddr) -> io::Result<Connection> {
    if let Some(connecting) = replaced(|platform| platform.connect(address)) {
        return connecting.await;
    }
    over_tcp(&[address]).await
}

/// Tries all addresses of a host.
async fn over_tcp(addresses: &[SocketAddr]) -> io::Result<Connection> {
    let stream = TcpStream::connect(addresses).await?;
    stream.set_nodelay(true)?;
    Ok(Connection::Tcp(stream))
}

/// Connects to `HOST:PORT`.
pub async fn connect_to(address: &str) -> io::Result<Connection> {
    if is_replaced() {
        return connect(address.parse().map_err(io::Error::other)?).await;
    }
    over_tcp(&look_up(address).await?).await
}

impl Connection {
    pub fn set_nodelay(&self) -> io::Result<()> {
        match self {
            Connection::Tcp(stream) => stream.set_nodelay(true),
            Connection::Other { .. } => Ok(()),
        }
    }

    pub fn peer_addr(&self) -> io::Result<SocketAddr> {
        match self {
            Connection::Tcp(stream) => stream.peer_addr(),
            Connection::Other { peer, .. } => Ok(*peer),
        }
    }

    /// Lets the kernel send up to `size` bytes of a file, without a copy. `None` if it cannot do that for this connection or
    /// this file.
    #[cfg(target_os = "linux")]
    pub fn poll_send_file(
        &self,
        cx: &mut Context<'_>,
        file: &File,
        mut position: u64,
        size: usize,
    ) -> Poll<io::Result<Option<usize>>> {
        self.poll_send(cx, |stream| rustix::fs::sendfile(stream, file, Some(&mut position), size))
    }

    /// Only Linux sends files without a copy.
    #[cfg(not(target_os = "linux"))]
    pub fn poll_send_file(
        &self,
        _: &mut Context<'_>,
        _: &File,
        _: u64,
        _: usize,
    ) -> Poll<io::Result<Option<usize>>> {
        Poll::Ready(Ok(None))
    }

    /// Sends bytes that wait for those of the next write, so that they need no packet of their own. `None` if this
    /// connection cannot do that.
    pub fn poll_send_prefix(
        &self,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<Option<usize>>> {
        #[cfg(target_os = "linux")]
        let flags = SendFlags::MORE | SendFlags::NOSIGNAL;
        #[cfg(not(target_os = "linux"))]
        let flags = SendFlags::empty();
        self.poll_send(cx, |stream| sendmsg(stream, slices, &mut Default::default(), flags))
    }

    fn poll_send(
        &self,
        cx: &mut Context<'_>,
        mut send: impl FnMut(&TcpStream) -> rustix::io::Result<usize>,
    ) -> Poll<io::Result<Option<usize>>> {
        use io::ErrorKind::{Interrupted, InvalidInput, Unsupported, WouldBlock};
        let Connection::Tcp(stream) = self else { return Poll::Ready(Ok(None)) };
        loop {
            std::task::ready!(stream.poll_write_ready(cx))?;
            match stream.try_io(tokio::io::Interest::WRITABLE, || Ok(send(stream)?)) {
                Err(error) if matches!(error.kind(), WouldBlock | Interrupted) => {}
                Err(error) if matches!(error.kind(), InvalidInput | Unsupported) => {
                    return Poll::Ready(Ok(None));
                }
                sent => return Poll::Ready(sent.map(Some)),
            }
        }
    }

    /// A second descriptor of a TCP socket, which keeps it open.
    pub fn second_descriptor(&self) -> Option<OwnedFd> {
        match self {
            Connection::Tcp(stream) => stream.as_fd().try_clone_to_owned().ok(),
            Connection::Other { stream, .. } => stream.second_descriptor(),
        }
    }
}

impl AsyncRead for Connection {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Connection::Tcp(stream) => Pin::new(stream).poll_read(cx, buf),
            Connection::Other { stream, .. } => Pin::new(stream).poll_read(cx, buf),
        }
    }
}

impl AsyncWrite for Connection {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Connection::Tcp(stream) => Pin::new(stream).poll_write(cx, bytes),
            Connection::Other { stream, .. } => Pin::new(stream).poll_write(cx, bytes),
        }
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Connection::Tcp(stream) => Pin::new(stream).poll_write_vectored(cx, slices),
            Connection::Other { stream, .. } => Pin::new(stream).poll_write_vectored(cx, slices),
        }
    }

    fn is_write_vectored(&self) -> bool {
        match self {
            Connection::Tcp(stream) => stream.is_write_vectored(),
            Connection::Other { stream, .. } => stream.is_write_vectored(),
        }
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Connection::Tcp(stream) => Pin::new(stream).poll_flush(cx),
            Connection::Other { stream, .. } => Pin::new(stream).poll_flush(cx),
        }
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Connection::Tcp(stream) => Pin::new(stream).poll_shutdown(cx),
            Connection::Other { stream, .. } => Pin::new(stream).poll_shutdown(cx),
        }
    }
}
