//! What the small models of the balancer do not have: its limit, and wrong input (P9 to P13).

use kraft_model::limits::MAX_AUTO_MOVES;
use kraft_model::metadata::{
    AutoMove, BalancerSettings, Event, LogSize, MoveReason, Notice, ReportSpace, Request, Response,
};
use kraft_model::{BrokerEpoch, ErrorCode, NodeId};

use super::cluster::{Cluster, TOPIC};

impl Cluster {
    /// Broker 1 has this room, and its logs are in its fullest directory or in another one.
    fn check_balance(&mut self, room: i64, is_in_fullest_dir: bool) -> Vec<MoveReason> {
        // The first check counts no earlier report (P11).
        if self.image().known_brokers().is_none() {
            self.check_without_reports();
        }
        let image = self.image().clone();
        for broker in image.active_brokers() {
            let own = image.partitions().filter(|(_, it)| it.isr.contains(&broker.id));
            self.ask(Request::ReportSpace(ReportSpace {
                broker: broker.id,
                epoch: broker.epoch,
                metadata_offset: image.end,
                room: if broker.id == NodeId(1) { room } else { i64::MAX },
                logs: own.map(|(id, _)| LogSize { id, bytes: 10, is_in_fullest_dir }).collect(),
            }));
        }
        self.check_without_reports();
        self.image().auto_moves().values().map(|it| it.reason).collect()
    }

    fn check_without_reports(&mut self) {
        self.step(Event::Notice(Notice::CheckBalance(BalancerSettings {
            is_on: true,
            patience: 0,
        })));
        self.commit();
    }

    fn with_many() -> Cluster {
        let mut cluster = Cluster::with_reports();
        cluster.create("many", &[&[1, 2][..]; 1_000]).expect("the topic is created");
        cluster
    }
}

#[test]
fn the_balancer_runs_a_limited_number_of_moves() {
    let [mut dead, mut full, mut new] = [(); 3].map(|()| Cluster::with_many());
    dead.expire(1);
    new.come_back(4, 0, &[], false);
    for _ in 0..2 {
        assert_eq!(dead.check_balance(0, true), [MoveReason::Dead(NodeId(1)); MAX_AUTO_MOVES]);
        assert_eq!(
            full.check_balance(i64::MIN, true),
            [MoveReason::Full(NodeId(1)); MAX_AUTO_MOVES]
        );
        assert_eq!(new.check_balance(0, true), [MoveReason::New(NodeId(4)); MAX_AUTO_MOVES]);
    }
}

#[test]
fn a_full_directory_gives_away_only_its_own_logs_and_no_more_than_it_must() {
    let mut cluster = Cluster::with_many();
    assert_eq!(cluster.check_balance(-25, false), []);
    assert_eq!(cluster.check_balance(-25, true).len(), 3);
    assert_eq!(cluster.check_balance(-25, true).len(), 3, "the running moves count");
}

#[test]
fn a_new_broker_gets_no_partition_with_lagging_replicas() {
    let mut cluster = Cluster::with_reports();
    for id in [2, 3] {
        cluster.expire(id);
        cluster.heartbeat(id, false, false);
    }
    cluster.come_back(4, 0, &[], false);
    assert_eq!(cluster.check_balance(0, true), []);
    assert_eq!(cluster.image().known_brokers(), Some([1, 2, 3].map(NodeId).into()));
    cluster.ask(Request::UnregisterBroker { broker: NodeId(3) });
    assert_eq!(
        cluster.image().known_brokers(),
        Some([1, 2].map(NodeId).into()),
        "the next broker 3 is new"
    );
}

#[test]
fn the_balancer_ignores_wrong_input() {
    let mut cluster = Cluster::with_reports();
    let stale = Request::ReportSpace(ReportSpace {
        broker: NodeId(1),
        epoch: BrokerEpoch::NONE,
        metadata_offset: cluster.end(),
        room: 0,
        logs: Vec::new(),
    });
    assert_eq!(stale.speaks_for(), Some(NodeId(1)));
    assert_eq!(cluster.ask(stale), Response::ReportSpace(Err(ErrorCode::StaleBrokerEpoch)));
    let entries = ",x:0:1:new:1,T:x:1:new:1,T:1:1:old:1,T:2:1:new:x,T:3:1.1.1.1.1.1.1.1.1.1.1:new:1,T:4:1.2:dead:3";
    let moves = AutoMove::read_all(&entries.replace('T', &TOPIC.to_string()));
    assert_eq!(
        Vec::from_iter(moves.values().map(|it| it.reason.to_string())),
        ["broker 3 is dead"]
    );
}
