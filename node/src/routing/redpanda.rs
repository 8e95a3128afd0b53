//! The part of Redpanda's admin API that health checks and tests call, and the answer at the port of its REST proxy.

use std::collections::BTreeSet;

use hyper::StatusCode;
use hyper::header::ORIGIN;
use kraft_base::audit::{Event, Subject};
use kraft_base::http::{Request, Response, Routes, Users, percent, response};
use kraft_config::Redpanda;
use kraft_model::Secret;
use kraft_model::access::Principal;
use kraft_model::collect::CollectByInsert;
use kraft_model::metadata::{Broker, Endpoint, Partition, ScramMechanism, UserChange};
use kraft_protocol::Backend;
use serde_json::{Value, json};
use tokio::time::timeout;

use super::clients::BrokerBackend;
use super::users::{self, PATIENCE};

pub(crate) const ADMIN: &str = "redpanda.admin";
const USERS: &str = "/v1/security/users";
/// A body has a name and a password.
const BODY_BYTES: usize = 16 * 1024;

/// The status and the message.
type Refusal = (StatusCode, String);

pub(crate) fn proxy_routes() -> Routes<()> {
    const NONE: &str =
        r#"{"error_code":501,"message":"kraft has no REST proxy: use a Kafka client"}"#;
    Routes::new(()).route("*", async |(), request: Request| {
        // A client would miss the answer while it still writes.
        request.body(BODY_BYTES).await;
        response(StatusCode::NOT_IMPLEMENTED, "application/json", vec![NONE.into()])
    })
}

pub(crate) struct AdminApi {
    pub backend: BrokerBackend,
    pub redpanda: Redpanda,
    /// With `admin_api_require_auth`.
    pub users: Option<Users>,
}

impl AdminApi {
    pub(crate) fn routes(self) -> Routes<AdminApi> {
        Routes::new(self).route("*", AdminApi::respond)
    }

    async fn respond(&self, mut request: Request) -> Response {
        const OPEN: [&str; 4] = ["/", "/v1", "/v1/status/ready", "/v1/cluster/health_overview"];
        let mut is_allowed = true;
        if let Some(users) = &self.users
            && !OPEN.contains(&request.http.uri().path())
        {
            let login = users.log_in(ADMIN, request.from.ip(), request.http.headers()).await;
            let Some(principal) = login else { return users.refusal() };
            is_allowed = self.redpanda.superusers.iter().any(|it| Principal::user(it) == principal);
            request.principal = principal;
        }
        let answer = match request.http.method().as_str() {
            _ if !is_allowed => {
                Err((StatusCode::FORBIDDEN, "this user is not among the superusers".to_owned()))
            }
            "GET" | "HEAD" => self.read(request.http.uri().path()).ok_or_else(no_route),
            _ => self.change_user(request).await.map(|()| json!({})),
        };
        let (status, body) = match answer {
            Ok(body) => (StatusCode::OK, body),
            Err((status, message)) => {
                (status, json!({"message": message, "code": status.as_u16()}))
            }
        };
        response(status, "application/json", vec![body.to_string().into()])
    }

    fn read(&self, path: &str) -> Option<Value> {
        let image = self.backend.image();
        let brokers =
            |show: fn(&Broker) -> Value| image.brokers.values().map(|it| show(it)).collect();
        Some(match path.trim_end_matches('/') {
            "/v1" => json!({}),
            "/v1/status/ready" => json!({"status": "ready"}),
            "/v1/cluster/health_overview" => self.health(),
            "/v1/cluster_config" => {
                serde_json::from_slice(self.redpanda.properties.as_bytes()).ok()?
            }
            "/v1/cluster_config/status" => {
                brokers(|it| json!({"node_id": it.id.0, "restart": false}))
            }
            "/v1/brokers" => brokers(
                |it| json!({"node_id": it.id.0, "membership_status": "active", "is_alive": !it.fenced}),
            ),
            "/v1/node_config" => self.node(),
            USERS => {
                let names = image
                    .users
                    .keys()
                    .map(|(name, _)| name.clone())
                    .collect_by_insert::<BTreeSet<_>>();
                names.into_iter().collect()
            }
            _ => return None,
        })
    }

    fn node(&self) -> Value {
        let (image, config) = (self.backend.image(), &self.backend.config);
        let show = |at: &Endpoint| {
            let registered = &image.broker(config.node_id)?.endpoints;
            let registered = registered.iter().find(|it| it.listener == at.listener)?;
            let port = if at.port == 0 { registered.port } else { at.port };
            Some(json!({"name": at.listener, "address": at.host, "port": port}))
        };
        let of_clients = config
            .listeners
            .iter()
            .filter(|at| !config.controller_listeners.contains(&at.listener));
        let listeners = Value::from_iter(of_clients.filter_map(show));
        json!({"node_id": config.node_id.0, "kafka_api": listeners})
    }

    fn health(&self) -> Value {
        let image = self.backend.image();
        let nodes = |holds: fn(&Broker) -> bool| {
            Vec::from_iter(image.brokers.values().filter(|it| holds(it)).map(|it| it.id.0))
        };
        let count =
            |holds: fn(&Partition) -> bool| image.partitions().filter(|(_, it)| holds(it)).count();
        let (down, leaderless) = (nodes(|it| it.fenced), count(|it| it.leader.is_none()));
        let lacking = count(|it| it.isr.len() + it.adding.len() < it.replicas.len());
        json!({
            "is_healthy": down.is_empty() && leaderless + lacking == 0,
            "all_nodes": nodes(|_| true),
            "nodes_down": down,
            "leaderless_count": leaderless,
            "under_replicated_count": lacking,
        })
    }

    async fn change_user(&self, request: Request) -> Result<(), Refusal> {
        let (method, path) = (request.http.method().clone(), request.http.uri().path().to_owned());
        let (principal, address) = (request.principal.clone(), request.from.ip());
        let is_from_page = request.http.headers().contains_key(ORIGIN);
        let body = request.body(BODY_BYTES).await.unwrap_or_default();
        // A page of any site may send a POST without asking.
        if is_from_page {
            return Err((StatusCode::FORBIDDEN, "a browser cannot change users".to_owned()));
        }
        let body: Value = serde_json::from_slice(&body).unwrap_or_default();
        let rest = path.strip_prefix(USERS).ok_or_else(no_route)?;
        let (user, password) = match (method.as_str(), rest.strip_prefix('/')) {
            ("POST", _) if rest.is_empty() => {
                (member(&body, "username")?.to_owned(), Some(password(&body)?))
            }
            ("PUT", Some(name)) => (percent::decode(name), Some(password(&body)?)),
            ("DELETE", Some(name)) => (percent::decode(name), None),
            _ => return Err(no_route()),
        };
        let subject = Subject { principal: &principal, address, listener: ADMIN };
        let details = || {
            vec![("api", format!("{method} {USERS}").into()), ("resource", user.as_str().into())]
        };
        self.backend.audit.record(Event::Allowed, subject, details);
        // A user of Redpanda has one password, so that of the other mechanism goes.
        for mechanism in ScramMechanism::ALL {
            let password = password.as_ref().filter(|(of, _)| *of == mechanism);
            let credential = password.map(|(_, password)| users::credential(mechanism, password));
            self.commit(UserChange { user: user.clone(), mechanism, credential }).await?;
        }
        Ok(())
    }

    /// Returns when the next login at this broker sees the change.
    async fn commit(&self, change: UserChange) -> Result<(), Refusal> {
        let (key, mut images) =
            ((change.user.clone(), change.mechanism), self.backend.image.clone());
        let before = images.borrow().users.get(&key).cloned();
        if before.is_none() && change.credential.is_none() {
            return Ok(());
        }
        let late =
            || (StatusCode::SERVICE_UNAVAILABLE, "no controller has answered in time".to_owned());
        let result = users::change(&self.backend.controller, change).await.ok_or_else(late)?;
        result.map_err(|why| (StatusCode::BAD_REQUEST, why.message.to_string()))?;
        let arrived = images.wait_for(|image| image.users.get(&key) != before.as_ref());
        timeout(PATIENCE, arrived).await.map(drop).map_err(|_| late())
    }
}

fn no_route() -> Refusal {
    let why = "Not found: of Redpanda's admin API kraft has only health, brokers, users and reading the configuration";
    (StatusCode::NOT_FOUND, why.to_owned())
}

fn member<'a>(body: &'a Value, name: &str) -> Result<&'a str, Refusal> {
    let missing = || (StatusCode::BAD_REQUEST, format!("expected JSON with the text '{name}'"));
    body[name].as_str().filter(|text| !text.is_empty()).ok_or_else(missing)
}

fn password(body: &Value) -> Result<(ScramMechanism, Secret), Refusal> {
    let unknown = || {
        (
            StatusCode::BAD_REQUEST,
            "expected the algorithm SCRAM-SHA-256 or SCRAM-SHA-512".to_owned(),
        )
    };
    let mechanism = ScramMechanism::from_name(member(body, "algorithm")?).ok_or_else(unknown)?;
    Ok((mechanism, Secret::new(member(body, "password")?)))
}
