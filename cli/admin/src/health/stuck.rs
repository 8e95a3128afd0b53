//! What the brokers report about stuck clients, with the remedies. `kraft health`, `kraft status` and the live page show it.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use futures_util::future::join_all;
use kraft_client::{Client, ClusterMetadata, PartitionMetadata, PartitionName, Trouble};
use kraft_model::collect::CollectByInsert;

use super::finding::{Finding, MAKE_ROOM, Offsets, finding};
use super::internal_topics::uncreated;
use crate::placement::{named, some};
use kraft_output::{Context, Failure, command, list, size};

/// A text names so many places. JSON has all.
const SHOWN: usize = 5;
/// The kind of the finding about records that no replica has any more.
pub const RECORDS_LOST: &str = "records-lost";
const MOVES_PATIENCE: Duration = Duration::from_millis(300);

#[derive(Debug, Default)]
pub struct Troubles {
    /// Each with its broker.
    reported: Vec<(i32, Trouble)>,
    /// The brokers that have not responded, and why.
    pub silent: BTreeMap<i32, String>,
}

/// The offsets of one replica at which clients stop.
struct StuckOffsets<'a> {
    partition: &'a PartitionName,
    broker: i32,
    offsets: Range<i64>,
}

/// Who can give a damaged replica its records.
#[derive(PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Source {
    Nobody,
    /// One of these brokers may, when it runs.
    Down(Vec<i32>),
    Running,
}

impl Troubles {
    /// Asks these brokers at once.
    pub async fn of(
        client: &Client,
        brokers: impl Iterator<Item = i32>,
        patience: Duration,
    ) -> Troubles {
        let ask = async |id| (id, tokio::time::timeout(patience, client.troubles(id)).await);
        let mut troubles = Troubles::default();
        for (id, answer) in join_all(brokers.map(ask)).await {
            match answer {
                Ok(Ok(found)) => troubles.reported.extend(found.into_iter().map(|it| (id, it))),
                Ok(Err(error)) => _ = troubles.silent.insert(id, error.to_string()),
                Err(_) => _ = troubles.silent.insert(id, format!("no response in {patience:.0?}")),
            }
        }
        troubles
    }

    /// The findings of all brokers that respond within `patience`.
    pub async fn glance(client: &Client, patience: Duration) -> Result<Vec<Finding>, Failure> {
        let listed =
            client.refresh(Some(&[])).await.doing(|| "cannot list the brokers".to_owned())?;
        Troubles::of(client, listed.brokers.into_keys(), patience).await.findings(client).await
    }

    pub(super) fn is_full(&self, broker: i32, path: &str) -> bool {
        let is_it = |it: &Trouble| matches!(it, Trouble::Full { dir, .. } if dir == path);
        self.reported.iter().any(|(id, it)| *id == broker && is_it(it))
    }

    pub(super) async fn findings(&self, client: &Client) -> Result<Vec<Finding>, Failure> {
        if self.reported.is_empty() {
            return Ok(Vec::new());
        }
        let failed = || "cannot describe the cluster's partitions".to_owned();
        let metadata = client.metadata(None).await.doing(failed)?;
        // These only add to a text, and need the active controller.
        let moves = tokio::time::timeout(MOVES_PATIENCE, client.reassignments()).await;
        let moving =
            moves.ok().and_then(Result::ok).unwrap_or_default().into_keys().collect_by_insert();
        Ok(self.explain(&metadata, &moving))
    }

    fn explain(
        &self,
        metadata: &ClusterMetadata,
        moving: &BTreeSet<PartitionName>,
    ) -> Vec<Finding> {
        let (mut damaged, mut unloadable, mut hanging) = (Vec::new(), Vec::new(), Vec::new());
        let (mut lost, mut loading, mut others) = (Vec::new(), BTreeSet::new(), Vec::new());
        let (mut held, mut refused) = (BTreeMap::<_, Vec<_>>::new(), BTreeMap::new());
        let mut without_journal = BTreeMap::<i32, BTreeSet<&PartitionName>>::new();
        let mut quiet = BTreeMap::<i32, BTreeSet<i32>>::new();
        for &(broker, ref trouble) in &self.reported {
            let at = |partition, at: i64| StuckOffsets {
                partition,
                broker,
                offsets: at..at.saturating_add(1),
            };
            match trouble {
                Trouble::Damaged(partition, offsets) => {
                    damaged.push(StuckOffsets { partition, broker, offsets: offsets.clone() });
                }
                Trouble::Lost(partition, offsets) => {
                    lost.push(StuckOffsets { partition, broker, offsets: offsets.clone() });
                }
                Trouble::LostJournal(partition) => {
                    without_journal.entry(broker).or_default().insert(partition);
                }
                Trouble::Unloadable(partition, offset) => unloadable.push(at(partition, *offset)),
                Trouble::Hanging(partition, offset) => hanging.push(at(partition, *offset)),
                Trouble::Loading(partition) => _ = loading.insert(partition),
                Trouble::Full { dir, minimum } => {
                    let is_damaged = |it: &(i32, Trouble)| matches!(it, (id, Trouble::Damaged(..)) if *id == broker);
                    others.push(full(broker, dir, *minimum, self.reported.iter().any(is_damaged)));
                }
                Trouble::Held { partition, offset, by } => {
                    held.entry(*by).or_default().push(at(partition, *offset));
                }
                Trouble::Uncreated { topic, missing_brokers, why } => {
                    refused.insert(topic, uncreated(topic, *missing_brokers, why));
                }
                Trouble::Silent { follower } => {
                    _ = quiet.entry(*follower).or_default().insert(broker)
                }
                Trouble::NotContinued { controller } => {
                    others.push(not_continued(broker, *controller));
                }
                _ => others.push(unknown(broker)),
            }
        }
        let mut found = Vec::from_iter(losses(lost));
        for (broker, partitions) in &without_journal {
            found.push(lost_journal(*broker, partitions));
        }
        found.extend(damage(&damaged, metadata, moving));
        found.extend(coordinators(&unloadable).into_iter().chain(transactions(&hanging)));
        found.extend(held.iter().filter_map(|(by, places)| held_writes(*by, places)));
        quiet.retain(|follower, _| !held.contains_key(follower));
        found.extend(quiet.iter().map(|(follower, leaders)| silent_follower(*follower, leaders)));
        found.extend(refused.into_values());
        found.extend(fixtures(&loading).into_iter().chain(others));
        found.dedup();
        found
    }
}

fn at_places<'a>(
    kind: &'static str,
    state: &str,
    places: impl IntoIterator<Item = &'a StuckOffsets<'a>>,
    next: &str,
) -> Option<Finding> {
    let mut places = Vec::from_iter(places);
    places.sort_by_key(|it| (it.partition, it.offsets.start, it.broker));
    let offsets = places.iter().map(|it| {
        let (first, last) = (it.offsets.start, it.offsets.end.saturating_sub(1));
        Offsets { partition: named(it.partition), broker: it.broker, first, last }
    });
    let offsets = Vec::from_iter(offsets);
    let text = |Offsets { partition, broker, first, last }: &Offsets| match first == last {
        true => format!("{partition} at offset {first} on broker {broker}"),
        false => format!("{partition} at offsets {first} to {last} on broker {broker}"),
    };
    let mut shown = Vec::from_iter(offsets.iter().take(SHOWN).map(text)).join(", ");
    if offsets.len() > SHOWN {
        shown += &format!(" and {} more", offsets.len() - SHOWN);
    }
    let mut partitions = Vec::from_iter(offsets.iter().map(|it| it.partition.clone()));
    partitions.dedup();
    let found = finding(kind, format!("{state}: {shown}"), next);
    (!offsets.is_empty()).then_some(Finding { partitions, offsets, ..found })
}

/// Several replicas may know of one loss. The one that knows of most records speaks for all.
fn losses(mut lost: Vec<StuckOffsets>) -> Option<Finding> {
    lost.sort_by_key(|it| (it.partition, Reverse(it.offsets.end)));
    lost.dedup_by_key(|it| it.partition);
    let next = "write the records again from their source, and check the consumers' offsets; the brokers have \
                logged the cause: a lost journal, damage, or a power failure with log.flush=page-cache. This is shown until the brokers restart";
    at_places(RECORDS_LOST, "committed records are lost", &lost, next)
}

/// No checkpoint tells which records were only in the journal.
fn lost_journal(broker: i32, partitions: &BTreeSet<&PartitionName>) -> Finding {
    let problem = format!(
        "broker {broker} has lost its journal in a power failure, so the last acknowledged records of {} may be lost",
        some(partitions.iter().copied())
    );
    let next = "start the brokers that are down, because they may have the records. If none has, write the records \
                of the last minutes again from their source. This is shown until the broker restarts";
    let partitions = partitions.iter().copied().map(named).collect();
    Finding { partitions, ..finding("journal-lost", problem, next) }
}

/// The topic for a command, if there is only one.
fn topic<'a>(mut partitions: impl Iterator<Item = &'a PartitionName>) -> &'a str {
    let first = partitions.next().map(|it| it.0.as_str());
    first.filter(|first| partitions.all(|it| it.0 == *first)).unwrap_or("TOPIC")
}

/// D9: only a replica that is in sync is sure to have committed records.
fn source(hole: &StuckOffsets, alike: &[&StuckOffsets], metadata: &ClusterMetadata) -> Source {
    let (topic, index) = hole.partition;
    let mut partitions = metadata.topics.get(topic).into_iter().flat_map(|it| &it.partitions);
    let Some(PartitionMetadata { replicas, isr, .. }) = partitions.find(|it| it.index == *index)
    else {
        return Source::Running;
    };
    let overlaps = |it: &StuckOffsets| {
        it.offsets.start < hole.offsets.end && hole.offsets.start < it.offsets.end
    };
    let runs = |id: &i32| metadata.brokers.contains_key(id);
    if isr.iter().any(|id| runs(id) && !alike.iter().any(|it| it.broker == *id && overlaps(it))) {
        return Source::Running;
    }
    let down = Vec::from_iter(replicas.iter().copied().filter(|id| !runs(id)));
    if down.is_empty() { Source::Nobody } else { Source::Down(down) }
}

fn damage(
    holes: &[StuckOffsets],
    metadata: &ClusterMetadata,
    moving: &BTreeSet<PartitionName>,
) -> Vec<Finding> {
    let mut of_partition: BTreeMap<_, Vec<&StuckOffsets>> = BTreeMap::new();
    holes.iter().for_each(|hole| of_partition.entry(hole.partition).or_default().push(hole));
    let mut by_source: BTreeMap<Source, Vec<&StuckOffsets>> = BTreeMap::new();
    for hole in holes {
        by_source
            .entry(source(hole, &of_partition[hole.partition], metadata))
            .or_default()
            .push(hole);
    }
    let explain = |(source, holes): (Source, Vec<&StuckOffsets>)| {
        let stops = match holes.iter().any(|it| moving.contains(it.partition)) {
            true => "consumers and reassignments stop",
            false => "consumers stop",
        };
        let topic = topic(holes.iter().map(|it| it.partition));
        let (kind, state, next) = match source {
            Source::Nobody => (
                "damaged-everywhere",
                format!("{stops} at damaged records that no replica has"),
                format!(
                    "stop the broker and put the segment back from a backup, or give the records up: \
                     {}, and delete that key afterwards", command!("kraft topics alter {} --set unclean.leader.election.enable=true", topic)
                ),
            ),
            Source::Down(mut brokers) => {
                brokers.sort_unstable();
                let state = format!("{stops} at damaged records that no running replica has");
                ("damaged-waiting", state, format!("start the brokers that may have them: {}", list(&brokers)))
            }
            Source::Running => (
                "damaged",
                "records are damaged, and another replica has them".to_owned(),
                "wait for the repair; if this stays, read the broker's log, and check its disk and free space".to_owned(),
            ),
        };
        at_places(kind, &state, holes, &next)
    };
    by_source.into_iter().filter_map(explain).collect()
}

fn coordinators(places: &[StuckOffsets]) -> Option<Finding> {
    let state = "a coordinator cannot read its records, so its groups or transactions wait";
    let next = "repair that partition; if it is not damaged, the broker's log has the reason";
    at_places("coordinator-stuck", state, places, next)
}

fn transactions(places: &[StuckOffsets]) -> Option<Finding> {
    let state = "read_committed consumers stop at a transaction that no coordinator ends";
    let next = match places {
        [StuckOffsets { partition, offsets, .. }] => command!(
            "kraft transactions abort {} --start-offset {}",
            named(partition),
            offsets.start
        )
        .into(),
        _ => "kraft transactions abort TOPIC/PARTITION --start-offset OFFSET".to_owned(),
    };
    at_places("hanging-transaction", state, places, &next)
}

/// The brokers of the places are the leaders, which wait for the broker `by`.
fn silent_follower(follower: i32, leaders: &BTreeSet<i32>) -> Finding {
    let what = format!(
        "broker {follower} has stopped to fetch from broker {}, so writes with acks=all would wait for it",
        list(leaders)
    );
    let next = format!(
        "check broker {follower} and that link ('kraft heal' ends cuts and pauses in a local cluster); \
         after replica.lag.time.max.ms it leaves the ISR"
    );
    finding("follower-silent", what, &next)
}

fn held_writes(by: i32, places: &[StuckOffsets]) -> Option<Finding> {
    let leaders = places
        .iter()
        .map(|place| place.broker)
        .filter(|id| *id != by)
        .collect_by_insert::<BTreeSet<_>>();
    let state = format!("writes have waited for seconds, because broker {by} has not stored them");
    let next = match leaders.is_empty() {
        true => format!("check the disk and the log of broker {by}"),
        false => format!(
            "check broker {by}, its disk, and its link to broker {} ('kraft heal' ends cuts and delays in a local cluster); \
             after replica.lag.time.max.ms it leaves the ISR",
            list(&leaders)
        ),
    };
    at_places("writes-held", &state, places, &next)
}

fn fixtures(partitions: &BTreeSet<&PartitionName>) -> Option<Finding> {
    let all = || partitions.iter().copied();
    let what = format!("producers are refused until the load of a fixture ends: {}", some(all()));
    let next = format!(
        "wait for the load; if it was interrupted, run {:#}, and load the fixture again",
        command!("kraft topics delete {}", topic(all()))
    );
    let found =
        Finding { partitions: all().map(named).collect(), ..finding("loading", what, &next) };
    (!partitions.is_empty()).then_some(found)
}

fn full(broker: i32, dir: &str, minimum: u64, has_damage: bool) -> Finding {
    let what = format!(
        "{dir} of broker {broker} refuses producers, because less than {} is free (log.min.free.bytes)",
        size(minimum)
    );
    let of_damage = "; a trim frees a segment with damaged records only if it deletes them, too";
    finding("disk-full", what, &format!("{MAKE_ROOM}{}", if has_damage { of_damage } else { "" }))
}

fn not_continued(broker: i32, controller: i32) -> Finding {
    let what = format!(
        "broker {broker} gets no metadata, because the log of controller {controller} lacks records that this broker has"
    );
    let next = "keep that broker's disk, and see \"A node does not follow the controller\" in docs/recovery.md";
    finding("metadata-not-continued", what, next)
}

fn unknown(broker: i32) -> Finding {
    let what =
        format!("broker {broker} reports a problem that this version of kraft does not know");
    finding("unknown", what, "run 'kraft health' of the broker's version")
}
