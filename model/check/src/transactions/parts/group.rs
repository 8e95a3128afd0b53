//! The coordinator of two groups without members, and its log. Records are committed at once.

use std::collections::{BTreeMap, BTreeSet};

use kraft_model::cleaner::{
    Aborts, BatchOutline, CleanPoints, Cleaning, CleaningPolicy, Fate, Reading, Survey,
};
use kraft_model::group::{
    Caller, Effect, Event, FetchOffsets, GroupConfig, GroupCoordinator, Notice, OffsetToCommit,
    Record, Request, Response, Timer, TimerKey, TopicToFetch, codec,
};
use kraft_model::replica::{BatchHeader, BatchKind, Producers};
use kraft_model::{Epoch, ErrorCode, Offset, TopicId, coordinator::Fold};

use super::coordinator::BEGINNING;
use super::log::{Batch, marker, records};
use crate::host::commit_at_once;
use crate::{Mutated, charges};

/// The group and the partition of an offset.
pub(crate) type Key = (&'static str, i32);

pub(crate) const TOPIC: &str = "t";
const TOPIC_ID: TopicId = TopicId(7);

/// The most characters of the text beside an offset.
pub(crate) const MAX_TEXT: usize = 2;

/// Tombstones and markers do not stay for any time.
const AT_ONCE: CleaningPolicy =
    CleaningPolicy { min_dirty_ratio: 0, min_lag_ms: 0, max_lag_ms: 0, delete_retention_ms: 0 };

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Groups {
    pub machine: GroupCoordinator<Mutated>,
    pub log: Vec<(Offset, Record)>,
}

/// The answer for each partition that has an offset or an error.
pub(crate) type Fetched = Vec<(i32, Result<i64, ErrorCode>)>;

impl Groups {
    /// A coordinator that has loaded these records of a log with this end.
    pub(crate) fn load(rules: Mutated, log: Vec<(Offset, Record)>, end: Offset) -> Groups {
        let config = GroupConfig { max_offset_metadata: MAX_TEXT, ..GroupConfig::default() };
        let mut machine = GroupCoordinator::with_rules(config, BEGINNING, rules);
        let mut step = |event| machine.step(event, &mut Vec::new());
        for (base, record) in log.iter().cloned() {
            step(Event::Committed { base, records: vec![record], end: base.plus(1) });
        }
        step(Event::Committed { base: end, records: Vec::new(), end });
        step(Event::Lead { epoch: Epoch(0), next: end });
        Groups { machine, log }
    }

    pub(crate) fn end(&self) -> Offset {
        self.machine.committed().end()
    }

    pub(crate) fn ask(&mut self, request: Request) -> Option<Response> {
        self.step(Event::Request { id: 0, request, entropy: 0 })
    }

    /// The coordinator looks for expired offsets at this time.
    pub(crate) fn expire(&mut self, now: i64) {
        self.step(Event::Notice(Notice::Clock(now)));
        self.step(Event::Timeout(Timer { key: TimerKey::Expiry, after: 0 }));
    }

    /// The topic of all offsets is deleted, or an earlier one with its name.
    pub(crate) fn delete_topic(&mut self, is_present: bool) {
        let id = if is_present { TOPIC_ID } else { TopicId(TOPIC_ID.0 - 1) };
        self.step(Event::Notice(Notice::TopicsDeleted([(TOPIC.to_owned(), id)].into())));
    }

    pub(crate) fn is_listed(&mut self, group: &str) -> bool {
        let Some(Response::ListGroups(all)) = self.ask(Request::ListGroups) else { return false };
        all.iter().filter(|it| it.group == group).count() == 1
    }

    fn step(&mut self, event: Event) -> Option<Response> {
        let (mut effects, mut answer) = (Vec::new(), None);
        charges::step(&mut self.machine, event, &mut effects).ok()?;
        commit_at_once(&mut self.machine, &mut effects);
        for effect in effects {
            match effect {
                Effect::Append { base, records } => {
                    self.log.extend((base.0..).map(Offset).zip(records))
                }
                Effect::Reply { response, .. } => answer = Some(response),
                _ => {}
            }
        }
        answer
    }

    /// OffsetFetch for these partitions, or for all.
    pub(crate) fn fetch(
        &mut self,
        group: &str,
        partitions: Option<Vec<i32>>,
        require_stable: bool,
    ) -> Option<Fetched> {
        let topic =
            |partitions| vec![TopicToFetch { topic: TOPIC.to_owned(), id: TOPIC_ID, partitions }];
        let fetch =
            FetchOffsets { caller: caller(group), topics: partitions.map(topic), require_stable };
        let Response::FetchOffsets(topics) = self.ask(Request::FetchOffsets(fetch))? else {
            return None;
        };
        let partitions = topics.ok()?.into_iter().flat_map(|topic| topic.partitions);
        let told = partitions.filter_map(|it| Some((it.partition, it.committed.transpose()?)));
        Some(told.map(|(partition, it)| (partition, it.map(|it| it.offset.0))).collect())
    }

    /// The log as the leader of its partition sees it.
    pub(crate) fn headers(&self) -> impl Iterator<Item = BatchHeader> + '_ {
        self.log.iter().map(|&(base, ref record)| {
            let producer = match *record {
                Record::PendingOffset { producer, .. } => {
                    Some(records(producer, 0, 1, BatchKind::Transactional))
                }
                Record::Ended { producer, marker: it } => {
                    Some(marker(producer, it.commits, it.coordinator_epoch))
                }
                _ => None,
            };
            BatchHeader { base, end: base.plus(1), ..Batch::new(producer, None).header }
        })
    }

    /// The log after a cleaning, which must not reach an open transaction (C3 to C6, C13).
    pub(crate) fn compacted(&self, rules: Mutated, cleaning: Cleaning) -> Vec<(Offset, Record)> {
        let mut aborts = Aborts::default();
        for ended in Producers::default().ended_in(self.headers()).iter().filter(|it| !it.commits) {
            aborts.add(ended.producer, ended.first, ended.marker);
        }
        let batches = self.headers().zip(&self.log).map(|(header, (_, record))| {
            let encoded = codec::encode(record);
            (BatchOutline { header, is_control: encoded.is_none(), has_records: true }, encoded)
        });
        let batches: Vec<_> = batches.collect();
        let (mut points, mut newest) = (CleanPoints::default(), BTreeMap::new());
        let mut survey = Survey::new(rules, &points, aborts);
        for (batch, encoded) in &batches {
            if survey.read(batch, batch.header.base >= cleaning.end) == Reading::Keys {
                newest.extend(encoded.as_ref().map(|it| (&it.key, batch.header.base)));
            }
        }
        points.note(cleaning.end, 0, 0);
        let mut sweep =
            survey.finish(&AT_ONCE, &points, cleaning.removable_tombstones, 1, BTreeSet::new());
        let kept = batches.iter().zip(&self.log).filter_map(|((batch, encoded), (at, record))| {
            let retain = |cleaning: &Cleaning| match encoded {
                Some(it)
                    if !cleaning.keeps(*at, it.value.is_none(), newest.get(&it.key).copied()) =>
                {
                    Fate::Gap
                }
                _ => Fate::<()>::Whole,
            };
            let record = match record.clone() {
                Record::PendingOffset { group, topic, partition, stored, .. }
                    if sweep.settles(batch) =>
                {
                    Record::Offset { group, topic, partition, stored: Some(stored) }
                }
                record => record,
            };
            (sweep.fate(batch, retain) == Fate::Whole).then_some((*at, record))
        });
        kept.collect()
    }

    pub(crate) fn in_words(&self) -> String {
        let records = self.log.iter().map(|(_, record)| match record {
            Record::Offset { group, partition, stored, .. } => match stored {
                Some(stored) => format!("{group}/{partition} = {}", stored.committed.offset),
                None => format!("tombstone of {group}/{partition}"),
            },
            Record::PendingOffset { producer, group, partition, stored, .. } => {
                format!(
                    "{group}/{partition} = {} of producer {}",
                    stored.committed.offset.0, producer.id.0
                )
            }
            Record::Ended { producer, marker } => {
                format!(
                    "{} of producer {}",
                    if marker.commits { "commit" } else { "abort" },
                    producer.id.0
                )
            }
            _ => "group".to_owned(),
        });
        format!("[{}]", records.collect::<Vec<_>>().join(", "))
    }
}

/// A client that is not a member.
pub(crate) fn caller(group: &str) -> Caller {
    Caller { group: group.to_owned(), member: String::new(), instance: None, generation: -1 }
}

pub(crate) fn offset_to_commit(partition: i32, offset: i64) -> OffsetToCommit {
    OffsetToCommit {
        topic: TOPIC.to_owned(),
        topic_id: TOPIC_ID,
        partition,
        offset: Offset(offset),
        leader_epoch: None,
        metadata: String::new(),
    }
}
