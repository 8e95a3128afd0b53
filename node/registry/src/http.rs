//! The registry's HTTP service. It reads a request's body within the limits of memory, refuses what a
//! foreign web site could have sent, checks the client's permission, and passes the rest to the router.

use std::rc::Rc;

use http_body_util::{BodyExt, LengthLimitError, Limited};
use hyper::body::Body;
use hyper::header::{CONTENT_LENGTH, CONTENT_TYPE, HOST, ORIGIN};
use hyper::{HeaderMap, StatusCode};
use kraft_base::http::host::HostName;
use kraft_base::http::{Request, Response, Routes, response};
use kraft_base::limits::{REGISTRY_BODIES, REGISTRY_BODY, REGISTRY_CONNECTIONS};
use kraft_base::registry::{ApiRequest, ApiResponse};
use kraft_model::access::{Client, Operation};
use kraft_model::schemas::SCHEMAS_TOPIC;
use kraft_platform::stand_in::StandIn;
use tokio::sync::{Semaphore, SemaphorePermit};

use crate::api::{Call, Endpoint, Error, code};
use crate::broker::Broker;
use crate::router::Router;

const MEDIA_TYPE: &str = "application/vnd.schemaregistry.v1+json";
/// Each connection may hold a body of this size without asking, so a small body does not wait behind
/// large ones.
const FREE_BODY_BYTES: usize = REGISTRY_BODIES / REGISTRY_CONNECTIONS;

/// The node's part in each request: its ACLs, and the errors that a local cluster injects.
#[expect(async_fn_in_trait, reason = "the registry stays on one thread")]
pub trait Gate: 'static {
    /// Whether the client may do this with the topic `_schemas`.
    fn allows(&self, client: &Client, operation: Operation, request: &ApiRequest) -> bool;

    /// Returns the response that the client gets. `execute` gives the registry's own.
    async fn pass(&self, call: &Call, execute: impl Future<Output = ApiResponse>) -> ApiResponse;
}

/// The host names under which a listener answers. A web site could point its own name at this
/// machine, and so let a browser reach the registry.
pub enum Hosts {
    Any,
    /// It answers under the names that no site of the Internet can have, and under these. `*` stands
    /// for all. In a stand-in it also answers under the names of the containers.
    PrivateAnd(Vec<String>),
}

impl Hosts {
    fn check(&self, name: &HostName) -> Result<(), Error> {
        let Hosts::PrivateAnd(allowed) = self else { return Ok(()) };
        let allows = |entry: &String| entry == "*" || entry.eq_ignore_ascii_case(name.as_str());
        let is_container = |own: &StandIn| own.is_name_in_project(name.as_str());
        if name.is_private()
            || allowed.iter().any(allows)
            || StandIn::of_this_process().is_some_and(is_container)
        {
            return Ok(());
        }
        let message = format!(
            "The registry does not answer under the name {:.255}, which a foreign web site may have: use its address, or add the name to schema.registry.allowed.hosts",
            name.as_str()
        );
        Err(Error::new(code::MISDIRECTED_REQUEST, message))
    }
}

struct Server<B, G> {
    router: Rc<Router<B>>,
    gate: G,
    hosts: Hosts,
    /// It has a permit for each byte that large bodies may take together.
    body_memory: Semaphore,
}

/// The registry's routes, which answer only under these host names.
pub fn routes<B: Broker, G: Gate>(
    router: Rc<Router<B>>,
    gate: G,
    hosts: Hosts,
) -> Routes<impl Sized + use<B, G>> {
    let server = Server { router, gate, hosts, body_memory: Semaphore::new(REGISTRY_BODIES) };
    Routes::new(server).route("*", async |server, request| {
        http_response(server.respond(request).await.unwrap_or_else(Error::into))
    })
}

fn http_response(ApiResponse { status, body }: ApiResponse) -> Response {
    let length = body.len();
    let status = StatusCode::from_u16(status).unwrap_or_default();
    let mut response = response(status, MEDIA_TYPE, vec![body]);
    response.headers_mut().insert(CONTENT_LENGTH, length.into());
    response
}

impl<B: Broker, G: Gate> Server<B, G> {
    async fn respond(
        &self,
        Request { http, from, principal }: Request,
    ) -> Result<ApiResponse, Error> {
        let (head, body) = http.into_parts();
        let _memory = self.reserve_memory(body.size_hint().upper()).await;
        // The body is read before any refusal, which a client would miss while it still writes.
        let body = Limited::new(body, REGISTRY_BODY).collect().await.map_err(unreadable_body)?;
        // Every browser sends this header. A health check with `nc` may not.
        if let Some(host) = head.headers.get(HOST) {
            self.hosts.check(&HostName::of(host))?;
        }
        let target = head.uri.path_and_query().map(ToString::to_string).unwrap_or_default();
        let request = ApiRequest { method: head.method.to_string(), target, body: body.to_bytes() };
        // A page of any site may send a form or plain text without asking, but not JSON.
        let is_from_browser = head.headers.contains_key(ORIGIN);
        if is_from_browser && !request.body.is_empty() && !has_json_content(&head.headers) {
            let message = format!("A browser's request needs the Content-Type {MEDIA_TYPE}");
            return Err(Error::new(code::UNSUPPORTED_MEDIA_TYPE, message));
        }
        let call = Call::of(&request)?;
        let client = Client { principal, host: from.ip().to_canonical().to_string() };
        self.authorize(&client, &call.endpoint, &request)?;
        Ok(self.gate.pass(&call, self.router.respond(&request)).await)
    }

    /// Waits until there is memory for a body. One of unknown length counts as the largest.
    async fn reserve_memory(&self, announced_bytes: Option<u64>) -> Option<SemaphorePermit<'_>> {
        let bytes = announced_bytes.unwrap_or(u64::MAX).min(REGISTRY_BODY as u64) as usize;
        if bytes <= FREE_BODY_BYTES {
            return None;
        }
        self.body_memory.acquire_many((bytes - FREE_BODY_BYTES) as u32).await.ok()
    }

    /// Health checks ask for the root, so that needs no permission.
    fn authorize(
        &self,
        client: &Client,
        endpoint: &Endpoint,
        request: &ApiRequest,
    ) -> Result<(), Error> {
        let operation = if endpoint.is_change() { Operation::Write } else { Operation::Read };
        if *endpoint == Endpoint::Root || self.gate.allows(client, operation, request) {
            return Ok(());
        }
        let message = format!(
            "{} needs an ACL for {} on the topic {SCHEMAS_TOPIC}",
            client.principal.as_str(),
            operation.name()
        );
        Err(Error::new(code::USER_DENIED, message))
    }
}

fn unreadable_body(why: Box<dyn std::error::Error + Send + Sync>) -> Error {
    if why.is::<LengthLimitError>() {
        let mebibytes = REGISTRY_BODY >> 20;
        let message = format!("The schema is too large: a request has at most {mebibytes} MiB");
        return Error::new(code::SCHEMA_TOO_LARGE, message);
    }
    Error::new(code::BAD_REQUEST, format!("The request's body cannot be read: {why}"))
}

fn has_json_content(headers: &HeaderMap) -> bool {
    let Some(content_type) = headers.get(CONTENT_TYPE) else { return false };
    let media_type = content_type.to_str().unwrap_or_default().split(';').next();
    media_type.is_some_and(|media_type| media_type.ends_with("json"))
}
