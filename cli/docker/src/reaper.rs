//! The stand-in for Ryuk, the container with which Testcontainers cleans up after tests that are killed.
//!
//! The tests connect, and send lines of filters such as `label=org.testcontainers.sessionId=7`. Some seconds after the last
//! connection has ended, all that passes one of the lines is removed, here and in the real engine. Then Ryuk ends.

use std::io;
use std::rc::Rc;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use kraft_output::warn;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::sleep;

use crate::container::Container;
use crate::container::kind::{Kind, RYUK_PORT};
use crate::container::process::wait_for_exit;
use crate::engine::Engine;
use crate::filters::Filters;
use crate::http::no_body;
use crate::json::{elements, labels_of, text};
use crate::real::RealEngine;
use crate::task::detach;

/// Ryuk's defaults for the time until the first connection, and until another one after the last.
const CONNECTION_TIMEOUT: Duration = Duration::from_secs(60);
const RECONNECTION_TIMEOUT: Duration = Duration::from_secs(10);

/// Serves the port of a Ryuk that has just started.
pub(crate) fn start(engine: &Rc<Engine>, ryuk: &Rc<Container>) -> io::Result<()> {
    let listener = ryuk.stand_in.bind(RYUK_PORT)?;
    listener.set_nonblocking(true)?;
    let listener = TcpListener::from_std(listener)?;
    let (engine, ryuk) = (Rc::clone(engine), Rc::clone(ryuk));
    detach(Box::pin(async move {
        tokio::select! {
            () = serve(listener, &ryuk) => {}
            _ = wait_for_exit(&ryuk.output) => {}
        }
        // It ends first, so that no new test takes it for its own.
        engine.stop(&ryuk, Duration::ZERO).await;
        engine.auto_remove(&ryuk).await;
        reap(&engine, &ryuk).await;
    }));
    Ok(())
}

/// Returns when no test has been connected for long enough.
async fn serve(listener: TcpListener, ryuk: &Container) {
    let setting = |name| ryuk.spec.variable(name).and_then(kraft_text::parse_duration);
    let mut patience = setting("RYUK_CONNECTION_TIMEOUT").unwrap_or(CONNECTION_TIMEOUT);
    let mut connections = FuturesUnordered::new();
    loop {
        tokio::select! {
            Ok((test, _)) = listener.accept() => connections.push(take_filters(test, ryuk)),
            // A probe of the port sends nothing, and is no test.
            Some(()) = connections.next() => if !ryuk.doomed.borrow().is_empty() {
                patience = setting("RYUK_RECONNECTION_TIMEOUT").unwrap_or(RECONNECTION_TIMEOUT);
            },
            () = sleep(patience), if connections.is_empty() => return,
        }
    }
}

async fn take_filters(mut test: TcpStream, ryuk: &Container) {
    let (reader, mut writer) = test.split();
    let mut lines = BufReader::new(reader).lines();
    while let Ok(Some(line)) = lines.next_line().await {
        // Without any filter, a line would select everything.
        let Some(filters) = Filters::of_ryuk(&line) else { continue };
        ryuk.doomed.borrow_mut().push(filters);
        // A broken connection ends the next read.
        let _ = writer.write_all(b"ACK\n").await;
    }
}

/// Removes what the tests have named to this Ryuk.
pub(crate) async fn reap(engine: &Engine, ryuk: &Container) {
    for filters in ryuk.doomed.take() {
        let containers = engine.containers.borrow().clone();
        for container in containers {
            let labels = &container.spec.labels;
            if container.kind != Kind::Ryuk
                && filters.select(&container.id, &container.name(), labels, &[])
            {
                engine.remove(&container).await;
            }
        }
        engine.remove_networks(&filters);
        let mut result = engine.remove_volumes(&filters).map(drop);
        if let Ok(real) = &engine.real {
            result = result.and(reap_real(real, &filters).await);
        }
        if let Err(error) = result {
            // Still true: the test has ended, and only its clean-up is incomplete.
            warn(format!("Ryuk's stand-in has not removed all of a test: {error}"));
        }
    }
}

/// Goes on after a removal has failed, and returns the first such error.
async fn reap_real(real: &RealEngine, filters: &Filters) -> io::Result<()> {
    let mut result = Ok(());
    // What is in use cannot be removed, so containers come first.
    for (collection, list) in
        [("containers", "/json?all=1"), ("networks", ""), ("volumes", ""), ("images", "/json")]
    {
        let listed = real.call("GET", &format!("/{collection}{list}"), no_body()).await?;
        for entry in elements(listed.get("Volumes").unwrap_or(&listed)) {
            let name = entry["Name"].as_str().unwrap_or(text(&entry["Names"][0]));
            let id = entry["Id"].as_str().unwrap_or(name);
            if filters.select(id, name, &labels_of(entry), &[]) {
                let options = if collection == "containers" { "?force=1&v=1" } else { "" };
                result = result.and(real.remove(&format!("/{collection}/{id}{options}")).await);
            }
        }
    }
    result
}
