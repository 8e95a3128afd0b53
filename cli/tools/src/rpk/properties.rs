//! Redpanda's cluster properties as Kafka's keys.

use kraft_output::{Failure, warn};
use serde_json::{Value, json};

use super::addresses::{Keys, add};
use super::yaml::{flag, text, texts, wrong};

/// Those that differ only in their names.
const RENAMED: [(&str, &str); 18] = [
    ("default_topic_partitions", "num.partitions"),
    ("default_topic_replications", "default.replication.factor"),
    ("delete_retention_ms", "log.retention.ms"),
    ("fetch_max_bytes", "fetch.max.bytes"),
    ("group_initial_rebalance_delay", "group.initial.rebalance.delay.ms"),
    ("group_max_session_timeout_ms", "group.max.session.timeout.ms"),
    ("group_min_session_timeout_ms", "group.min.session.timeout.ms"),
    ("group_topic_partitions", "offsets.topic.num.partitions"),
    ("kafka_batch_max_bytes", "message.max.bytes"),
    ("kafka_request_max_bytes", "socket.request.max.bytes"),
    ("log_cleanup_policy", "log.cleanup.policy"),
    ("log_message_timestamp_type", "log.message.timestamp.type"),
    ("log_retention_ms", "log.retention.ms"),
    ("log_segment_ms", "log.roll.ms"),
    ("log_segment_size", "log.segment.bytes"),
    ("rack", "broker.rack"),
    ("retention_bytes", "log.retention.bytes"),
    ("transaction_max_timeout_ms", "transaction.max.timeout.ms"),
];

const AUTO_CREATE: &str = "auto_create_topics_enabled";
const AUTHORIZATION: &str = "kafka_enable_authorization";
const ADMIN_LOGIN: &str = "admin_api_require_auth";
const SASL: &str = "enable_sasl";
const MECHANISMS: &str = "sasl_mechanisms";
const SUPERUSERS: &str = "superusers";

/// The keys of the section `redpanda` that are no cluster properties.
const OF_NODE: [&str; 11] = [
    "admin",
    "admin_api_tls",
    "advertised_kafka_api",
    "advertised_rpc_api",
    "data_directory",
    "developer_mode",
    "kafka_api",
    "kafka_api_tls",
    "node_id",
    "rpc_server",
    "seed_servers",
];

pub(super) fn has_effect(name: &str) -> bool {
    [AUTO_CREATE, AUTHORIZATION, ADMIN_LOGIN, SASL, MECHANISMS, SUPERUSERS].contains(&name)
        || RENAMED.iter().any(|(known, _)| *known == name)
}

pub(super) fn warn_of(name: &str) {
    // Still true: the keys for logins and permissions have their effect, and these only tune Redpanda.
    warn(format!("Redpanda's {name} has no effect in kraft"));
}

pub(super) struct Properties(Value);

impl Properties {
    /// The defaults of the mode `dev-container`, then `.bootstrap.yaml`, then the section `redpanda`.
    pub(super) fn of(bootstrap: &Value, section: &Value) -> Properties {
        let mut all = json!({AUTO_CREATE: true, "group_initial_rebalance_delay": 0, "group_topic_partitions": 3});
        for (name, value) in [bootstrap, section].into_iter().filter_map(Value::as_object).flatten()
        {
            if OF_NODE.contains(&name.as_str()) {
                continue;
            }
            if !has_effect(name) {
                warn_of(name);
            }
            let is_secret =
                !has_effect(name) && kraft_text::is_name_of_secret(&name.to_uppercase());
            all[name] = if is_secret { "[secret]".into() } else { value.clone() };
        }
        Properties(all)
    }

    /// Whether listeners that name no method have SASL. The newer of the two properties turns the older one off.
    pub(super) fn has_sasl(&self) -> Result<bool, Failure> {
        Ok(flag(&self.0, SASL)? == Some(true) && flag(&self.0, AUTHORIZATION)?.is_none())
    }

    pub(super) fn admin_needs_login(&self) -> Result<bool, Failure> {
        Ok(flag(&self.0, ADMIN_LOGIN)? == Some(true))
    }

    pub(super) fn superusers(&self) -> Vec<String> {
        texts(&self.0[SUPERUSERS])
    }

    pub(super) fn as_json(&self) -> String {
        self.0.to_string()
    }

    pub(super) fn translate(&self, has_logins: bool, keys: &mut Keys) -> Result<(), Failure> {
        // Redpanda serves the request versions that Kafka 4 has removed.
        add(keys, "legacy.clients.enable", "true");
        for (name, key) in RENAMED {
            keys.extend(text(&self.0[name]).map(|value| (key.to_owned(), value)));
        }
        add(
            keys,
            "auto.create.topics.enable",
            &flag(&self.0, AUTO_CREATE)?.unwrap_or(true).to_string(),
        );
        if flag(&self.0, AUTHORIZATION)? == Some(true) || self.has_sasl()? {
            add(
                keys,
                "authorizer.class.name",
                "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            );
            let principal = |name: &String| format!("User:{name};");
            add(keys, "super.users", &String::from_iter(self.superusers().iter().map(principal)));
        }
        if has_logins {
            add(keys, "sasl.enabled.mechanisms", &self.mechanisms()?);
        }
        Ok(())
    }

    fn mechanisms(&self) -> Result<String, Failure> {
        let mut all = "SCRAM-SHA-256,SCRAM-SHA-512".to_owned();
        for name in texts(&self.0[MECHANISMS]) {
            match name.as_str() {
                "SCRAM" => {}
                "PLAIN" => all += ",PLAIN",
                other => return Err(wrong(MECHANISMS, other, "SCRAM or PLAIN in kraft")),
            }
        }
        Ok(all)
    }
}
