//! Losses that belong to one partition, and elections that compare logs (D1 to D4).

use kraft_model::metadata::{
    BrokerRegistration, ControllerDefaults, ElectLeaders, ElectionType, Finding, Inventory,
    LogReport, ReportLogs, Request, Response,
};
use kraft_model::{EpochEnd, ErrorCode, NodeId, Offset, TopicPartition};

use super::cluster::{Cluster, TOPIC};

const ID: TopicPartition = TopicPartition { topic: TOPIC, partition: 0 };
const SECOND: TopicPartition = TopicPartition { topic: TOPIC, partition: 1 };

impl Cluster {
    /// With two partitions on brokers 1 to 3, and `min.insync.replicas=1`.
    pub fn with_reports() -> Cluster {
        let mut cluster = Cluster::with_defaults(ControllerDefaults::default());
        (1..=3).for_each(|id| cluster.come_back(id, 0, &[], false));
        cluster.create("orders", &[&[1, 2, 3], &[1, 2, 3]]).expect("the topic is created");
        cluster
    }

    /// Broker 1 is the last one to go.
    fn with_all_down() -> Cluster {
        let mut cluster = Cluster::with_reports();
        [3, 2, 1].into_iter().for_each(|id| cluster.expire(id));
        cluster
    }

    pub fn come_back(&mut self, id: i32, run: u128, complete: &[TopicPartition], damaged: bool) {
        self.come_back_with(id, run, Inventory::new(complete.iter().copied(), self.end()), damaged);
    }

    fn come_back_with(&mut self, id: i32, run: u128, inventory: Inventory, damaged: bool) {
        let mut asked = BrokerRegistration { damaged, ..self.registration(id, run) };
        asked.previous_epoch =
            self.image().broker(NodeId(id)).map_or(asked.previous_epoch, |it| it.epoch);
        let response = self.ask(Request::RegisterWithLogs(asked, inventory));
        assert!(matches!(response, Response::RegisterBroker(Ok(_))), "{response:?}");
        self.heartbeat(id, false, false);
    }

    fn report(&mut self, id: i32, finding: Finding) {
        let reports =
            vec![LogReport { id: ID, leader_epoch: self.partition().leader_epoch, finding }];
        self.ask(Request::ReportLogs(ReportLogs {
            broker: NodeId(id),
            epoch: self.epoch_of(id),
            reports,
        }));
    }

    pub fn report_end(&mut self, id: i32, epoch: i32, end: i64) {
        self.report(id, Finding::Ends(EpochEnd { epoch, end: Offset(end) }));
    }

    fn leaders(&self) -> [Option<i32>; 2] {
        [0, 1].map(|at| self.partition_at(at).leader.map(|leader| leader.0))
    }
}

#[test]
fn a_lost_log_leaves_the_other_partitions_of_its_broker_their_leader() {
    for shows_in_checkpoints in [true, false] {
        let mut cluster = Cluster::with_all_down();
        cluster.come_back(1, 1, &[SECOND], shows_in_checkpoints);
        assert_eq!(cluster.leaders(), [None, Some(1)]);
    }
}

#[test]
fn a_disk_with_less_metadata_than_its_broker_has_replayed_is_an_older_copy() {
    let mut cluster = Cluster::with_all_down();
    cluster.come_back_with(1, 1, Inventory::new([ID, SECOND], Offset(1)), false);
    assert_eq!(cluster.leaders(), [None, None]);
}

#[test]
fn without_an_eligible_replica_the_longest_log_is_elected_when_all_are_back() {
    let mut cluster = Cluster::with_all_down();
    cluster.come_back(1, 1, &[], true);
    cluster.come_back(2, 1, &[ID], false);
    cluster.report_end(1, -1, 0);
    cluster.report_end(2, 0, 90);
    assert_eq!(cluster.leaders()[0], None, "the third one may have more");
    cluster.come_back(3, 1, &[ID], false);
    assert_eq!(cluster.leaders()[0], None, "it has not reported yet");
    cluster.report_end(3, 1, 80);
    cluster.assert_partition(Some(3), &[3], &[], &[]);
}

#[test]
fn an_unclean_election_takes_the_longest_log_of_the_brokers_that_run() {
    let mut cluster = Cluster::with_all_down();
    [2, 3].into_iter().for_each(|id| cluster.come_back(id, 1, &[ID], false));
    let elect = Request::ElectLeaders(ElectLeaders {
        kind: ElectionType::Unclean,
        partitions: Some(vec![ID]),
    });
    cluster.report_end(2, 0, 10);
    let early = Response::ElectLeaders(vec![(ID, Err(ErrorCode::EligibleLeadersNotAvailable))]);
    assert_eq!(cluster.ask(elect.clone()), early);
    cluster.report_end(3, 0, 11);
    assert_eq!(cluster.leaders()[0], None, "the ELR has a member, and nobody has asked");
    cluster.ask(elect);
    cluster.assert_partition(Some(3), &[3], &[], &[]);
}

#[test]
fn a_leader_with_damaged_records_gives_way_only_if_another_replica_can_lead() {
    let mut cluster = Cluster::with_reports();
    cluster.report(2, Finding::Damaged);
    cluster.assert_partition(Some(1), &[1, 2, 3], &[], &[]);
    cluster.report(1, Finding::Damaged);
    cluster.assert_partition(Some(2), &[2, 3], &[], &[]);
    cluster.expire(3);
    cluster.report(2, Finding::Damaged);
    cluster.assert_partition(Some(2), &[2], &[], &[]);
}

#[test]
fn a_leader_that_has_resigned_for_a_broker_that_is_gone_leads_a_new_epoch() {
    let mut cluster = Cluster::with_reports();
    let lacks = Finding::Lacks { holder: NodeId(3), epoch: cluster.epoch_of(3) };
    cluster.expire(3);
    let before = cluster.partition().leader_epoch;
    cluster.report(1, lacks);
    cluster.assert_partition(Some(1), &[1, 2], &[], &[]);
    assert!(cluster.partition().leader_epoch > before);
}
