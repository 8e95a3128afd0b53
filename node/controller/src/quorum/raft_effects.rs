//! Runs the effects of the quorum machine, and converts messages and link changes into its events.

use std::time::Duration;

use actix::Context;
use kraft_base::milestone::Milestone;
use kraft_model::raft::{Effect, Event, FetchOutcome, Message, Timer};
use kraft_model::shell::quorum::{Rivals, Timings};
use kraft_model::{Incarnation, NodeId, metadata};
use tracing::{debug, info, warn};

use super::damage::has_failed_read;
use super::timers::TimerKey;
use super::{QuorumActor, Up, Work};
use kraft_peer::{LinkId, verify};
use kraft_records::Records;

impl QuorumActor {
    pub(super) fn run_quorum_effect(
        &mut self,
        effect: Effect<Records>,
        context: &mut Context<Self>,
    ) {
        match effect {
            Effect::Store(state) => {
                self.files.stored = state;
                self.shell.writes.request_store(state);
            }
            Effect::Send { message, .. } if has_failed_read(&message) => {}
            Effect::Send { to, message, gate } => {
                let (shell, mut platform) = self.shell(context);
                shell.writes.send(to, message, gate, &mut platform);
            }
            Effect::Flush => self.shell.writes.request_flush(),
            Effect::ParkFetch { from, fetch } => {
                let (shell, mut platform) = self.shell(context);
                shell.park(from, fetch, &mut platform);
            }
            Effect::WakeFetches => {
                let (shell, mut platform) = self.shell(context);
                shell.wake_fetches(&mut platform);
            }
            Effect::SetTimer(timer) => self.set_timer(timer, context),
            Effect::CancelTimer(timer) => self.timers.cancel(context, timer.into()),
            Effect::LeaderChanged { leader, epoch } => {
                let milestone = leader.map(|_| tracing::field::display(Milestone::KnowsLeader));
                info!(leader = ?leader, %epoch, milestone, "leader of the quorum");
                self.listener.controller(leader, epoch);
                self.find_voters(context);
                self.keep_endpoints_updated(context);
                self.compare_clocks(context);
            }
            Effect::Lead { epoch, start } => self.lead(epoch, start),
            Effect::LostLeadership { epoch } => {
                info!(%epoch, "no longer leads the quorum");
                self.shell.add_work(Work::Controller(metadata::Event::LostLeadership));
            }
            Effect::VotersChanged => self.on_voters_changed(context),
            Effect::ChangeVotersResponse { id, result } => {
                self.on_change_voters_response(id, result)
            }
            Effect::Committed(end) => {
                self.replay_committed(end, context);
                self.forget_removed();
            }
            Effect::StoreSnapshotChunk { snapshot, position, bytes, last } => {
                self.store_snapshot_chunk(snapshot, position, &bytes, last, context);
            }
            Effect::Reject { peer, why } => self.reject(peer, why),
            Effect::Connect(peer) => self.connect_to_newcomer(peer),
            Effect::Violation(invariant) => {
                self.fatal(format!("the quorum violates an invariant: {invariant}"));
            }
        }
    }

    fn lead(&mut self, epoch: kraft_model::Epoch, start: kraft_model::Offset) {
        info!(%epoch, %start, "leads the quorum: this controller is active");
        let next = kraft_model::log::Log::end(&self.log);
        self.shell.add_work(Work::Controller(metadata::Event::Lead { epoch, next }));
        // A new controller does not know which brokers have died, so it checks them.
        self.connect_to_brokers();
    }

    fn rivals(&self) -> Rivals {
        match self.quorum.voters() {
            [_] if self.is_starting => Rivals::None,
            _ if self.quorum.epoch().0 > 0 => Rivals::Any,
            [first, ..] if first.id == self.me.id => Rivals::Behind,
            _ => Rivals::Ahead,
        }
    }

    fn set_timer(&mut self, timer: Timer, context: &mut Context<Self>) {
        let micros = |time: Duration| time.as_micros() as u64;
        let timings = Timings {
            election: micros(self.config.quorum_election_timeout),
            fetch: micros(self.config.quorum_fetch_timeout),
        };
        let length = timings.length_among(self.rivals(), timer, |most| fastrand::u64(0..=most));
        self.is_starting &= !matches!(timer, Timer::Election(_));
        self.start_timer(timer, Duration::from_micros(length), context);
    }

    fn start_timer(&mut self, timer: Timer, after: Duration, context: &mut Context<Self>) {
        let key = TimerKey::from(timer);
        self.timers.set(context, key, after, move |actor, context| {
            if let (Timer::Fetch | Timer::CheckQuorum, Some(grace)) =
                (timer, actor.timers.grace(key))
            {
                return actor.start_timer(timer, grace, context);
            }
            actor.timers.fired(key);
            actor.run(Work::Quorum(Event::Timeout(timer), None), context);
        });
    }

    pub(super) fn received(
        &mut self,
        peer: NodeId,
        link: LinkId,
        is_proved: bool,
        message: Message<Records>,
        context: &mut Context<Self>,
    ) {
        if !is_proved && !self.is_allowed_without_proof(peer, &message) {
            debug!(%peer, "a controller's message from a node that has not proved its identity");
            let event = Event::Unproved { from: peer, message };
            return self.run(Work::Quorum(event, Some(link)), context);
        }
        if let Message::FetchResponse(response) = &message
            && let FetchOutcome::Records { batch: Some(records), .. } = &response.outcome
            && let Err(error) = verify(records)
        {
            warn!(%peer, %error, "metadata records were damaged in transit");
            // This node fetches them again over a new link.
            return self.links.reject(link, "it brings damaged records");
        }
        // Q15: even a refusal by the machine would give the peer the epoch of another quorum.
        if matches!(message, Message::Fetch(_) | Message::FetchSnapshot(_))
            && let Some(point) = self.missing_commit_point(link)
        {
            return self.refuse_to_overwrite(peer, link, point);
        }
        match &message {
            Message::Vote(_)
            | Message::BeginQuorumEpoch(_)
            | Message::EndQuorumEpoch(_)
            | Message::FetchSnapshot(_) => self.answer_links.requested(peer, link),
            Message::Fetch(fetch) => {
                self.answer_links.requested(peer, link);
                self.shell(context).0.replace_fetch(peer);
                if fetch.replica.id == peer {
                    self.progress.fetched(fetch, kraft_model::log::Log::end(&self.log));
                }
            }
            Message::FetchResponse(response) => {
                self.note_caught_up(peer, response);
                self.note_continued(response);
            }
            _ => {}
        }
        if let Message::FetchSnapshot(fetch) = &message
            && fetch.position == 0
        {
            self.check_snapshot(fetch.snapshot, context);
        }
        self.run(Work::Quorum(Event::Received { from: peer, message }, Some(link)), context);
    }

    /// `peer` no longer waits for the response to its fetch.
    fn drop_fetch(&mut self, peer: NodeId, context: &mut Context<Self>) {
        let (shell, mut platform) = self.shell(context);
        shell.drop_fetch(peer, &mut platform);
    }

    /// Whether a node can send this message without proving its identity. Observers can fetch, but
    /// a voter's fetch acknowledges records.
    fn is_allowed_without_proof(&self, peer: NodeId, message: &Message<Records>) -> bool {
        matches!(message, Message::Fetch(_) | Message::FetchSnapshot(_))
            && self.quorum.voters().iter().all(|voter| voter.id != peer)
    }

    /// Closes the link on which the message arrived. For a parked fetch that is any link with `peer`.
    fn reject(&mut self, peer: NodeId, why: &str) {
        let links = self.up.iter().filter(|(link, up)| match self.received_on {
            Some(received_on) => received_on == **link,
            None => up.peer == peer,
        });
        links.for_each(|(link, _)| self.links.reject(*link, why));
    }

    /// There is a link to `peer` with a proved identity.
    pub(super) fn link_up(
        &mut self,
        peer: NodeId,
        incarnation: Incarnation,
        context: &mut Context<Self>,
    ) {
        self.ask_for_time(peer);
        if self.is_controller(peer) {
            self.run(Work::Quorum(Event::Connected(peer), None), context);
        }
        let event =
            metadata::Event::Notice(metadata::Notice::Connected { broker: peer, incarnation });
        self.run(Work::Controller(event), context);
    }

    pub(super) fn link_proved(&mut self, link: LinkId, context: &mut Context<Self>) {
        let Some(up) = self.up.get_mut(&link) else { return };
        up.is_proved = true;
        let Up { peer, incarnation, .. } = *up;
        self.link_up(peer, incarnation, context);
    }

    pub(super) fn link_down(&mut self, peer: NodeId, link: LinkId, context: &mut Context<Self>) {
        let was_proved = self.up.remove(&link).is_some_and(|up| up.is_proved);
        self.answer_links.link_down(peer, link);
        self.continuity.link_down(link);
        if self.up.values().all(|up| up.peer != peer) {
            self.drop_fetch(peer, context);
            self.forget_peer(peer);
        }
        if !was_proved || self.is_up(peer) {
            return;
        }
        if self.is_controller(peer) {
            self.run(Work::Quorum(Event::Disconnected(peer), None), context);
        }
        self.run(
            Work::Controller(metadata::Event::Notice(metadata::Notice::Disconnected {
                broker: peer,
            })),
            context,
        );
        // It may have been the leader, and the next one may not be in this node's log.
        self.find_voters(context);
    }

    /// Whether there is a link to `peer` with a proved identity, in either direction.
    pub(super) fn is_up(&self, peer: NodeId) -> bool {
        self.up.values().any(|up| up.peer == peer && up.is_proved)
    }

    /// H1: a voter does not wait for its fetch to time out. The others refuse its pre-vote if they still hear the leader (Q4).
    pub(super) fn leader_overdue(&mut self, context: &mut Context<Self>) {
        let is_voter = self.quorum.voters().iter().any(|voter| voter.id == self.me.id);
        let has_own_timeout =
            self.config.given_text("controller.quorum.fetch.timeout.ms").is_some();
        if let Some(leader) = self.quorum.leader().filter(|_| is_voter && !has_own_timeout) {
            self.give_up_on(leader, context);
        }
    }

    fn give_up_on(&mut self, controller: NodeId, context: &mut Context<Self>) {
        self.run(Work::Quorum(Event::PeerGone(controller), None), context);
        // The link may still be up, or lead to the next process.
        if self.is_up(controller) {
            self.run(Work::Quorum(Event::Connected(controller), None), context);
        }
    }

    pub(super) fn gone(
        &mut self,
        peer: NodeId,
        incarnation: Incarnation,
        context: &mut Context<Self>,
    ) {
        warn!(%peer, %incarnation, "the process is dead: its port refuses connections");
        if self.quorum.leader() == Some(peer) {
            // The next leader may be a voter that has just restarted.
            let others = self.quorum.voters().iter().filter(|voter| !self.is_up(voter.id));
            others.for_each(|voter| self.links.dial_now(voter.id));
        }
        if self.is_controller(peer) {
            self.give_up_on(peer, context);
        }
        let event =
            metadata::Event::Notice(metadata::Notice::PeerGone { broker: peer, incarnation });
        self.run(Work::Controller(event), context);
    }
}
