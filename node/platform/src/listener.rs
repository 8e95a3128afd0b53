//! Listeners, which accept connections.

use std::future::poll_fn;
use std::io;
use std::net::{SocketAddr, TcpListener};
use std::sync::Arc;
use std::task::{Context, Poll};

use super::names::resolve;
use super::stand_in::StandIn;
use super::{Connection, replaced};

/// Connections to an address of another platform.
pub trait Incoming: Send + Sync {
    fn address(&self) -> SocketAddr;
    fn poll_accept(&self, cx: &mut Context<'_>) -> Poll<io::Result<(Connection, SocketAddr)>>;
}

/// A bound socket. Several threads may each serve a clone.
pub enum Socket {
    Tcp(TcpListener),
    Other(Arc<dyn Incoming>),
}

/// A socket that accepts connections on this thread.
pub enum Listener {
    Tcp(tokio::net::TcpListener),
    Other(Arc<dyn Incoming>),
}

impl From<TcpListener> for Socket {
    fn from(socket: TcpListener) -> Socket {
        Socket::Tcp(socket)
    }
}

impl Socket {
    pub fn bind(host: &str, port: u16) -> io::Result<Socket> {
        let other = replaced(|platform| {
            let host = host.parse().map_err(io::Error::other)?;
            platform.bind(SocketAddr::new(host, port))
        });
        match (other, StandIn::of_this_process()) {
            (Some(other), _) => other.map(Socket::Other),
            (None, Some(container)) => container.bind(port).map(Socket::Tcp),
            (None, None) => TcpListener::bind(&resolve(host, port)?[..]).map(Socket::Tcp),
        }
    }

    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        match self {
            Socket::Tcp(socket) => socket.local_addr(),
            Socket::Other(socket) => Ok(socket.address()),
        }
    }

    pub fn try_clone(&self) -> io::Result<Socket> {
        match self {
            Socket::Tcp(socket) => socket.try_clone().map(Socket::Tcp),
            Socket::Other(socket) => Ok(Socket::Other(Arc::clone(socket))),
        }
    }

    /// Accepts connections on this thread from now on. Must be called in its runtime.
    pub fn listen(self) -> io::Result<Listener> {
        match self {
            Socket::Tcp(socket) => {
                socket.set_nonblocking(true)?;
                tokio::net::TcpListener::from_std(socket).map(Listener::Tcp)
            }
            Socket::Other(socket) => Ok(Listener::Other(socket)),
        }
    }
}

impl Listener {
    pub async fn accept(&self) -> io::Result<(Connection, SocketAddr)> {
        match self {
            Listener::Tcp(socket) => {
                let (stream, from) = socket.accept().await?;
                Ok((Connection::Tcp(stream), from))
            }
            Listener::Other(socket) => poll_fn(|cx| socket.poll_accept(cx)).await,
        }
    }
}
