//! Making a cluster: ids, ports, one directory per node.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::thread;

use kraft_admin::ids::random_id;
use kraft_base::ledger::ledger_dir;
use kraft_output::{Context, Failure};
use rustix::fs::{FlockOperation, flock};

use super::layout::{Cluster, Node, Shape};
use super::ledger::create_empty_ledger;
use super::node_files::{RACK, make_node};
use super::place;
use super::ports::{self, Ports};
use super::{logins, secure};

/// The settings of a new cluster.
#[derive(Clone, Copy, Debug)]
pub struct NewCluster<'a> {
    pub shape: Shape,
    /// The first broker's port. `None` means the default, or whatever is free; 0 means whatever is
    /// free.
    pub port: Option<u16>,
    /// The name of this machine for clients elsewhere, such as in containers. They have a listener of
    /// their own.
    pub host: Option<&'a str>,
    /// Encrypt all connections, with certificates of the cluster's own.
    pub secure: bool,
    /// Keys of every node's configuration.
    pub settings: &'a [(String, String)],
    /// The brokers take them in turns.
    pub racks: &'a [String],
}

impl NewCluster<'_> {
    /// On any free ports.
    pub fn of(shape: Shape) -> Self {
        NewCluster { shape, port: Some(0), host: None, secure: false, settings: &[], racks: &[] }
    }
}

/// Formats `dir`, which must be empty or absent. Keep `ports` at least until the nodes listen: it has the claims to their ports.
pub fn create(dir: &Path, new: NewCluster<'_>, ports: &mut Ports) -> Result<Cluster, Failure> {
    let dir = prepare(dir)?;
    let NewCluster { shape, port, host, secure, settings, racks } = new;
    let (controllers, brokers) = match shape {
        Shape::Separate { controllers, brokers } => (controllers, brokers),
        Shape::Combined(nodes) => (nodes, nodes),
    };
    let (broker_ports, controller_ports) = choose_ports(ports, port, brokers, controllers)?;
    let nodes = match shape {
        Shape::Combined(_) => {
            let pairs = controller_ports.into_iter().zip(broker_ports);
            numbered(pairs.map(|(controller, broker)| (Some(controller), Some(broker))))
        }
        Shape::Separate { .. } => {
            let controllers = controller_ports.into_iter().map(|port| (Some(port), None));
            numbered(controllers.chain(broker_ports.into_iter().map(|port| (None, Some(port)))))
        }
    };
    let mut cluster = Cluster::new(random_id(), nodes);
    if let Some(host) = host {
        let first = port.filter(|port| *port != 0).unwrap_or(ports::DEFAULT_BROKER);
        let ports = ports.take(ports::host_base(first), brokers, false)?;
        cluster.open_to(host, &ports);
    }
    cluster.secure = secure;
    for node in cluster.nodes.iter_mut().filter(|_| secure) {
        if let Some(port) = node.broker_port {
            node.login_port = ports.take(ports::login_base(port), 1, false)?.pop();
        }
    }
    let certificates = if secure { make_credentials(&dir, &cluster) } else { Ok(()) };
    let made = certificates
        .and_then(|()| make_nodes(&dir, &cluster, settings, racks))
        .and_then(|()| make_empty_ledger(&dir));
    if let Err(failure) = made {
        // The directory was empty. The next attempt must find it so.
        let nodes = cluster.nodes.iter().map(|node| node.dir(&dir));
        let nodes = nodes.chain([secure::dir(&dir), ledger_dir(&dir)]);
        nodes.for_each(|dir| drop(std::fs::remove_dir_all(dir)));
        return Err(failure);
    }
    // Last: a directory without this file, such as one that was made in part, is not a cluster.
    cluster.save(&dir)?;
    if secure {
        cluster.access = secure::access(&dir)?;
    }
    Ok(cluster)
}

/// Each node has a thread, because most of the time goes into waiting for its syncs.
fn make_nodes(
    dir: &Path,
    cluster: &Cluster,
    settings: &[(String, String)],
    racks: &[String],
) -> Result<(), Failure> {
    let voters = cluster.voters()?;
    let mut racks = racks.iter().cycle().map(|rack| (RACK.to_owned(), rack.clone()));
    thread::scope(|scope| {
        let threads = Vec::from_iter(cluster.nodes.iter().map(|node| {
            let rack = node.broker_port.and_then(|_| racks.next());
            let settings = [settings, rack.as_slice()].concat();
            let voters = if node.controller_port.is_some() { &voters[..] } else { &[] };
            scope.spawn(move || make_node(dir, cluster, node, &settings, voters))
        }));
        threads.into_iter().try_for_each(|thread| thread.join().expect("no panic"))
    })
}

fn make_empty_ledger(dir: &Path) -> Result<(), Failure> {
    create_empty_ledger(dir).doing(|| format!("cannot create {}", ledger_dir(dir).display()))
}

/// Passwords, and certificates for the names by which clients reach this machine.
fn make_credentials(dir: &Path, cluster: &Cluster) -> Result<(), Failure> {
    let nodes: Vec<i32> = cluster.nodes.iter().map(|node| node.id).collect();
    let hosts = secure::names_of_machine(cluster.host.as_deref());
    secure::create(dir, &cluster.cluster_id, &nodes, &hosts, &cluster.bootstrap().join(","))?;
    logins::save_profiles(dir, cluster)
}

fn numbered(ports: impl Iterator<Item = (Option<u16>, Option<u16>)>) -> Vec<Node> {
    let node = |(id, (controller_port, broker_port))| Node {
        id,
        directory_id: random_id(),
        controller_port,
        broker_port,
        host_port: None,
        login_port: None,
    };
    (1..).zip(ports).map(node).collect()
}

fn choose_ports(
    ports: &mut Ports,
    port: Option<u16>,
    brokers: usize,
    controllers: usize,
) -> Result<(Vec<u16>, Vec<u16>), Failure> {
    if port == Some(0) {
        return Ok((ports.take_any(brokers)?, ports.take_any(controllers)?));
    }
    let first = port.unwrap_or(ports::DEFAULT_BROKER);
    ports::await_release(first);
    let brokers = ports.take(first, brokers, port.is_some())?;
    // The user chose no ports for controllers: any will do.
    let controllers = ports.take(ports::controller_base(first), controllers, false)?;
    Ok((brokers, controllers))
}

/// Makes the directory, if there is none, and locks it until the file is dropped.
pub fn lock_directory(dir: &Path) -> Result<File, Failure> {
    let failed = || format!("cannot use '{}'", dir.display());
    std::fs::create_dir_all(dir).doing(failed)?;
    let directory = File::open(dir).doing(failed)?;
    flock(&directory, FlockOperation::LockExclusive).map_err(io::Error::from).doing(failed)?;
    Ok(directory)
}

/// Refuses a directory that is not empty: it may hold the user's data.
fn prepare(dir: &Path) -> Result<PathBuf, Failure> {
    let failed = || format!("cannot make a cluster in '{}'", dir.display());
    let is_new = !dir.exists();
    match std::fs::read_dir(dir) {
        Ok(entries) => {
            let paths: io::Result<Vec<_>> = entries.map(|entry| Ok(entry?.path())).collect();
            if let Some(other) = paths.doing(failed)?.iter().find(|path| !is_placeholder(path)) {
                return Err(Failure::new(failed())
                    .because(format!(
                        "the directory is not empty and holds no cluster of kraft: it has '{}'",
                        other.file_name().unwrap_or_default().display()
                    ))
                    .next("empty it yourself if nothing in it is needed, or name another --dir"));
            }
        }
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            std::fs::create_dir_all(dir).doing(failed)?;
        }
        Err(error) => return Err(error).doing(failed),
    }
    // `log.dirs` gets this path, not the one that the user has typed.
    let path = std::fs::canonicalize(dir).doing(failed)?;
    let checked = place::check_name(&path, || Failure::new(failed()));
    if checked.is_err() && is_new {
        let _ = std::fs::remove_dir(&path);
    }
    checked.map(|()| path)
}

/// Whether this is one of the files that git, file managers and new volumes leave in a directory that is otherwise empty.
fn is_placeholder(path: &Path) -> bool {
    match path.file_name().and_then(|name| name.to_str()) {
        Some(".gitkeep" | ".keep" | ".DS_Store" | "Thumbs.db") => path.is_file(),
        Some("lost+found") => path.is_dir(),
        // Any other one would let git have the cluster's keys and passwords.
        Some(".gitignore") => {
            std::fs::read_to_string(path).is_ok_and(|text| text.lines().any(|line| line == "*"))
        }
        _ => false,
    }
}

/// Whether the cluster was made with these settings.
pub fn has_settings(dir: &Path, cluster: &Cluster, settings: &[(String, String)]) -> bool {
    let has = |node: &Node| {
        let keys = kraft_admin::access::properties(&node.config(dir)).unwrap_or_default();
        // In the file, spaces before a value are no part of it.
        let is_set = |(key, value): &(String, String)| {
            keys.iter().any(|(known, set)| known == key && set.trim_start() == value.trim_start())
        };
        settings.iter().all(is_set)
    };
    cluster.nodes.iter().all(has)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn create(dir: &Path, new: NewCluster<'_>) -> Result<Cluster, Failure> {
        super::create(dir, new, &mut Ports::default())
    }

    #[test]
    fn an_invalid_setting_leaves_nothing_behind() {
        let dir = tempfile::tempdir().expect("a directory for the test");
        let wrong = [("min.insync.replica".to_owned(), "2".to_owned())];
        assert!(create(dir.path(), new(Shape::Combined(1), &wrong)).is_err());
        assert_eq!(std::fs::read_dir(dir.path()).expect("it is there").count(), 0);
        make(dir.path(), Shape::Combined(1)).expect("the next attempt succeeds");
    }

    #[test]
    fn a_cluster_has_the_settings_that_it_was_made_with() {
        let dir = tempfile::tempdir().expect("a temporary directory can be made");
        let users = |value: &str| [("super.users".to_owned(), value.to_owned())];
        let made = users(r"User:CN=a\,b");
        let cluster = create(dir.path(), new(Shape::Combined(1), &made)).expect("it is valid");
        assert!(has_settings(dir.path(), &cluster, &made));
        assert!(!has_settings(dir.path(), &cluster, &users("User:other")));
    }

    fn make(dir: &Path, shape: Shape) -> Result<Cluster, Failure> {
        create(dir, new(shape, &[("log.flush".to_owned(), "before-ack".to_owned())]))
    }

    fn new(shape: Shape, settings: &[(String, String)]) -> NewCluster<'_> {
        NewCluster { settings, ..NewCluster::of(shape) }
    }

    #[test]
    fn clients_in_containers_have_a_listener_of_their_own() {
        let dir = tempfile::tempdir().expect("a temporary directory can be made");
        let wanted = NewCluster { host: Some("docker"), ..new(Shape::Combined(1), &[]) };
        let cluster = create(dir.path(), wanted).expect("the configuration is valid");
        let port = cluster.nodes[0].host_port.expect("it has a port");
        assert_eq!(cluster.host_bootstrap(), [format!("docker:{port}")]);
    }

    #[test]
    fn controllers_come_first_and_every_node_gets_its_own_files() {
        let dir = tempfile::tempdir().expect("a temporary directory can be made");
        let cluster = make(dir.path(), Shape::Separate { controllers: 3, brokers: 2 });
        let cluster = cluster.expect("the directory is empty");
        let roles: Vec<_> = cluster.nodes.iter().map(|node| (node.id, node.roles())).collect();
        let expected =
            [(1, "controller"), (2, "controller"), (3, "controller"), (4, "broker"), (5, "broker")];
        assert_eq!(roles, expected);
        assert_eq!(Cluster::load(dir.path()).expect("it was saved"), cluster);
        let config = std::fs::read_to_string(cluster.nodes[3].config(dir.path()));
        let config = config.expect("every node has a configuration");
        assert!(config.contains("log.flush=before-ack\n"));
        let controllers = cluster.controllers().join(",");
        assert!(config.contains(&format!("controller.quorum.bootstrap.servers={controllers}\n")));
        let bootstrap = "__cluster_metadata-0/00000000000000000000-0000000000.checkpoint";
        let knows_voters = |node: &Node| node.data(dir.path()).join(bootstrap).exists();
        let knowing: Vec<_> = cluster.nodes.iter().map(knows_voters).collect();
        assert_eq!(knowing, [true, true, true, false, false], "controllers begin with the voters");
        assert!(cluster.nodes[3].data(dir.path()).join("meta.properties").exists());
    }

    #[test]
    fn a_key_may_be_for_a_listener_that_only_some_nodes_have() {
        let make = |listener: &str| {
            let dir = tempfile::tempdir().expect("a temporary directory can be made");
            let set = [(format!("listener.name.{listener}.ssl.client.auth"), "none".to_owned())];
            let shape = Shape::Separate { controllers: 1, brokers: 1 };
            create(dir.path(), NewCluster { secure: true, ..new(shape, &set) })
        };
        make("sasl_ssl").expect("the broker has it");
        make("controller").expect("the controller has it");
        let failure = make("sasl").expect_err("no node has it").to_string();
        assert!(failure.contains("there is no listener 'sasl'"), "{failure}");
    }

    #[test]
    fn a_combined_node_is_both() {
        let dir = tempfile::tempdir().expect("a temporary directory can be made");
        let cluster = make(dir.path(), Shape::Combined(1)).expect("the directory is empty");
        assert_eq!(cluster.nodes.len(), 1);
        assert_eq!(cluster.nodes[0].roles(), "broker,controller");
    }

    #[test]
    fn a_directory_that_holds_anything_is_not_touched() {
        let dir = tempfile::tempdir().expect("a temporary directory can be made");
        std::fs::write(dir.path().join("mine"), "data").expect("the directory is writable");
        let failure = make(dir.path(), Shape::Combined(1)).expect_err("it is not empty");
        assert!(failure.to_string().contains("not empty"));
        let left = std::fs::read_dir(dir.path()).expect("it is still there").count();
        assert_eq!(left, 1);
    }

    #[test]
    fn only_a_comma_in_the_resolved_path_is_refused() {
        let home = tempfile::tempdir().expect("a directory for the test");
        let (comma, link) = (home.path().join("x,y"), home.path().join("link"));
        std::fs::create_dir(&comma).expect("it is new");
        std::os::unix::fs::symlink(&comma, &link).expect("it is new");
        assert!(prepare(&comma.join("../z")).is_ok());
        assert!(prepare(&link.join("z")).is_err() && !comma.join("z").exists());
    }
}
