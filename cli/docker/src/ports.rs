//! Ports that lead to other ports. As in Docker, a published port accepts connections while its container runs, also
//! before anything listens inside: Testcontainers for Go waits for that before it writes the start script.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::rc::Rc;
use std::time::Duration;

use futures_util::future::LocalBoxFuture;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::io::{AsyncRead, AsyncWrite, copy_bidirectional_with_sizes};
use tokio::net::TcpListener;
use tokio::task::{JoinHandle, spawn_local};

const BUFFER_BYTES: usize = 64 * 1024;
/// The pause after a connection could not be accepted for lack of file descriptors.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

pub(crate) trait Duplex: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Duplex for T {}

pub(crate) type Stream = Box<dyn Duplex>;
/// Opens the connection to which an accepted one is joined.
pub(crate) type Dial = Rc<dyn Fn() -> LocalBoxFuture<'static, io::Result<Stream>>>;

/// A task that ends when this is dropped.
pub(crate) struct Task(JoinHandle<()>);

impl Task {
    pub(crate) fn spawn(work: impl Future<Output = ()> + 'static) -> Task {
        Task(detach(Box::pin(work)))
    }

    /// Returns when its sockets are closed.
    pub(crate) async fn end(mut self) {
        self.0.abort();
        let _ = (&mut self.0).await;
    }
}

impl Drop for Task {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// Not generic, so that the runtime's code for a task is compiled once.
pub(crate) fn detach(work: LocalBoxFuture<'static, ()>) -> JoinHandle<()> {
    spawn_local(work)
}

/// Each needs two descriptors. macOS allows 256 at first, and at most 10,240.
pub(crate) fn allow_many_connections() {
    let limit = getrlimit(Resource::Nofile);
    for current in [limit.current.max(Some(10_240)), limit.maximum] {
        let _ = setrlimit(Resource::Nofile, Rlimit { current, ..limit });
    }
}

/// Listens at `localhost`, which for some clients is `::1`.
pub(crate) fn publish(port: u16, dial: &Dial) -> io::Result<Vec<Task>> {
    let first = forward(Ipv4Addr::LOCALHOST.into(), port, Rc::clone(dial))?;
    Ok(forward(Ipv6Addr::LOCALHOST.into(), port, Rc::clone(dial))
        .into_iter()
        .chain([first])
        .collect())
}

pub(crate) fn forward(host: IpAddr, port: u16, dial: Dial) -> io::Result<Task> {
    let listener = std::net::TcpListener::bind((host, port))?;
    listener.set_nonblocking(true)?;
    let listener = TcpListener::from_std(listener)?;
    Ok(Task::spawn(async move {
        loop {
            match listener
                .accept()
                .await
                .and_then(|(client, _)| client.set_nodelay(true).map(|()| client))
            {
                Ok(client) => _ = detach(Box::pin(join(Box::new(client), dial()))),
                Err(_) => tokio::time::sleep(ACCEPT_PAUSE).await,
            }
        }
    }))
}

/// Copies in both directions. The client sees any error as the end of its connection.
pub(crate) async fn join(mut client: Stream, server: LocalBoxFuture<'_, io::Result<Stream>>) {
    if let Ok(mut server) = server.await {
        let _ = copy_bidirectional_with_sizes(&mut client, &mut server, BUFFER_BYTES, BUFFER_BYTES)
            .await;
    }
}
