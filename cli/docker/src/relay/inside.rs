//! `kraft container-relay`, the program in a relay's container.
//!
//! It sees the stand-in's directory, listens at each port that the stand-in has bound, and passes
//! the connections to the socket there.

use std::collections::BTreeMap;
use std::io;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;

use kraft_admin::block_on;
use kraft_output::{Context, Failure};
use kraft_platform::stand_in::StandIn;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::UnixStream;
use tokio::task::LocalSet;
use tokio::time::timeout;

use super::MOUNT;
use crate::ports::{Dial, Stream, forward};

/// How often the relay looks for new ports.
const POLL: Duration = Duration::from_millis(10);
const LIFELINE_PORT: u16 = 0;

/// Relays connections until `kraft run` ends the lifeline. `socket_name` is a file in the mount.
pub fn run(socket_name: &str) -> Result<(), Failure> {
    let socket = Path::new(MOUNT).join(socket_name);
    block_on(async {
        let ended = LocalSet::new().run_until(relay(&socket)).await;
        ended.doing(|| "cannot reach 'kraft run'".to_owned())
    })
}

async fn relay(socket: &Path) -> io::Result<()> {
    let mut lifeline = connect(socket.to_owned(), LIFELINE_PORT).await?;
    let stand_in = StandIn(MOUNT.into());
    // A port that cannot be bound keeps its error here, so that it is not tried again and again.
    let mut listeners = BTreeMap::new();
    loop {
        let bound_ports = stand_in.ports();
        listeners.retain(|port, _| bound_ports.contains(port));
        for port in bound_ports {
            let listen = || forward(Ipv4Addr::UNSPECIFIED.into(), port, dial(socket, port));
            listeners.entry(port).or_insert_with(listen);
        }
        // Nothing is sent on the lifeline, so a read returns only at its end.
        if timeout(POLL, lifeline.read_u8()).await.is_ok() {
            return Ok(());
        }
    }
}

fn dial(socket: &Path, port: u16) -> Dial {
    let socket = socket.to_owned();
    Rc::new(move || Box::pin(connect(socket.clone(), port)))
}

/// Opens a connection to a port of the stand-in.
async fn connect(socket: PathBuf, port: u16) -> io::Result<Stream> {
    let mut stream = UnixStream::connect(socket).await?;
    stream.write_u16(port).await?;
    Ok(Box::new(stream))
}
