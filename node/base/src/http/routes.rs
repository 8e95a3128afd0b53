//! The paths of a service, each with the function that responds to it.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::rc::Rc;
use std::vec;

use bytes::Bytes;
use futures_util::future::LocalBoxFuture;
use futures_util::stream::{self, Iter};
use http_body_util::{BodyExt, Limited, StreamBody};
use hyper::StatusCode;
use hyper::body::{Frame, Incoming};
use hyper::header::{CONTENT_TYPE, HeaderValue};
use kraft_model::access::Principal;

/// A request with its sender.
pub struct Request {
    pub http: hyper::Request<Incoming>,
    pub from: SocketAddr,
    /// The user who has logged in. At a service without logins: that of the client's certificate, or `ANONYMOUS`.
    pub principal: Principal,
}

impl Request {
    /// `None` if it is longer, or breaks off.
    pub async fn body(self, most_bytes: usize) -> Option<Bytes> {
        Some(Limited::new(self.http.into_body(), most_bytes).collect().await.ok()?.to_bytes())
    }
}

pub type Response =
    hyper::Response<StreamBody<Iter<vec::IntoIter<Result<Frame<Bytes>, Infallible>>>>>;

/// A response whose body is these parts. They are not copied, so responses can share a large one.
pub fn response(status: StatusCode, content_type: &'static str, parts: Vec<Bytes>) -> Response {
    let parts = parts.into_iter().filter(|part| !part.is_empty());
    let frames = Vec::from_iter(parts.map(|part| Ok(Frame::data(part))));
    let mut response = Response::new(StreamBody::new(stream::iter(frames)));
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(content_type));
    response
}

/// A response with one line of text.
pub fn line(status: StatusCode, text: &str) -> Response {
    response(status, "text/plain", vec![format!("{text}\n").into()])
}

type Handler<S> = Box<dyn for<'a> Fn(&'a S, Request) -> LocalBoxFuture<'a, Response>>;

/// Each handler gets the state `S`, and the requests of all methods for its path.
pub struct Routes<S> {
    state: S,
    handlers: Vec<(&'static str, Handler<S>)>,
}

impl<S> Routes<S> {
    pub fn new(state: S) -> Routes<S> {
        Routes { state, handlers: Vec::new() }
    }

    /// The path `*` stands for all that have no handler of their own.
    ///
    /// # Panics
    /// If the path has a handler already.
    #[must_use]
    pub fn route(
        mut self,
        path: &'static str,
        handler: impl AsyncFn(&S, Request) -> Response + 'static,
    ) -> Routes<S> {
        assert!(self.handlers.iter().all(|it| it.0 != path), "{path} has two handlers");
        let handler = Rc::new(handler);
        let boxed: Handler<S> = Box::new(move |state, request| {
            let handler = Rc::clone(&handler);
            Box::pin(async move { handler(state, request).await })
        });
        self.handlers.push((path, boxed));
        self
    }

    pub(super) async fn respond(&self, request: Request) -> Response {
        let of = |wanted| self.handlers.iter().find(|(path, _)| *path == wanted);
        match of(request.http.uri().path()).or(of("*")) {
            Some((_, handler)) => handler(&self.state, request).await,
            None => {
                let paths = Vec::from_iter(self.handlers.iter().map(|(path, _)| *path));
                line(StatusCode::NOT_FOUND, &format!("try {}", paths.join(", ")))
            }
        }
    }
}
