//! The client's side: frames, requests and batches, and one connection to a served stream.

use std::future::Future;
use std::net::Ipv4Addr;
use std::rc::Rc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use kraft_model::access::Principal;
use kraft_protocol::{ConnectionError, ConnectionLimits, Origin, serve};
use kraft_records::{BatchBuilder, Codec, Identity};
use proto_kafka::messages::{RequestHeader, ResponseHeader};
use proto_kafka::protocol::{Decodable, Encodable, HeaderVersion, Request, StrBytes};
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream};
use tokio::task::{JoinHandle, LocalSet};

use crate::fake::{FakeBackend, LISTENER};

/// Longer than any wait in these tests. If it passes, the test has failed.
pub const DEADLINE: Duration = Duration::from_secs(20);

/// Whether tests judge processor times. They depend on the machine, so only the check `release` asks for it.
pub fn judges_times() -> bool {
    std::env::var("KRAFT_TEST_LATENCY").is_ok_and(|value| value == "1")
}

/// Runs a test on one thread, as on an arbiter, within [`DEADLINE`].
pub fn run(story: impl Future<Output = ()>) {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .expect("a runtime of one thread");
    LocalSet::new().block_on(&runtime, async {
        tokio::select! {
            () = story => {}
            () = deadline_of_waiting() => panic!("the test has waited for {DEADLINE:?}"),
        }
    });
}

/// A turn of the thread counts as one tick, however long a slow machine needs for it. Where times are judged, all time counts.
async fn deadline_of_waiting() {
    let ticks: u32 = if judges_times() { 1 } else { 200 };
    for _ in 0..ticks {
        tokio::time::sleep(DEADLINE / ticks).await;
    }
}

static ACCEPTED: AtomicU64 = AtomicU64::new(0);

/// The other end of a served connection.
pub struct Client {
    pub stream: DuplexStream,
    pub served: JoinHandle<Result<(), ConnectionError>>,
    next_id: i32,
}

impl Client {
    pub fn connect(backend: &FakeBackend) -> Client {
        Client::connect_with(backend, ConnectionLimits::default())
    }

    pub fn connect_with(backend: &FakeBackend, limits: ConnectionLimits) -> Client {
        let (stream, server) = tokio::io::duplex(1 << 20);
        Client::connect_over(stream, server, backend, limits)
    }

    /// `server` is the broker's end of `stream`.
    pub fn connect_over(
        stream: DuplexStream,
        server: impl tokio::io::AsyncRead + tokio::io::AsyncWrite + Unpin + 'static,
        backend: &FakeBackend,
        limits: ConnectionLimits,
    ) -> Client {
        let backend = Rc::new(backend.clone());
        let number = ACCEPTED.fetch_add(1, Ordering::Relaxed) + 1;
        let served = tokio::task::spawn_local(async move {
            let address = Ipv4Addr::new(10, 0, 0, 7).into();
            let principal = Principal::anonymous();
            let (listener, session) = (LISTENER.into(), Rc::default());
            let origin = Origin { listener, address, principal, session, number };
            serve(server, BytesMut::new(), origin, backend, limits).await
        });
        Client { stream, served, next_id: 0 }
    }

    pub async fn call<R: Request>(&mut self, request: &R, version: i16) -> R::Response {
        let id = self.send(request, version).await;
        self.receive::<R>(id, version).await
    }

    /// Sends a request without waiting, and returns its correlation id.
    pub async fn send<R: Request>(&mut self, request: &R, version: i16) -> i32 {
        self.next_id += 1;
        let frame = framed(&encoded(request, version, self.next_id));
        self.stream.write_all(&frame).await.expect("the server takes the request");
        self.next_id
    }

    /// The next response, which must have this `id`, decoded completely.
    pub async fn receive<R: Request>(&mut self, id: i32, version: i16) -> R::Response {
        let mut frame = self.frame().await.expect("a response");
        let header = ResponseHeader::decode(&mut frame, R::Response::header_version(version))
            .expect("a response header");
        assert_eq!(header.correlation_id, id, "responses come in the order of the requests");
        let response = R::Response::decode(&mut frame, version).expect("a response body");
        assert!(frame.is_empty(), "{} bytes are left behind the response", frame.len());
        response
    }

    /// The next frame, or `None` if the server has closed the connection.
    pub async fn frame(&mut self) -> Option<Bytes> {
        let length = self.stream.read_u32().await.ok()?;
        let mut frame = vec![0; length as usize];
        self.stream.read_exact(&mut frame).await.expect("a whole frame");
        Some(frame.into())
    }

    /// The result with which the server has closed the connection.
    pub async fn end(self) -> Result<(), ConnectionError> {
        drop(self.stream);
        self.served.await.expect("serving does not panic")
    }
}

/// A request with its header, without the frame's length.
pub fn encoded<R: Request>(request: &R, version: i16, id: i32) -> BytesMut {
    let mut bytes = BytesMut::new();
    RequestHeader::default()
        .with_request_api_key(R::KEY)
        .with_request_api_version(version)
        .with_correlation_id(id)
        .with_client_id(Some(StrBytes::from_static_str("test")))
        .encode(&mut bytes, R::header_version(version))
        .expect("a request header");
    request.encode(&mut bytes, version).expect("a request body");
    bytes
}

pub fn framed(request: &[u8]) -> Bytes {
    let mut frame = BytesMut::with_capacity(request.len() + 4);
    frame.put_u32(request.len() as u32);
    frame.put_slice(request);
    frame.freeze()
}

/// A record batch as a producer encodes it: `count` records with this value.
pub fn batch(count: i32, value: &[u8]) -> BytesMut {
    batch_of(Codec::None, (0..count).map(|_| (None, value, 2_000)))
}

/// A batch with these keys, values and timestamps.
pub fn batch_of<'a>(
    codec: Codec,
    records: impl Iterator<Item = (Option<&'a [u8]>, &'a [u8], i64)>,
) -> BytesMut {
    let mut builder = BatchBuilder::new(1_000);
    records.for_each(|(key, value, time)| builder.append(time, key, Some(value)));
    let sealed = builder.seal(codec, Identity::NONE).expect("memory takes every write");
    BytesMut::from(&sealed.bytes[..])
}

/// Writes a valid checksum.
pub fn seal(batch: &mut BytesMut) {
    let crc = crc32c::crc32c(&batch[21..]);
    batch[17..21].copy_from_slice(&crc.to_be_bytes());
}

/// The base offsets of the batches in a fetch's records.
pub fn base_offsets(mut records: Bytes) -> Vec<i64> {
    let mut bases = Vec::new();
    while records.has_remaining() {
        bases.push((&records[..8]).get_i64());
        let size = 12 + (&records[8..12]).get_i32() as usize;
        records.advance(size);
    }
    bases
}
