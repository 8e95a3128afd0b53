//! The HTTP server of the page, with its limits.

use std::net::SocketAddr;
use std::rc::Rc;

use hyper::body::Incoming;
use hyper::{Method, Request, StatusCode};
use kraft_base::http::{self, Limits};
use kraft_platform::procfs;
use tokio::net::TcpListener;

use super::content::{Content, Refusal, response};
use super::guard;
use super::limits::{CONNECTIONS, REQUEST_TIME};
use super::routes::route;
use super::stage::Stage;

/// Serves until it is dropped.
pub(crate) async fn serve(listener: TcpListener, stage: Rc<Stage>) {
    let limits =
        Limits { connections: CONNECTIONS, head_time: Some(REQUEST_TIME), total_time: None };
    let accept = async || {
        let (stream, peer) = listener.accept().await?;
        // Events are small, and must not wait for each other.
        let _ = stream.set_nodelay(true);
        Ok((stream, peer))
    };
    let port = listener.local_addr().map_or(0, |at| at.port());
    let answer = async move |request, client: &SocketAddr| {
        response(respond(&stage, request, port, *client).await)
    };
    http::serve("the page", Some(limits), accept, answer).await;
}

async fn respond(
    stage: &Stage,
    request: Request<Incoming>,
    port: u16,
    client: SocketAddr,
) -> Result<Content, Refusal> {
    let refusal = |(status, why): (StatusCode, &str)| (status, why.to_owned());
    let uri = request.uri().clone();
    let path = guard::behind_secret(uri.path(), stage.secret.as_deref()).map_err(refusal)?;
    guard::check(request.method(), path, request.headers(), &stage.token).map_err(refusal)?;
    if request.method() == Method::POST {
        guard::check_user(&procfs::tcp_sockets().unwrap_or_default(), port, client)
            .map_err(refusal)?;
    }
    let answer = tokio::time::timeout(REQUEST_TIME, route(stage, path, request)).await;
    answer.unwrap_or_else(|_| {
        Err((StatusCode::GATEWAY_TIMEOUT, "the cluster does not answer".to_owned()))
    })
}
