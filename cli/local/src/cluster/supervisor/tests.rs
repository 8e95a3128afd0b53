use std::path::Path;

use super::*;

/// A cluster of one node whose process is `sleep`.
fn sleeping_cluster(dir: &Path) -> (Cluster, Options) {
    use std::os::unix::fs::PermissionsExt;
    let program = dir.join("program");
    std::fs::write(&program, "#!/bin/sh\nexec sleep 60\n").expect("it is writable");
    let executable = std::fs::Permissions::from_mode(0o755);
    std::fs::set_permissions(&program, executable).expect("it is ours");
    let dir = dir.join("cluster");
    let shape = crate::cluster::Shape::Combined(1);
    let new = crate::cluster::NewCluster::of(shape);
    let cluster = crate::cluster::create(&dir, new, &mut Default::default());
    let options = Options { dir, program, restart: true, page: None, registry: 0 };
    (cluster.expect("the directory is empty"), options)
}

/// The supervisor's notices while each process is killed as soon as it is started.
async fn notices(
    cluster: &Cluster,
    options: &Options,
    count: usize,
    at_start: fn(&Path),
) -> Vec<String> {
    let (notices, mut story) = tokio::sync::mpsc::unbounded_channel();
    let mut watcher = |state: &SupervisorState, notice: Notice| {
        if matches!(notice, Notice::Started { .. }) {
            at_start(&options.dir);
        }
        // The test may have ended.
        let _ = notices.send((notice, state.nodes[0].process));
    };
    let supervised = supervise(cluster, options, std::future::pending(), &mut watcher);
    let reported = async {
        let mut reported = Vec::new();
        while reported.len() < count {
            match story.recv().await {
                Some((Notice::Ended { how, .. }, _)) => reported.push(how),
                Some((Notice::Unsaved { .. }, _)) => reported.push("unsaved".to_owned()),
                Some((_, Some(process))) => {
                    reported.push("started".to_owned());
                    process.send(Signal::KILL).expect("it is ours");
                }
                _ => break,
            }
        }
        reported
    };
    tokio::select! {
        ended = supervised => panic!("the supervisor ended: {ended:?}"),
        reported = tokio::time::timeout(Duration::from_secs(20), reported) => reported.expect("in time"),
    }
}

#[tokio::test]
async fn a_killed_node_is_started_again() {
    let temporary = tempfile::tempdir().expect("a temporary directory can be made");
    let (cluster, options) = sleeping_cluster(temporary.path());
    let notices = notices(&cluster, &options, 3, |_| {}).await;
    assert_eq!(notices, ["started", "killed by signal 9", "started"]);
    assert!(SupervisorState::load(&options.dir).is_ok_and(|state| state.running().is_some()));
}

#[tokio::test]
async fn nodes_keep_running_while_the_state_cannot_be_saved() {
    let temporary = tempfile::tempdir().expect("a temporary directory can be made");
    let (cluster, options) = sleeping_cluster(temporary.path());
    // As on some full disks, the file can be neither replaced nor overwritten.
    let block = |dir: &Path| {
        let file = dir.join("supervisor.json");
        drop(std::fs::remove_file(&file).and_then(|()| std::fs::create_dir(&file)));
    };
    let notices = notices(&cluster, &options, 4, block).await;
    assert_eq!(notices, ["started", "unsaved", "killed by signal 9", "started"]);
}

#[tokio::test]
async fn no_node_starts_if_no_command_could_find_the_supervisor() {
    let temporary = tempfile::tempdir().expect("a temporary directory can be made");
    let (cluster, options) = sleeping_cluster(temporary.path());
    std::fs::create_dir(options.dir.join("supervisor.json")).expect("the directory is ours");
    let mut watcher = |_: &SupervisorState, notice: Notice| panic!("{notice}");
    let supervised = supervise(&cluster, &options, std::future::pending(), &mut watcher).await;
    assert!(supervised.is_err_and(|failure| failure.to_string().contains("supervisor.json")));
}
