//! The initial state, and the effects of each action.

use crate::shared::Shared;
use kraft_model::metadata::config::{MIN_INSYNC_REPLICAS, UNCLEAN_LEADER_ELECTION};
use kraft_model::metadata::{Controller, ControllerDefaults, Event, Image, NewTopic, Request};
use kraft_model::replica;
use kraft_model::{Epoch, NodeId};

use super::action::{Action, Receiver};
use super::config::ClusterModel;
use super::process::{CLUSTER, next_image};
use super::quorum::{OPERATOR, START};
use super::state::{AtFailOver, BROKERS, Broker, Budget, History, Published, Quorum, State, TOPIC};

impl ClusterModel {
    /// A cluster that the machines have started: brokers are registered and unfenced, the topic
    /// exists, and all metadata is replayed, except for the topic if it is new.
    pub(super) fn initial(&self) -> State {
        let defaults = ControllerDefaults {
            min_insync_replicas: self.min_isr,
            auto_leader_rebalance: false,
            ..ControllerDefaults::default()
        };
        let controller = |index: i32| {
            let me = NodeId(100 + index);
            Shared::new(Controller::with_rules(me, CLUSTER, defaults, self.rules))
        };
        let empty = Shared::new(Published::new(Image::default()));
        let mut state = State {
            quorum: Quorum {
                controllers: [controller(0), controller(1)],
                active: 0,
                deposed_is_unaware: false,
                pending: Vec::new(),
                published: vec![empty.clone()],
                at_failover: AtFailOver::default(),
                has_session_timer: [false; BROKERS],
            },
            brokers: std::array::from_fn(|index| Shared::new(Broker::new(index, empty.clone()))),
            alters: Default::default(),
            late_copy: None,
            history: History::default(),
            left: Budget::default(),
            opened: 0,
        };
        self.control(&mut state, Event::Lead { epoch: Epoch(1), next: START });
        (0..BROKERS).for_each(|index| self.start(&mut state, index));
        self.run_until_idle(&mut state);
        let request = Request::CreateTopics { topics: self.topics(), validate_only: false };
        self.request(&mut state, Receiver::Active, OPERATOR, request);
        match self.is_fresh {
            true => self.run_immediate_steps(&mut state),
            false => self.run_until_idle(&mut state),
        }
        state.left = self.left;
        state
    }

    /// The neighbour has no records. It only tempts the controller to apply its settings to the other topic.
    fn topics(&self) -> Vec<NewTopic> {
        let topic = |name: &str, configs: &[(&str, &str)]| NewTopic {
            name: name.to_owned(),
            partitions: None,
            replication_factor: None,
            assignments: vec![self.replicas.iter().map(|&id| NodeId(id)).collect()],
            configs: configs.iter().map(|&(key, value)| (key.into(), value.into())).collect(),
        };
        let laxer = [(MIN_INSYNC_REPLICAS, "1"), (UNCLEAN_LEADER_ELECTION, "true")];
        let neighbour = self.has_neighbour.then(|| topic("neighbour", &laxer));
        [topic(TOPIC, &[])].into_iter().chain(neighbour).collect()
    }

    /// Delivers and replays everything until nothing is left to do.
    fn run_until_idle(&self, state: &mut State) {
        let mut moved = true;
        while moved {
            moved = false;
            for index in 0..BROKERS {
                while next_image(state, index).is_some() {
                    self.replay(state, index);
                    moved = true;
                }
                if self.has_lifecycle_request(state, index) {
                    self.register_or_heartbeat(state, index, Receiver::Active);
                    moved = true;
                }
            }
        }
        self.run_immediate_steps(state);
    }

    /// The steps that follow from an action at once.
    pub(super) fn run_immediate_steps(&self, state: &mut State) {
        self.replay_irrelevant_images(state);
        self.send_waiting_requests(state);
    }

    pub(super) fn act(&self, state: &mut State, action: Action) {
        let at = usize::from;
        match action {
            Action::Append { leader } => self.append(state, at(leader)),
            Action::Resend { leader } => self.resend(state, at(leader)),
            Action::Replay { broker } => self.replay(state, at(broker)),
            Action::Fetch { follower, lost } => self.fetch(state, at(follower), lost),
            Action::FindSilent { leader, follower } => {
                self.find_silent(state, at(leader), at(follower));
            }
            Action::Decide { leader, to } => self.decide(state, at(leader), to),
            Action::ReceiveAlterResponse { leader } => {
                self.receive_alter_response(state, at(leader))
            }
            Action::RetryAlter { leader } => {
                let event = replica::Event::Timeout(replica::Timer::AlterRetry);
                self.step(state, at(leader), event);
            }
            Action::Repeat { leader } => self.repeat(state, at(leader)),
            Action::DecideLate => self.decide_late(state),
            Action::RegisterOrHeartbeat { broker, to } => {
                self.register_or_heartbeat(state, at(broker), to)
            }
            Action::ExpireSession { broker } => self.expire_session(state, at(broker)),
            Action::PeerGone { broker } => self.peer_gone(state, at(broker)),
            Action::Commit => self.commit(state),
            Action::FailOver { kept, deposed_is_unaware } => {
                self.fail_over(state, kept, deposed_is_unaware)
            }
            Action::LearnOfFailOver => self.learn_of_failover(state),
            Action::Reassign => self.reassign(state),
            Action::Configure => self.configure(state),
            Action::ElectPreferred => self.elect_preferred(state),
            Action::Unregister { broker } => self.unregister(state, at(broker)),
            Action::Stop { broker } => self.leave(state, at(broker)),
            Action::Kill { broker } => self.kill(state, at(broker)),
            Action::Crash { broker, kept } => self.crash(state, at(broker), kept),
            Action::Restart { broker } => self.start(state, at(broker)),
            Action::Report { broker } => self.report(state, at(broker)),
        }
    }
}
