//! All containers of a run, and their lives.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::rc::Rc;
use std::time::Duration;

use kraft_local::cluster::Ports;
use kraft_output::{Context, Failure, notice};
use serde_json::Value;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::UnixStream;
use tokio::sync::watch;

use crate::clusters::{Arrival, Clusters};
use crate::container::{Container, Program};
use crate::http::{text, whole};
use crate::image::{Image, is_meant};
use crate::networks::{Networks, introduce, withdraw};
use crate::ports::{allow_many_connections, detach};
use crate::process::{Output, ended};
use crate::real::RealEngine;
use crate::ryuk::Ryuk;

/// So many lines of a container that has failed are shown.
const LAST_LINES: usize = 8;
/// The exit codes after SIGKILL and SIGTERM.
const STOPPED: [i32; 2] = [137, 143];

pub(crate) struct Engine {
    pub dir: PathBuf,
    pub program: Rc<Program>,
    /// Or why there is none.
    pub real: Result<RealEngine, String>,
    pub real_images: Vec<String>,
    pub clusters: Option<Clusters>,
    pub networks: Networks,
    pub containers: RefCell<Vec<Rc<Container>>>,
    pub execs: RefCell<BTreeMap<String, Rc<Exec>>>,
    pub free_ports: RefCell<Ports>,
    pub has_stood_in: Cell<bool>,
    pub ryuk: Ryuk,
    /// The paths of what is to be deleted from the real engine at the end.
    pub leftovers: RefCell<Vec<String>>,
}

pub(crate) struct Exec {
    pub container: Rc<Container>,
    pub request: Value,
    pub output: watch::Sender<Output>,
}

impl Engine {
    /// `None` if it is for the real engine.
    pub(crate) fn image(&self, name: &str) -> Option<Image> {
        Image::named(name).filter(|_| !self.real_images.iter().any(|given| is_meant(name, given)))
    }

    /// By its name, or by the beginning of its id.
    pub(crate) fn find(&self, wanted: &str) -> Option<Rc<Container>> {
        // A shorter text may be the name of a real container, such as `db`.
        let shortest = if self.real.is_ok() { 10 } else { 1 };
        let all = self.containers.borrow();
        let by_id = || all.iter().find(|it| wanted.len() >= shortest && it.id.starts_with(wanted));
        all.iter().find(|it| it.name == wanted).or_else(by_id).cloned()
    }

    pub(crate) fn create(
        &self,
        image: Image,
        name: &str,
        request: Value,
    ) -> io::Result<Rc<Container>> {
        let container = Rc::new(Container::create(
            &self.program,
            &self.dir,
            &mut self.free_ports.borrow_mut(),
            image,
            name,
            request,
        )?);
        container.networks.replace(self.networks.requested(&container.request));
        self.containers.borrow_mut().push(Rc::clone(&container));
        if !self.has_stood_in.replace(true) {
            // Only now, so that the command keeps its own limit.
            allow_many_connections();
        }
        Ok(container)
    }

    pub(crate) async fn start(self: &Rc<Self>, container: &Rc<Container>) -> io::Result<()> {
        introduce(container, &self.containers.borrow())?;
        container.start()?;
        crate::health::start(container);
        detach(Box::pin(Rc::clone(self).follow(Rc::clone(container))));
        self.update_relays().await;
        Ok(())
    }

    /// Cleans up after a container that ends by itself. Not all modules show its log, so this does.
    async fn follow(self: Rc<Self>, container: Rc<Container>) {
        let code = ended(&container.output).await;
        if STOPPED.contains(&code) {
            return;
        }
        if code != 0 {
            let lines = &container.output.borrow().lines;
            let last = lines[lines.len().saturating_sub(LAST_LINES)..]
                .iter()
                .map(|it| format!("  {}", String::from_utf8_lossy(&it.text)));
            let image = text(&container.request["Image"]);
            notice(
                format!(
                    "kraft's stand-in for {image} has ended with exit code {code}\n{}",
                    String::from_iter(last)
                )
                .trim_end(),
            );
        }
        container.stop(Duration::ZERO).await;
        self.remove_if_wanted(&container).await;
    }

    pub(crate) async fn remove_if_wanted(&self, container: &Container) {
        if container.request["HostConfig"]["AutoRemove"] == true {
            self.remove(container).await;
        }
    }

    pub(crate) async fn remove(&self, container: &Container) {
        self.containers.borrow_mut().retain(|it| it.id != container.id);
        self.execs.borrow_mut().retain(|_, exec| exec.container.id != container.id);
        if let Some(Err(failure)) = self.clusters.as_ref().map(|it| it.remove(container)) {
            notice(&failure.to_string());
        }
        container.stop(Duration::ZERO).await;
        self.update_relays().await;
        // What remains goes with the whole directory.
        drop((
            withdraw(container, &self.containers.borrow()),
            std::fs::remove_dir_all(&container.dir.0),
        ));
    }

    pub(crate) async fn update_relays(&self) {
        if let Ok(real) = &self.real {
            Box::pin(self.networks.update_relays(real, &self.containers)).await;
        }
    }

    pub(crate) async fn end(&self) {
        for container in self.containers.take() {
            self.remove(&container).await;
        }
        let Ok(real) = &self.real else { return };
        let mut paths = self.leftovers.take();
        // Containers before their networks.
        paths.sort();
        for path in paths {
            // The tests have deleted most of them.
            if let Err(error) = real.call("DELETE", &path, whole("")).await
                && error.kind() != io::ErrorKind::NotFound
            {
                let what = path.split('?').next().unwrap_or_default();
                notice(&format!("warning: the real engine has not removed {what}: {error}"));
            }
        }
    }

    /// Serves the connection of a node, which lasts as long as its process.
    pub(crate) async fn attend(&self, node: UnixStream) -> Result<(), Failure> {
        let (mut node, mut line) = (BufReader::new(node), String::new());
        // A node may be killed at any moment.
        let _ = node.read_line(&mut line).await;
        let (Ok(arrival), Some(clusters)) =
            (serde_json::from_str::<Arrival>(&line), &self.clusters)
        else {
            return Ok(());
        };
        let Some(container) =
            self.containers.borrow().iter().find(|it| it.dir.0 == arrival.container).cloned()
        else {
            return Ok(());
        };
        let welcome = clusters.welcome(&container, &arrival, &mut self.free_ports.borrow_mut())?;
        let welcome = serde_json::to_string(&welcome)
            .map_err(io::Error::from)
            .doing(|| "cannot answer a node".to_owned())?;
        drop((node.write_all((welcome + "\n").as_bytes()).await, node.read_line(&mut line).await));
        clusters.note_exit(arrival.process)
    }
}
