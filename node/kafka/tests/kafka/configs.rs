//! Configurations of topics and brokers.

use std::collections::BTreeMap;
use std::sync::Arc;

use kraft_model::ErrorCode;
use kraft_model::metadata::ResourceKind;
use proto_kafka::messages::*;

use crate::client::{Client, run};
use crate::fake::{FakeBackend, configured};
use crate::samples::{Sample, TOPIC, string};

fn describe_configs(kind: i8, of: &str, keys: &[&str]) -> DescribeConfigsRequest {
    let keys = keys.iter().map(|key| string(key)).collect();
    let resource = describe_configs_request::DescribeConfigsResource::default()
        .with_resource_type(kind)
        .with_resource_name(string(of))
        .with_configuration_keys(Some(keys));
    DescribeConfigsRequest::default()
        .with_resources(vec![resource])
        .with_include_synonyms(true)
        .with_include_documentation(true)
}

#[test]
fn a_topics_configuration_names_the_source_of_every_value_and_its_synonyms() {
    run(async {
        let backend = FakeBackend::with_settings(&[("log.retention.ms", "7200000")]);
        backend.add_topic(TOPIC, 1);
        let mut client = Client::connect(&backend);
        let request = describe_configs(2, TOPIC, &["retention.ms", "cleanup.policy"]);
        let response = client.call(&request, 4).await;
        let entries = &response.results[0].configs;
        let entry = |of: &str| entries.iter().find(|entry| &*entry.name == of).expect("the key");
        let policy = entry("cleanup.policy");
        assert_eq!((policy.value.as_deref(), policy.config_source), (Some("delete"), 5));
        assert!(policy.documentation.as_ref().is_some_and(|doc| !doc.is_empty()));
        let retention = entry("retention.ms");
        assert_eq!((retention.value.as_deref(), retention.config_source), (Some("7200000"), 4));

        client.call(&IncrementalAlterConfigsRequest::sample(1), 1).await;
        let response = client.call(&request, 4).await;
        let entries = &response.results[0].configs;
        let retention = entries.iter().find(|entry| &*entry.name == "retention.ms").expect("key");
        assert_eq!((retention.value.as_deref(), retention.config_source), (Some("6000"), 1));
        assert_eq!((retention.config_type, retention.read_only), (5, false));
        let sources: Vec<_> = retention.synonyms.iter().map(|synonym| synonym.source).collect();
        assert_eq!(sources, [1, 4, 5]);
    });
}

#[test]
fn a_broker_describes_itself_and_no_other_broker() {
    run(async {
        let mut client = Client::connect(&FakeBackend::new());
        let response = client.call(&describe_configs(4, "1", &["node.id"]), 4).await;
        let entry = &response.results[0].configs[0];
        assert_eq!((entry.value.as_deref(), entry.read_only), (Some("1"), true));
        for (kind, of) in [(4, "2"), (8, "2")] {
            let response = client.call(&describe_configs(kind, of, &[]), 4).await;
            assert_eq!(response.results[0].error_code, ErrorCode::InvalidRequest.code());
        }
        let response = client.call(&describe_configs(2, "missing", &[]), 4).await;
        let error = ErrorCode::UnknownTopicOrPartition.code();
        assert_eq!(response.results[0].error_code, error);
    });
}

fn alter_configs(
    kind: i8,
    of: &str,
    key: &str,
    operation: i8,
    value: Option<&str>,
) -> IncrementalAlterConfigsRequest {
    let config = incremental_alter_configs_request::AlterableConfig::default()
        .with_name(string(key))
        .with_config_operation(operation)
        .with_value(value.map(string));
    let resource = incremental_alter_configs_request::AlterConfigsResource::default()
        .with_resource_type(kind)
        .with_resource_name(string(of))
        .with_configs(vec![config]);
    IncrementalAlterConfigsRequest::default().with_resources(vec![resource])
}

#[test]
fn a_malformed_change_of_configuration_is_refused_before_the_controller_is_asked() {
    run(async {
        let backend = FakeBackend::new();
        backend.add_topic(TOPIC, 1);
        let mut client = Client::connect(&backend);
        for request in [
            alter_configs(2, TOPIC, "retention.ms", 0, None),
            alter_configs(2, TOPIC, "retention.ms", 9, Some("1")),
            alter_configs(8, TOPIC, "retention.ms", 0, Some("1")),
            alter_configs(4, "77", "log.retention.ms", 0, Some("1")),
        ] {
            let response = client.call(&request, 1).await;
            let answer = &response.responses[0];
            assert_eq!(answer.error_code, ErrorCode::InvalidRequest.code(), "{request:?}");
            assert!(answer.error_message.is_some());
        }
        assert_eq!(configured(&backend, ResourceKind::Topic, TOPIC, "retention.ms"), None);
        client.call(&alter_configs(2, TOPIC, "retention.ms", 0, Some("1")), 1).await;
        let set = configured(&backend, ResourceKind::Topic, TOPIC, "retention.ms");
        assert_eq!(set.as_deref(), Some("1"));
    });
}

#[test]
fn a_stored_value_without_effect_is_described_as_such() {
    run(async {
        let backend = FakeBackend::with_settings(&[("num.io.threads", "3")]);
        backend.add_topic(TOPIC, 1);
        let mut client = Client::connect(&backend);
        let keys = ["preallocate", "background.threads", "num.io.threads", "retention.ms"];
        let mut described = async |kind, of: &str| {
            let response = client.call(&describe_configs(kind, of, &keys), 4).await;
            let entries = response.results[0].configs.iter().map(|entry| {
                let doc = entry.documentation.as_deref().unwrap_or_default();
                let value = entry.value.as_deref().unwrap_or_default().to_owned();
                (entry.name.to_string(), value, !doc.starts_with("Has no effect"))
            });
            entries.collect::<Vec<_>>()
        };
        let entry = |key: &str, value: &str, acts| (key.to_owned(), value.to_owned(), acts);
        let retention = entry("retention.ms", "604800000", true);
        let topic = described(2, TOPIC).await;
        assert_eq!(topic, [entry("preallocate", "false", true), retention.clone()]);
        let broker = described(4, "1").await;
        let unused = |value| entry("background.threads", value, false);
        assert_eq!(broker, [unused("10"), entry("num.io.threads", "3", true)]);

        let set = |kind, of: &str, key: &str, value: &str| {
            let set = BTreeMap::from([(key.to_owned(), value.to_owned())]);
            backend.edit(|image| {
                image.configs.insert((kind, of.to_owned()), Arc::new(set));
            });
        };
        set(ResourceKind::Topic, TOPIC, "preallocate", "true");
        set(ResourceKind::Broker, "1", "background.threads", "20");
        set(ResourceKind::Broker, "", "num.io.threads", "20");
        let topic = described(2, TOPIC).await;
        assert_eq!(topic, [entry("preallocate", "true", false), retention]);
        let broker = described(4, "1").await;
        assert_eq!(broker, [unused("20"), entry("num.io.threads", "20", false)]);
        assert_eq!(described(4, "").await, [entry("num.io.threads", "20", false)]);
    });
}
