//! All stand-ins of a run, and their lives: created, started, ended and removed.
//!
//! The routes of `api` call the engine for whatever concerns more than one container. It runs on one
//! thread, so its state is in `RefCell`s. None of them may stay borrowed across an `await`.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;
use std::{fs, io};

use kraft_local::cluster::Ports;
use kraft_output::{Context, Failure, notice};
use serde_json::Value;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::UnixStream;
use tokio::sync::watch;

use crate::clusters::{Arrival, Clusters};
use crate::container::image::{self, Image};
use crate::container::process::{Output, wait_for_exit};
use crate::container::{Container, Launcher, health};
use crate::http::no_body;
use crate::networks::{self, Networks};
use crate::ports::allow_many_connections;
use crate::real::RealEngine;
use crate::real::ryuk::Ryuk;
use crate::relay::Relays;
use crate::task::detach;

/// So many lines are shown from the log of a container that has failed.
const LAST_LINES: usize = 8;
/// The exit codes after SIGKILL and SIGTERM, which mean that a request has stopped the container.
const STOPPED: [i32; 2] = [137, 143];
/// With a real engine, a shorter text is not taken for the beginning of an id. It may be the name of
/// a real container, such as `db`.
const SHORTEST_ID_PREFIX: usize = 10;

pub(crate) struct Engine {
    /// The temporary directory that has the sockets, and a directory for each stand-in.
    pub dir: PathBuf,
    /// The user's own engine, or the reason why there is none.
    pub real: Result<RealEngine, String>,
    /// This is `None` unless an option of `kraft run` needs to reach the clusters.
    pub clusters: Option<Clusters>,
    pub networks: Networks,
    pub relays: Relays,
    /// The stand-ins, in the order of their creation.
    pub containers: RefCell<Vec<Rc<Container>>>,
    /// The commands of `docker exec`, by their ids.
    pub execs: RefCell<BTreeMap<String, Rc<Exec>>>,
    launcher: Rc<Launcher>,
    /// The values of `--real-image`.
    real_images: Vec<String>,
    free_ports: RefCell<Ports>,
    has_stood_in: Cell<bool>,
    ryuk: Ryuk,
    /// The paths in the real engine's API of the containers and networks to delete at the end.
    leftovers: RefCell<Vec<String>>,
}

/// A command of `docker exec`. One request creates it, and another one starts it.
pub(crate) struct Exec {
    pub container: Rc<Container>,
    /// The body of the request that has created it.
    pub request: Value,
    pub output: watch::Sender<Output>,
}

impl Engine {
    pub(crate) fn new(
        dir: PathBuf,
        launcher: Launcher,
        real: Result<RealEngine, String>,
        real_images: Vec<String>,
        clusters: Option<Clusters>,
        ryuk: Ryuk,
    ) -> Engine {
        Engine {
            dir,
            real,
            clusters,
            networks: Networks::default(),
            relays: Relays::default(),
            containers: RefCell::default(),
            execs: RefCell::default(),
            launcher: Rc::new(launcher),
            real_images,
            free_ports: RefCell::default(),
            has_stood_in: Cell::new(false),
            ryuk,
            leftovers: RefCell::default(),
        }
    }

    pub(crate) fn has_stood_in(&self) -> bool {
        self.has_stood_in.get()
    }

    /// What kraft runs for the image of this name. `None` leaves it to the real engine.
    pub(crate) fn image(&self, name: &str) -> Option<Image> {
        if self.real_images.iter().any(|real_image| image::is_named_by(name, real_image)) {
            return None;
        }
        Image::named(name)
    }

    /// Finds a stand-in by its name, or else by the beginning of its id.
    pub(crate) fn find(&self, name_or_id: &str) -> Option<Rc<Container>> {
        let containers = self.containers.borrow();
        if let Some(named) = containers.iter().find(|container| container.name == name_or_id) {
            return Some(Rc::clone(named));
        }
        let shortest = if self.real.is_ok() { SHORTEST_ID_PREFIX } else { 1 };
        if name_or_id.len() < shortest {
            return None;
        }
        containers.iter().find(|container| container.id.starts_with(name_or_id)).cloned()
    }

    fn find_by_dir(&self, dir: &Path) -> Option<Rc<Container>> {
        self.containers.borrow().iter().find(|container| container.dir() == dir).cloned()
    }

    /// Creates a stand-in from the body of `POST /containers/create`.
    pub(crate) fn create(
        &self,
        image: Image,
        name: &str,
        request: Value,
    ) -> io::Result<Rc<Container>> {
        let free_ports = &mut self.free_ports.borrow_mut();
        let container =
            Container::create(&self.launcher, &self.dir, free_ports, image, name, request)?;
        container.networks.replace(self.networks.requested_by(&container.request));
        let container = Rc::new(container);
        self.containers.borrow_mut().push(Rc::clone(&container));
        if !self.has_stood_in.replace(true) {
            // This waits until now, so that the command of the tests does not inherit the limit.
            allow_many_connections();
        }
        Ok(container)
    }

    pub(crate) async fn start(self: &Rc<Self>, container: &Rc<Container>) -> io::Result<()> {
        networks::introduce(container, &self.containers.borrow())?;
        container.start()?;
        health::start_checks(container);
        detach(Box::pin(Rc::clone(self).clean_up_after_exit(Rc::clone(container))));
        self.update_relays().await;
        Ok(())
    }

    /// Waits for the end of a container, and cleans up if it has ended by itself.
    async fn clean_up_after_exit(self: Rc<Self>, container: Rc<Container>) {
        let exit_code = wait_for_exit(&container.output).await;
        if STOPPED.contains(&exit_code) {
            return;
        }
        if exit_code != 0 {
            show_failure(&container, exit_code);
        }
        container.stop(Duration::ZERO).await;
        self.auto_remove(&container).await;
    }

    /// Removes a container that has ended, if it was created with `--rm`.
    pub(crate) async fn auto_remove(&self, container: &Container) {
        if container.request["HostConfig"]["AutoRemove"] == true {
            self.remove(container).await;
        }
    }

    /// Kills a stand-in, and deletes all that belongs to it.
    pub(crate) async fn remove(&self, container: &Container) {
        self.containers.borrow_mut().retain(|other| other.id != container.id);
        self.execs.borrow_mut().retain(|_, exec| exec.container.id != container.id);
        if let Some(clusters) = &self.clusters
            && let Err(failure) = clusters.remove(container)
        {
            notice(&failure.to_string());
        }
        container.stop(Duration::ZERO).await;
        self.update_relays().await;
        // What cannot be deleted now goes with the engine's directory.
        let _ = networks::withdraw(container, &self.containers.borrow());
        let _ = fs::remove_dir_all(container.dir());
    }

    /// Starts and ends relays. It is called after each change of containers or of their networks.
    pub(crate) async fn update_relays(&self) {
        if let Ok(real) = &self.real {
            Box::pin(self.relays.update(real, &self.networks, &self.containers)).await;
        }
    }

    /// Notes something new in the real engine for [`Engine::remove_all`], if Ryuk would remove it.
    /// `collection` is `containers` or `networks`.
    pub(crate) fn note_leftover(&self, collection: &str, id: &str, labels: &Value) {
        if self.ryuk.would_remove(labels) {
            self.leftovers.borrow_mut().push(format!("/{collection}/{id}?force=1&v=1"));
        }
    }

    /// Removes all stand-ins, and the leftovers in the real engine.
    pub(crate) async fn remove_all(&self) {
        for container in self.containers.take() {
            self.remove(&container).await;
        }
        let Ok(real) = &self.real else { return };
        let mut paths = self.leftovers.take();
        // This puts containers before networks, which cannot be deleted while they are in use.
        paths.sort();
        for path in paths {
            // The tests have deleted most of them.
            if let Err(error) = real.call("DELETE", &path, no_body()).await
                && error.kind() != io::ErrorKind::NotFound
            {
                let what = path.split('?').next().unwrap_or_default();
                notice(&format!("warning: the real engine has not removed {what}: {error}"));
            }
        }
    }

    /// Serves the connection of a node that has called [`enlist`](crate::enlist).
    pub(crate) async fn serve_node(&self, connection: UnixStream) -> Result<(), Failure> {
        let Some(clusters) = &self.clusters else { return Ok(()) };
        let mut connection = BufReader::new(connection);
        let mut line = String::new();
        // A node may be killed at any moment, so a broken connection is no failure.
        let _ = connection.read_line(&mut line).await;
        let Ok(arrival) = serde_json::from_str::<Arrival>(&line) else { return Ok(()) };
        let Some(container) = self.find_by_dir(&arrival.container_dir) else { return Ok(()) };
        let welcome = clusters.welcome(&container, &arrival, &mut self.free_ports.borrow_mut())?;
        let welcome = serde_json::to_string(&welcome)
            .map_err(io::Error::from)
            .doing(|| "cannot answer a node".to_owned())?;
        let _ = connection.write_all((welcome + "\n").as_bytes()).await;
        // The node sends nothing more, so this returns when its process has ended.
        let _ = connection.read_line(&mut line).await;
        clusters.note_exit(arrival.process)
    }
}

/// Prints the end of a failed container's log, which not all modules of Testcontainers show.
fn show_failure(container: &Container, exit_code: i32) {
    let image = container.image_name();
    let mut message =
        format!("kraft's stand-in for {image} has ended with exit code {exit_code}\n");
    let output = container.output.borrow();
    let first_shown = output.lines.len().saturating_sub(LAST_LINES);
    for line in &output.lines[first_shown..] {
        message += "  ";
        message += &String::from_utf8_lossy(&line.text);
    }
    notice(message.trim_end());
}
