//! Damage and deletions that are no cell of the table.

use std::fs;
use std::path::{Path, PathBuf};

use kraft_tests::producer::{Producer, batch, values};
use kraft_tests::wire::{self, Connection};
use kraft_tests::{Cluster, Layout, eventually};

use super::files::{of_log, remove_journal};
use super::replicas;
use super::scene::Scene;

const KAFKA_STORAGE_ERROR: i16 = 56;
const REQUEST_TIMED_OUT: i16 = 7;

/// The segment that has this value, its bytes, and the value's position.
fn find(log: &Path, value: &str) -> Option<(PathBuf, Vec<u8>, usize)> {
    of_log(log, ".log").into_iter().find_map(|segment| {
        let bytes = fs::read(&segment).ok()?;
        let at = bytes.windows(value.len()).position(|window| window == value.as_bytes())?;
        Some((segment, bytes, at))
    })
}

fn allow_losses(cluster: &Cluster) {
    let allow = ["topics", "alter", "t", "--set", "unclean.leader.election.enable=true"];
    let output = cluster.kraft(&allow).arg("--bootstrap-server").arg(cluster.bootstrap()).output();
    assert!(output.expect("it runs").status.success());
}

/// Changes one letter of a value.
fn spoil(log: &Path, value: &str) {
    let (segment, mut bytes, at) = find(log, value).expect("the value");
    bytes[at] ^= 1;
    fs::write(segment, bytes).expect("the segment is ours");
}

#[test]
fn three_replicas_with_different_damage_repair_each_other_and_fetch_only_that() {
    let mut scene = Scene::start(false);
    (0..2).for_each(|round| scene.write_round(round));
    scene.delete_first_records();
    let brokers = scene.cluster.brokers();
    brokers.iter().for_each(|id| scene.cluster.node_mut(*id).kill());
    for (id, value) in brokers.iter().zip(["plain 4", "plain 5", "plain 6"]) {
        let data = scene.cluster.node(*id).data_dir();
        remove_journal(&data);
        spoil(&data.join("t-0"), value);
    }
    brokers.iter().for_each(|id| scene.start_if_stopped(*id));
    for &id in &brokers {
        scene.make_leader(id);
        scene.assert_all_is_there(id);
    }
    replicas::become_equal(&mut scene);
    let one_batch = batch(&[b"plain 4"], Producer::NONE).len() as i64;
    for id in brokers {
        assert_eq!(
            scene.cluster.node(id).metric("kraft_log_bytes_repaired_total"),
            Some(one_batch)
        );
        eventually("none is damaged", || {
            scene.cluster.node(id).metric("kraft_partitions_damaged").filter(|it| *it == 0)
        });
    }
}

#[test]
fn the_later_part_of_a_hole_is_fetched_although_no_replica_has_its_first_record() {
    let mut scene = Scene::start(false);
    (0..3).for_each(|round| scene.write_round(round));
    let brokers = scene.cluster.brokers();
    let log = |scene: &Scene, id| scene.cluster.node(id).data_dir().join("t-0");
    brokers.iter().for_each(|id| scene.cluster.node_mut(*id).kill());
    brokers.iter().for_each(|id| spoil(&log(&scene, *id), "plain 4"));
    scene.others.iter().for_each(|id| spoil(&log(&scene, *id), "plain 5"));
    brokers.iter().for_each(|id| scene.start_if_stopped(*id));
    let has_later_part = |scene: &Scene, id| find(&log(scene, id), "plain 5").is_some();
    for id in scene.others {
        eventually("the later part is back", || has_later_part(&scene, id).then_some(()));
    }

    allow_losses(&scene.cluster);
    for id in brokers {
        eventually("the first record is given up", || {
            scene.cluster.node(id).metric("kraft_partitions_damaged").filter(|count| *count == 0)
        });
        eventually("the later part stays", || has_later_part(&scene, id).then_some(()));
    }
}

#[test]
fn invalid_bytes_in_deleted_records_and_behind_the_last_batch_are_removed() {
    let mut scene = Scene::start(false);
    (0..3).for_each(|round| scene.write_round(round));
    scene.delete_first_records();
    let (victim, log) = (scene.victim, scene.cluster.node(scene.victim).data_dir().join("t-0"));
    scene.stop(victim);
    let segments = of_log(&log, ".log");
    let mut bytes = [0, 1].map(|at| fs::read(&segments[at]).expect("a segment"));
    // The base offset and the length of the first batch.
    (bytes[0][4], bytes[0][10]) = (0x10, 0x01);
    bytes[1].extend([0x55; 100]);
    segments.iter().zip(bytes).for_each(|(it, bytes)| fs::write(it, bytes).expect("it is ours"));
    scene.start_if_stopped(victim);
    replicas::become_equal(&mut scene);
    scene.make_leader(victim);
    scene.assert_all_is_there(victim);
}

#[test]
fn a_lost_first_segment_is_fetched_again_if_the_log_starts_inside_a_batch() {
    let mut scene = Scene::start(false);
    scene.write_batch(0, &["one", "two", "three"]);
    scene.write_round(1);
    scene.delete_first_records();
    let (victim, log) = (scene.victim, scene.cluster.node(scene.victim).data_dir().join("t-0"));
    scene.stop(victim);
    fs::remove_file(&of_log(&log, ".log")[0]).expect("it is ours");
    scene.start_if_stopped(victim);
    replicas::become_equal(&mut scene);
    scene.make_leader(victim);
    scene.assert_all_is_there(victim);
}

#[test]
fn a_hole_without_its_file_is_still_repaired() {
    let mut scene = Scene::start(false);
    (0..2).for_each(|round| scene.write_round(round));
    scene.delete_first_records();
    let (victim, log) = (scene.victim, scene.cluster.node(scene.victim).data_dir().join("t-0"));
    scene.cluster.brokers().into_iter().for_each(|id| scene.cluster.node_mut(id).kill());
    remove_journal(&scene.cluster.node(victim).data_dir());
    spoil(&log, "plain 5");
    scene.cluster.node_mut(victim).start();
    eventually("the hole is found", || {
        scene.cluster.node(victim).log().contains("records are damaged").then_some(())
    });
    scene.cluster.node_mut(victim).kill();
    of_log(&log, ".hole").iter().for_each(|file| fs::remove_file(file).expect("it is ours"));
    scene.cluster.brokers().into_iter().for_each(|id| scene.start_if_stopped(id));
    replicas::become_equal(&mut scene);
    scene.make_leader(victim);
    scene.assert_all_is_there(victim);
}

#[test]
fn indexes_of_aborted_transactions_that_are_lost_with_their_checksums_are_rebuilt() {
    for is_removed in [false, true] {
        let mut scene = Scene::start(false);
        (0..3).for_each(|round| scene.write_round(round));
        scene.delete_first_records();
        let (victim, log) = (scene.victim, scene.cluster.node(scene.victim).data_dir().join("t-0"));
        scene.stop(victim);
        let indexes = of_log(&log, ".txnindex");
        for file in indexes.iter().chain([&log.join("txnindex-checksums")]) {
            let lost = if is_removed { fs::remove_file(file) } else { fs::write(file, "") };
            lost.expect("it is ours");
        }
        scene.start_if_stopped(victim);
        eventually("the indexes are back", || {
            let has_entries = |file| fs::metadata(file).is_ok_and(|it| it.len() > 0);
            indexes.iter().all(has_entries).then_some(())
        });
        scene.make_leader(victim);
        scene.assert_all_is_there(victim);
    }
}

fn produce(cluster: &Cluster, topic: &str, partition: i32, value: &str) {
    eventually("a record is acknowledged", || {
        let mut any = Connection::open(cluster.node(cluster.brokers()[0]).address()).ok()?;
        let mut leader =
            Connection::open(wire::leader_address(&mut any, topic, partition).ok()??).ok()?;
        let batch = batch(&[value.as_bytes()], Producer::NONE);
        wire::produce(&mut leader, topic, partition, -1, batch).ok().filter(|it| it.0 == 0)
    });
}

#[test]
fn an_only_replica_keeps_the_records_behind_damage_and_gives_up_the_others_when_told() {
    let mut cluster = Cluster::start(&Layout::combined(1));
    let address = cluster.node(1).address();
    assert_eq!(wire::create_topic(address, "t", 1, 1, &[]).expect("a response"), 0);
    ["first", "second", "third"].into_iter().for_each(|value| produce(&cluster, "t", 0, value));
    cluster.node_mut(1).kill();
    let log = cluster.node(1).data_dir().join("t-0");
    remove_journal(&cluster.node(1).data_dir());
    spoil(&log, "second");
    cluster.node_mut(1).start();
    produce(&cluster, "t", 0, "fourth");
    let fetch = |offset| {
        let mut connection = Connection::open(address).expect("it runs");
        let (error, _, bytes) = wire::fetch(&mut connection, "t", 0, offset).expect("a response");
        (error, values(&bytes).into_iter().map(|(offset, _)| offset).collect::<Vec<_>>())
    };
    assert_eq!(
        [0, 1, 2, 3].map(fetch),
        [(0, vec![0]), (KAFKA_STORAGE_ERROR, vec![]), (0, vec![2]), (0, vec![3])]
    );
    eventually("the operator is told", || {
        cluster.node(1).log().contains("no replica has these").then_some(())
    });
    let kept = fs::read(&of_log(&log, ".hole")[0]).expect("the damaged bytes");
    assert!(kept.windows(6).any(|it| it == b"recond"));

    allow_losses(&cluster);
    eventually("consumers get past it", || fetch(0).1.starts_with(&[0, 2]).then_some(()));
    assert_eq!(fetch(3), (0, vec![3]));
    assert_eq!(cluster.node(1).metric("kraft_log_records_given_up_total"), Some(1));
}

#[test]
fn a_broker_goes_on_without_a_log_directory_that_has_failed() {
    let layout = Layout::split(1, 2).set("replica.high.watermark.checkpoint.interval.ms", "50");
    let mut cluster = Cluster::format(&layout);
    let (node, second) = (cluster.node(2), cluster.node(2).dir.join("second"));
    let first = format!("log.dirs={}", node.data_dir().display());
    let config = fs::read_to_string(node.config_path()).expect("its configuration");
    let config = config.replace(&first, &format!("{first},{}", second.display()));
    fs::write(node.config_path(), config).expect("the file is ours");
    node.replace_disk(&cluster.cluster_id, &[]);
    (1..=3).for_each(|id| cluster.node_mut(id).start());
    cluster.wait_until_ready();
    let address = cluster.node(2).address();
    assert_eq!(wire::create_topic(address, "t", 4, 2, &[]).expect("a response"), 0);
    (0..4).for_each(|partition| produce(&cluster, "t", partition, "before"));
    let is_lost = [0, 1, 2, 3].map(|partition| second.join(format!("t-{partition}")).exists());
    let lost = is_lost.iter().filter(|it| **it).count() as i64;
    assert!((1..4).contains(&lost));

    fs::rename(&second, cluster.dir.path().join("unmounted")).expect("the directory is ours");
    (0..4).for_each(|partition| produce(&cluster, "t", partition, "after"));
    eventually("only the replicas in that directory leave their ISRs", || {
        let partitions = wire::describe(address, "t").ok()?;
        partitions.iter().map(|it| !it.isr.contains(&2)).eq(is_lost).then_some(())
    });
    assert_eq!(cluster.node(2).metric("kraft_partitions_offline"), Some(lost));
    assert_eq!(wire::create_topic(address, "later", 2, 2, &[]).expect("a response"), 0);
    (0..2).for_each(|partition| produce(&cluster, "later", partition, "on the other disk"));
    assert!(
        cluster.node(2).data_dir().join("later-1").exists() && !cluster.node_mut(2).has_ended()
    );
}

#[test]
fn a_deletion_is_not_confirmed_before_the_followers_have_it() {
    let mut scene = Scene::start(false);
    (0..3).for_each(|_| scene.write_plain(0));
    scene.others.iter().for_each(|id| scene.cluster.node(*id).pause());
    assert_eq!(scene.delete_below(2, 1_000), Some(REQUEST_TIMED_OUT));
    scene.others.iter().for_each(|id| scene.cluster.node(*id).resume());
    scene.delete_first_records();
}
