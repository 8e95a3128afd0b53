//! What follows from the state: answers to questions, timers and records.

use std::collections::{BTreeMap, BTreeSet};

use kraft_model::collect::CollectByInsert;
use kraft_model::group::{
    DescribedMember, FetchedOffset, FetchedTopic, GroupConfig, GroupDescription, GroupKind,
    GroupMetadata, GroupPhase, ListedGroup, Record, Response, StoredMember,
};
use kraft_model::limits::{MIN_ABSENCE_MILLISECONDS, QUIET_JOIN_MILLISECONDS};
use kraft_model::{ErrorCode, TopicId};

use super::super::terms::{Id, Name, Share, Timer, Topic};
use super::super::wire::{PARTITIONS, instance_text};
use super::offsets::is_of;
use super::{Agreement, Generation, Group, Member, Phase, Spec, Step, Stored};

impl Spec {
    /// The timers that must run, each with its length.
    pub(crate) fn timers(&self) -> BTreeMap<Timer, i32> {
        let config = GroupConfig::default();
        let mut timers = BTreeMap::from([(Timer::Expiry, config.retention_check_interval)]);
        for (&name, Group { phase, members, promised, .. }) in &self.groups {
            // G22, G24
            let silent = members.iter().filter(|(_, it)| it.step.request().is_none());
            let sessions = silent.map(|(id, it)| (id, &it.profile.offer.session_timeout));
            let sessions = sessions.chain(promised);
            timers.extend(sessions.map(|(&id, &ms)| (Timer::Session(name, id), ms)));
            let longest = members.values().map(|it| it.profile.offer.rebalance_timeout).max();
            let longest = longest.unwrap_or_default().max(0);
            let is_awaited = members.values().any(|it| it.step == Step::Told);
            // G25, G26, G30
            timers.extend(match phase {
                Phase::Gathering => Some((Timer::Join(name), config.initial_rebalance_delay)),
                Phase::Joining => Some((Timer::Join(name), longest)),
                Phase::Overdue => Some((Timer::Join(name), longest.max(MIN_ABSENCE_MILLISECONDS))),
                _ => is_awaited.then_some((Timer::Sync(name), longest)),
            });
            if *phase == Phase::Gathering {
                timers.insert(Timer::Quiet(name), QUIET_JOIN_MILLISECONDS);
            }
        }
        timers
    }

    /// O7
    pub(super) fn fetch(&self, group: Name, topics: Option<&[Topic]>) -> Response {
        let of = |topic: Name, partitions| FetchedTopic { topic: topic.to_owned(), partitions };
        let offset = |partition, topic_id: TopicId, committed| FetchedOffset {
            partition,
            topic_id,
            committed: Ok(committed),
        };
        let Some(topics) = topics else {
            let mut all = BTreeMap::<Name, Vec<FetchedOffset>>::new();
            for (key, it) in self.stored.offsets.iter().filter(|(key, _)| key.0 == group) {
                let fetched = offset(key.2, it.topic_id, Some(it.committed.clone()));
                all.entry(key.1).or_default().push(fetched);
            }
            let all = all.into_iter().map(|(topic, partitions)| of(topic, partitions));
            return Response::FetchOffsets(Ok(all.collect()));
        };
        let asked = topics.iter().map(|&topic| {
            let partitions = PARTITIONS.map(|partition| {
                let stored = self.stored.offsets.get(&(group, topic.name, partition));
                let stored = stored.filter(|it| is_of(it, topic));
                offset(partition, topic.id(), stored.map(|it| it.committed.clone()))
            });
            of(topic.name, partitions.into())
        });
        Response::FetchOffsets(Ok(asked.collect()))
    }

    pub(super) fn describe(&self, name: Name) -> Response {
        let description = self.summary(name).map(|(phase, terms)| {
            let protocol = (phase == GroupPhase::Stable).then_some(terms.protocol);
            let members = self.members(name).map(|(id, it)| self.described(name, id, it, protocol));
            GroupDescription {
                phase,
                protocol_type: terms.protocol_type.to_owned(),
                protocol: protocol.unwrap_or_default().to_owned(),
                members: members.collect(),
            }
        });
        Response::DescribeGroup(description.ok_or(ErrorCode::GroupIdNotFound))
    }

    /// `stable` is the protocol of a stable group. In others, only members that wait for the next
    /// generation have metadata.
    fn described(&self, name: Name, id: Id, it: &Member, stable: Option<Name>) -> DescribedMember {
        let offer = it.profile.offer;
        let protocol = stable.or(it.has_joined().then(|| offer.protocols[0]));
        DescribedMember {
            member: id.text(),
            instance: instance_text(it.profile.instance),
            client_id: it.profile.client_id.to_owned(),
            client_host: offer.host.to_owned(),
            metadata: protocol.map(|it| offer.metadata.encode(id.client, it)).unwrap_or_default(),
            assignment: Share::encode(stable.and(self.stored.share(name, id))),
        }
    }

    /// By name.
    pub(super) fn list(&self) -> Response {
        let stored =
            self.stored.generations.keys().chain(self.stored.offsets.keys().map(|it| &it.0));
        let names: BTreeSet<&Name> = self.groups.keys().chain(stored).collect_by_insert();
        let listed = names.into_iter().filter_map(|&name| {
            let (phase, terms) = self.summary(name)?;
            let (group, protocol_type) = (name.to_owned(), terms.protocol_type.to_owned());
            Some(ListedGroup { group, kind: GroupKind::Classic, protocol_type, phase })
        });
        Response::ListGroups(listed.collect())
    }

    /// `None` if there is no such group.
    fn summary(&self, name: Name) -> Option<(GroupPhase, Agreement)> {
        let Some(group) = self.groups.get(name) else {
            let terms = self.stored.generations.get(name).map(|it| it.terms).unwrap_or_default();
            return self.stored.has_group(name).then_some((GroupPhase::Empty, terms));
        };
        let phase = match group.phase {
            Phase::Empty => GroupPhase::Empty,
            Phase::Gathering | Phase::Joining | Phase::Overdue => GroupPhase::PreparingRebalance,
            Phase::Assigning => GroupPhase::CompletingRebalance,
            Phase::Stable => GroupPhase::Stable,
        };
        Some((phase, group.terms))
    }
}

impl Stored {
    /// The completely compacted log, in the order of its keys.
    pub(crate) fn records(&self) -> impl Iterator<Item = Record> {
        let offsets = self.offsets.iter().map(|(&(group, topic, partition), stored)| {
            let (group, topic) = (group.to_owned(), topic.to_owned());
            Record::Offset { group, topic, partition, stored: Some(stored.clone()) }
        });
        offsets.chain(self.generations.iter().map(|(&group, last)| Record::Group {
            group: group.to_owned(),
            metadata: Some(last.metadata()),
        }))
    }
}

impl Generation {
    fn metadata(&self) -> GroupMetadata {
        let Agreement { generation, protocol_type, protocol, leader } = self.terms;
        let members = self.members.iter().map(|(id, &(profile, share))| {
            let member = StoredMember {
                instance: instance_text(profile.instance),
                client_id: profile.client_id.to_owned(),
                client_host: profile.offer.host.to_owned(),
                session_timeout: profile.offer.session_timeout,
                rebalance_timeout: profile.offer.rebalance_timeout,
                subscription: profile.offer.metadata.encode(id.client, protocol),
                assignment: Share::encode(share),
            };
            (id.text(), member)
        });
        GroupMetadata {
            protocol_type: protocol_type.to_owned(),
            generation,
            protocol: leader.map(|_| protocol.to_owned()),
            leader: leader.map(Id::text),
            since: self.since,
            members: members.collect_by_insert(),
        }
    }
}
