//! The issuer's endpoint needs no certificate, so it is limited, and leads nowhere else.

use std::io::{Read, Write};
use std::net::{IpAddr, TcpListener, TcpStream};
use std::time::{Duration, SystemTime};

use bytes::Bytes;
use kraft_base::limits::{HANDSHAKES, ISSUER_REQUEST};
use kraft_peer as peer;
use kraft_peer::issuing::{self, IssuingError, Token, join};
use kraft_peer::{PREFACE, connect};
use kraft_platform::Connection;
use kraft_tls::{Client, Settings};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;

use super::hosts::{Host, authority, first, key};
use crate::support::{DEADLINE, Node};

/// A connection without a certificate to the token's issuer.
async fn open(token: &Token, protocol: &'static [u8]) -> std::io::Result<Connection> {
    let client = Client::new(Settings::pinned(token.claims.authority, protocol)).expect("no files");
    let (host, port) = &token.claims.address;
    Ok(client.secure("kraft", connect(host, *port).await?).await?.0)
}

/// Sends `bytes`, and returns all that arrives until the issuer closes the connection.
async fn until_closed(mut stream: Connection, bytes: &[u8]) -> String {
    let mut received = Vec::new();
    let exchange = async {
        stream.write_all(bytes).await?;
        stream.flush().await?;
        stream.read_to_end(&mut received).await
    };
    // A reset closes it, too.
    let _ = timeout(DEADLINE, exchange).await.expect("the issuer closes the connection");
    String::from_utf8_lossy(&received).into_owned()
}

#[tokio::test]
async fn the_issuer_gives_a_stranger_neither_a_link_nor_a_certificate() {
    let (host, mut issuer) = first().await;
    let token = host.token(4, &issuer, SystemTime::now());
    let stream = || async { open(&token, issuing::PROTOCOL).await.expect("a handshake") };
    assert_eq!(until_closed(stream().await, &PREFACE).await, "");
    // An empty request is a renewal.
    let response = until_closed(stream().await, &[&[0; 4], &PREFACE[..]].concat()).await;
    assert!(response.ends_with(r#"{"Err":"NotRenewable"}"#), "{response}");
    assert!(open(&token, peer::PROTOCOL).await.is_err(), "links have another TLS configuration");
    assert!(issuer.events.try_recv().is_err());
}

#[tokio::test]
async fn a_large_or_slow_request_for_a_certificate_is_closed() {
    let (host, patient) = first().await;
    let stream = open(&host.token(4, &patient, SystemTime::now()), issuing::PROTOCOL).await;
    let length = (ISSUER_REQUEST as u32 + 1).to_be_bytes();
    assert_eq!(until_closed(stream.expect("a handshake"), &length).await, "");

    let strict = host.start(Duration::from_millis(300)).await;
    strict.links.serve_issuer(host.issuer());
    // On a busy machine the time may already end during the handshake.
    if let Ok(stream) = open(&host.token(4, &strict, SystemTime::now()), issuing::PROTOCOL).await {
        assert_eq!(until_closed(stream, &[0, 0]).await, "");
    }
}

#[tokio::test]
async fn a_flood_of_open_requests_is_limited_and_keeps_no_node_from_joining() {
    let (host, issuer) = first().await;
    let token = host.token(4, &issuer, SystemTime::now());
    let mut flood = Vec::new();
    for _ in 0..HANDSHAKES {
        flood.push(open(&token, issuing::PROTOCOL).await.expect("a handshake"));
    }
    join(&token, &key()).await.expect("the oldest connection makes room");
    assert_eq!(until_closed(flood.remove(0), &[]).await, "");
}

/// Both ends of a connection.
fn connection() -> (TcpStream, Connection) {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a loopback port");
    let dialled = TcpStream::connect(listener.local_addr().expect("bound")).expect("it listens");
    (dialled, asynchronous(listener.accept().expect("a connection").0))
}

fn asynchronous(stream: TcpStream) -> Connection {
    stream.set_nonblocking(true).expect("a socket");
    tokio::net::TcpStream::from_std(stream).expect("a runtime").into()
}

/// A connection that the node takes for one from this address.
fn connect_from(address: [u8; 4], node: &Node) -> TcpStream {
    let (dialled, accepted) = connection();
    node.links.accept(accepted, IpAddr::from(address), Bytes::new());
    dialled
}

/// The first message of a TLS handshake. Repeating it costs an attacker nothing.
async fn client_hello(client: &Client) -> Vec<u8> {
    let ((dialled, mut accepted), mut hello) = (connection(), Vec::with_capacity(4096));
    tokio::select! {
        _ = client.secure("kraft", asynchronous(dialled)) => panic!("nobody answers"),
        read = accepted.read_buf(&mut hello) => read.expect("the client begins"),
    };
    hello
}

#[tokio::test]
async fn a_flood_of_tls_handshakes_neither_closes_nor_overtakes_that_of_another_address() {
    for protocol in [peer::PROTOCOL, issuing::PROTOCOL] {
        let (host, issuer) = first().await;
        let authority = host.token(4, &issuer, SystemTime::now()).claims.authority;
        let client =
            |protocol| Client::new(Settings::pinned(authority, protocol)).expect("no files");
        let hello = client_hello(&client(protocol)).await;
        let joining = asynchronous(connect_from([10, 0, 0, 1], &issuer));
        let mut flood: Vec<_> =
            (0..2 * HANDSHAKES).map(|_| connect_from([10, 0, 0, 2], &issuer)).collect();
        for stream in &mut flood {
            stream.write_all(&hello).expect("it is open");
            stream.set_nonblocking(true).expect("a socket");
        }
        client(issuing::PROTOCOL).secure("kraft", joining).await.expect("a handshake");
        let is_answered = |mut stream: &TcpStream| matches!(stream.read(&mut [0]), Ok(1));
        let answered = flood.iter().filter(|stream| is_answered(stream)).count();
        assert!(answered < HANDSHAKES / 4, "{answered} handshakes of the flood came first");
    }
}

#[tokio::test]
async fn a_controller_that_is_no_issuer_accepts_no_request() {
    let host = Host::new(&authority(), 1, SystemTime::now());
    let node = host.start(DEADLINE).await;
    let result = join(&host.token(4, &node, SystemTime::now()), &key()).await;
    assert!(matches!(result, Err(IssuingError::Unreachable { .. })), "{result:?}");
}
