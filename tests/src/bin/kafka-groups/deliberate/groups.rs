//! Differences in the records, descriptions and offsets of groups.

use kraft_model::ErrorCode;
use kraft_model::group::{GroupPhase, ListedGroup, Record, Request, Response};

use super::{Case, Difference};
use crate::step::Action;

const MISSING: ErrorCode = ErrorCode::GroupIdNotFound;

/// Whether only Kafka knows the group, in which there is nothing.
pub fn is_nothing(case: &Case<'_>) -> Option<bool> {
    let is_unknown = |group: &str| !case.kraft.contains(group);
    if let Difference::Record { kraft: None, kafka: Some(record) } = case.difference {
        let Record::Group { group, metadata } = record else { return None };
        let is_new = |generation| generation == 0;
        let has_nothing =
            metadata.as_ref().is_none_or(|it| is_new(it.generation) && it.members.is_empty());
        return Some(has_nothing && is_unknown(group));
    }
    let (request, kraft, kafka) = case.responses()?;
    Some(match (request, kraft, kafka) {
        (
            Request::DescribeGroup { group },
            Response::DescribeGroup(Err(MISSING)),
            Response::DescribeGroup(Ok(it)),
        ) => is_unknown(group) && it.phase == GroupPhase::Empty && it.members.is_empty(),
        (
            Request::DeleteGroup { group },
            Response::DeleteGroup(Err(MISSING)),
            Response::DeleteGroup(Ok(())),
        )
        | (
            Request::DeleteOffsets { group, .. },
            Response::DeleteOffsets(Err(MISSING)),
            Response::DeleteOffsets(Ok(_)),
        ) => is_unknown(group),
        (
            Request::CommitOffsets(commit),
            Response::CommitOffsets(Ok(kraft)),
            Response::CommitOffsets(Ok(kafka)),
        ) => {
            let of_unknown = [Err(MISSING), Err(ErrorCode::IllegalGeneration)];
            is_unknown(&commit.caller.group)
                && kraft.iter().all(|it| of_unknown.contains(it))
                && kafka.iter().all(|it| *it == Err(ErrorCode::UnknownMemberId))
        }
        (_, Response::ListGroups(kraft), Response::ListGroups(kafka)) => {
            has_more(kafka, kraft, |it| it.phase == GroupPhase::Empty && is_unknown(&it.group))
        }
        _ => false,
    })
}

/// Whether `more` has the groups of `fewer` and others, which are all as `expected`.
fn has_more(
    more: &[ListedGroup],
    fewer: &[ListedGroup],
    expected: impl Fn(&ListedGroup) -> bool,
) -> bool {
    fewer.iter().all(|it| more.contains(it))
        && more.iter().filter(|it| !fewer.contains(it)).all(expected)
}

/// Whether Kafka does not find a group because it has no record.
pub fn is_hidden(case: &Case<'_>) -> Option<bool> {
    let is_committed = |group: &str| {
        let mut earlier = case.earlier.iter().map(|step| &step.action);
        earlier.any(|action| match action {
            Action::Request { request: Request::CommitOffsets(commit), .. } => {
                commit.caller.group == group
            }
            _ => false,
        })
    };
    let is_hidden = |group: &str| !case.kafka.contains(group) && is_committed(group);
    let (request, kraft, kafka) = case.responses()?;
    Some(match (request, kraft, kafka) {
        (
            Request::DescribeGroup { group },
            Response::DescribeGroup(Ok(_)),
            Response::DescribeGroup(Err(MISSING)),
        ) => is_hidden(group),
        (_, Response::ListGroups(kraft), Response::ListGroups(kafka)) => {
            has_more(kraft, kafka, |it| is_hidden(&it.group))
        }
        _ => false,
    })
}

pub fn is_time_of_members(case: &Case<'_>) -> Option<bool> {
    let Difference::Record {
        kraft: Some(Record::Group { metadata: Some(kraft), .. }),
        kafka: Some(Record::Group { metadata: Some(kafka), .. }),
    } = case.difference
    else {
        return None;
    };
    let mut kraft = kraft.clone();
    kraft.since = kafka.since;
    Some(!kraft.members.is_empty() && kraft == *kafka)
}

pub fn is_during_rebalance(case: &Case<'_>) -> Option<bool> {
    let (_, Response::DescribeGroup(Ok(kraft)), Response::DescribeGroup(Ok(kafka))) =
        case.responses()?
    else {
        return None;
    };
    let (mut kraft, mut kafka) = (kraft.clone(), kafka.clone());
    for it in kraft.members.iter_mut().chain(&mut kafka.members) {
        it.metadata.clear();
        it.assignment.clear();
    }
    Some(kraft.phase != GroupPhase::Stable && kraft == kafka)
}

pub fn is_other_subscription(case: &Case<'_>) -> Option<bool> {
    let Request::DeleteOffsets { .. } = case.request()? else { return None };
    if let Difference::Record { kraft, kafka } = case.difference {
        let is_deletion = |it: &Record| matches!(it, Record::Offset { stored: None, .. });
        return Some(kraft.iter().chain(kafka).all(is_deletion));
    }
    let (_, Response::DeleteOffsets(Ok(kraft)), Response::DeleteOffsets(Ok(kafka))) =
        case.responses()?
    else {
        return None;
    };
    let is_possible =
        |it: &Result<(), ErrorCode>| matches!(it, Ok(()) | Err(ErrorCode::GroupSubscribedToTopic));
    Some(kraft.iter().chain(kafka).all(is_possible))
}

pub fn is_remainder(case: &Case<'_>) -> Option<bool> {
    let Difference::Record { kraft: Some(Record::Group { metadata, .. }), kafka: None } =
        case.difference
    else {
        return None;
    };
    let Action::Request { request: Request::DeleteOffsets { .. }, .. } = &case.step.action else {
        return None;
    };
    metadata.as_ref().map(|it| it.generation == 0 && it.members.is_empty())
}
