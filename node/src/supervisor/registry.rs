//! Starts the schema registry of a broker, and its listener if it has one.

use std::io;

use std::os::fd::AsFd;
use std::rc::Rc;
use std::sync::Arc;

use kraft_base::audit::{Event, Subject};
use kraft_base::http::{Limits, Service, Users};
use kraft_base::limits::{REGISTRY_CONNECTION_TIME, REGISTRY_CONNECTIONS};
use kraft_base::registry::{ApiRequest, ApiResponse};
use kraft_base::secure::sasl::Logins;
use kraft_base::trace::Origin;
use kraft_config::NodeConfig;
use kraft_model::access::{Client, Operation, ResourceType};
use kraft_model::schemas::SCHEMAS_TOPIC;
use kraft_platform::Socket;
use kraft_protocol::{Authorizer, Backend, Encryption, Resource};
use kraft_registry::api::Call;
use kraft_registry::{Gate, Router, routes};
use tokio::sync::{mpsc, watch};

use super::NodeError;
use super::children::Children;
use super::workers::Worker;
use crate::routing::clients::BrokerBackend;
use crate::routing::local::LocalRegistry;
use crate::routing::registry::{Job, RegistryBroker, do_jobs};

const NAME: &str = "schema.registry.listener";

pub(super) struct RegistryParts {
    pub backend: BrokerBackend,
    pub origin: Origin,
    pub jobs: mpsc::UnboundedReceiver<Job>,
    /// That of the listener which the configuration names.
    pub security: (Encryption, Option<Logins>),
    /// Dropping its sender closes the listener.
    pub ends: watch::Receiver<()>,
}

fn socket(config: &NodeConfig) -> Result<Option<Socket>, NodeError> {
    if config.registry.has_shared_socket {
        let shared = io::stdin().as_fd().try_clone_to_owned().map_err(NodeError::Runtime)?;
        return Ok(Some(Socket::Tcp(shared.into())));
    }
    let Some((host, port)) = config.registry.listener.clone() else { return Ok(None) };
    let socket = Socket::bind(if host.is_empty() { "0.0.0.0" } else { &host }, port);
    tracing::info!(host, port, "serves the schema registry");
    socket.map(Some).map_err(|source| NodeError::Bind {
        listener: NAME.to_owned(),
        host,
        port,
        source,
        hint: "",
    })
}

/// Also a broker without a listener may lead `_schemas`, or validate records.
pub(super) fn start(
    parts: RegistryParts,
    worker: &Worker,
    children: &Children,
) -> Result<(), NodeError> {
    let RegistryParts { backend, origin, jobs, security, mut ends } = parts;
    let socket = socket(&backend.config)?;
    children.spawn_on("the schema registry", &worker.arbiter, move || async move {
        let router = Rc::new(Router::new(RegistryBroker {
            config: Arc::clone(&backend.config),
            origin,
            cluster_name: Arc::clone(&backend.cluster_name),
            images: backend.image.clone(),
            partitions: backend.partitions.clone(),
            controller: backend.controller.clone(),
        }));
        let serves = async {
            let Some(socket) = socket else { return std::future::pending().await };
            tokio::select! {
                () = serve(&router, &backend, socket, security) => {}
                _ = ends.changed() => std::future::pending().await,
            }
        };
        tokio::select! {
            () = do_jobs(Rc::clone(&router), jobs) => {}
            () = serves => {}
        }
    });
    Ok(())
}

async fn serve(
    router: &Rc<Router<RegistryBroker>>,
    backend: &BrokerBackend,
    socket: Socket,
    (encryption, logins): (Encryption, Option<Logins>),
) {
    backend.ready().await;
    let local = LocalRegistry::of(&backend.partitions);
    let accept = async || {
        let users =
            |logins| Users { logins, images: backend.image.clone(), audit: backend.audit.clone() };
        let service = Service {
            name: NAME,
            routes: routes(
                Rc::clone(router),
                Guard { backend: backend.clone(), local: local.clone() },
            ),
            limits: Limits {
                connections: REGISTRY_CONNECTIONS,
                head_time: None,
                total_time: Some(REGISTRY_CONNECTION_TIME),
            },
            tls: encryption.server.clone().map(|server| (server, encryption.principals.clone())),
            users: logins.clone().map(users),
        };
        match socket.try_clone().and_then(Socket::listen) {
            Ok(listener) => service.serve(listener).await,
            Err(error) => tracing::error!(%error, "{NAME} cannot accept connections"),
        }
    };
    local.while_reachable(accept).await;
}

struct Guard {
    backend: BrokerBackend,
    local: LocalRegistry,
}

impl Gate for Guard {
    fn allows(&self, client: &Client, operation: Operation, request: &ApiRequest) -> bool {
        let is_allowed = self.backend.allows(client, operation, Resource::Topic(SCHEMAS_TOPIC));
        let event = match (is_allowed, operation) {
            (false, _) => Event::Denied,
            (true, Operation::Write) => Event::Allowed,
            (true, _) => Event::Accessed,
        };
        if let Ok(address) = client.host.parse() {
            let subject = Subject { principal: &client.principal, address, listener: NAME };
            let details = || {
                vec![
                    ("api", format!("{} {:.300}", request.method, request.target).into()),
                    ("operation", operation.name().into()),
                    ("resource_type", ResourceType::Topic.name().into()),
                    ("resource", SCHEMAS_TOPIC.into()),
                ]
            };
            self.backend.audit.record(event, subject, details);
        }
        is_allowed
    }

    async fn pass(&self, call: &Call, execute: impl Future<Output = ApiResponse>) -> ApiResponse {
        self.local.pass(call, execute).await
    }
}
