//! The HTTP ports of a node that stands in for Redpanda. Each has its own TLS and logins, whatever Kafka's listeners have.

use std::sync::Arc;

use kraft_base::http::{Limits, Routes, Service, Users};
use kraft_base::secure::sasl::{FailedLogins, Logins, SaslSettings};
use kraft_config::{HttpApi, HttpPort, Redpanda};
use kraft_platform::Socket;
use kraft_sasl::Mechanism;
use kraft_tls::{Server, Settings};

use super::{NodeError, listeners};
use crate::routing::clients::BrokerBackend;
use crate::routing::redpanda::{ADMIN, AdminApi, proxy_routes};

pub(super) struct Port {
    api: HttpApi,
    socket: Socket,
    tls: Option<Arc<Server>>,
    users: Option<Users>,
}

/// Its key in `redpanda.yaml`.
fn name(api: HttpApi) -> &'static str {
    match api {
        HttpApi::Admin => ADMIN,
        HttpApi::Registry => "schema_registry_api",
        HttpApi::Proxy => "pandaproxy_api",
    }
}

pub(super) fn bind(backend: &BrokerBackend) -> Result<Vec<Port>, NodeError> {
    let Some(redpanda) = &backend.config.redpanda else { return Ok(Vec::new()) };
    let settings =
        Arc::new(SaslSettings { mechanisms: vec![Mechanism::Plain], ..SaslSettings::default() });
    let logins =
        Logins { settings, failures: FailedLogins::new(backend.config.failed_login_delay) };
    let mut ports = Vec::new();
    for HttpPort { api, host, port, needs_login, tls } in &redpanda.ports {
        let value =
            |key| tls.iter().find(|(known, _)| known == key).map(|(_, value)| value.clone());
        let server = (!tls.is_empty()).then(|| Settings::read(&value).and_then(Server::new));
        let fault = |source| NodeError::Tls { place: name(*api).to_owned(), source };
        ports.push(Port {
            api: *api,
            tls: server.transpose().map_err(fault)?.map(Arc::new),
            socket: listeners::bind_http(name(*api), host, *port)?,
            users: needs_login.then(|| backend.users(logins.clone())),
        });
    }
    Ok(ports)
}

impl Port {
    pub(super) async fn serve<S: 'static>(
        mut self,
        backend: &BrokerBackend,
        redpanda: &Redpanda,
        registry: Routes<S>,
        limits: Limits,
    ) {
        match self.api {
            HttpApi::Registry => self.serve_routes(registry, limits).await,
            HttpApi::Proxy => self.serve_routes(proxy_routes(), limits).await,
            HttpApi::Admin => {
                // Only some of its routes need the login.
                let users = self.users.take();
                let api = AdminApi { backend: backend.clone(), redpanda: redpanda.clone(), users };
                self.serve_routes(api.routes(), limits).await;
            }
        }
    }

    async fn serve_routes<S: 'static>(self, routes: Routes<S>, limits: Limits) {
        let (name, tls) = (name(self.api), self.tls.map(|server| (server, Default::default())));
        match self.socket.listen() {
            Ok(listener) => {
                Service { name, routes, limits, tls, users: self.users }.serve(listener).await
            }
            Err(error) => tracing::error!(%error, "{name} cannot accept connections"),
        }
    }
}
