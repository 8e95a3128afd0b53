//! The events that the surroundings can send, by kind.

use kraft_model::log::Log;
use kraft_model::metadata::Partition;
use kraft_model::replica::small_log::SmallBatch;
use kraft_model::replica::{
    Acks, Event, Fetch, FetchOutcome, FetchPosition, Fetched, Objection, Origin, ShorterLog, View,
};
use kraft_model::{
    BrokerEpoch, EpochEnd, ErrorCode, LeaderEpoch, NodeId, Offset, PartitionEpoch, ProducerEpoch,
    ProducerId,
};

use super::known::{Input, ME, OTHERS, OUTDATED, Proposal, TIMERS, part_below};
use super::state::{PRODUCER, State, batch};

const PEER: NodeId = OTHERS[0];

fn offsets(first: Offset, last: Offset) -> impl Iterator<Item = Offset> + Clone {
    (first.0.max(0)..=last.0).map(Offset)
}

fn around(epoch: LeaderEpoch) -> [LeaderEpoch; 3] {
    [-1, 0, 1].map(|distance| LeaderEpoch(epoch.0 + distance))
}

fn followers(state: &State) -> impl Iterator<Item = NodeId> {
    OTHERS.into_iter().filter(|node| state.known.view.partition.replicas.contains(node))
}

fn view(state: &State, change: impl FnOnce(&mut View)) -> Input {
    let mut view = state.known.view;
    change(&mut view);
    Event::View(Box::new(view))
}

/// The view after a record that changes the partition.
fn record(state: &State, change: impl FnOnce(&mut Partition)) -> Input {
    view(state, |View { partition, .. }| {
        partition.partition_epoch.0 += 1;
        change(partition);
    })
}

fn election(state: &State, leader: Option<NodeId>, change: impl FnOnce(&mut Partition)) -> Input {
    record(state, |partition| {
        (partition.leader, partition.recovering) = (leader, false);
        partition.leader_epoch.0 += 1;
        leader.into_iter().for_each(|leader| partition.isr.insert(leader));
        change(partition);
    })
}

pub(super) fn elections(state: &State, all: &mut Vec<Input>) {
    all.extend([Some(ME), Some(PEER), None].map(|leader| election(state, leader, |_| {})));
}

/// One replica is left in the ISR, or none.
pub(super) fn unclean_elections(state: &State, all: &mut Vec<Input>) {
    for leader in [ME, PEER] {
        let isr = [leader].into_iter().collect();
        all.push(election(state, Some(leader), |it| (it.isr, it.recovering) = (isr, true)));
    }
}

/// The open proposal is granted, or the controller removes a follower.
pub(super) fn isr_records(state: &State, all: &mut Vec<Input>) {
    use Proposal::{Decided, Lost, Open};
    if let Open(granted) | Lost(granted) | Decided(granted) = state.known.term.proposal {
        all.push(record(state, |it| (it.isr, it.recovering) = (granted.isr, false)));
    }
    if state.known.leads() {
        all.push(record(state, |it| it.isr = it.isr.without(&[PEER])));
    }
}

/// A follower's broker is fenced, is unfenced, or registers again.
pub(super) fn registrations(state: &State, all: &mut Vec<Input>) {
    all.push(view(state, |it| it.brokers[1].2 ^= true));
    all.push(view(state, |it| it.brokers[1].1 = BrokerEpoch(1)));
}

/// Late metadata, another configuration, an ELR, reassignments, and the replica's end.
pub(super) fn rare_metadata(state: &State, all: &mut Vec<Input>) {
    let only = |node| [node].into_iter().collect();
    all.extend([
        view(state, |it| (it.partition.leader, it.partition.leader_epoch.0) = (None, -1)),
        view(state, |it| (it.partition.leader, it.partition.partition_epoch.0) = (None, -1)),
        view(state, |it| it.min_isr = 1),
        view(state, |it| it.min_isr = 4),
        view(state, |it| it.flush_before_ack = false),
        record(state, |it| it.replicas.insert(OTHERS[1])),
        election(state, Some(ME), |it| (it.isr, it.elr) = (only(ME), only(PEER))),
        election(state, None, |it| (it.isr, it.elr) = (Default::default(), only(ME))),
        election(state, Some(PEER), |it| (it.replicas, it.isr) = (only(PEER), only(PEER))),
        election(state, Some(ME), |it| (it.replicas, it.isr) = (only(ME), only(ME))),
        Event::ReplicaRemoved,
    ]);
}

fn append(base: Offset, request: i64, acks: Acks, origin: Origin) -> Input {
    Event::Append { request: request as u64, batch: batch(base, &[0]), acks, origin }
}

pub(super) fn appends(state: &State, all: &mut Vec<Input>) {
    all.push(append(state.log.end(), 0, Acks::None, Origin::Client));
}

/// Requests that wait, and their timeouts.
pub(super) fn requests(state: &State, all: &mut Vec<Input>) {
    let end = state.log.end();
    all.extend([Acks::Leader, Acks::All].map(|acks| append(end, end.0 + 1, acks, Origin::Client)));
    all.extend(state.known.requests.iter().map(|it| Event::RequestExpired(it.id)));
}

/// The first record again, while later ones may wait.
pub(super) fn resends(state: &State, all: &mut Vec<Input>) {
    const ID: i64 = 9;
    let is_open = state.known.requests.iter().any(|it| it.id == ID as u64);
    if !is_open && !state.log.records().is_empty() {
        let again = |acks| append(state.log.start(), ID, acks, Origin::Client);
        all.extend([Acks::None, Acks::Leader, Acks::All].map(again));
    }
}

/// T25: batches of the producer in the log and of another one, also without a sequence number.
pub(super) fn announcements(_: &State, all: &mut Vec<Input>) {
    for (producer, sequence) in [(PRODUCER, 1), (ProducerId(2), 0), (ProducerId(2), -1)] {
        all.push(Event::Announced { producer, epoch: ProducerEpoch(0), sequence });
    }
}

pub(super) fn coordinators(state: &State, all: &mut Vec<Input>) {
    let decided_in = |epoch| append(state.log.end(), 0, Acks::All, Origin::Coordinator(epoch));
    all.extend(around(state.known.epoch()).map(decided_in));
}

fn position_at(state: &State, offset: Offset) -> FetchPosition {
    let last_epoch = LeaderEpoch(part_below(&state.log, offset).epoch);
    FetchPosition {
        leader_epoch: state.known.epoch(),
        offset,
        last_epoch,
        log_start: state.log.start(),
    }
}

/// Followers with a part of this log, which never goes back.
pub(super) fn fetches(state: &State, all: &mut Vec<Input>) {
    for follower in followers(state).filter(|_| state.known.leads()) {
        let reached = state.known.follower(follower).accepted.map_or(Offset::ZERO, |it| it.offset);
        let broker_epoch = state.known.view.brokers[follower.0 as usize].1;
        let at = |offset| Fetch { follower, broker_epoch, position: position_at(state, offset) };
        all.extend(
            offsets(reached.max(state.log.start()), state.log.end()).map(at).map(Event::Fetch),
        );
    }
}

/// Fetches with another leader epoch, broker epoch or start, and from a broker that may be no replica.
pub(super) fn odd_fetchers(state: &State, all: &mut Vec<Input>) {
    let position = position_at(state, state.log.end());
    let right = Fetch { follower: PEER, broker_epoch: BrokerEpoch(0), position };
    let of_epoch =
        |leader_epoch| Fetch { position: FetchPosition { leader_epoch, ..position }, ..right };
    let others = [
        Fetch { broker_epoch: BrokerEpoch(1), ..right },
        Fetch { follower: OTHERS[1], ..right },
        Fetch { position: FetchPosition { log_start: Offset::ZERO, ..position }, ..right },
    ];
    all.extend(
        around(state.known.epoch()).map(of_epoch).into_iter().chain(others).map(Event::Fetch),
    );
}

/// Followers with any log.
pub(super) fn odd_logs(state: &State, all: &mut Vec<Input>) {
    let (follower, broker_epoch, leader_epoch) = (PEER, BrokerEpoch(0), state.known.epoch());
    for offset in offsets(Offset::ZERO, state.log.end().plus(1)).filter(|_| state.known.leads()) {
        for last_epoch in (-1..=leader_epoch.0).map(LeaderEpoch) {
            let log_start = if last_epoch.0 < 0 { offset } else { Offset::ZERO };
            let position = FetchPosition { leader_epoch, offset, last_epoch, log_start };
            all.push(Event::Fetch(Fetch { follower, broker_epoch, position }));
        }
    }
}

fn alter_response(state: &State, answer: Option<Result<(), ErrorCode>>) -> Input {
    let Partition { leader_epoch, partition_epoch, .. } = state.known.view.partition;
    Event::AlterPartitionResponse { leader_epoch, partition_epoch, answer }
}

pub(super) fn decisions(state: &State, all: &mut Vec<Input>) {
    if let Proposal::Open(_) = state.known.term.proposal {
        let answers = [None, Some(Ok(())), Some(Err(ErrorCode::IneligibleReplica))];
        all.extend(answers.map(|answer| alter_response(state, answer)));
    }
}

/// Other errors, and responses to earlier proposals.
pub(super) fn odd_decisions(state: &State, all: &mut Vec<Input>) {
    let Partition { leader_epoch, partition_epoch, .. } = state.known.view.partition;
    let is_open = matches!(state.known.term.proposal, Proposal::Open(_));
    let errors = OUTDATED.into_iter().filter(|_| is_open).chain([ErrorCode::NotController]);
    all.extend(errors.map(|error| alter_response(state, Some(Err(error)))));
    let earlier = [
        (LeaderEpoch(leader_epoch.0 - 1), partition_epoch),
        (leader_epoch, PartitionEpoch(partition_epoch.0 - 1)),
    ];
    let answer = Some(Err(ErrorCode::IneligibleReplica));
    all.extend(earlier.map(|(leader_epoch, partition_epoch)| Event::AlterPartitionResponse {
        leader_epoch,
        partition_epoch,
        answer,
    }));
}

/// Running timers run out, and a requested flush ends.
pub(super) fn completions(state: &State, all: &mut Vec<Input>) {
    all.extend(TIMERS.into_iter().filter(|&timer| state.known.runs(timer)).map(Event::Timeout));
    all.extend(state.known.is_flushing.then(|| Event::Flushed(state.log.end())));
}

/// Events that the shell sends at any time, or too late.
pub(super) fn housekeeping(state: &State, all: &mut Vec<Input>) {
    all.extend(TIMERS.into_iter().filter(|&timer| !state.known.runs(timer)).map(Event::Timeout));
    all.extend(OTHERS.map(Event::FollowerSilent));
    all.extend([0, 1].map(|expiration| Event::ProducersChecked { now: i64::MAX, expiration }));
    all.extend([Event::Flushed(state.log.flushed()), Event::RequestExpired(0), Event::Repaired]);
}

pub(super) fn deletions(state: &State, all: &mut Vec<Input>) {
    let starts = offsets(state.log.start().plus(1), state.high_watermark());
    all.extend(starts.filter(|_| state.known.leads()).map(Event::StartMoved));
}

pub(super) fn damage(state: &State, all: &mut Vec<Input>) {
    all.push(Event::Damaged(!state.known.is_damaged));
}

pub(super) fn objections(state: &State, all: &mut Vec<Input>) {
    let (committed, leader_epoch) = (state.high_watermark(), state.known.epoch());
    let mut send = |objection, epoch| {
        all.push(Event::Objection { follower: PEER, broker_epoch: BrokerEpoch(epoch), objection });
    };
    let plain = Objection { leader_epoch, at: committed, log_start: None };
    for at in offsets(committed.plus(-1), committed) {
        let starts = [None, Some(Offset::ZERO), Some(state.log.start())];
        starts.into_iter().for_each(|log_start| send(Objection { at, log_start, ..plain }, 0));
    }
    send(plain, 1);
    send(Objection { leader_epoch: LeaderEpoch(leader_epoch.0 - 1), ..plain }, 0);
}

pub(super) fn overrulings(state: &State, all: &mut Vec<Input>) {
    let (committed, now) = (state.high_watermark(), state.known.epoch());
    for at in offsets(committed.plus(-1).max(state.log.start()), committed) {
        for (leader, epoch) in [(PEER, now.0), (PEER, now.0 - 1), (OTHERS[1], now.0)] {
            let objection = Objection { leader_epoch: LeaderEpoch(epoch), at, log_start: None };
            all.push(Event::Overruled { leader, objection });
        }
    }
}

fn respond(state: &State, all: &mut Vec<Input>, outcome: FetchOutcome<SmallBatch>) {
    let to = |(leader, position)| Event::Fetched { leader, answer: Fetched { position, outcome } };
    all.extend(state.known.fetch.map(to));
}

/// The next record or none, with any high watermark and start.
pub(super) fn records(state: &State, all: &mut Vec<Input>) {
    let (end, epochs) = (state.log.end(), [state.known.epoch().0 as u8]);
    for records in [batch(end, &[]), batch(end, &epochs)] {
        for high_watermark in offsets(Offset::ZERO, end.plus(1)) {
            for log_start in [Offset::ZERO, high_watermark.min(end)] {
                respond(state, all, FetchOutcome::Records { records, high_watermark, log_start });
            }
        }
    }
    respond(state, all, FetchOutcome::Refused(ErrorCode::UnknownLeaderEpoch));
}

/// A leader with any other log, and batches that do not begin at the log's end.
pub(super) fn mismatches(state: &State, all: &mut Vec<Input>) {
    let (own_end, now) = (state.log.end(), state.known.epoch().0);
    for end in offsets(Offset::ZERO, own_end.plus(1)) {
        for kept in (-1..=now).map(|epoch| EpochEnd { epoch, end }) {
            respond(state, all, FetchOutcome::Diverging(kept));
            let starts = [Offset::ZERO, end, own_end.plus(1)];
            for start in starts.into_iter().filter(|_| state.known.compares_logs) {
                respond(state, all, FetchOutcome::Shorter(ShorterLog { start, kept }));
            }
        }
        for log_start in offsets(Offset::ZERO, end) {
            respond(state, all, FetchOutcome::OutOfRange { log_start, end });
        }
        for log_start in [Offset::ZERO, own_end] {
            let (records, high_watermark) = (batch(end, &[now as u8; 2]), own_end);
            respond(state, all, FetchOutcome::Records { records, high_watermark, log_start });
        }
    }
}

/// Responses and failures, for the open fetch and for others.
pub(super) fn late_responses(state: &State, all: &mut Vec<Input>) {
    let now = state.known.fetch.map_or(position_at(state, state.log.end()), |it| it.1);
    let earlier = FetchPosition { leader_epoch: LeaderEpoch(now.leader_epoch.0 - 1), ..now };
    for (leader, position) in [(PEER, now), (PEER, earlier), (OTHERS[1], now)] {
        let outcome = FetchOutcome::Diverging(EpochEnd { epoch: 0, end: Offset::ZERO });
        all.push(Event::Fetched { leader, answer: Fetched { position, outcome } });
        all.push(Event::FetchFailed { leader, position });
    }
}
