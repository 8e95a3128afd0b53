//! The HTTP server of the page, with its limits.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::rc::Rc;
use std::time::Duration;

use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper::{Request, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::{JoinHandle, spawn_local};

use super::content::{Content, Refusal, response};
use super::guard;
use super::limits::{CONNECTIONS, REQUEST_TIME};
use super::routes::route;
use super::stage::Stage;

/// The pause after a connection could not be accepted for lack of file descriptors.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// Serves until it is dropped.
pub async fn serve(listener: TcpListener, stage: Rc<Stage>) {
    let mut open: VecDeque<JoinHandle<()>> = VecDeque::new();
    loop {
        let Ok((stream, _)) = listener.accept().await else {
            tokio::time::sleep(ACCEPT_PAUSE).await;
            continue;
        };
        open.retain(|connection| !connection.is_finished());
        if open.len() >= CONNECTIONS
            && let Some(oldest) = open.pop_front()
        {
            oldest.abort();
        }
        let stage = Rc::clone(&stage);
        open.push_back(spawn_local(async move {
            // A browser may close its connections at any time.
            let _ = answer(stream, stage).await;
        }));
    }
}

/// Handles one request, then closes the connection.
async fn answer(stream: TcpStream, stage: Rc<Stage>) -> hyper::Result<()> {
    // Events are small, and must not wait for each other.
    let _ = stream.set_nodelay(true);
    let service = service_fn(move |request| {
        let stage = Rc::clone(&stage);
        async move { Ok::<_, Infallible>(response(respond(&stage, request).await)) }
    });
    hyper::server::conn::http1::Builder::new()
        .keep_alive(false)
        .timer(TokioTimer::new())
        .header_read_timeout(REQUEST_TIME)
        .max_buf_size(16 * 1024)
        .serve_connection(TokioIo::new(stream), service)
        .await
}

async fn respond(stage: &Stage, request: Request<Incoming>) -> Result<Content, Refusal> {
    let refusal = |(status, why): (StatusCode, &str)| (status, why.to_owned());
    let uri = request.uri().clone();
    let path = guard::behind_secret(uri.path(), stage.secret.as_deref()).map_err(refusal)?;
    guard::check(request.method(), path, request.headers(), &stage.token).map_err(refusal)?;
    let answer = tokio::time::timeout(REQUEST_TIME, route(stage, path, request)).await;
    answer.unwrap_or_else(|_| {
        Err((StatusCode::GATEWAY_TIMEOUT, "the cluster does not answer".to_owned()))
    })
}
