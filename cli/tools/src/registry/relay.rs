//! Passes each connection on to a broker, with this process's login. A broker closes it after one request.

use std::cell::Cell;
use std::io;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use kraft_admin::http::Server;
use kraft_base::http::is_request;
use kraft_base::limits::{REGISTRY_CONNECTION_TIME, REGISTRY_CONNECTIONS};
use kraft_platform::{Connection, Listener};
use kraft_tls::Opening;
use serde_json::Value;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader, copy, sink, split};
use tokio::sync::Semaphore;
use tokio::task::spawn_local;
use tokio::time::{sleep, timeout};

/// Between two attempts.
pub(super) const PAUSE: Duration = Duration::from_millis(100);
/// The address of a stopped container does not refuse, but is silent.
const CONNECT_TIME: Duration = Duration::from_secs(2);
/// How long a request waits for a broker: about as long as it waits there for a leader.
const BROKER_TIME: Duration = Duration::from_secs(15);
/// Of a request's first line. Brokers take no longer head.
const LINE_BYTES: u64 = 16 * 1024;
const NO_BROKER: &str = "HTTP/1.1 503 Service Unavailable\r\nContent-Type: application/json\r\nConnection: close\r\n\r\n\
    {\"error_code\":50003,\"message\":\"No broker can be reached, and the schemas are in the brokers\"}";

pub(super) struct Relay {
    brokers: Vec<Server>,
    /// The one that was reached last.
    present: Cell<usize>,
}

impl Relay {
    pub(super) fn to(brokers: Vec<Server>) -> Relay {
        Relay { brokers, present: Cell::new(0) }
    }

    /// The status and the body from the first broker that answers.
    pub(super) async fn ask(&self, method: &str, path: &str, body: &str) -> Option<(u16, Value)> {
        for broker in &self.brokers {
            if let Ok(Ok((status, answer))) =
                timeout(BROKER_TIME, broker.exchange(method, path, body)).await
            {
                return Some((status, serde_json::from_slice(&answer).unwrap_or_default()));
            }
        }
        None
    }

    pub(super) async fn serve(
        self: Rc<Self>,
        listener: Listener,
        tls: Option<Arc<kraft_tls::Server>>,
    ) {
        let slots = Arc::new(Semaphore::new(REGISTRY_CONNECTIONS));
        while let Ok(slot) = Arc::clone(&slots).acquire_owned().await {
            let Ok((client, _)) = listener.accept().await else {
                sleep(PAUSE).await;
                continue;
            };
            let (relay, tls) = (Rc::clone(&self), tls.clone());
            spawn_local(async move {
                // The client sees a failure as the end of its connection.
                let _ = timeout(REGISTRY_CONNECTION_TIME, relay.pass(client, tls.as_deref())).await;
                drop(slot);
            });
        }
    }

    async fn pass(
        &self,
        mut client: Connection,
        tls: Option<&kraft_tls::Server>,
    ) -> io::Result<()> {
        client.set_nodelay()?;
        if let Some(server) = tls {
            (client, _) = Opening::read(&[], client).await?.accept(server).await?;
        }
        let (mut client, mut head) = (BufReader::new(client), Vec::new());
        (&mut client).take(LINE_BYTES).read_until(b'\n', &mut head).await?;
        // The same port of the broker speaks Kafka's protocol, for which nobody may borrow this process's certificate.
        if !is_request(&head) || !head.ends_with(b"\n") {
            return Ok(());
        }
        let Ok((broker, mut stream)) = timeout(BROKER_TIME, self.reach()).await else {
            client.write_all(NO_BROKER.as_bytes()).await?;
            client.shutdown().await?;
            // Unread bytes would reset the connection, and the client would miss the answer.
            return copy(&mut client, &mut sink()).await.map(drop);
        };
        // Of two such headers the broker reads the first.
        head.extend(broker.authorization().bytes());
        stream.write_all(&head).await?;
        let ((mut request, mut client), (mut response, mut broker)) =
            (split(client), split(stream));
        // `nc` closes its half after the request. The broker must not see that, or it would not answer.
        let (_, answered) = tokio::join!(copy(&mut request, &mut broker), async {
            let copied = copy(&mut response, &mut client).await;
            copied.and(client.shutdown().await)
        });
        answered
    }

    async fn reach(&self) -> (&Server, Connection) {
        let mut place = self.present.get();
        loop {
            let broker = &self.brokers[place];
            if let Ok(Ok(stream)) = timeout(CONNECT_TIME, broker.connect()).await {
                self.present.set(place);
                return (broker, stream);
            }
            place = (place + 1) % self.brokers.len();
            sleep(PAUSE).await;
        }
    }
}
