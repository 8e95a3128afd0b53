//! Three containers with static voters and no settings of replication, of which one loses its volume.

use std::fs::{self, File};
use std::process::{Child, Command};

use kraft_model::ErrorCode;
use kraft_tests::binary::binary;
use kraft_tests::cluster::free_ports;
use kraft_tests::{eventually, wire};
use rustix::process::{Pid, Signal, kill_process};

struct Containers {
    dir: tempfile::TempDir,
    /// Those of the clients, then those of the controllers.
    ports: Vec<u16>,
    processes: [Option<Child>; 3],
}

impl Containers {
    fn start(&mut self, node: usize) {
        let voters = (0..3).map(|id| format!("{id}@127.0.0.1:{}", self.ports[3 + id]));
        let (clients, controllers) = (self.ports[node], self.ports[3 + node]);
        let log = File::create(self.dir.path().join(format!("{node}.log"))).expect("a file");
        let mut command = Command::new(binary());
        command.args(["node", "--from-environment"]).stderr(log);
        command
            .env("KAFKA_NODE_ID", node.to_string())
            .env("KAFKA_PROCESS_ROLES", "broker,controller");
        command.env("KAFKA_CONTROLLER_QUORUM_VOTERS", Vec::from_iter(voters).join(","));
        command.env("KAFKA_CONTROLLER_LISTENER_NAMES", "CONTROLLER");
        command.env("KAFKA_LOG_DIRS", self.dir.path().join(node.to_string()));
        command.env("KAFKA_ADVERTISED_LISTENERS", format!("PLAINTEXT://127.0.0.1:{clients}"));
        command.env(
            "KAFKA_LISTENERS",
            format!("PLAINTEXT://127.0.0.1:{clients},CONTROLLER://127.0.0.1:{controllers}"),
        );
        self.processes[node] = Some(command.spawn().expect("it starts"));
    }

    fn kill(&mut self, node: usize) {
        if let Some(mut process) = self.processes[node].take() {
            process.kill().and_then(|()| process.wait()).expect("it ends");
        }
    }

    fn address(&self, node: usize) -> std::net::SocketAddr {
        ([127, 0, 0, 1], self.ports[node]).into()
    }

    fn await_brokers(&self, count: usize) {
        eventually("the brokers are listed", || {
            (wire::brokers(self.address(0)).ok()?.len() == count).then_some(())
        });
    }
}

impl Drop for Containers {
    fn drop(&mut self) {
        (0..3).for_each(|node| self.kill(node));
    }
}

#[test]
fn a_default_topic_has_three_replicas_and_an_empty_volume_does_not_vote_it_away() {
    let dir = tempfile::tempdir().expect("a directory for the test");
    let mut all = Containers { dir, ports: free_ports(6), processes: Default::default() };
    (0..3).for_each(|node| all.start(node));
    all.await_brokers(3);
    all.kill(2);
    all.await_brokers(2);
    eventually("the topic is created", || {
        [0, ErrorCode::TopicAlreadyExists.code()]
            .contains(&wire::create_topic(all.address(0), "orders", -1, -1, &[]).ok()?)
            .then_some(())
    });
    (0..2).for_each(|node| all.kill(node));
    fs::remove_dir_all(all.dir.path().join("1")).expect("the volume is lost");
    (1..3).for_each(|node| all.start(node));
    let log = all.dir.path().join("1.log");
    eventually("it waits", || {
        fs::read_to_string(&log).ok()?.contains("waiting until the voters").then_some(())
    });
    assert!(!all.dir.path().join("1/meta.properties").exists());

    let mut waiting = all.processes[1].take().expect("it runs");
    kill_process(Pid::from_child(&waiting), Signal::TERM).expect("it runs");
    assert_eq!(
        waiting.wait().expect("it ends").code(),
        Some(1),
        "by a handler, as PID 1 needs one"
    );

    (0..2).for_each(|node| all.start(node));
    all.await_brokers(3);
    let partitions =
        eventually("it has the topic", || wire::describe(all.address(1), "orders").ok());
    assert_eq!(partitions[0].replicas.len(), 3);
}
