//! Logins by SASL: nothing reaches the cluster before, and nobody finds out which users exist.

use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use kraft_base::failed_logins::FailedLogins;
use kraft_base::faults::Faults;
use kraft_base::secure::sasl::{Logins, SaslSettings};
use kraft_model::metadata::ScramMechanism;
use kraft_model::{ErrorCode, Secret};
use kraft_protocol::{Backend, ConnectionLimits, Connections, Encryption, Listener};
use kraft_sasl::{Mechanism, plain, scram};
use proto_kafka::messages::{
    ApiVersionsRequest, ListGroupsRequest, ResponseHeader, SaslAuthenticateRequest,
    SaslAuthenticateResponse, SaslHandshakeRequest, SaslHandshakeResponse,
};
use proto_kafka::protocol::{Decodable, HeaderVersion, Request};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::client::{encoded, framed, run};
use crate::fake::{FakeBackend, LISTENER};
use crate::memory::{MIB, stage};
use crate::samples::{Sample, string};

const SCRAM: ScramMechanism = ScramMechanism::Sha256;
pub const FAILED: i16 = ErrorCode::SaslAuthenticationFailed as i16;

/// A broker with the users ann (SCRAM) and bob (only in the configuration).
pub fn listen(backend: &FakeBackend, session: Option<Duration>) -> SocketAddr {
    let salt = b"0123456789abcdef".to_vec();
    let salted = scram::salt_password(SCRAM, &Secret::new("pencil"), &salt, 4096);
    let credential = Arc::new(scram::credential(SCRAM, &salted, salt, 4096));
    backend.edit(|image| {
        image.users.insert(("ann".to_owned(), SCRAM), credential);
        image.salt_secret = Secret::new("random");
    });
    let settings = SaslSettings {
        mechanisms: vec![Mechanism::Plain, Mechanism::Scram(SCRAM)],
        plain_users: vec![("bob".to_owned(), Secret::new("rubber"))],
        tokens: None,
        session,
    };
    listen_with(backend, settings)
}

pub fn listen_with(backend: &FakeBackend, settings: SaslSettings) -> SocketAddr {
    listen_within(backend, settings, ConnectionLimits::default())
}

fn listen_within(
    backend: &FakeBackend,
    settings: SaslSettings,
    limits: ConnectionLimits,
) -> SocketAddr {
    let failures = FailedLogins::new(Duration::ZERO);
    let socket = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("a free port");
    let address = socket.local_addr().expect("a bound socket");
    let listener = Listener {
        name: LISTENER.to_owned(),
        encryption: Encryption { peer_preface: *b"peer", ..Encryption::default() },
        logins: Some(Logins { settings: Arc::new(settings), failures }),
        backend: Some(Rc::new(backend.clone()) as Rc<dyn Backend>),
        on_peer: |_, _| unreachable!("there are no peers"),
        connections: Connections::default(),
        faults: Faults::default(),
        limits,
    };
    tokio::task::spawn_local(async move { listener.run(socket).await.expect("it listens") });
    address
}

pub struct Client(TcpStream);

impl Client {
    pub async fn connect(address: SocketAddr) -> Client {
        Client(TcpStream::connect(address).await.expect("it accepts"))
    }

    /// `None` if the broker closes the connection.
    pub async fn call<R: Request>(&mut self, request: &R, version: i16) -> Option<R::Response> {
        let mut frame = self.exchange(&framed(&encoded(request, version, 1))).await?;
        ResponseHeader::decode(&mut frame, R::Response::header_version(version)).ok()?;
        Some(R::Response::decode(&mut frame, version).expect("a response"))
    }

    async fn exchange(&mut self, frame: &[u8]) -> Option<Bytes> {
        self.0.write_all(frame).await.ok()?;
        let mut answer = vec![0; self.0.read_u32().await.ok()? as usize];
        self.0.read_exact(&mut answer).await.ok()?;
        Some(answer.into())
    }

    pub async fn choose(&mut self, mechanism: &str) -> Option<SaslHandshakeResponse> {
        let request = SaslHandshakeRequest::default().with_mechanism(string(mechanism));
        self.call(&request, 1).await
    }

    pub async fn authenticate(&mut self, message: &[u8]) -> Option<SaslAuthenticateResponse> {
        let message = Bytes::copy_from_slice(message);
        self.call(&SaslAuthenticateRequest::default().with_auth_bytes(message), 2).await
    }

    /// Logs in by SCRAM. Returns the salt, and the error of the last response.
    pub async fn scram(&mut self, user: &str, password: &str) -> (String, i16) {
        let chosen = self.choose(SCRAM.name()).await.expect("a response");
        assert_eq!(chosen.error_code, 0);
        let password = Secret::new(password);
        let (login, first) = scram::Client::begin(SCRAM, user, password, "nonce");
        let answer = self.authenticate(first.as_bytes()).await.expect("a response");
        assert_eq!(answer.error_code, 0, "whether there is such a user or not");
        let text = String::from_utf8_lossy(&answer.auth_bytes).into_owned();
        let salt = text.split(',').nth(1).expect("a salt").to_owned();
        let (proven, second) = login.prove(&answer.auth_bytes).expect("a valid answer");
        let answer = self.authenticate(second.as_bytes()).await.expect("a response");
        if answer.error_code == 0 {
            proven.verify(&answer.auth_bytes).expect("the broker has the keys");
        }
        (salt, answer.error_code)
    }

    async fn plain(&mut self, user: &str, password: &str) -> i16 {
        self.choose("PLAIN").await.expect("a response");
        let message = plain::message(user, &Secret::new(password));
        self.authenticate(message.expose()).await.expect("a response").error_code
    }

    pub async fn is_served(&mut self) -> bool {
        self.call(&ListGroupsRequest::default(), 4).await.is_some()
    }
}

#[test]
fn a_client_is_served_after_its_login() {
    run(async {
        let address = listen(&FakeBackend::new(), None);
        let mut client = Client::connect(address).await;
        client.call(&ApiVersionsRequest::sample(3), 3).await.expect("the versions");
        assert_eq!(client.scram("ann", "pencil").await.1, 0);
        assert!(client.is_served().await);
        for (user, password, error) in [
            ("ann", "pencil", 0),
            ("bob", "rubber", 0),
            ("ann", "rubber", FAILED),
            ("cid", "x", FAILED),
        ] {
            let mut client = Client::connect(address).await;
            assert_eq!(client.plain(user, password).await, error, "{user}");
            assert_eq!(client.is_served().await, error == 0, "{user}");
        }
    });
}

#[test]
fn nothing_is_served_without_a_login() {
    run(async {
        let address = listen(&FakeBackend::new(), None);
        assert!(!Client::connect(address).await.is_served().await);
        let mut client = Client::connect(address).await;
        client.choose("PLAIN").await.expect("a response");
        assert!(!client.is_served().await);
        let mut client = Client::connect(address).await;
        assert!(client.authenticate(b"\0bob\0rubber").await.is_none(), "no mechanism is chosen");
        let refused = Client::connect(address).await.choose("GSSAPI").await.expect("a response");
        assert_eq!(refused.error_code, ErrorCode::UnsupportedSaslMechanism.code());
        let names: Vec<&str> = refused.mechanisms.iter().map(|name| &**name).collect();
        assert_eq!(names, ["PLAIN", "SCRAM-SHA-256"]);
        let long = [&70_000_i32.to_be_bytes()[..], &[0; 100]].concat();
        assert!(Client::connect(address).await.exchange(&long).await.is_none());
    });
}

/// The salt and the number of messages are the same as for a user.
#[test]
fn a_name_without_a_user_looks_like_a_wrong_password() {
    run(async {
        let address = listen(&FakeBackend::new(), None);
        let mut salts = Vec::new();
        for user in ["ann", "cid", "cid"] {
            let (salt, error) = Client::connect(address).await.scram(user, "wrong").await;
            assert_eq!(error, FAILED);
            salts.push(salt);
        }
        assert!(salts[0].len() == salts[1].len() && salts[0] != salts[1] && salts[1] == salts[2]);
    });
}

/// Clients from before KIP-152.
#[test]
fn the_messages_of_a_login_may_come_without_headers() {
    run(async {
        let address = listen(&FakeBackend::new(), None);
        for (password, is_right) in [("rubber", true), ("pencil", false)] {
            let mut client = Client::connect(address).await;
            let request = SaslHandshakeRequest::default().with_mechanism(string("PLAIN"));
            client.call(&request, 0).await.expect("a response");
            let message = plain::message("bob", &Secret::new(password));
            let answer = client.exchange(&framed(message.expose())).await;
            assert_eq!(answer, is_right.then(Bytes::new));
            assert_eq!(client.is_served().await, is_right);
        }
    });
}

#[test]
fn a_later_login_has_the_same_limit_of_size_as_the_first() {
    run(async {
        let backend = FakeBackend::new();
        let mut client = Client::connect(listen(&backend, Some(Duration::from_secs(3600)))).await;
        assert_eq!(client.scram("ann", "pencil").await.1, 0);
        client.choose(SCRAM.name()).await.expect("a response");
        let first = format!("n,,n=ann,r={}", "x".repeat(kraft_base::limits::LOGIN_BYTES));
        let answer = client.authenticate(first.as_bytes()).await.expect("a response");
        assert_eq!(answer.error_code, FAILED);
    });
}

#[test]
fn a_client_logs_in_again_on_the_same_connection() {
    run(async {
        let backend = FakeBackend::new();
        let address = listen(&backend, Some(Duration::from_secs(3600)));
        let mut client = Client::connect(address).await;
        for _ in 0..2 {
            assert_eq!(client.scram("ann", "pencil").await.1, 0);
            assert!(client.is_served().await);
        }
        client.choose("PLAIN").await.expect("a response");
        let answer = client.authenticate(b"\0bob\0rubber").await.expect("a response");
        assert_eq!(answer.error_code, FAILED, "another user");
        assert!(!client.is_served().await);

        let address = listen(&backend, Some(Duration::from_millis(1)));
        let mut client = Client::connect(address).await;
        client.choose("PLAIN").await.expect("a response");
        let answer = client.authenticate(b"\0bob\0rubber").await.expect("a response");
        assert_eq!((answer.error_code, answer.session_lifetime_ms), (0, 1));
        // Until its session has ended.
        while client.is_served().await {}

        let mut client = Client::connect(address).await;
        for _ in 0..2 {
            client.choose("PLAIN").await.expect("a response");
            let answer = client.authenticate(b"\0bob\0rubber").await.expect("a response");
            assert_eq!(answer.error_code, 0, "it may begin after the session has ended");
            tokio::time::sleep(Duration::from_millis(answer.session_lifetime_ms as u64)).await;
        }
    });
}

#[test]
fn a_removed_user_is_not_served_any_more() {
    run(async {
        let backend = FakeBackend::new();
        let address = listen(&backend, None);
        let mut client = Client::connect(address).await;
        assert_eq!(client.scram("ann", "pencil").await.1, 0);
        assert!(client.is_served().await);
        backend.edit(|image| drop(image.users.remove(&("ann".to_owned(), SCRAM))));
        assert!(!client.is_served().await);
    });
}

#[test]
fn a_user_does_not_use_up_the_memory_of_another_one_at_its_address() {
    run(async {
        let (backend, limits) = stage(2 * MIB, 2 * MIB);
        let plain_users =
            ["ann", "eve"].map(|user| (user.to_owned(), Secret::new("pencil"))).into();
        let settings =
            SaslSettings { mechanisms: vec![Mechanism::Plain], plain_users, ..Default::default() };
        let address = listen_within(&backend, settings, limits.clone());
        // Each connection holds 128 KiB for a request that never ends: 1.5 MiB for a user.
        let mut open = Vec::new();
        let mut upload = async |user| {
            for _ in 0..12 {
                let mut client = Client::connect(address).await;
                assert_eq!(client.plain(user, "pencil").await, 0);
                let request = framed(&[0; MIB / 8]);
                client.0.write_all(&request[..request.len() - 1]).await.expect("it reads");
                open.push(client);
            }
        };
        let requests = &limits.memory.requests;
        upload("eve").await;
        while limits.memory.taken() < 3 * MIB / 2 {
            tokio::task::yield_now().await;
        }
        assert!(requests.free() >= MIB, "a user gets half, and then needs the reserve");
        upload("ann").await;
        while requests.free() >= MIB {
            tokio::task::yield_now().await;
        }
    });
}
