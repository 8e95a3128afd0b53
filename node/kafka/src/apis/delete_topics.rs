//! DeleteTopics. A topic that the request names in an unclear way is not deleted.

use std::collections::{HashMap, HashSet};

use kraft_messages::{DeletableTopicResult, DeleteTopicsRequest, DeleteTopicsResponse};
use kraft_model::metadata::{Refusal, TopicRef};
use kraft_model::{ErrorCode, TopicId};

use super::repeats::{keep_first, repeated};
use super::wire::{named_twice, outcome, timeout, topic_id, topic_name, wire_id};
use super::{Api, Call, Granted, Operation, Resource, Versions};
use crate::call::AboveQuota;

impl Api for DeleteTopicsRequest {
    const SERVED: Versions = 1..=6;
    const LEGACY_FROM: i16 = 0;
    const FOR_CONTROLLER: bool = true;

    async fn answer(self, call: &Call) -> DeleteTopicsResponse {
        let mut responses = Vec::new();
        let topics = clearly_named(&self, &mut responses);
        let ids = topics.iter().filter_map(|topic| match topic {
            TopicRef::Id(id) => Some(*id),
            TopicRef::Name(_) => None,
        });
        let ids: Vec<TopicId> = ids.collect();
        call.wait_for_topics(&ids).await;
        let ids: HashSet<TopicId> = ids.into_iter().collect();
        let (mut accepted, mut twice) = (Vec::new(), HashSet::new());
        // The request may reach the controller twice, and there may be a new topic of that name by then.
        let mut names = HashMap::new();
        for topic in topics {
            match deletion(call, &topic).map(|granted| (granted, *granted, &topic)) {
                Ok((_, Some(id), TopicRef::Name(name))) if ids.contains(&id) => {
                    twice.insert(TopicRef::Id(id));
                    responses.push(response(Some(name), id, &Err(named_twice())));
                }
                Ok((granted, Some(id), TopicRef::Name(name))) => {
                    names.insert(id, name.clone());
                    accepted.push(granted.with(TopicRef::Id(id)));
                }
                Ok((granted, ..)) => accepted.push(granted.with(topic)),
                Err(refusal) => responses.push(deleted(topic, Err(refusal))),
            }
        }
        accepted.retain(|topic| !twice.contains(topic));
        let asked: Vec<TopicRef> = accepted.iter().map(|topic| (**topic).clone()).collect();
        let time = timeout(self.timeout_ms);
        let results = call.delete_topics(accepted, AboveQuota::RefusedSince(5), time).await;
        let results = results.unwrap_or_else(|refusal| {
            asked.into_iter().map(|topic| (topic, Err(refusal.clone()))).collect()
        });
        responses.extend(results.into_iter().map(|(topic, result)| {
            let name = match &topic {
                TopicRef::Id(id) => names.remove(id),
                TopicRef::Name(_) => None,
            };
            match name {
                Some(name) => deleted(TopicRef::Name(name), result.map_err(of_name)),
                None => deleted(topic, result),
            }
        }));
        DeleteTopicsResponse::default().with_responses(responses)
    }
}

/// The topics that the request names once, by their name or by their id. The others get their responses.
fn clearly_named(
    request: &DeleteTopicsRequest,
    responses: &mut Vec<DeletableTopicResult>,
) -> Vec<TopicRef> {
    let names = request.topic_names.iter().map(|name| (Some(name), TopicId::ZERO));
    let both = request.topics.iter().map(|topic| (topic.name.as_ref(), topic_id(topic.topic_id)));
    let mut topics = Vec::new();
    for (name, id) in names.chain(both) {
        match (name, id.is_zero()) {
            (Some(name), true) => topics.push(TopicRef::Name(name.to_string())),
            (None, false) => topics.push(TopicRef::Id(id)),
            _ => {
                let refusal = Refusal::new(
                    ErrorCode::InvalidRequest,
                    "give either the topic's name or its id",
                );
                responses.push(response(name.map(|name| name.as_str()), id, &Err(refusal)));
            }
        }
    }
    let repeated = repeated(topics.iter().cloned());
    keep_first(&mut topics, Clone::clone);
    let refused = topics.extract_if(.., |topic| repeated.contains(topic));
    responses.extend(refused.map(|topic| deleted(topic, Err(named_twice()))));
    topics
}

/// The error for a client that has named the topic.
fn of_name(refusal: Refusal) -> Refusal {
    match refusal.code {
        ErrorCode::UnknownTopicId => ErrorCode::UnknownTopicOrPartition.into(),
        _ => refusal,
    }
}

/// The controller checks its own `delete.topic.enable`. If controllers and brokers are configured differently, one
/// `false` is enough, because a deletion cannot be undone.
fn deletion(call: &Call, topic: &TopicRef) -> Result<Granted<Option<TopicId>>, Refusal> {
    let cluster = call.cluster();
    let granted = cluster.topic_to_delete(topic).map_err(|denied| match topic {
        TopicRef::Name(name) if call.may(Operation::Describe, Resource::Topic(name)) => {
            cluster.topic(Operation::Describe, name).err().unwrap_or(denied)
        }
        _ => denied,
    })?;
    match call.config().delete_topics {
        true => Ok(granted),
        false => Err(Refusal::new(ErrorCode::TopicDeletionDisabled, "Topic deletion is disabled.")),
    }
}

fn deleted(topic: TopicRef, result: Result<(TopicId, String), Refusal>) -> DeletableTopicResult {
    match (result, topic) {
        (Ok((id, name)), _) => response(Some(&name), id, &Ok(())),
        (Err(refusal), TopicRef::Name(name)) => response(Some(&name), TopicId::ZERO, &Err(refusal)),
        (Err(refusal), TopicRef::Id(id)) => response(None, id, &Err(refusal)),
    }
}

fn response(name: Option<&str>, id: TopicId, result: &Result<(), Refusal>) -> DeletableTopicResult {
    let (error, message) = outcome(result);
    DeletableTopicResult::default()
        .with_name(name.map(topic_name))
        .with_topic_id(wire_id(id))
        .with_error_code(error)
        .with_error_message(message)
}
