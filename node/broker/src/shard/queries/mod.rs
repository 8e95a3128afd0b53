//! Questions about the replicas of a shard. This part has no state.

mod offsets;

use kraft_base::partitions::{LogDirInfo, Trouble};
use kraft_model::replica::ProducerStanding;
use kraft_model::transaction::Producer;
use kraft_model::{ErrorCode, NodeId, Offset, TopicPartition};

use super::command::{Asked, HighWatermarks, Query, Unstable};
use super::core::{Core, HostedReplica};
use crate::replication::SignsOfLife;
use offsets::list_offset;

pub(crate) fn answer(core: &mut Core, query: Query) {
    // Responses are dropped if the asker no longer waits.
    match query {
        Query::ListOffset(question) => list_offset(core, question),
        Query::Ask(id, question) => question.answer(core.view(id)),
        Query::Producer(question) => producer(core, question),
        Query::LogDirs(answer) => drop(answer.send(log_dirs(core))),
        Query::Troubles(answer) => drop(answer.send(troubles(core))),
        Query::Unstable(answer) => drop(answer.send(unstable(core))),
        Query::HighWatermarks(wanted, answer) => drop(answer.send(high_watermarks(core, &wanted))),
        Query::Ends(answer) => drop(answer.send(ends(core))),
    }
}

fn producer(core: &mut Core, question: Asked<(Producer, Option<i32>), ProducerStanding>) {
    let led = core.led(question.id, None);
    let (producer, announced) = question.asked;
    let replica = led.map(|slot| &slot.replica);
    let standing = replica.map(|it| it.producers().standing(producer.id, producer.epoch));
    if let Some(event) = replica.ok().and_then(|it| it.announcement(producer, announced?)) {
        core.step(question.id, event);
    }
    let _ = question.answer.send(standing);
}

fn unstable(core: &Core) -> Vec<Unstable> {
    let led = core.slots.iter().filter(|(_, slot)| slot.replica.is_leader());
    let unstable = led.filter_map(|(&partition, slot)| {
        let (last_stable, high_watermark) =
            (slot.replica.last_stable(), slot.replica.high_watermark());
        let mut open = slot.replica.producers().entries();
        (last_stable < high_watermark).then(|| Unstable {
            partition,
            last_stable,
            high_watermark,
            producer: open.find(|it| it.transaction == Some(last_stable)).copied(),
        })
    });
    unstable.collect()
}

/// The replicas of this shard by directory. The caller adds the sizes of the file systems.
fn log_dirs(core: &Core) -> Vec<LogDirInfo> {
    let info = |path: &std::path::Path| {
        let error = core.disks.is_offline(path).then_some(ErrorCode::KafkaStorageError);
        let (path, replicas) = (path.display().to_string(), Vec::new());
        LogDirInfo { path, total_bytes: -1, usable_bytes: -1, error, replicas }
    };
    let mut infos: Vec<_> = core.disks.paths().map(info).collect();
    for (&id, slot) in &core.slots {
        let path = slot.directory.display().to_string();
        let Some(info) = infos.iter_mut().find(|info| info.path == path) else { continue };
        let lag = slot.replica.high_watermark().since(slot.end()).max(0);
        info.replicas.push((id, slot.log.size() as i64, lag));
        if slot.is_offline {
            info.error = Some(ErrorCode::KafkaStorageError);
        }
    }
    infos.iter_mut().for_each(|info| info.replicas.sort_unstable());
    infos
}

/// The first holes show where consumers stop. With a limit, a response is proportional to the number of logs.
const HOLES_OF_A_LOG: usize = 4;

/// What stops this broker's clients.
fn troubles(core: &Core) -> Vec<Trouble> {
    let mut found = Vec::new();
    for (&id, slot) in core.slots.iter().filter(|(_, slot)| !slot.is_offline) {
        let holes = slot.log.holes().into_iter().take(HOLES_OF_A_LOG);
        found.extend(holes.map(|hole| Trouble::Damaged { id, from: hole.from, to: hole.to }));
        if let Some(lost) = slot.lost_records(core.me()) {
            found.push(Trouble::Lost { id, from: lost.start, to: lost.end });
        } else if slot.misses_journal() {
            found.push(Trouble::LostJournal(id));
        }
        if slot.settings.is_mirror && slot.replica.is_leader() {
            found.push(Trouble::Loading(id));
        }
        if let Some(end) = slot.commit_wait.overdue(core.now) {
            let from = slot.replica.high_watermark();
            let late = awaited_brokers(slot, end, core.me());
            found.extend(late.into_iter().map(|by| Trouble::Held { id, from, by }));
        }
    }
    found.extend(silent_followers(core).map(Trouble::Silent));
    found
}

/// An idle partition keeps such a follower in its ISR for a time, so the metadata does not show the broken link.
fn silent_followers(core: &Core) -> impl Iterator<Item = NodeId> {
    let limit =
        SignsOfLife::overdue(core.config.replica_fetch_wait_max, core.config.replica_lag_time_max);
    let is_awaited = |peer: &NodeId| {
        let mut led = core.slots.values().filter(|slot| slot.leads_with(*peer));
        *peer != core.me() && led.any(|slot| slot.replica.isr().contains(peer))
    };
    core.outside.router.activity.silent(core.now, limit).into_iter().filter(is_awaited)
}

/// The members of the ISR, also of a proposed one, that lack records below `end`. If all have them, the leader waits for
/// its own disk.
fn awaited_brokers(leader: &HostedReplica, end: Offset, me: NodeId) -> Vec<NodeId> {
    let replica = &leader.replica;
    let proposed = replica.proposed_isr().unwrap_or_default();
    let behind = replica.follower_ends().filter(|(_, reached)| *reached < Some(end));
    let behind = behind.map(|(follower, _)| follower);
    let awaited = behind.filter(|id| replica.isr().contains(id) || proposed.contains(id));
    let awaited = Vec::from_iter(awaited);
    if awaited.is_empty() { vec![me] } else { awaited }
}

fn high_watermarks(core: &Core, wanted: &[TopicPartition]) -> HighWatermarks {
    let latest = |&id: &TopicPartition| {
        let slot = core.slots.get(&id).filter(|slot| slot.usable().is_ok())?;
        Some((id, slot.replica.latest(&slot.log, None).ok()?.high_watermark))
    };
    wanted.iter().filter_map(latest).collect()
}

fn ends(core: &Core) -> HighWatermarks {
    let with_records = core.slots.iter().filter(|(_, it)| it.replica.high_watermark() > it.start());
    with_records.map(|(&id, it)| (id, it.replica.high_watermark())).collect()
}
