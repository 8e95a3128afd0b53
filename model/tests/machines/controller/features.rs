//! Format levels, and changes of features (K7, K8).

use kraft_model::metadata::{
    BrokerRegistration, Controller, ControllerDefaults, Event, FORMAT_FEATURE, Feature,
    FeatureUpdate, FormatLevel, Notice, Refusal, Request, Response, TRANSACTION_FEATURE,
};
use kraft_model::{ErrorCode, NodeId};

use super::cluster::{CLUSTER, Cluster, nodes};

/// The newest levels of two releases that follow each other.
const OLD: FormatLevel = FormatLevel::OLDEST;
const NEW: FormatLevel = FormatLevel(OLD.0 + 1);

impl Cluster {
    /// An old cluster: this controller (9), voters 7 and 8, and broker 1 run these releases.
    fn with_releases([seven, eight, one]: [FormatLevel; 3]) -> Cluster {
        let mut cluster = Cluster::fresh_beside(OLD);
        cluster
            .step(Event::Notice(Notice::Voters { voters: nodes(&[7, 8, 9]), is_dynamic: false }));
        [(9, NEW), (7, seven), (8, eight)].into_iter().for_each(|(id, it)| cluster.link(id, it));
        cluster.run_broker(1, one).expect("the cluster is at the old level");
        cluster
    }

    /// A fresh cluster whose other controller runs this release.
    fn fresh_beside(other: FormatLevel) -> Cluster {
        let mut cluster = Cluster::new();
        cluster.controller = Controller::new(NodeId(9), CLUSTER, ControllerDefaults::default());
        cluster.log.clear();
        cluster.link(9, NEW);
        cluster.link(8, other);
        cluster.lead();
        cluster
    }

    fn link(&mut self, id: i32, newest: FormatLevel) {
        self.step(Event::Notice(Notice::Linked { node: NodeId(id), newest }));
    }

    fn unlink(&mut self, id: i32) {
        self.step(Event::Notice(Notice::Unlinked { node: NodeId(id), is_member: true }));
    }

    fn run_broker(&mut self, id: i32, newest: FormatLevel) -> Result<(), Refusal> {
        self.link(id, newest);
        let (features, run) = (Feature::registered(newest), newest.0 as u128);
        self.register(BrokerRegistration { features, ..self.registration(id, run) }).map(drop)
    }

    fn update(&mut self, updates: &[(&str, i16, bool)], validate_only: bool) -> Result<(), String> {
        let update = |&(name, level, is_downgrade): &(&str, i16, bool)| FeatureUpdate {
            name: name.to_owned(),
            level,
            is_downgrade,
        };
        let updates = updates.iter().map(update).collect();
        match self.ask(Request::UpdateFeatures { updates, validate_only }) {
            Response::UpdateFeatures(result) => result.map_err(|refusal| {
                assert_eq!(refusal.code, ErrorCode::InvalidUpdateVersion);
                refusal.message
            }),
            other => panic!("{other:?}"),
        }
    }

    fn raise(&mut self) -> Result<(), String> {
        self.update(&[(FORMAT_FEATURE, NEW.0, false)], false)
    }
}

#[track_caller]
fn assert_says(result: Result<(), String>, words: &str) {
    assert!(result.as_ref().is_err_and(|message| message.contains(words)), "{result:?}");
}

#[test]
fn a_fresh_cluster_begins_at_the_newest_level_unless_an_old_node_is_there() {
    for (other, level) in [(NEW, NEW), (OLD, OLD)] {
        assert_eq!(Cluster::fresh_beside(other).image().format_level(), level);
    }
}

#[test]
fn a_raise_waits_for_every_voter_and_broker_and_names_them() {
    let mut cluster = Cluster::with_releases([OLD, NEW, OLD]);
    assert_says(
        cluster.raise(),
        &format!("Nodes 1, 7 have a release without format level {}", NEW.0),
    );
    cluster.link(7, NEW);
    cluster.link(1, NEW);
    assert_says(cluster.raise(), "Node 1 has a release");
    cluster.run_broker(1, NEW).expect("it has the same directory");
    cluster.unlink(8);
    assert_says(cluster.raise(), "Node 8 is not running");
    cluster.link(8, NEW);
    // It may be about to register, or to become a voter.
    cluster.link(5, OLD);
    assert_says(cluster.raise(), "Node 5 has a release");
    cluster.unlink(5);
    assert_eq!(cluster.update(&[(FORMAT_FEATURE, NEW.0, false)], true), Ok(()));
    assert_eq!(cluster.image().format_level(), OLD);
    assert_eq!(cluster.raise(), Ok(()));
    assert_eq!(cluster.image().format_level(), NEW);

    let end = cluster.end();
    assert_eq!((cluster.raise(), cluster.end()), (Ok(()), end), "a repetition changes nothing");
    assert_says(cluster.update(&[(FORMAT_FEATURE, OLD.0, true)], false), "cannot be lowered");
    let refused = cluster.run_broker(2, OLD).map_err(|refusal| refusal.code);
    assert_eq!(refused, Err(ErrorCode::UnsupportedVersion));
}

#[test]
fn the_transaction_version_can_be_lowered_and_raised_again() {
    let mut cluster = Cluster::with_releases([NEW, OLD, NEW]);
    assert_eq!(cluster.update(&[(TRANSACTION_FEATURE, 1, true)], false), Ok(()));
    assert_eq!(cluster.image().features.get(TRANSACTION_FEATURE), Some(&1));
    assert_eq!(cluster.run_broker(2, NEW), Ok(()));
    assert_eq!(cluster.update(&[(TRANSACTION_FEATURE, 2, false)], false), Ok(()));
    assert_eq!(cluster.image().features.get(TRANSACTION_FEATURE), Some(&2));
}

#[test]
fn one_invalid_update_prevents_all() {
    let mut cluster = Cluster::with_releases([NEW; 3]);
    let invalid = [
        ((TRANSACTION_FEATURE, 1, false), "needs a downgrade"),
        ((TRANSACTION_FEATURE, 3, false), "supports 0 to 2"),
        ((TRANSACTION_FEATURE, -1, true), "supports 0 to 2"),
        (("kraft.version", 1, true), "needs an upgrade"),
        (("kraft.version", 1, false), "it stays at 0"),
        (("metadata.version", 24, true), "it stays at 25"),
        (("group.version", 0, true), "supports 1 to 1"),
        (("other.version", 1, false), "kraft has only"),
    ];
    for (update, words) in invalid {
        assert_says(cluster.update(&[(FORMAT_FEATURE, NEW.0, false), update], false), words);
    }
    let end = cluster.end();
    assert_eq!(cluster.image().format_level(), OLD);
    let present =
        [("metadata.version", 25, false), ("group.version", 1, false), ("other", 0, true)];
    assert_eq!((cluster.update(&present, false), cluster.end()), (Ok(()), end));
}

#[test]
fn a_controller_raises_stored_metadata_of_a_lower_level_once() {
    for stored in [None, Some(3), Some(9)] {
        let mut cluster = Cluster::new();
        let mut image = cluster.image().clone();
        image.features.remove(FORMAT_FEATURE);
        image.features.extend(stored.map(|level| (FORMAT_FEATURE.to_owned(), level)));
        cluster.step(Event::LostLeadership);
        cluster.step(Event::Loaded(Box::new(image)));
        for appended in [1, 0] {
            cluster.batches.clear();
            cluster.lead();
            cluster.commit();
            assert_eq!((cluster.image().format_level(), cluster.batches.len()), (OLD, appended));
            cluster.step(Event::LostLeadership);
        }
    }
}
