//! A relay as `kraft run` sees it: a container in the real engine, and the socket that it connects to.

use std::collections::BTreeSet;
use std::path::Path;
use std::rc::Rc;
use std::time::Duration;
use std::{fs, io};

use kraft_local::program;
use serde_json::{Value, json};
use tokio::io::AsyncReadExt;
use tokio::net::{UnixListener, UnixStream};
use tokio::time::timeout;

use super::MOUNT;
use crate::container::files::pack;
use crate::container::{Caller, Container, new_id};
use crate::http::{no_body, whole};
use crate::json::text;
use crate::ports::join;
use crate::real::RealEngine;
use crate::task::{Task, detach};

const IMAGE: &str = "kraft-relay";
/// A relay that has not connected after this time cannot reach its socket.
const START_LIMIT: Duration = Duration::from_secs(20);

pub(super) struct Relay {
    /// The id of its container in the real engine.
    id: String,
    /// This task serves its socket, and holds its lifeline.
    _server: Task,
}

impl Relay {
    /// Starts a relay for `stand_in` in one of its networks, and returns when the relay has connected.
    pub(super) async fn start(
        engine: &RealEngine,
        stand_in: &Rc<Container>,
        network: &str,
    ) -> io::Result<Relay> {
        if !cfg!(target_os = "linux") {
            return Err(io::Error::other("this program is not for Linux"));
        }
        if engine.call("GET", &format!("/images/{IMAGE}/json"), no_body()).await.is_err() {
            // An image is imported from an archive, and any archive will do.
            let archive = whole(pack(&stand_in.dir().join("hostname"))?);
            engine.call("POST", &format!("/images/create?fromSrc=-&repo={IMAGE}"), archive).await?;
        }
        // The name is short, because the path of a socket has at most about 100 bytes.
        let socket_name = &new_id()[..8];
        let listener = UnixListener::bind(stand_in.dir().join(socket_name))?;
        let request = whole(create_request(stand_in, network, socket_name)?.to_string());
        let created = engine.call("POST", "/containers/create", request).await?;
        let id = text(&created["Id"]).to_owned();
        match start_and_accept(engine, &id, &listener).await {
            Ok(lifeline) => {
                let server = Task::spawn(serve(listener, Rc::clone(stand_in), lifeline));
                Ok(Relay { id, _server: server })
            }
            Err(error) => {
                remove(engine, &id).await;
                Err(error)
            }
        }
    }

    /// Returns when the relay has left its network, which the test may delete next.
    pub(super) async fn end(self, engine: &RealEngine) {
        remove(engine, &self.id).await;
    }
}

/// Starts the relay's container, and returns its first connection, the lifeline.
async fn start_and_accept(
    engine: &RealEngine,
    id: &str,
    listener: &UnixListener,
) -> io::Result<UnixStream> {
    engine.call("POST", &format!("/containers/{id}/start"), no_body()).await?;
    let Ok(accepted) = timeout(START_LIMIT, listener.accept()).await else {
        return Err(io::Error::other("its containers cannot use a socket of this machine"));
    };
    let (lifeline, _) = accepted?;
    Ok(lifeline)
}

async fn remove(engine: &RealEngine, id: &str) {
    // If this fails, the relay removes itself when its lifeline ends.
    let _ = engine.call("DELETE", &format!("/containers/{id}?force=1"), no_body()).await;
}

/// Joins each connection from the relay to the port of the stand-in that it names.
async fn serve(listener: UnixListener, stand_in: Rc<Container>, _lifeline: UnixStream) {
    while let Ok((mut client, _)) = listener.accept().await {
        if let Ok(port) = client.read_u16().await {
            let dial = stand_in.dial(port, Caller::Client);
            detach(Box::pin(join(Box::new(client), dial())));
        }
    }
}

/// The body of `POST /containers/create` for a relay.
fn create_request(stand_in: &Container, network: &str, socket_name: &str) -> io::Result<Value> {
    let libraries = SharedLibraries::of_this_process()?;
    let mut command = Vec::new();
    if let Some(loader) = libraries.loader {
        command.extend([loader, "--library-path".to_owned(), libraries.dirs.join(":")]);
    }
    command.extend(["/kraft", "container-relay", socket_name].map(str::to_owned));
    let mut mounts = Vec::new();
    for dir in &libraries.dirs {
        mounts.push(read_only_mount(dir.as_ref(), dir));
    }
    mounts.push(read_only_mount(&program::path()?, "/kraft"));
    mounts.push(read_only_mount(stand_in.dir(), MOUNT));
    Ok(json!({
        "Image": IMAGE,
        "Cmd": command,
        "StopSignal": "SIGKILL",
        "HostConfig": {
            "AutoRemove": true,
            "NetworkMode": network,
            "Mounts": mounts,
            // SELinux lets no container connect to a socket of its host.
            "SecurityOpt": ["label=disable"],
        },
        "NetworkingConfig": {
            "EndpointsConfig": { network: { "Aliases": stand_in.names_in(network) } },
        },
    }))
}

fn read_only_mount(source: &Path, target: &str) -> Value {
    json!({ "Type": "bind", "Source": source.to_string_lossy(), "Target": target, "ReadOnly": true })
}

/// What this program needs in order to run in an empty image. A static program needs nothing.
struct SharedLibraries {
    /// The directories of its libraries, in order.
    dirs: Vec<String>,
    /// The path of its dynamic loader, such as `/usr/lib/ld-linux-x86-64.so.2`.
    loader: Option<String>,
}

impl SharedLibraries {
    fn of_this_process() -> io::Result<SharedLibraries> {
        let maps = fs::read_to_string("/proc/self/maps")?;
        let mut dirs = BTreeSet::new();
        let mut loaders = BTreeSet::new();
        for line in maps.lines() {
            // A line ends with the path of the mapped file, if there is one.
            let Some(path_start) = line.find('/') else { continue };
            let path = &line[path_start..];
            if let Some((dir, name)) = path.rsplit_once('/')
                && name.contains(".so")
            {
                dirs.insert(dir.to_owned());
                if name.starts_with("ld-") {
                    loaders.insert(path.to_owned());
                }
            }
        }
        Ok(SharedLibraries { dirs: Vec::from_iter(dirs), loader: loaders.pop_first() })
    }
}
