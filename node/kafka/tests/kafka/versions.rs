//! Every advertised version of every API is supported and gets a response in the same version.

use kraft_model::quota::QuotaKind;
use kraft_protocol::{ConnectionError, TABLE, decode_request};
use proto_kafka::messages::{ApiVersionsRequest, ApiVersionsResponse, ResponseHeader};
use proto_kafka::protocol::{Decodable, Request};
use std::future::Future;
use std::pin::Pin;
use tokio::io::AsyncWriteExt;

use crate::client::{Client, encoded, framed, run};
use crate::fake::FakeBackend;
use crate::samples::{Sample, TOPIC, Visit, every_version, filled};

type Calls = Vec<Box<dyn FnOnce(FakeBackend) -> Pin<Box<dyn Future<Output = ()>>>>>;

#[derive(Default)]
struct Collect(Calls);

impl Visit for Collect {
    fn visit<R: Request + 'static>(&mut self, request: R, version: i16) {
        self.0.push(Box::new(move |backend| {
            Box::pin(async move {
                let mut client = Client::connect(&backend);
                client.call(&request, version).await;
                client.end().await.unwrap_or_else(|error| {
                    panic!("API {} version {version}: {error:?}", R::KEY);
                });
            })
        }));
    }
}

#[test]
fn every_version_of_every_api_is_answered_in_the_form_of_that_version() {
    run(async {
        let mut calls = Collect::default();
        every_version(&mut calls);
        for call in calls.0 {
            let backend = FakeBackend::with_legacy_clients();
            backend.add_topic(TOPIC, 3);
            // Old versions have no field for the throttle time.
            backend.set_quota(("user", None), QuotaKind::Request, 1e-9);
            call(backend).await;
        }
    });
}

#[test]
fn every_version_is_answered_when_no_controller_is_up_and_nothing_exists() {
    run(async {
        let mut calls = Collect::default();
        every_version(&mut calls);
        for call in calls.0 {
            let backend = FakeBackend::with_legacy_clients();
            backend.lose_controller();
            call(backend).await;
        }
    });
}

struct Walked;

impl Visit for Walked {
    fn visit<R: Request + 'static>(&mut self, request: R, version: i16) {
        let mut frame = encoded(&request, version, 4).freeze();
        let request = decode_request(&mut frame)
            .unwrap_or_else(|error| panic!("API {} version {version}: {error:?}", R::KEY));
        assert_eq!((request.header.correlation_id, request.header.version), (4, version));
        assert!(frame.is_empty(), "API {} version {version} leaves {frame:?}", R::KEY);
    }
}

#[test]
fn the_shape_of_every_version_agrees_with_the_codec_to_the_last_byte() {
    every_version(&mut Walked);
}

#[test]
fn an_api_versions_request_of_a_newer_version_gets_the_supported_versions_in_version_0() {
    run(async {
        let mut client = Client::connect(&FakeBackend::new());
        // A body in an unknown format.
        let mut request = encoded(&ApiVersionsRequest::sample(4), 4, 9);
        request[2..4].copy_from_slice(&5i16.to_be_bytes());
        request.extend_from_slice(b"\x01\x02new");
        client.stream.write_all(&framed(&request)).await.expect("taken");
        let mut frame = client.frame().await.expect("the connection stays open");
        let header = ResponseHeader::decode(&mut frame, 0).expect("a header");
        let response = ApiVersionsResponse::decode(&mut frame, 0).expect("a version 0 body");
        assert_eq!((header.correlation_id, response.error_code), (9, 35));
        let own = response.api_keys.iter().find(|key| key.api_key == ApiVersionsRequest::KEY);
        assert_eq!(own.map(|key| key.max_version), Some(4));
        let again = client.call(&ApiVersionsRequest::sample(4), 4).await;
        assert_eq!(again.error_code, 0);
    });
}

#[test]
fn produce_is_advertised_from_0_and_features_with_a_minimum_of_0_only_from_version_4() {
    run(async {
        let mut client = Client::connect(&FakeBackend::new());
        for version in [3, 4] {
            let response = client.call(&ApiVersionsRequest::sample(version), version).await;
            let produce = response.api_keys.iter().find(|key| key.api_key == 0).expect("Produce");
            assert_eq!((produce.min_version, produce.max_version), (0, 13));
            let names: Vec<_> = response.supported_features.iter().map(|f| &*f.name).collect();
            assert_eq!(names.contains(&"transaction.version"), version == 4, "version {version}");
            let metadata = &response.finalized_features[0];
            assert_eq!((&*metadata.name, metadata.max_version_level), ("metadata.version", 25));
        }
    });
}

/// The error with which a broker closes the connection for a request of this version.
async fn refusal(backend: &FakeBackend, api: &kraft_protocol::Row, version: i16) -> String {
    let mut client = Client::connect(backend);
    let header = [api.key.to_be_bytes(), version.to_be_bytes(), [0, 0], [0, 1], [0, 0]].concat();
    let request = framed(&[&header[..], &filled(api, version)].concat());
    client.stream.write_all(&request).await.expect("taken");
    assert_eq!(client.frame().await, None, "{} {version}", api.schema.name);
    match client.end().await {
        Err(ConnectionError::Request(error)) => error.to_string(),
        other => panic!("{} {version}: {other:?}", api.schema.name),
    }
}

#[test]
fn a_legacy_version_is_advertised_only_with_its_key_and_its_refusal_names_the_key() {
    run(async {
        let (plain, legacy) = (FakeBackend::new(), FakeBackend::with_legacy_clients());
        let request = ApiVersionsRequest::sample(4);
        let without = Client::connect(&plain).call(&request, 4).await.api_keys;
        let with = Client::connect(&legacy).call(&request, 4).await.api_keys;
        let mut restored = 0;
        for (api, (without, with)) in TABLE.iter().zip(without.iter().zip(&with)) {
            for version in with.min_version..without.min_version {
                let why = refusal(&plain, api, version).await;
                assert!(why.contains("legacy.clients.enable=true"), "{why}");
                restored += 1;
            }
        }
        assert_eq!(restored, 20);
    });
}

#[test]
fn the_versions_with_old_record_formats_are_always_refused_with_that_cause() {
    run(async {
        for backend in [FakeBackend::new(), FakeBackend::with_legacy_clients()] {
            for api in TABLE.iter().filter(|api| ["Produce", "Fetch"].contains(&api.schema.name)) {
                for version in 0..api.min {
                    let why = refusal(&backend, api, version).await;
                    assert!(why.contains("record formats") && !why.contains("legacy"), "{why}");
                }
            }
        }
    });
}
