//! What `rpk redpanda start` tells the node besides Kafka's keys.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::settings::Settings;

/// The HTTP services of a node that stands in for Redpanda.
#[derive(Clone, Serialize, Deserialize)]
pub struct Redpanda {
    pub ports: Vec<HttpPort>,
    /// Who may use an admin API that needs a login.
    pub superusers: Vec<String>,
    /// The cluster's properties as the admin API shows them: an object in JSON.
    pub properties: String,
}

#[derive(Clone, Serialize, Deserialize)]
pub struct HttpPort {
    pub api: HttpApi,
    pub host: String,
    pub port: u16,
    /// By the password of a user of SCRAM.
    pub needs_login: bool,
    /// Kafka's keys `ssl.*` with their values. Without any, clients do not encrypt.
    pub tls: Vec<(String, String)>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum HttpApi {
    Admin,
    Registry,
    /// It only answers that there is no REST proxy.
    Proxy,
}

impl Redpanda {
    /// The variable that has all this as JSON. It is between two steps of one program, and not for users.
    pub const VARIABLE: &str = "KAFKA_AS_REDPANDA";

    pub(super) fn read(settings: &mut Settings) -> Option<Redpanda> {
        let read = serde_json::from_slice(settings.variable(Self::VARIABLE)?.as_bytes()).ok();
        if read.is_none() {
            settings.refuse(Self::VARIABLE, "remove it: 'rpk redpanda start' sets it".to_owned());
        }
        read
    }
}

/// The ports have private keys.
impl fmt::Debug for Redpanda {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Redpanda")
    }
}
