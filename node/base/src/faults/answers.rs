//! Requests of clients that are answered with an ordered error.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use kraft_model::group::share::ShareRequest;
use kraft_model::metadata::Image;
use kraft_model::{ErrorCode, TopicPartition, group};

use super::{Answer, Faults, FaultyApi, Orders};
use crate::tap::{Event, Sender, TapKind};

/// The errors for some partitions of a request, by their positions. Empty if there are none.
#[derive(Debug, Default)]
pub struct Refused(Vec<(usize, TopicPartition, ErrorCode)>);

impl Refused {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Puts the errors among the results of the other partitions.
    pub fn among<T>(
        self,
        mut results: Vec<T>,
        result: impl Fn(TopicPartition, ErrorCode) -> T,
    ) -> Vec<T> {
        for (position, partition, error) in self.0 {
            results.insert(position, result(partition, error));
        }
        results
    }
}

impl Faults {
    /// Takes the partitions that get an error out of a request.
    pub fn refuse<T>(
        &self,
        api: FaultyApi,
        image: impl FnOnce() -> Arc<Image>,
        items: &mut Vec<T>,
        place: impl Fn(&T) -> TopicPartition,
    ) -> Refused {
        if !self.is_active() {
            return Refused::default();
        }
        let (image, mut refused, mut position) = (image(), Vec::new(), 0);
        items.retain(|item| {
            let place = place(item);
            let error = self.error(api, |answer| is_about(answer, &image, place));
            refused.extend(error.map(|error| (position, place, error)));
            position += 1;
            error.is_none()
        });
        Refused(refused)
    }

    /// The error for a request about one partition.
    pub fn partition_error(
        &self,
        api: FaultyApi,
        image: impl FnOnce() -> Arc<Image>,
        place: TopicPartition,
    ) -> Option<ErrorCode> {
        let image = self.is_active().then(image)?;
        self.error(api, |answer| is_about(answer, &image, place))
    }

    /// The error for a request to the coordinator of a group.
    pub fn group_error(&self, request: &group::Request) -> Option<ErrorCode> {
        let (api, group) = group_api(request)?;
        self.error(api, |answer| answer.name == group)
    }

    /// Whether any request may get an error.
    pub fn is_active(&self) -> bool {
        self.shared.as_ref().is_some_and(|shared| shared.is_active.load(Ordering::Relaxed))
    }

    /// The error that replaces the acknowledgement of a batch in this partition.
    pub fn error_after_append(&self, image: &Image, place: TopicPartition) -> Option<ErrorCode> {
        self.take(FaultyApi::Produce, true, |answer| is_about(answer, image, place))
    }

    /// The error that replaces the response to this request, which its coordinator has executed.
    pub fn error_after(&self, request: &group::Request) -> Option<ErrorCode> {
        let (api, group) = group_api(request)?;
        self.take(api, true, |answer| answer.name == group)
    }

    fn error(&self, api: FaultyApi, is_it: impl Fn(&Answer) -> bool) -> Option<ErrorCode> {
        self.take(api, false, is_it)
    }

    pub(super) fn take(
        &self,
        api: FaultyApi,
        is_executed: bool,
        is_it: impl Fn(&Answer) -> bool,
    ) -> Option<ErrorCode> {
        let shared = self.shared.as_ref().filter(|_| self.is_active())?;
        let Orders { answers, executed, .. } = &mut shared.state().orders;
        let is_due =
            |it: &Answer| it.api == api && executed.contains(&it.id) == is_executed && is_it(it);
        while let Some(at) = answers.iter().position(is_due) {
            if answers[at].take(&shared.dir) {
                let Answer { name, error, .. } = &answers[at];
                if let Some(tap) = self.tap(TapKind::Conduct) {
                    tap.note(
                        Sender::default(),
                        &Event::Injected(format!("{} for {} of {name}", error.name(), api.name())),
                    );
                }
                return Some(*error);
            }
            // It was given as often as it was ordered.
            answers.remove(at);
        }
        None
    }
}

fn is_about(answer: &Answer, image: &Image, place: TopicPartition) -> bool {
    let topic = image.topics.get(&place.topic);
    topic.is_some_and(|topic| *topic.name == *answer.name)
        && answer.partition.is_none_or(|partition| partition == place.partition)
}

/// The API and the group of a request, if it can be answered with an ordered error.
fn group_api(request: &group::Request) -> Option<(FaultyApi, &str)> {
    Some(match request {
        group::Request::Join(join) => (FaultyApi::JoinGroup, &join.group),
        group::Request::Sync(sync) => (FaultyApi::SyncGroup, &sync.caller.group),
        group::Request::Heartbeat(caller) => (FaultyApi::Heartbeat, &caller.group),
        group::Request::ConsumerHeartbeat(beat) => (FaultyApi::Heartbeat, &beat.group),
        group::Request::CommitOffsets(commit) => (FaultyApi::OffsetCommit, &commit.caller.group),
        group::Request::FetchOffsets(fetch) => (FaultyApi::OffsetFetch, &fetch.caller.group),
        group::Request::Share { group, request: ShareRequest::Heartbeat(_) } => {
            (FaultyApi::Heartbeat, group)
        }
        group::Request::StreamsHeartbeat(beat) => (FaultyApi::Heartbeat, &beat.common.group),
        _ => return None,
    })
}
