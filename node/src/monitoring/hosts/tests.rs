use std::sync::Arc;
use std::time::Duration;

use kraft_base::quorum_view::{QuorumView, VoterView};
use kraft_model::metadata::{Broker, Image};
use kraft_model::{BrokerEpoch, DirectoryId, Epoch, Incarnation, NodeId, Offset};

use super::racks::lacks_rack;
use super::settled::{Unsettled, check_replicas, check_voters};

fn broker(id: i32, rack: Option<&str>) -> Broker {
    Broker {
        id: NodeId(id),
        epoch: BrokerEpoch(1),
        incarnation: Incarnation(1),
        endpoints: Vec::new(),
        features: Vec::new(),
        rack: rack.map(str::to_owned),
        directories: Vec::new(),
        fenced: false,
        in_controlled_shutdown: false,
    }
}

fn image(brokers: [Broker; 2]) -> Image {
    Image { brokers: brokers.map(|it| (it.id, Arc::new(it))).into(), ..Image::default() }
}

#[test]
fn a_broker_needs_a_rack_only_if_another_has_one() {
    let lacks = |own, other| lacks_rack(NodeId(1), &image([broker(1, own), broker(2, other)]));
    assert!(lacks(None, Some("a")));
    assert!(!lacks(None, None) && !lacks(Some("a"), None) && !lacks(Some("a"), Some("b")));
}

#[test]
fn a_stopping_broker_is_not_settled() {
    let image =
        image([broker(1, None), Broker { in_controlled_shutdown: true, ..broker(2, None) }]);
    assert_eq!(check_replicas(NodeId(1), &image), Ok(()));
    assert_eq!(check_replicas(NodeId(2), &image), Err(Unsettled::Inactive));
}

#[test]
fn a_silent_voter_lags_although_it_has_all_records() {
    let check = |leader_ms, follower_ms| {
        let voter = |id, ms| VoterView {
            id: NodeId(id),
            directory: DirectoryId::ZERO,
            end: Offset(7),
            last_fetch_ms: ms,
            last_caught_up_ms: ms,
            controller: true,
            endpoints: Vec::new(),
        };
        let quorum = QuorumView {
            leader: Some(NodeId(1)),
            epoch: Epoch(1),
            high_watermark: Offset(7),
            voters: vec![voter(1, leader_ms), voter(2, follower_ms)],
            observers: Vec::new(),
        };
        check_voters(&quorum, Duration::from_secs(1))
    };
    assert_eq!(check(9_000, 8_000), Ok(()));
    assert_eq!(check(9_000, 7_999), Err(Unsettled::VoterLags(NodeId(2))));
    assert_eq!(check(-1, -1), Err(Unsettled::NoController), "a follower has responded");
}
