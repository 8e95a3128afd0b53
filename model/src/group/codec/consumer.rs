//! Records of the consumer protocol. Their values are flexible from the first version on.

use std::collections::BTreeMap;

use super::streams;
use crate::codec::{Malformed, Reader, Writer};
use crate::collect::CollectByInsert;
use crate::group::consumer::{
    AssignmentEpoch, ClassicMember, ConsumerRecord, Current, GroupEpoch, MemberPhase, Partitions,
    ResolvedPattern, Subscriber,
};
use crate::group::embedded::Protocol;
use crate::{TopicId, TopicPartition};

/// The types of keys.
const EPOCH: i16 = 3;
const MEMBER: i16 = 5;
const ASSIGNMENT_EPOCH: i16 = 6;
const TARGET: i16 = 7;
const CURRENT: i16 = 8;
const PATTERN: i16 = 16;
/// Those of streams groups are kraft's own.
const APPLICATION: i16 = 1002;
const PROCESS: i16 = 1003;

/// The only version of all values.
pub(super) const VERSION: i16 = 0;

/// The tags of fields that a value can lack.
const TOPICS_DIGEST: u32 = 0;
const ASSIGNMENT_TIME: u32 = 0;
const ASSIGNMENT_EPOCHS: u32 = 0;
const CLASSIC_MEMBER: u32 = 0;

/// Writes a record's key, and returns its value.
pub(super) fn write(group: &str, record: &ConsumerRecord, key: &mut Writer) -> Option<Vec<u8>> {
    let mut begin = |kind: i16, name: Option<&String>| {
        key.i16(kind);
        key.text(group);
        name.into_iter().for_each(|name| key.text(name));
    };
    let mut value = Writer::default();
    value.i16(VERSION);
    match record {
        ConsumerRecord::Epoch(epoch) => {
            begin(EPOCH, None);
            let GroupEpoch { epoch, topics } = (*epoch)?;
            let digest = Some(topics).filter(|&digest| digest != 0);
            write_epoch(epoch, TOPICS_DIGEST, digest, &mut value);
        }
        ConsumerRecord::Member { member, subscriber } => {
            begin(MEMBER, Some(member));
            write_member(subscriber.as_ref()?, &mut value);
        }
        ConsumerRecord::AssignmentEpoch(epoch) => {
            begin(ASSIGNMENT_EPOCH, None);
            let AssignmentEpoch { epoch, emptied } = (*epoch)?;
            write_epoch(epoch, ASSIGNMENT_TIME, emptied, &mut value);
        }
        ConsumerRecord::Target { member, partitions } => {
            begin(TARGET, Some(member));
            let partitions = partitions.as_ref()?.iter();
            write_partitions(partitions.map(|&partition| (partition, None)), &mut value);
        }
        ConsumerRecord::Current { member, current } => {
            begin(CURRENT, Some(member));
            write_current(current.as_ref()?, &mut value);
        }
        ConsumerRecord::Pattern { pattern, resolved } => {
            begin(PATTERN, Some(pattern));
            let resolved = resolved.as_ref()?;
            value.compact_texts(&resolved.topics);
            value.i64(resolved.version);
            value.i64(resolved.at);
        }
        ConsumerRecord::Application(application) => {
            begin(APPLICATION, None);
            streams::write_application(application.as_ref()?, &mut value);
        }
        ConsumerRecord::Process { member, process } => {
            begin(PROCESS, Some(member));
            streams::write_process(process.as_ref()?, &mut value);
        }
    }
    match record {
        ConsumerRecord::Epoch(_)
        | ConsumerRecord::AssignmentEpoch(_)
        | ConsumerRecord::Member { .. } => {}
        // No further fields.
        _ => value.varint(0),
    }
    Some(value.bytes)
}

/// Reads the rest of a key of this type, and the value. `None` for a type of other groups.
pub(super) fn read(
    kind: i16,
    key: &mut Reader<'_>,
    value: Option<&[u8]>,
) -> Result<Option<(String, ConsumerRecord)>, Malformed> {
    if ![EPOCH, MEMBER, ASSIGNMENT_EPOCH, TARGET, CURRENT, PATTERN, APPLICATION, PROCESS]
        .contains(&kind)
    {
        return Ok(None);
    }
    let group = key.text()?;
    let mut value = versioned(value)?;
    let value = value.as_mut();
    let record = match kind {
        EPOCH => {
            let epoch = value.map(|value| read_epoch(value, TOPICS_DIGEST)).transpose()?;
            ConsumerRecord::Epoch(
                epoch.map(|(epoch, digest)| GroupEpoch {
                    epoch,
                    topics: digest.unwrap_or_default(),
                }),
            )
        }
        ASSIGNMENT_EPOCH => {
            let epoch = value.map(|value| read_epoch(value, ASSIGNMENT_TIME)).transpose()?;
            let epoch = epoch.map(|(epoch, emptied)| AssignmentEpoch { epoch, emptied });
            ConsumerRecord::AssignmentEpoch(epoch)
        }
        MEMBER => ConsumerRecord::Member {
            member: key.text()?,
            subscriber: value.map(read_member).transpose()?,
        },
        TARGET => {
            let member = key.text()?;
            let partitions = value.map(|value| read_partitions(value, 0)).transpose()?;
            let partitions = partitions.map(|it| it.into_keys().collect_by_insert::<Partitions>());
            ConsumerRecord::Target { member, partitions }
        }
        CURRENT => ConsumerRecord::Current {
            member: key.text()?,
            current: value.map(read_current).transpose()?,
        },
        APPLICATION => {
            ConsumerRecord::Application(value.map(streams::read_application).transpose()?)
        }
        PROCESS => ConsumerRecord::Process {
            member: key.text()?,
            process: value.map(streams::read_process).transpose()?,
        },
        _ => ConsumerRecord::Pattern {
            pattern: key.text()?,
            resolved: value.map(read_pattern).transpose()?,
        },
    };
    Ok(Some((group, record)))
}

/// The rest of a value after its version.
pub(super) fn versioned(value: Option<&[u8]>) -> Result<Option<Reader<'_>>, Malformed> {
    let Some(mut value) = value.map(Reader) else { return Ok(None) };
    match value.i16()? {
        VERSION => Ok(Some(value)),
        version => Err(Malformed::Version(version)),
    }
}

/// An epoch with a number that the value can lack.
fn write_epoch(epoch: i32, tag: u32, number: Option<i64>, value: &mut Writer) {
    value.i32(epoch);
    match number {
        None => value.varint(0),
        Some(number) => value.tag(tag, &number.to_be_bytes()),
    }
}

fn read_epoch(value: &mut Reader<'_>, tag: u32) -> Result<(i32, Option<i64>), Malformed> {
    let epoch = value.i32()?;
    let number = value.tag(tag)?;
    Ok((epoch, number.map(|bytes| Reader(bytes).i64()).transpose()?))
}

fn write_member(member: &Subscriber, value: &mut Writer) {
    value.nullable_compact_text(member.instance.as_deref());
    value.nullable_compact_text(member.rack.as_deref());
    value.compact_text(&member.client_id);
    value.compact_text(&member.client_host);
    value.compact_texts(&member.topics);
    value.nullable_compact_text(member.pattern.as_deref());
    value.i32(member.rebalance_timeout);
    value.nullable_compact_text(member.assignor.as_deref());
    let classic = member.classic.as_ref();
    // Without this field Kafka takes the member for a classic one.
    value.tag(CLASSIC_MEMBER, &classic.map_or_else(|| vec![0], write_classic));
}

/// A struct that can be null begins with 0 or 1.
fn write_classic(member: &ClassicMember) -> Vec<u8> {
    let mut value = Writer::default();
    value.varint(1);
    value.i32(member.session_timeout);
    value.compact_length(member.protocols.len());
    for protocol in &member.protocols {
        value.compact_text(&protocol.name);
        value.compact_length(protocol.metadata.len());
        value.bytes.extend(&protocol.metadata);
        value.varint(0);
    }
    value.varint(0);
    value.bytes
}

fn read_classic(value: &[u8]) -> Result<Option<ClassicMember>, Malformed> {
    let mut value = Reader(value);
    if value.i8()? == 0 {
        return Ok(None);
    }
    let session_timeout = value.i32()?;
    let protocols = (0..value.compact_length()?.unwrap_or_default()).map(|_| {
        let name = value.compact_text()?.unwrap_or_default();
        let metadata = value.compact_bytes()?;
        value.skip_tags()?;
        Ok(Protocol { name, metadata })
    });
    let protocols = protocols.collect::<Result<_, _>>()?;
    Ok(Some(ClassicMember { session_timeout, protocols }))
}

fn read_member(value: &mut Reader<'_>) -> Result<Subscriber, Malformed> {
    Ok(Subscriber {
        instance: value.compact_text()?,
        rack: value.compact_text()?,
        client_id: value.compact_text()?.unwrap_or_default(),
        client_host: value.compact_text()?.unwrap_or_default(),
        topics: value.compact_texts()?,
        pattern: value.compact_text()?,
        rebalance_timeout: value.i32()?,
        assignor: value.compact_text()?,
        classic: value.tag(CLASSIC_MEMBER)?.map_or(Ok(None), read_classic)?,
    })
}

fn write_current(current: &Current, value: &mut Writer) {
    value.i32(current.epoch);
    value.i32(current.previous);
    value.bytes.push(match current.phase {
        MemberPhase::Stable => 0,
        MemberPhase::Unrevoked => 1,
        MemberPhase::Unreleased => 2,
    });
    for partitions in [&current.assigned, &current.revoking] {
        write_partitions(partitions.iter().map(|(&at, &since)| (at, Some(since))), value);
    }
}

fn read_current(value: &mut Reader<'_>) -> Result<Current, Malformed> {
    let (epoch, previous) = (value.i32()?, value.i32()?);
    let phase = match value.i8()? {
        1 => MemberPhase::Unrevoked,
        2 => MemberPhase::Unreleased,
        _ => MemberPhase::Stable,
    };
    let assigned = read_partitions(value, epoch)?;
    let revoking = read_partitions(value, epoch)?;
    Ok(Current { epoch, previous, phase, assigned, revoking })
}

fn read_pattern(value: &mut Reader<'_>) -> Result<ResolvedPattern, Malformed> {
    Ok(ResolvedPattern { topics: value.compact_texts()?, version: value.i64()?, at: value.i64()? })
}

/// Writes partitions by topic, with the epochs in which the member got them, if there are any.
fn write_partitions(
    partitions: impl Iterator<Item = (TopicPartition, Option<i32>)>,
    value: &mut Writer,
) {
    let mut topics: BTreeMap<TopicId, (Vec<i32>, Vec<i32>)> = BTreeMap::new();
    for (TopicPartition { topic, partition }, since) in partitions {
        let (partitions, epochs) = topics.entry(topic).or_default();
        partitions.push(partition);
        epochs.extend(since);
    }
    value.compact_length(topics.len());
    for (topic, (partitions, epochs)) in topics {
        value.bytes.extend(topic.0.to_be_bytes());
        value.compact_numbers(&partitions);
        if epochs.is_empty() {
            value.varint(0);
        } else {
            let mut tagged = Writer::default();
            tagged.compact_numbers(&epochs);
            value.tag(ASSIGNMENT_EPOCHS, &tagged.bytes);
        }
    }
}

/// Older versions of Kafka write partitions without epochs. They get `epoch`.
fn read_partitions(
    value: &mut Reader<'_>,
    epoch: i32,
) -> Result<BTreeMap<TopicPartition, i32>, Malformed> {
    let mut all = BTreeMap::new();
    for _ in 0..value.compact_length()?.unwrap_or_default() {
        let topic = TopicId(value.u128()?);
        let partitions = value.compact_numbers()?;
        let epochs = value.tag(ASSIGNMENT_EPOCHS)?;
        let epochs = epochs.map(|bytes| Reader(bytes).compact_numbers()).transpose()?;
        let epochs = epochs.into_iter().flatten().chain(std::iter::repeat(epoch));
        let partitions =
            partitions.into_iter().map(|partition| TopicPartition { topic, partition });
        all.extend(partitions.zip(epochs));
    }
    Ok(all)
}
