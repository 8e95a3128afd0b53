//! Q14: each file of a node's metadata, with each kind of damage, while the node runs and while it does not.

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};

use kraft_tests::{Cluster, Layout, Node, eventually, wire};

use Damage::{Bit, CutShort, Epoch, Older, Removed, Zeroed};

const LOG: &str = "__cluster_metadata-0";
const CHECK_INTERVAL: &str = "metadata.log.check.interval.ms";
const FOUND: &str = "a file of the metadata is damaged";
const REPLACED: &str = "a new snapshot has replaced the damaged files";

/// The attribute of a control batch.
const CONTROL: u8 = 0x20;

/// The ends of the names of files.
const SEGMENT: &str = ".log";
const SNAPSHOT: &str = ".checkpoint";
const VOTE: &str = "quorum-state";
const RECOVERY_POINT: &str = "recovery-point";
const COMMIT_POINT: &str = "commit-point";
const PROPERTIES: &str = "meta.properties";

#[derive(Clone, Copy, PartialEq, Debug)]
enum Damage {
    Bit,
    Zeroed,
    CutShort,
    Removed,
    Older,
    /// A bit in the leader epoch of a segment's last batch of metadata, which no checksum covers.
    Epoch,
}

const DAMAGES: [Damage; 5] = [Bit, Zeroed, CutShort, Removed, Older];

/// The last file with this ending that is not empty.
fn find(node: &Node, ending: &str) -> Option<PathBuf> {
    let dirs = [node.data_dir(), node.data_dir().join(LOG)];
    let paths = dirs.iter().flat_map(fs::read_dir).flatten().flatten().map(|entry| entry.path());
    let has_bytes = |path: &PathBuf| fs::metadata(path).is_ok_and(|it| it.len() > 0);
    paths.filter(|path| path.to_string_lossy().ends_with(ending)).filter(has_bytes).max()
}

/// The end of the metadata in the node's files. A node that was behind may have got it as a snapshot.
fn flushed(node: &Node) -> Option<i64> {
    let point = find(node, RECOVERY_POINT).and_then(|path| fs::read_to_string(path).ok());
    let snapshot = find(node, SNAPSHOT)
        .and_then(|path| Some(path.file_name()?.to_str()?.split('-').next()?.to_owned()));
    [point, snapshot].iter().flatten().filter_map(|text| text.lines().next()?.parse().ok()).max()
}

/// Changes the file in place, as a disk would.
fn inflict(damage: Damage, path: &Path, older: &[u8]) {
    let mut bytes = fs::read(path).expect("the file");
    let middle = bytes.len() / 2;
    match damage {
        Bit => bytes[middle] ^= 1,
        Zeroed => bytes.fill(0),
        CutShort => bytes.truncate(middle),
        Removed => return fs::remove_file(path).expect("the file"),
        Older => bytes = older.to_vec(),
        Epoch => {
            let length = |at: usize| bytes[at + 8..at + 12].try_into().map(u32::from_be_bytes);
            let next = |at: &usize| Some(at + 12 + length(*at).ok()? as usize);
            let batches =
                std::iter::successors(Some(0), |at| next(at).filter(|at| *at < bytes.len()));
            let last = batches.filter(|at| bytes[at + 22] & CONTROL == 0).last().expect("a batch");
            bytes[last + 13] ^= 1;
        }
    }
    let mut file = fs::File::options().write(true).open(path).expect("the file");
    file.write_all(&bytes).and_then(|()| file.set_len(bytes.len() as u64)).expect("room");
}

/// A cluster whose last broker is never damaged, and the topics that it has created.
struct Story {
    cluster: Cluster,
    topics: usize,
}

impl Story {
    fn begin(layout: Layout) -> Story {
        let layout = layout.set("controller.quorum.fetch.max.wait.ms", "100");
        let mut story = Story { cluster: Cluster::start(&layout), topics: 0 };
        story.change();
        story
    }

    fn node(&self, id: i32) -> &Node {
        self.cluster.node(id)
    }

    fn active(&self) -> i32 {
        let is_active = |id: &i32| self.node(*id).metric("kraft_controller_active") == Some(1);
        eventually("a controller is active", || {
            self.cluster.controllers().into_iter().find(is_active)
        })
    }

    /// The active controller, another voter, or a broker.
    fn role(&self, number: usize) -> i32 {
        let active = self.active();
        [active, active % 3 + 1, 4][number % 3]
    }

    /// Creates a topic, and waits until it is in the files of all running nodes.
    fn change(&mut self) {
        self.topics += 1;
        let name = format!("topic-{}.", self.topics);
        let last = self.node(*self.cluster.brokers().last().expect("a broker"));
        let broker = last.address();
        eventually("a topic is created", || {
            wire::create_topic(broker, &name, 1, 1, &[]).ok().filter(|code| [0, 36].contains(code))
        });
        let end = eventually("the broker's offset", || last.metric("kraft_metadata_offset"));
        for node in self.cluster.nodes().filter(|node| node.is_running()) {
            eventually(&format!("node {} has flushed {name}", node.id), || {
                flushed(node).filter(|flushed| *flushed >= end)
            });
            // A node writes its commit point when it replays.
            eventually(&format!("node {} has replayed {name}", node.id), || {
                node.metric("kraft_metadata_offset").filter(|offset| *offset >= end)
            });
            let has_name = |ending| {
                let bytes = find(node, ending).and_then(|path| fs::read(path).ok());
                bytes.is_some_and(|it| it.windows(name.len()).any(|part| part == name.as_bytes()))
            };
            eventually(&format!("node {} has {name}", node.id), || {
                [SEGMENT, SNAPSHOT].into_iter().any(has_name).then_some(())
            });
        }
    }

    fn wait_for_more(&self, id: i32, line: &str, before: &str) {
        eventually(&format!("node {id} logs '{line}'"), || {
            self.node(id).log()[before.len()..].contains(line).then_some(())
        });
    }

    /// A snapshot replaces the first segments only in a repair, so this damages one.
    fn drop_segments(&mut self, id: i32) {
        self.change();
        let before = self.node(id).log();
        inflict(Bit, &find(self.node(id), SEGMENT).expect("a segment"), &[]);
        self.wait_for_more(id, REPLACED, &before);
    }

    /// Returns the file's content before the next change.
    fn age(&mut self, id: i32, file: &str) -> Vec<u8> {
        self.change();
        let older = fs::read(find(self.node(id), file).expect("the file")).expect("the file");
        if file == VOTE {
            self.restart(self.active());
        }
        self.change();
        older
    }

    fn stop(&mut self, id: i32, is_killed: bool) {
        let node = self.cluster.node_mut(id);
        if is_killed {
            return node.kill();
        }
        node.terminate();
        node.wait_for_end();
    }

    fn restart(&mut self, id: i32) {
        self.stop(id, true);
        self.start(id);
    }

    /// Returns when the node has all metadata, and may vote.
    fn start(&mut self, id: i32) {
        self.cluster.node_mut(id).start();
        self.cluster.wait_until_ready();
        self.change();
        let marker = self.node(id).data_dir().join(LOG).join("damaged");
        eventually(&format!("the log of node {id} is whole"), || (!marker.exists()).then_some(()));
    }

    /// Each controller leads or votes, and each broker knows all topics.
    fn assert_whole(mut self) {
        for id in self.cluster.controllers() {
            self.restart(id);
        }
        for id in self.cluster.brokers() {
            eventually(&format!("broker {id} has all topics"), || {
                let partitions = wire::describe_all(self.node(id).address()).ok()?;
                (partitions.len() == self.topics).then_some(())
            });
        }
        let epoch = self.node(self.active()).metric("kraft_quorum_epoch");
        assert!(epoch.is_some_and(|epoch| epoch < 1_000), "a wrong epoch has spread: {epoch:?}");
    }
}

fn checked_often() -> Layout {
    Layout::split(3, 2).set(CHECK_INTERVAL, "50")
}

/// The kinds of damage to each file. Snapshots and `meta.properties` have no older content under the same name.
fn cells(files: &[&'static str]) -> Vec<(&'static str, Damage)> {
    let of = |file: &'static str| {
        let is_possible =
            move |it: &Damage| *it != Older || ![SNAPSHOT, PROPERTIES].contains(&file);
        let epoch = (file == SEGMENT).then_some(Epoch);
        DAMAGES.into_iter().filter(is_possible).chain(epoch).map(move |damage| (file, damage))
    };
    files.iter().copied().flat_map(of).collect()
}

#[test]
fn a_running_node_finds_damage_and_writes_the_file_again() {
    let mut story = Story::begin(checked_often());
    (1..=4).for_each(|id| story.drop_segments(id));
    let cells = cells(&[SEGMENT, SNAPSHOT, VOTE, RECOVERY_POINT, COMMIT_POINT, PROPERTIES]);
    for (number, (file, damage)) in cells.into_iter().enumerate() {
        let id = story.role(number);
        eprintln!("{file} of node {id}: {damage:?}");
        let older = story.age(id, file);
        let (node, was_active) = (story.node(id), story.active() == id);
        let (before, count) = (node.log(), node.metric("kraft_metadata_damage_total"));
        let path = find(node, file).expect("the file");
        let whole = fs::read(&path).expect("the file");
        inflict(damage, &path, &older);
        story.wait_for_more(id, FOUND, &before);
        if [SEGMENT, SNAPSHOT].contains(&file) {
            story.wait_for_more(id, REPLACED, &before);
            assert!(!was_active || node.log()[before.len()..].contains("no longer leads"));
        } else {
            eventually("the file is whole", || (fs::read(&path).ok()? == whole).then_some(()));
        }
        assert!(node.metric("kraft_metadata_damage_total") > count);
        let before = node.log();
        story.restart(id);
        assert!(
            !story.node(id).log()[before.len()..].contains("damaged"),
            "the next start finds it"
        );
    }
    story.assert_whole();
}

#[test]
fn a_node_that_starts_with_damage_fetches_the_metadata_again() {
    let mut story = Story::begin(checked_often());
    for (number, (file, damage)) in
        cells(&[SEGMENT, SNAPSHOT, RECOVERY_POINT]).into_iter().enumerate()
    {
        let id = story.role(number);
        eprintln!("{file} of node {id}: {damage:?}");
        if file == SNAPSHOT {
            story.drop_segments(id);
        }
        let older = story.age(id, file);
        story.stop(id, number % 2 == 0);
        inflict(damage, &find(story.node(id), file).expect("the file"), &older);
        story.start(id);
        let found = story.node(id).metric("kraft_metadata_damage_total");
        assert!(found > Some(0) || file == RECOVERY_POINT, "{found:?}");
        eventually("the damaged files are deleted", || {
            let is_gone = |ending| find(story.node(id), ending).is_none();
            [".mended", ".damaged-snapshot"].into_iter().all(is_gone).then_some(())
        });
    }
    story.assert_whole();
}

#[test]
fn a_broker_starts_without_its_stored_epoch_and_the_records_of_its_last_stop() {
    let mut story = Story::begin(Layout::split(1, 2));
    for (file, damage) in cells(&[VOTE, ".kraft_session", ".kraft_cleanshutdown"]) {
        eprintln!("{file}: {damage:?}");
        let is_killed = file == ".kraft_session";
        story.stop(2, is_killed);
        let older = fs::read(find(story.node(2), file).expect("the file")).expect("the file");
        story.start(2);
        story.stop(2, is_killed);
        inflict(damage, &find(story.node(2), file).expect("the file"), &older);
        story.start(2);
    }
    story.assert_whole();
}

#[test]
fn a_voter_without_its_vote_or_its_identity_does_not_start_and_says_what_to_do() {
    let mut story = Story::begin(Layout::split(3, 1));
    let older = story.age(1, VOTE);
    story.stop(1, true);
    let mut assert_refuses = |damage: &dyn Fn(&Node), advice: &str| {
        let node = story.cluster.node_mut(1);
        damage(node);
        let before = node.log().len();
        node.start();
        assert_eq!(node.wait_for_end().code(), Some(1));
        assert!(node.log()[before..].contains(advice), "{}", &node.log()[before..]);
    };
    for (file, damage) in cells(&[VOTE, PROPERTIES]) {
        eprintln!("{file}: {damage:?}");
        let whole = std::cell::OnceCell::new();
        let inflict = |node: &Node| {
            let path = find(node, file).expect("the file");
            whole.get_or_init(|| (path.clone(), fs::read(&path).expect("the file")));
            inflict(damage, &path, &older);
        };
        assert_refuses(&inflict, "disk is dead");
        let (path, bytes) = whole.get().expect("it was read");
        fs::write(path, bytes).expect("room");
    }
    let remove_log = |node: &Node| fs::remove_dir_all(node.data_dir().join(LOG)).expect("the log");
    assert_refuses(&remove_log, "disk is dead");
}

/// Replaces the first `from` in the node's file.
fn change_text(node: &Node, file: &str, from: &str, to: &str) {
    let path = find(node, file).expect("the file");
    let text = fs::read_to_string(&path).expect("text");
    assert!(text.contains(from), "{text}");
    fs::write(path, text.replacen(from, to, 1)).expect("room");
}

#[test]
fn the_only_controller_leads_although_its_small_files_name_later_offsets() {
    let mut story = Story::begin(Layout::split(1, 1));
    for (id, file) in [(1, RECOVERY_POINT), (1, COMMIT_POINT), (2, COMMIT_POINT)] {
        story.stop(id, false);
        change_text(story.node(id), file, "0000", "0001");
        story.start(id);
        assert_eq!(story.node(id).metric("kraft_metadata_damage_total"), Some(1), "{file}");
    }
}

#[test]
fn the_only_controller_does_without_the_damaged_list_of_its_first_voters() {
    let mut story = Story::begin(Layout::dynamic(1, 1, 0));
    story.stop(1, false);
    inflict(Bit, &find(story.node(1), SNAPSHOT).expect("the first voters"), &[]);
    story.start(1);
    assert_eq!(story.node(1).metric("kraft_metadata_damage_total"), Some(1));
}

#[test]
fn a_controller_with_a_changed_directory_id_names_the_file() {
    let mut story = Story::begin(Layout::dynamic(1, 1, 0));
    story.stop(1, false);
    let text =
        fs::read_to_string(find(story.node(1), PROPERTIES).expect("the file")).expect("text");
    let right = text.lines().find(|line| line.starts_with("directory.id=")).expect("an id");
    let wrong = "directory.id=bm90IHRoZSBzYW1lIGRpcg";
    change_text(story.node(1), PROPERTIES, right, wrong);
    let node = story.cluster.node_mut(1);
    node.start();
    assert_eq!(node.wait_for_end().code(), Some(1));
    assert!(node.log().contains("meta.properties is damaged"), "{}", node.log());

    // Files of lower format levels have no checksum. There the voters in the log show the change.
    change_text(story.node(1), PROPERTIES, "kraft.crc32c", "#");
    story.cluster.node_mut(1).start();
    story.wait_for_more(1, &format!("among_voters={}", &right["directory.id=".len()..]), "");
    story.stop(1, true);
    change_text(story.node(1), PROPERTIES, wrong, right);
    story.start(1);
}

/// No other controller has the records, so a restart would lose them.
#[test]
fn the_only_controller_repairs_the_damage_that_a_follower_meets() {
    for damage in [Bit, Epoch] {
        let mut story = Story::begin(Layout::split(1, 2));
        story.stop(2, true);
        story.change();
        // The next process does not have these records in its memory.
        story.stop(1, true);
        let path = find(story.node(1), SEGMENT).expect("a segment");
        let old = fs::read(&path).expect("the segment");
        story.start(1);
        let copy = story.node(1).data_dir().with_file_name("front");
        fs::write(&copy, old).expect("room");
        inflict(damage, &copy, &[]);
        let mut file = fs::File::options().write(true).open(&path).expect("the segment");
        file.write_all(&fs::read(&copy).expect("the copy")).expect("room");
        story.node(2).replace_disk(&story.cluster.cluster_id, &[]);
        story.start(2);
        story.wait_for_more(1, REPLACED, "");
        story.assert_whole();
    }
}

#[test]
fn the_only_controller_starts_with_damage_that_its_snapshot_covers_and_without_its_vote() {
    let bytes = "metadata.log.max.record.bytes.between.snapshots";
    let mut story = Story::begin(Layout::split(1, 1).set(bytes, "2000"));
    while !story.node(1).log().contains("metadata snapshot written") {
        story.change();
    }
    story.change();
    story.stop(1, true);
    let path = find(story.node(1), SEGMENT).expect("a segment");
    let mut segment = fs::read(&path).expect("the segment");
    segment[70] ^= 1;
    fs::write(path, segment).expect("room");
    inflict(Zeroed, &find(story.node(1), VOTE).expect("a vote"), &[]);
    story.start(1);
    story.wait_for_more(1, "but a snapshot has these records", "");
    story.assert_whole();
}
