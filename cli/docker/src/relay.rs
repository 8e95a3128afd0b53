//! How a real container reaches a stand-in: through a small real container that has the stand-in's aliases.
//!
//! ```text
//!   real container ── kafka:9092 ──▶ kraft container-relay ── mounted socket ──▶ kraft run ──▶ the stand-in's port
//! ```
//!
//! Its image is empty, and this program is mounted. So nothing is pulled and no port of this machine is opened, but the
//! engine must run on this machine. A connection to the socket begins with its port. That for port 0 is the relay's lifeline.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io;
use std::net::Ipv4Addr;
use std::path::Path;
use std::rc::Rc;
use std::time::Duration;

use kraft_admin::block_on;
use kraft_local::program;
use kraft_output::{Context, Failure};
use kraft_platform::stand_in::StandIn;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{UnixListener, UnixStream};
use tokio::task::LocalSet;
use tokio::time::timeout;

use crate::container::{Container, new_id};
use crate::files::pack;
use crate::http::{text, whole};
use crate::ports::{Dial, Stream, Task, detach, forward, join};
use crate::real::RealEngine;

const IMAGE: &str = "kraft-relay";
/// Where the relay has the stand-in's directory.
const MOUNT: &str = "/stand-in";
const START_LIMIT: Duration = Duration::from_secs(20);
/// How often the relay looks for new ports.
const POLL: Duration = Duration::from_millis(10);

pub(crate) struct Relay {
    /// That of its real container.
    id: String,
    _server: Task,
}

impl Relay {
    pub(crate) async fn start(
        engine: &RealEngine,
        container: &Rc<Container>,
        network: &str,
    ) -> io::Result<Relay> {
        if !cfg!(target_os = "linux") {
            return Err(io::Error::other("this program is not for Linux"));
        }
        if engine.call("GET", &format!("/images/{IMAGE}/json"), whole("")).await.is_err() {
            // Any archive will do.
            let content = whole(pack(&container.dir.0.join("hostname"))?);
            engine.call("POST", &format!("/images/create?fromSrc=-&repo={IMAGE}"), content).await?;
        }
        let socket = &new_id()[..8];
        let listener = UnixListener::bind(container.dir.0.join(socket))?;
        let request = whole(request(container, network, socket)?.to_string());
        let id = text(&engine.call("POST", "/containers/create", request).await?["Id"]).to_owned();
        let started = async {
            engine.call("POST", &format!("/containers/{id}/start"), whole("")).await?;
            timeout(START_LIMIT, listener.accept()).await.map_err(|_| {
                io::Error::other("its containers cannot use a socket of this machine")
            })?
        };
        match started.await {
            Ok((lifeline, _)) => Ok(Relay {
                id,
                _server: Task::spawn(serve(listener, Rc::clone(container), lifeline)),
            }),
            Err(error) => {
                remove(engine, &id).await;
                Err(error)
            }
        }
    }

    /// Returns when it has left its network, which the test may delete next.
    pub(crate) async fn end(self, engine: &RealEngine) {
        remove(engine, &self.id).await;
    }
}

async fn remove(engine: &RealEngine, id: &str) {
    // If this fails, it removes itself.
    let _ = engine.call("DELETE", &format!("/containers/{id}?force=1"), whole("")).await;
}

fn request(container: &Container, network: &str, socket: &str) -> io::Result<Value> {
    let maps = fs::read_to_string("/proc/self/maps")?;
    let files = maps.lines().filter_map(|line| line.get(line.find('/')?..)?.rsplit_once('/'));
    let libraries = BTreeSet::from_iter(files.filter(|(_, name)| name.contains(".so")));
    let dirs = Vec::from_iter(BTreeSet::from_iter(libraries.iter().map(|it| it.0)));
    let loader = libraries.iter().find(|(_, name)| name.starts_with("ld-"));
    let loader = loader
        .map(|(dir, name)| [format!("{dir}/{name}"), "--library-path".to_owned(), dirs.join(":")]);
    let command =
        loader.iter().flatten().map(String::as_str).chain(["/kraft", "container-relay", socket]);
    let mount = |source: &Path, target: &str| json!({ "Type": "bind", "Source": source.to_string_lossy(), "Target": target, "ReadOnly": true });
    let own = [mount(&program::path()?, "/kraft"), mount(&container.dir.0, MOUNT)];
    Ok(json!({
        "Image": IMAGE,
        "Cmd": Vec::from_iter(command),
        "StopSignal": "SIGKILL",
        "HostConfig": {
            "AutoRemove": true,
            "NetworkMode": network,
            "Mounts": Vec::from_iter(dirs.iter().map(|dir| mount(dir.as_ref(), dir)).chain(own)),
            // SELinux lets no container connect to a socket of its host.
            "SecurityOpt": ["label=disable"],
        },
        "NetworkingConfig": { "EndpointsConfig": { network: { "Aliases": container.names_in(network) } } },
    }))
}

async fn serve(listener: UnixListener, container: Rc<Container>, _lifeline: UnixStream) {
    while let Ok((mut client, _)) = listener.accept().await {
        if let Ok(port) = client.read_u16().await {
            detach(Box::pin(join(Box::new(client), container.dial(port, true)())));
        }
    }
}

/// The relay's own side: it listens at each port that the stand-in has bound.
pub fn run(socket: &str) -> Result<(), Failure> {
    let dial = |port: u16| -> Dial {
        let socket = Path::new(MOUNT).join(socket);
        Rc::new(move || {
            let connecting = UnixStream::connect(socket.clone());
            Box::pin(async move {
                let mut stream = connecting.await?;
                stream.write_u16(port).await.map(|()| Box::new(stream) as Stream)
            })
        })
    };
    let relay = async {
        let (mut lifeline, mut open) = (dial(0)().await?, BTreeMap::new());
        loop {
            let ports = StandIn(MOUNT.into()).ports();
            open.retain(|port, _| ports.contains(port));
            for port in ports {
                open.entry(port)
                    .or_insert_with(|| forward(Ipv4Addr::UNSPECIFIED.into(), port, dial(port)));
            }
            if timeout(POLL, lifeline.read_u8()).await.is_ok() {
                return io::Result::Ok(());
            }
        }
    };
    block_on(async {
        LocalSet::new().run_until(relay).await.doing(|| "cannot reach 'kraft run'".to_owned())
    })
}
