//! Gives clients that send raw bytes a login: a port on loopback whose connections continue to a `SASL_SSL`
//! listener, after the TLS handshake and a login by PLAIN.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::thread::JoinHandle;

use kraft_client::Security;
use proto_kafka::messages::{SaslAuthenticateRequest, SaslHandshakeRequest};
use tokio::io::{AsyncReadExt, AsyncWriteExt, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::oneshot;

use crate::wait::eventually;
use crate::wire;

/// Dropping it closes all its connections and its port.
#[derive(Debug)]
pub struct Tunnel {
    pub address: SocketAddr,
    /// The thread ends when the sender is dropped.
    serving: Option<(oneshot::Sender<()>, JoinHandle<()>)>,
}

#[derive(Clone)]
struct Route {
    target: SocketAddr,
    security: Security,
    login: String,
}

impl Tunnel {
    /// `authority` has issued the certificate of the listener at `target`.
    pub fn open(target: SocketAddr, authority: &Path, user: &str, password: &str) -> Tunnel {
        Tunnel::open_on(0, target, authority, user, password)
    }

    /// The same on this port, or on any free one if it is 0.
    pub(crate) fn open_on(
        port: u16,
        target: SocketAddr,
        authority: &Path,
        user: &str,
        password: &str,
    ) -> Tunnel {
        let security = Security::read(&|key| match key {
            "security.protocol" => Some("SSL".to_owned()),
            "ssl.truststore.location" => Some(authority.display().to_string()),
            _ => None,
        });
        let security = security.expect("a certificate");
        let route = Route { target, security, login: format!("\0{user}\0{password}") };
        // A child that another test is starting has the port's earlier socket until it calls exec.
        let listener = eventually("the tunnel's port is free", || {
            std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, port)).ok()
        });
        let address = listener.local_addr().expect("it is bound");
        let (open, closed) = oneshot::channel();
        let thread = std::thread::spawn(move || {
            serve(listener, &route, closed).expect("the tunnel accepts")
        });
        Tunnel { address, serving: Some((open, thread)) }
    }
}

impl Drop for Tunnel {
    fn drop(&mut self) {
        if let Some((open, thread)) = self.serving.take() {
            drop(open);
            // Its panic has been printed, and its clients have failed.
            let _ = thread.join();
        }
    }
}

#[tokio::main(flavor = "current_thread")]
async fn serve(
    listener: std::net::TcpListener,
    route: &Route,
    mut closed: oneshot::Receiver<()>,
) -> io::Result<()> {
    listener.set_nonblocking(true)?;
    let listener = TcpListener::from_std(listener)?;
    loop {
        tokio::select! {
            accepted = listener.accept() => tokio::spawn(forward(accepted?.0, route.clone())),
            _ = &mut closed => return Ok(()),
        };
    }
}

/// After a failed login the broker closes the connection, which the client notices.
async fn forward(mut client: TcpStream, route: Route) -> io::Result<()> {
    let broker = TcpStream::connect(route.target).await?;
    client.set_nodelay(true).and(broker.set_nodelay(true))?;
    let tls = route.security.tls.expect("the protocol is SSL");
    let (mut broker, _) = tls.secure("localhost", broker.into()).await?;
    let handshake = SaslHandshakeRequest::default().with_mechanism("PLAIN".into());
    let login = SaslAuthenticateRequest::default().with_auth_bytes(route.login.into());
    for request in [wire::frame(1, 0, &handshake)?, wire::frame(1, 0, &login)?] {
        broker.write_all(&request).await?;
        broker.flush().await?;
        let length = broker.read_u32().await?;
        broker.read_exact(&mut vec![0; length as usize]).await?;
    }
    copy_bidirectional(&mut client, &mut broker).await.map(drop)
}
