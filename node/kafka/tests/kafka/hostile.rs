//! Malformed frames: each must end its connection with an error, and never cause a panic.

use kraft_protocol::{
    ConnectionError, ConnectionLimits, FrameError, RequestError, SchemaError, decode_request,
};
use proto_kafka::messages::{ApiVersionsRequest, FetchRequest, MetadataRequest, ProduceRequest};
use proto_kafka::protocol::Request;
use tokio::io::AsyncWriteExt;

use crate::client::{Client, encoded, framed, run};
use crate::fake::FakeBackend;
use crate::samples::{Sample, Visit, every_version};

/// Invalid lengths that replace others: in four bytes, in two, and as a varint.
const LIES: &[&[u8]] = &[
    &[0x7f, 0xff, 0xff, 0xff],
    &[0x80, 0x00, 0x00, 0x00],
    &[0xff, 0xff, 0xff, 0xfe],
    &[0x00, 0x00, 0x40, 0x00],
    &[0x7f, 0xff],
    &[0xff, 0xfe],
    &[0xff, 0xff, 0xff, 0xff, 0x0f],
    &[0xff, 0xff, 0xff, 0xff, 0x07],
    &[0xff, 0xff, 0xff, 0xff, 0xff, 0xff],
];

struct Lie;

impl Visit for Lie {
    fn visit<R: Request + 'static>(&mut self, request: R, version: i16) {
        let whole = encoded(&request, version, 1);
        for at in 8..whole.len() {
            let _ = decode_request(&mut whole.clone().freeze().slice(..at));
            for lie in LIES {
                let mut lying = whole.clone();
                let end = (at + lie.len()).min(lying.len());
                lying[at..end].copy_from_slice(&lie[..end - at]);
                let _ = decode_request(&mut lying.clone().freeze());
                lying.resize(whole.len() + 20_000, 0xff);
                let _ = decode_request(&mut lying.freeze());
            }
        }
    }
}

#[test]
fn a_false_length_at_any_place_of_any_request_makes_no_decoder_panic() {
    every_version(&mut Lie);
}

struct Cut;

impl Visit for Cut {
    fn visit<R: Request + 'static>(&mut self, request: R, version: i16) {
        let whole = encoded(&request, version, 1).freeze();
        for end in 0..whole.len() {
            let cut = decode_request(&mut whole.slice(..end));
            assert!(cut.is_err(), "API {} version {version} cut at {end}", R::KEY);
        }
    }
}

#[test]
fn a_request_that_is_cut_anywhere_is_refused() {
    every_version(&mut Cut);
}

#[test]
fn seven_bytes_that_declare_gigabytes_are_refused_before_they_are_decoded() {
    let mut bytes = encoded(&MetadataRequest::default().with_topics(Some(vec![])), 12, 1);
    let body = bytes.len() - 4;
    bytes.truncate(body);
    bytes.extend_from_slice(&[0xff, 0xff, 0xff, 0xff, 0x0f, 0, 0]);
    let error = decode_request(&mut bytes.freeze()).expect_err("a false length");
    let shape = matches!(error, RequestError::Shape { source: SchemaError::Length(_), .. });
    assert!(shape, "{error:?}");
}

#[test]
fn a_tagged_field_that_is_longer_than_its_declared_size_is_refused() {
    let mut request = FetchRequest::sample(12);
    request.cluster_id = Some(crate::samples::string("cluster"));
    let mut bytes = encoded(&request, 12, 1);
    // One tagged field with tag 0 and eight bytes, which declares seven.
    let at = bytes.len() - 11 + 2;
    assert_eq!(bytes[at - 2..=at], [1, 0, 8]);
    bytes[at] = 7;
    let error = decode_request(&mut bytes.freeze()).expect_err("a false length");
    assert!(matches!(error, RequestError::Ambiguous { .. }), "{error:?}");
}

/// The error that ends a connection after these bytes.
fn ended_by(bytes: Vec<u8>) -> ConnectionError {
    let (report, reported) = std::sync::mpsc::channel();
    run(async move {
        let mut client = Client::connect_with(&FakeBackend::new(), ConnectionLimits::default());
        client.stream.write_all(&bytes).await.expect("taken");
        assert!(client.frame().await.is_none(), "no answer, and the connection is closed");
        report.send(client.end().await).expect("the test waits");
    });
    reported.recv().expect("a report").expect_err("an error")
}

#[test]
fn a_frame_with_a_negative_or_too_large_length_is_refused_before_it_is_read() {
    for length in [100 * 1024 * 1024 + 1, i32::MAX, -1] {
        let error = ended_by(length.to_be_bytes().to_vec());
        let refused =
            matches!(error, ConnectionError::Frame(FrameError::Length(l, _)) if l == length);
        assert!(refused, "{length}: {error:?}");
    }
}

#[test]
fn an_api_or_version_that_is_not_served_closes_the_connection() {
    let unknown = framed(&[0, 99, 0, 0, 0, 0, 0, 1, 0, 0]).to_vec();
    let error = ended_by(unknown);
    assert!(matches!(error, ConnectionError::Request(RequestError::UnknownApi(99))), "{error:?}");
    let mut old = encoded(&ProduceRequest::sample(3), 3, 1);
    old[2..4].copy_from_slice(&2i16.to_be_bytes());
    let error = ended_by(framed(&old).to_vec());
    let refused =
        matches!(error, ConnectionError::Request(RequestError::Version { version: 2, .. }));
    assert!(refused, "advertised for librdkafka's sake, yet refused: {error:?}");
    let error = ended_by(framed(&[0, 18]).to_vec());
    assert!(matches!(error, ConnectionError::Request(RequestError::NoHeader(2))), "{error:?}");
}

#[test]
fn a_client_that_disconnects_within_a_frame_ends_only_its_connection() {
    run(async {
        let backend = FakeBackend::new();
        let mut client = Client::connect(&backend);
        client.stream.write_all(&[0, 0, 0, 50, 0, 18]).await.expect("taken");
        let ended = client.end().await;
        assert!(matches!(ended, Err(ConnectionError::Frame(FrameError::Cut))), "{ended:?}");
        Client::connect(&backend).call(&ApiVersionsRequest::sample(4), 4).await;
    });
}
