//! All stand-ins of a run, and their lives: created, started, ended and removed.
//!
//! The routes of `api` call the engine for whatever concerns more than one container. It runs on one
//! thread, so its state is in `RefCell`s. None of them may stay borrowed across an `await`.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;
use std::{fs, io};

use kraft_local::cluster::Diagnosis;
use kraft_local::cluster::Ports;
use kraft_output::{Context, Failure, notice, warn};
use serde_json::Value;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::UnixStream;
use tokio::sync::watch;

use crate::clusters::{Arrival, Clusters};
use crate::container::kind::Kind;
use crate::container::process::{Output, wait_for_exit};
use crate::container::spec::ExecSpec;
use crate::container::{Container, Launcher, health, image};
use crate::filters::Filters;
use crate::json::Labels;
use crate::networks::{self, Networks};
use crate::ports::{Dial, Stream, allow_many_connections};
use crate::real::RealEngine;
use crate::real::ryuk::Ryuk;
use crate::relay::Relays;
use crate::task::detach;

/// As in Docker, the pause before a restart doubles from the first to the second of these.
const FIRST_RESTART_PAUSE: Duration = Duration::from_millis(100);
const LONGEST_RESTART_PAUSE: Duration = Duration::from_secs(60);
/// With a real engine, a shorter text is not taken for the beginning of an id. It may be the name of
/// a real container, such as `db`.
const SHORTEST_ID_PREFIX: usize = 10;

pub(crate) struct Engine {
    /// The directory that has the sockets, and a directory for each stand-in.
    pub dir: PathBuf,
    /// The user's own engine, or the reason why there is none.
    pub real: Result<RealEngine, String>,
    pub clusters: Clusters,
    pub networks: Networks,
    pub relays: Relays,
    /// The stand-ins, in the order of their creation.
    pub containers: RefCell<Vec<Rc<Container>>>,
    /// The commands of `docker exec`, by their ids.
    pub execs: RefCell<BTreeMap<String, Rc<Exec>>>,
    pub launcher: Rc<Launcher>,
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
    pub spec: ExecSpec,
    pub output: watch::Sender<Output>,
}

impl Engine {
    pub(crate) fn new(
        dir: PathBuf,
        launcher: Launcher,
        real: Result<RealEngine, String>,
        real_images: Vec<String>,
        clusters: Clusters,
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
    pub(crate) fn image(&self, name: &str) -> Option<Kind> {
        if self.real_images.iter().any(|real_image| image::is_named_by(name, real_image)) {
            return None;
        }
        // With a real engine, users get the UI that they have asked for.
        Kind::named(name).filter(|kind| *kind != Kind::Ui || self.real.is_err())
    }

    /// Finds a stand-in by its name, or else by the beginning of its id.
    pub(crate) fn find(&self, name_or_id: &str) -> Option<Rc<Container>> {
        let containers = self.containers.borrow();
        if let Some(named) = containers.iter().find(|container| container.name() == name_or_id) {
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
        kind: Kind,
        name: &str,
        request: Value,
    ) -> io::Result<Rc<Container>> {
        let free_ports = &mut self.free_ports.borrow_mut();
        let container =
            Container::create(&self.launcher, &self.dir, free_ports, kind, name, request)?;
        container.networks.replace(self.networks.requested_by(&container.spec));
        let container = Rc::new(container);
        self.containers.borrow_mut().push(Rc::clone(&container));
        container.announce("create");
        if kind != Kind::Ryuk && !self.has_stood_in.replace(true) {
            // This waits until now, so that the command of the tests does not inherit the limit.
            allow_many_connections();
        }
        Ok(container)
    }

    pub(crate) async fn start(self: &Rc<Self>, container: &Rc<Container>) -> io::Result<()> {
        networks::introduce(container, &self.containers.borrow())?;
        if let Some(name) = container.spec.network_owner() {
            let why =
                format!("cannot share the network of {name}, which kraft does not stand in for");
            networks::share(&*self.find(name).ok_or(io::Error::other(why))?, container)?;
        }
        if container.kind == Kind::Ui
            && container.page.replace(Some(self.dial_page(container))).is_none()
        {
            notice(&format!("kraft serves its own live page in place of {}", container.spec.image));
        }
        container.start()?;
        health::start_checks(container);
        detach(Box::pin(Rc::clone(self).clean_up_after_exit(Rc::clone(container))));
        self.update_relays().await;
        Ok(())
    }

    /// A function that connects to the live page of the cluster that a UI is for.
    fn dial_page(self: &Rc<Self>, ui: &Rc<Container>) -> Dial {
        let (engine, ui) = (Rc::downgrade(self), Rc::downgrade(ui));
        Rc::new(move || {
            let both = engine.upgrade().zip(ui.upgrade());
            let port = both.and_then(|(engine, ui)| engine.clusters.page_for(&ui));
            Box::pin(async move {
                let port = port.ok_or(io::ErrorKind::ConnectionRefused)?;
                let page = kraft_platform::connect((Ipv4Addr::LOCALHOST, port).into()).await?;
                Ok(Box::new(page) as Stream)
            })
        })
    }

    /// Waits for the end of a container. If no request has caused it, it cleans up, or follows the restart policy.
    async fn clean_up_after_exit(self: Rc<Self>, container: Rc<Container>) {
        let run = container.run_state().runs;
        let is_left_alone = || !container.was_stopped.get() && container.run_state().runs == run;
        let exit_code = wait_for_exit(&container.output).await;
        if !is_left_alone() {
            return;
        }
        container.announce("die");
        let restarts = container.restarts.get();
        if restarts == 0 && exit_code != 0 {
            // Not all modules of Testcontainers show the log.
            let (image, log) = (&container.spec.image, container.output.borrow().last_lines());
            notice(&format!(
                "kraft's stand-in for {image} has ended with exit code {exit_code}{log}"
            ));
        }
        container.release().await;
        if !container.is_restarting() {
            return self.auto_remove(&container).await;
        }
        let pause = FIRST_RESTART_PAUSE * (1 << restarts.min(16));
        tokio::time::sleep(pause.min(LONGEST_RESTART_PAUSE)).await;
        if is_left_alone() {
            container.restarts.set(restarts + 1);
            if let Err(error) = self.start(&container).await {
                container.was_stopped.set(true);
                notice(&format!("error: cannot start {} again: {error}", container.name()));
            }
        }
    }

    /// Ends a container for a request. SIGKILL follows SIGTERM after `grace_period`.
    pub(crate) async fn stop(&self, container: &Container, grace_period: Duration) {
        let was_running = container.is_running() && !container.was_stopped.get();
        container.stop(grace_period).await;
        if was_running {
            for action in ["kill", "stop", "die"] {
                container.announce(action);
            }
        }
    }

    /// Removes a container that has ended, if it was created with `--rm`.
    pub(crate) async fn auto_remove(&self, container: &Container) {
        if container.spec.host_config.auto_remove {
            self.remove(container).await;
        }
    }

    /// Kills a stand-in, and deletes all that belongs to it.
    pub(crate) async fn remove(&self, container: &Container) {
        self.containers.borrow_mut().retain(|other| other.id != container.id);
        self.execs.borrow_mut().retain(|_, exec| exec.container.id != container.id);
        // Its log goes with it, and a test that has timed out says nothing of the disk.
        Diagnosis::of_container(container.dir(), &container.output.borrow().text()).warn();
        self.stop(container, Duration::ZERO).await;
        if let Err(failure) = self.clusters.remove(container) {
            notice(&failure.to_string());
        }
        self.update_relays().await;
        // What cannot be deleted now goes with the engine's directory.
        let _ = networks::withdraw(container, &self.containers.borrow());
        let _ = fs::remove_dir_all(container.dir());
        container.output.send_modify(|output| output.is_removed = true);
        container.announce("destroy");
    }

    pub(crate) fn user_of_volume(&self, name: &str) -> Option<Rc<Container>> {
        let uses_it = |container: &&Rc<Container>| {
            container.spec.mounts().iter().any(|mount| mount.source == name)
        };
        self.containers.borrow().iter().find(uses_it).cloned()
    }

    /// Removes the unused volumes that pass the filters, and returns their names.
    pub(crate) fn remove_volumes(&self, filters: &Filters) -> io::Result<Vec<String>> {
        let mut removed = Vec::new();
        for volume in self.launcher.volumes.list()? {
            let name = &volume.name;
            if filters.select(name, name, &volume.labels, &[])
                && self.user_of_volume(name).is_none()
            {
                self.launcher.volumes.remove(name)?;
                removed.push(name.to_owned());
            }
        }
        Ok(removed)
    }

    /// Forgets the unused networks that pass the filters, and returns their names.
    pub(crate) fn remove_networks(&self, filters: &Filters) -> Vec<String> {
        let containers = self.containers.borrow();
        let mut networks = self.networks.created.borrow_mut();
        let removed = networks.extract_if(.., |network| {
            filters.select(&network.id, &network.name, &network.labels, &[])
                && containers.iter().all(|container| container.names_in(&network.name).is_empty())
        });
        removed.map(|network| network.name).collect()
    }

    /// Starts and ends relays. It is called after each change of containers or of their networks.
    pub(crate) async fn update_relays(&self) {
        if let Ok(real) = &self.real {
            Box::pin(self.relays.update(real, &self.networks, &self.containers)).await;
        }
    }

    /// Notes something new in the real engine for [`Engine::remove_all`], if Ryuk would remove it.
    /// `collection` is `containers` or `networks`.
    pub(crate) fn note_leftover(&self, collection: &str, id: &str, labels: &Labels) {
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
            if let Err(error) = real.remove(&path).await {
                let what = path.split('?').next().unwrap_or_default();
                // Still true: the tests have ended, and only their clean-up is incomplete.
                warn(format!("the real engine has not removed {what}: {error}"));
            }
        }
    }

    /// Serves the connection of a node that has called [`enlist`](crate::enlist).
    pub(crate) async fn serve_node(&self, connection: UnixStream) -> Result<(), Failure> {
        let clusters = &self.clusters;
        let mut connection = BufReader::new(connection);
        let mut line = String::new();
        // A node may be killed at any moment, so a broken connection is no failure.
        let _ = connection.read_line(&mut line).await;
        let Ok(arrival) = serde_json::from_str::<Arrival>(&line) else { return Ok(()) };
        let Some(container) = self.find_by_dir(&arrival.container_dir) else { return Ok(()) };
        let has_ui = self
            .containers
            .borrow()
            .iter()
            .any(|other| other.kind == Kind::Ui && !other.names_seen_by(&container).is_empty());
        tokio::select! {
            () = clusters.wait_while_held(&container) => {}
            _ = connection.read_line(&mut line) => return Ok(()),
        }
        let mut welcome = None;
        if has_ui || clusters.are_wanted() {
            welcome =
                Some(clusters.welcome(&container, &arrival, &mut self.free_ports.borrow_mut())?);
        }
        let welcome = serde_json::to_string(&welcome)
            .map_err(io::Error::from)
            .doing(|| "cannot answer a node".to_owned())?;
        let _ = connection.write_all((welcome + "\n").as_bytes()).await;
        // The node sends nothing more, so this returns when its process has ended.
        let _ = connection.read_line(&mut line).await;
        clusters.note_exit(arrival.process)
    }
}
