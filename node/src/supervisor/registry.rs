//! Starts the schema registry of a broker, and the HTTP ports on its thread.

use std::io;

use std::os::fd::AsFd;
use std::rc::Rc;
use std::sync::Arc;

use futures_util::FutureExt;
use futures_util::future::select_all;
use kraft_base::audit::{Event, Subject};
use kraft_base::http::{Limits, Opened, Responder, Routes, Service};
use kraft_base::limits::{REGISTRY_CONNECTION_TIME, REGISTRY_CONNECTIONS};
use kraft_base::registry::{ApiRequest, ApiResponse};
use kraft_base::secure::sasl::Logins;
use kraft_base::trace::Origin;
use kraft_config::NodeConfig;
use kraft_model::access::{Client, Operation, ResourceType};
use kraft_model::schemas::SCHEMAS_TOPIC;
use kraft_platform::Socket;
use kraft_platform::stand_in::StandIn;
use kraft_protocol::{Authorizer, Backend, Encryption, Resource};
use kraft_registry::api::Call;
use kraft_registry::{Gate, Hosts, Router};
use tokio::sync::{mpsc, watch};

use super::children::Children;
use super::redpanda::{self, Port};
use super::workers::Worker;
use super::{NodeError, listeners};
use crate::routing::clients::BrokerBackend;
use crate::routing::local::LocalRegistry;
use crate::routing::registry::{Job, RegistryBroker, do_jobs};

const NAME: &str = "schema.registry.listener";
const LIMITS: Limits = Limits {
    connections: REGISTRY_CONNECTIONS,
    head_time: None,
    total_time: Some(REGISTRY_CONNECTION_TIME),
};

pub(super) struct RegistryParts {
    pub backend: BrokerBackend,
    pub origin: Origin,
    pub jobs: mpsc::UnboundedReceiver<Job>,
    /// The connections that have begun with HTTP at a listener for clients.
    pub handed: mpsc::Receiver<Opened>,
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
    let listener = config.registry.listener.as_ref();
    listener.map(|(host, port)| listeners::bind_http(NAME, host, *port)).transpose()
}

/// Other machines reach a registry through balancers and services whose names the node cannot know.
fn hosts(config: &NodeConfig, is_local: bool) -> Hosts {
    let allowed = &config.registry.allowed_hosts;
    // A stand-in is reached only from this machine.
    let is_local = is_local || StandIn::of_this_process().is_some();
    if !is_local && allowed.is_empty() {
        return Hosts::Any;
    }
    let advertised = config.advertised_listeners.iter().map(|endpoint| &endpoint.host);
    let own = config.registry.listener.iter().map(|(host, _)| host);
    Hosts::PrivateAnd(allowed.iter().chain(advertised).chain(own).cloned().collect())
}

/// Also a broker without a listener may lead `_schemas`, or validate records.
pub(super) fn start(
    parts: RegistryParts,
    worker: &Worker,
    children: &Children,
) -> Result<(), NodeError> {
    let RegistryParts { backend, origin, jobs, handed, security, mut ends } = parts;
    let socket = socket(&backend.config)?;
    let ports = redpanda::bind(&backend)?;
    children.spawn_on("the schema registry", &worker.arbiter, move || async move {
        let config = &backend.config;
        let broker = RegistryBroker {
            config: Arc::clone(&backend.config),
            origin,
            cluster_name: Arc::clone(&backend.cluster_name),
            images: backend.image.clone(),
            broker_epoch: backend.broker_epoch.clone(),
            partitions: backend.partitions.clone(),
            controller: backend.controller.clone(),
            refused_topics: backend.refused_topics.clone(),
        };
        let (time, memory_bytes) =
            (config.registry.worker_time, config.registry.worker_memory_bytes);
        let limits = kraft_isolation::Limits::of_node(time, memory_bytes);
        let router = Rc::new(Router::new(broker, limits));
        let routes = |has_acls, is_local| {
            let local = LocalRegistry::of(&backend.partitions);
            let guard = Guard { backend: backend.clone(), local, has_acls };
            kraft_registry::routes(Rc::clone(&router), guard, hosts(config, is_local))
        };
        let own_routes = || routes(true, config.registry.is_local());
        let mut services =
            vec![Responder::new(NAME, routes(true, false), LIMITS).take_over(handed).boxed_local()];
        services.extend(socket.map(|it| serve(own_routes, &backend, it, security).boxed_local()));
        if let Some(redpanda) = &backend.config.redpanda {
            let serve = |port: Port| {
                port.serve(&backend, redpanda, routes(false, false), LIMITS).boxed_local()
            };
            services.extend(ports.into_iter().map(serve));
        }
        let serves = async {
            tokio::select! {
                _ = backend.ready().then(|()| select_all(services)) => {}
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

async fn serve<S: 'static>(
    routes: impl Fn() -> Routes<S>,
    backend: &BrokerBackend,
    socket: Socket,
    (encryption, logins): (Encryption, Option<Logins>),
) {
    let accept = async || {
        let service = Service {
            name: NAME,
            routes: routes(),
            limits: LIMITS,
            tls: encryption.server.clone().map(|server| (server, encryption.principals.clone())),
            users: logins.clone().map(|it| backend.users(it)),
        };
        match socket.try_clone().and_then(Socket::listen) {
            Ok(listener) => service.serve(listener).await,
            Err(error) => tracing::error!(%error, "{NAME} cannot accept connections"),
        }
    };
    LocalRegistry::of(&backend.partitions).while_reachable(accept).await;
}

struct Guard {
    backend: BrokerBackend,
    local: LocalRegistry,
    /// Redpanda's registry does not ask Kafka's ACLs.
    has_acls: bool,
}

impl Gate for Guard {
    fn allows(&self, client: &Client, operation: Operation, request: &ApiRequest) -> bool {
        let is_allowed = !self.has_acls
            || self.backend.allows(client, operation, Resource::Topic(SCHEMAS_TOPIC));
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
