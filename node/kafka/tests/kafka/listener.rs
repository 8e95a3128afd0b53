//! Accepting connections: clients are served, the streams of peers are passed on, and connections
//! above the limits are closed.

use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::rc::Rc;
use std::time::{Duration, Instant};

use kraft_base::faults::Faults;
use kraft_model::quota::QuotaKind;
use kraft_platform::Connection;
use kraft_protocol::{Backend, ConnectionLimits, Connections, Encryption, Listener, PeerStream};
use proto_kafka::messages::{ApiVersionsRequest, ApiVersionsResponse, ResponseHeader};
use proto_kafka::protocol::Decodable;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::mpsc;

use crate::client::{encoded, framed, run};
use crate::fake::{FakeBackend, LISTENER};
use crate::samples::Sample;

const PREFACE: [u8; 4] = [0xfe, b'k', b'r', b'f'];

/// Runs a listener. Returns its address and the streams of peers.
fn listen(
    backend: Option<FakeBackend>,
    connections: Connections,
) -> (SocketAddr, mpsc::UnboundedReceiver<Connection>) {
    listen_with(backend, connections, ConnectionLimits::default())
}

fn listen_with(
    backend: Option<FakeBackend>,
    connections: Connections,
    limits: ConnectionLimits,
) -> (SocketAddr, mpsc::UnboundedReceiver<Connection>) {
    let socket = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("a free port");
    let address = socket.local_addr().expect("a bound socket");
    let (send, peers) = mpsc::unbounded_channel();
    let listener = Listener {
        name: LISTENER.to_owned(),
        encryption: Encryption { peer_preface: PREFACE, ..Encryption::default() },
        logins: None,
        backend: backend.map(|backend| Rc::new(backend) as Rc<dyn Backend>),
        on_peer: move |stream, _| match stream {
            PeerStream::Plain(stream) => send.send(stream).expect("the test listens"),
            PeerStream::Encrypted(_) => unreachable!("nobody encrypts here"),
        },
        connections,
        faults: Faults::default(),
        limits,
    };
    tokio::task::spawn_local(async move { listener.run(socket).await.expect("it listens") });
    (address, peers)
}

async fn connect(address: SocketAddr) -> TcpStream {
    TcpStream::connect(address).await.expect("it accepts")
}

async fn asks_for_versions(stream: &mut TcpStream) -> Option<ApiVersionsResponse> {
    let request = framed(&encoded(&ApiVersionsRequest::sample(3), 3, 1));
    stream.write_all(&request).await.ok()?;
    let length = stream.read_u32().await.ok()?;
    let mut frame = vec![0; length as usize];
    stream.read_exact(&mut frame).await.ok()?;
    let mut frame = bytes::Bytes::from(frame);
    ResponseHeader::decode(&mut frame, 0).ok()?;
    ApiVersionsResponse::decode(&mut frame, 3).ok()
}

#[test]
fn one_port_serves_clients_and_peers() {
    run(async {
        let (address, mut peers) = listen(Some(FakeBackend::new()), Connections::default());
        let mut client = connect(address).await;
        assert!(asks_for_versions(&mut client).await.is_some());
        let mut peer = connect(address).await;
        peer.write_all(&PREFACE).await.expect("taken");
        peer.write_all(b"hello").await.expect("taken");
        let mut handed_on = peers.recv().await.expect("the peer's stream");
        let mut rest = [0; 5];
        handed_on.read_exact(&mut rest).await.expect("what follows the preface");
        assert_eq!(&rest, b"hello");
    });
}

/// The metadata of a broker that has just started contains no topics, and clients would believe it.
#[test]
fn clients_wait_until_the_broker_can_answer_them_and_peers_do_not() {
    run(async {
        let backend = FakeBackend::new();
        backend.serves.send_replace(false);
        let (address, mut peers) = listen(Some(backend.clone()), Connections::default());
        let mut client = connect(address).await;
        let mut answer =
            tokio::task::spawn_local(async move { asks_for_versions(&mut client).await.is_some() });
        let mut peer = connect(address).await;
        peer.write_all(&PREFACE).await.expect("taken");
        peers.recv().await.expect("a peer does not wait");
        let early = tokio::time::timeout(Duration::from_millis(50), &mut answer).await;
        assert!(early.is_err(), "there are no metadata yet");
        backend.serves.send_replace(true);
        assert!(answer.await.expect("no panic"), "the client is answered");
    });
}

/// If this takes long, for example without a quorum, other brokers may be able to serve the client.
#[test]
fn a_client_is_closed_if_the_broker_cannot_answer_for_too_long() {
    run(async {
        let backend = FakeBackend::new();
        backend.serves.send_replace(false);
        let limits = ConnectionLimits { start: Duration::from_millis(30), ..Default::default() };
        let (address, _peers) = listen_with(Some(backend), Connections::default(), limits);
        assert!(asks_for_versions(&mut connect(address).await).await.is_none());
    });
}

#[test]
fn a_controllers_listener_answers_no_client() {
    run(async {
        let (address, mut peers) = listen(None, Connections::default());
        let mut client = connect(address).await;
        assert!(asks_for_versions(&mut client).await.is_none());
        let mut peer = connect(address).await;
        peer.write_all(&PREFACE).await.expect("taken");
        assert!(peers.recv().await.is_some());
    });
}

#[test]
fn a_connection_above_the_limit_is_closed_and_a_closed_one_makes_room() {
    run(async {
        for connections in [Connections::new(1, 9), Connections::new(9, 1)] {
            let (address, _peers) = listen(Some(FakeBackend::new()), connections);
            let mut first = connect(address).await;
            assert!(asks_for_versions(&mut first).await.is_some());
            let mut second = connect(address).await;
            assert!(asks_for_versions(&mut second).await.is_none(), "one is the most");
            drop(first);
            let served_again = async {
                loop {
                    let mut next = connect(address).await;
                    if asks_for_versions(&mut next).await.is_some() {
                        return;
                    }
                }
            };
            tokio::time::timeout(Duration::from_secs(10), served_again).await.expect("room again");
        }
    });
}

/// Clients and peers send their first bytes at once, so a flood of silent connections does not lock
/// them out.
#[test]
fn silent_connections_make_room_for_clients_and_peers() {
    run(async {
        let connections = Connections::new(9, 9).with(4, Duration::from_secs(60));
        let (address, mut peers) = listen(Some(FakeBackend::new()), connections);
        let mut silent = Vec::new();
        for _ in 0..20 {
            let mut stream = connect(address).await;
            stream.write_all(&[0, 0]).await.expect("taken");
            silent.push(stream);
        }
        let mut peer = connect(address).await;
        peer.write_all(&PREFACE).await.expect("taken");
        peers.recv().await.expect("a peer finds room");
        assert!(asks_for_versions(&mut connect(address).await).await.is_some());
        assert_eq!(silent[0].read(&mut [0; 1]).await.ok().unwrap_or(0), 0, "the first has gone");
    });
}

#[test]
fn a_client_that_was_silent_for_long_makes_room_for_another() {
    run(async {
        for connections in [Connections::new(2, 9), Connections::new(9, 2)] {
            let silence = Duration::from_millis(300);
            let (address, _peers) = listen(Some(FakeBackend::new()), connections.with(9, silence));
            let (mut idle, mut busy) = (connect(address).await, connect(address).await);
            assert!(asks_for_versions(&mut idle).await.is_some());
            let third = async {
                loop {
                    assert!(asks_for_versions(&mut busy).await.is_some(), "it is not silent");
                    let mut third = connect(address).await;
                    if asks_for_versions(&mut third).await.is_some() {
                        return third;
                    }
                }
            };
            let _third = third.await;
            assert!(asks_for_versions(&mut idle).await.is_none(), "it had to go");
            assert!(asks_for_versions(&mut busy).await.is_some());
        }
    });
}

#[test]
fn clients_above_the_connection_rate_of_their_address_are_closed_but_peers_are_not() {
    run(async {
        let backend = FakeBackend::with_settings(&[("quota.window.num", "1")]);
        backend.set_quota(("ip", Some("127.0.0.1")), QuotaKind::Connection, 5.0);
        let (address, mut peers) = listen(Some(backend), Connections::default());
        let mut served = 0;
        while asks_for_versions(&mut connect(address).await).await.is_some() {
            served += 1;
        }
        assert!(served >= 5, "{served}");
        for _ in 0..20 {
            connect(address).await.write_all(&PREFACE).await.expect("it reads");
            peers.recv().await.expect("the peer's stream");
        }
    });
}

#[test]
fn clients_above_the_connection_rate_of_the_broker_wait() {
    run(async {
        let settings = [("quota.window.num", "1"), ("max.connection.creation.rate", "10")];
        let (address, _) =
            listen(Some(FakeBackend::with_settings(&settings)), Connections::default());
        let start = Instant::now();
        for _ in 0..13 {
            assert!(asks_for_versions(&mut connect(address).await).await.is_some());
        }
        assert!(start.elapsed() >= Duration::from_millis(300));
    });
}
