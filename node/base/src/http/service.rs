//! An HTTP service of a node, on the real network or the simulator's.

use std::error::Error;
use std::io;
use std::net::SocketAddr;
use std::rc::Rc;
use std::sync::Arc;

use futures_util::future::LocalBoxFuture;
use hyper::body::Incoming;
use kraft_model::access::Principal;
use kraft_platform::{Connection, Listener};
use kraft_tls::{Opening, Server};
use tokio::io::{AsyncReadExt, join, split};
use tokio::sync::{Mutex, mpsc};

use super::logins::Users;
use super::routes::{Request, Response, Routes};
use super::{Limits, accept_each, converse};
use crate::secure::PrincipalRules;

pub struct Service<S> {
    /// For the node's log and the audit log.
    pub name: &'static str,
    pub routes: Routes<S>,
    /// `total_time` also limits the TLS handshake.
    pub limits: Limits,
    /// The certificates, and the users of clients' certificates. `None`: clients do not encrypt.
    pub tls: Option<(Arc<Server>, PrincipalRules)>,
    /// `None`: requests need no login. Without `tls` passwords are not encrypted, as with SASL_PLAINTEXT.
    pub users: Option<Users>,
}

/// A connection after its TLS handshake, if it has one.
pub struct Opened {
    pub stream: Connection,
    /// The bytes that were read from it already.
    pub first: Vec<u8>,
    pub from: SocketAddr,
    /// The user of its certificate.
    pub principal: Principal,
    /// `None`: its requests need no login.
    pub users: Option<Users>,
}

/// Whether a connection begins with a request. As the length of a frame of Kafka these bytes would exceed every limit.
pub fn is_request(first: &[u8]) -> bool {
    [b"GET ", b"POST", b"PUT ", b"DELE", b"HEAD", b"OPTI"].iter().any(|it| first.starts_with(*it))
}

impl<S: 'static> Service<S> {
    /// Accepts connections on this thread until it is dropped.
    pub async fn serve(self, listener: Listener) {
        let Service { name, routes, limits, tls, users } = self;
        Responder::new(name, routes, limits).accept(listener, tls, users).await;
    }
}

/// Routes without the type of their state, so that the program has the server's code only once.
pub struct Responder {
    name: &'static str,
    limits: Option<Limits>,
    respond: Box<dyn Fn(Request) -> LocalBoxFuture<'static, Response>>,
}

impl Responder {
    pub fn new<S: 'static>(name: &'static str, routes: Routes<S>, limits: Limits) -> Responder {
        let routes = Rc::new(routes);
        let respond = move |request| -> LocalBoxFuture<'static, Response> {
            let routes = Rc::clone(&routes);
            Box::pin(async move { routes.respond(request).await })
        };
        Responder { name, limits: Some(limits), respond: Box::new(respond) }
    }

    /// Serves the connections that other listeners hand over, until it is dropped.
    pub async fn take_over(self, connections: mpsc::Receiver<Opened>) {
        let connections = Mutex::new(connections);
        let next = async || {
            let opened = connections.lock().await.recv().await;
            let Some(opened) = opened else { return std::future::pending().await };
            let from = opened.from;
            Ok((opened, from))
        };
        let (name, limits) = (self.name, self.limits);
        accept_each(name, limits, next, async move |opened, _: &SocketAddr| {
            self.converse(opened).await
        })
        .await;
    }

    async fn accept(
        self,
        listener: Listener,
        tls: Option<(Arc<Server>, PrincipalRules)>,
        users: Option<Users>,
    ) {
        let (name, limits) = (self.name, self.limits);
        let conversation = async move |stream, &from: &SocketAddr| {
            let (stream, principal) = open(stream, tls.as_ref()).await?;
            self.converse(Opened {
                stream,
                first: Vec::new(),
                from,
                principal,
                users: users.clone(),
            })
            .await
        };
        accept_each(name, limits, async || listener.accept().await, conversation).await;
    }

    async fn converse(&self, opened: Opened) -> Result<(), Box<dyn Error>> {
        let Opened { stream, first, from, principal, users } = opened;
        let respond = async |http: hyper::Request<Incoming>| {
            let principal = match &users {
                Some(users) => match users.log_in(self.name, from.ip(), http.headers()).await {
                    Some(principal) => principal,
                    None => return users.refusal(),
                },
                None => principal.clone(),
            };
            (self.respond)(Request { http, from, principal }).await
        };
        let (reader, writer) = split(stream);
        converse(self.limits, join(io::Cursor::new(first).chain(reader), writer), respond).await
    }
}

async fn open(
    stream: Connection,
    tls: Option<&(Arc<Server>, PrincipalRules)>,
) -> io::Result<(Connection, Principal)> {
    let Some((server, rules)) = tls else { return Ok((stream, Principal::anonymous())) };
    let (stream, certificates) = Opening::read(&[], stream).await?.accept(server).await?;
    Ok((stream, rules.principal(&certificates).map_err(io::Error::other)?))
}

#[cfg(test)]
mod tests;
