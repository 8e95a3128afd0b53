//! The registry's side of its HTTP service: the body, the host's name, the permission, and the response's headers.

use std::rc::Rc;

use http_body_util::{BodyExt, LengthLimitError, Limited};
use hyper::StatusCode;
use hyper::body::Body;
use hyper::header::{CONTENT_LENGTH, CONTENT_TYPE, HOST, ORIGIN};
use kraft_base::http::host::HostName;
use kraft_base::http::{Request, Response, Routes, response};
use kraft_base::limits::{REGISTRY_BODIES, REGISTRY_BODY, REGISTRY_CONNECTIONS};
use kraft_base::registry::{ApiRequest, ApiResponse};
use kraft_model::access::{Client, Operation};
use kraft_model::schemas::SCHEMAS_TOPIC;
use tokio::sync::Semaphore;

use crate::api::{Call, Error, Route};
use crate::broker::Broker;
use crate::router::Router;

const MEDIA_TYPE: &str = "application/vnd.schemaregistry.v1+json";

/// What stands between a client and the registry.
#[expect(async_fn_in_trait, reason = "the registry stays on one thread")]
pub trait Gate: 'static {
    /// Whether the client may do this with the topic `_schemas`.
    fn allows(&self, client: &Client, operation: Operation, request: &ApiRequest) -> bool;

    /// The response that the client gets. `execute` gives the registry's.
    async fn pass(&self, call: &Call, execute: impl Future<Output = ApiResponse>) -> ApiResponse;
}

/// The names under which a listener answers.
pub enum Hosts {
    Any,
    /// Those that no site of the Internet can have, and these. `*` stands for all.
    PrivateAnd(Vec<String>),
}

impl Hosts {
    fn check(&self, name: &HostName) -> Result<(), Error> {
        let is_it = |known: &String| known == "*" || known.eq_ignore_ascii_case(name.as_str());
        match self {
            Hosts::PrivateAnd(known) if !name.is_private() && !known.iter().any(is_it) => {
                Err(Error::new(
                    421,
                    format!(
                        "The registry does not answer under the name {:.255}, which a foreign web site may have: use its address, or add the name to schema.registry.allowed.hosts",
                        name.as_str()
                    ),
                ))
            }
            _ => Ok(()),
        }
    }
}

struct Server<B, G> {
    router: Rc<Router<B>>,
    gate: G,
    hosts: Hosts,
    bodies: Semaphore,
}

/// The registry's routes, which answer whatever `Host` a request names.
pub fn routes<B: Broker, G: Gate>(
    router: Rc<Router<B>>,
    gate: G,
) -> Routes<impl Sized + use<B, G>> {
    routes_for_hosts(router, gate, Hosts::Any)
}

pub fn routes_for_hosts<B: Broker, G: Gate>(
    router: Rc<Router<B>>,
    gate: G,
    hosts: Hosts,
) -> Routes<impl Sized + use<B, G>> {
    let server = Server { router, gate, hosts, bodies: Semaphore::new(REGISTRY_BODIES) };
    Routes::new(server).route("*", async |server, request| {
        let ApiResponse { status, body } =
            server.respond(request).await.unwrap_or_else(Error::into);
        let (status, length) = (StatusCode::from_u16(status).unwrap_or_default(), body.len());
        let mut response: Response = response(status, MEDIA_TYPE, vec![body]);
        response.headers_mut().insert(CONTENT_LENGTH, length.into());
        response
    })
}

impl<B: Broker, G: Gate> Server<B, G> {
    async fn respond(
        &self,
        Request { http, from, principal }: Request,
    ) -> Result<ApiResponse, Error> {
        let (head, body) = http.into_parts();
        // A small body does not wait behind large ones.
        let announced = body
            .size_hint()
            .upper()
            .map_or(REGISTRY_BODY, |it| it.min(REGISTRY_BODY as u64) as usize);
        let counted = announced.saturating_sub(REGISTRY_BODIES / REGISTRY_CONNECTIONS);
        let _memory =
            if counted > 0 { self.bodies.acquire_many(counted as u32).await.ok() } else { None };
        // It is read before any refusal, which a client would miss while it still writes.
        let body =
            Limited::new(body, REGISTRY_BODY).collect().await.map_err(|why| match why
                .is::<LengthLimitError>(
            ) {
                true => Error::new(
                    42209,
                    format!(
                        "The schema is too large: a request has at most {} MiB",
                        REGISTRY_BODY >> 20
                    ),
                ),
                false => Error::new(400, format!("The request's body cannot be read: {why}")),
            })?;
        // Every browser sends this header. A health check with `nc` may not.
        if let Some(host) = head.headers.get(HOST) {
            self.hosts.check(&HostName::of(host))?;
        }
        let target = head.uri.path_and_query().map(ToString::to_string).unwrap_or_default();
        let request = ApiRequest { method: head.method.to_string(), target, body: body.to_bytes() };
        // A page of any site may send a form or plain text without asking.
        let is_json = head
            .headers
            .get(CONTENT_TYPE)
            .and_then(|it| it.to_str().ok()?.split(';').next())
            .is_some_and(|it| it.ends_with("json"));
        if head.headers.contains_key(ORIGIN) && !request.body.is_empty() && !is_json {
            return Err(Error::new(
                415,
                format!("A browser's request needs the Content-Type {MEDIA_TYPE}"),
            ));
        }
        let call = Call::of(&request)?;
        let operation = if call.route.is_change() { Operation::Write } else { Operation::Read };
        let client = Client { principal, host: from.ip().to_canonical().to_string() };
        if call.route != Route::Root && !self.gate.allows(&client, operation, &request) {
            let (user, operation) = (client.principal.as_str(), operation.name());
            return Err(Error::new(
                40301,
                format!("{user} needs an ACL for {operation} on the topic {SCHEMAS_TOPIC}"),
            ));
        }
        Ok(self.gate.pass(&call, self.router.respond(&request)).await)
    }
}
