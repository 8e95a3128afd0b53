//! What those who follow the metadata would miss.

use std::collections::BTreeSet;

use kraft_model::collect::CollectByInsert;
use kraft_model::metadata::{Endpoint, Image, Record, ResourceKind, Topic, Touched, touched};
use kraft_model::{NodeId, TopicPartition};

use super::ghost::Told;

/// The addresses that the image gives for some brokers and listeners, and those that were registered.
pub(super) fn endpoints(
    image: &Image,
    told: &Told,
) -> (Vec<Option<Endpoint>>, Vec<Option<Endpoint>>) {
    let both = |(broker, listener): (i32, &str)| {
        let all = told.brokers.get(&NodeId(broker)).into_iter().flat_map(|it| &it.endpoints);
        let registered = all.rev().find(|it| it.listener == listener);
        (image.endpoint(NodeId(broker), listener).cloned(), registered.cloned())
    };
    [(1, ""), (1, "other"), (99, "")].into_iter().map(both).unzip()
}

/// The replicas that have changed or are gone, of which their broker would not learn.
pub(super) fn missed_changes(before: &Image, after: &Image) -> Vec<(NodeId, TopicPartition)> {
    let learned = [1, 2, 3].map(NodeId).map(|me| {
        let changes = after.changes_since(before, me);
        (me, BTreeSet::from_iter(changes.present), BTreeSet::from_iter(changes.gone))
    });
    let ids: BTreeSet<_> =
        before.partitions().chain(after.partitions()).map(|it| it.0).collect_by_insert();
    let mut missed = Vec::new();
    for id in ids {
        let views = [before, after].map(|image| {
            let view = image.replica_view(kraft_model::Shipped, id, 1, false)?;
            Some((view, image.topic_config(&image.topic(id.topic)?.name, "retention.ms", "")))
        });
        for (me, present, gone) in &learned {
            let [was, is] = views
                .each_ref()
                .map(|it| it.as_ref().filter(|it| it.0.partition.replicas.contains(me)));
            let own = (ResourceKind::Broker, me.to_string());
            let has_changed = was != is || before.configs.get(&own) != after.configs.get(&own);
            let is_unnamed = is.is_some() && has_changed && !present.contains(&id);
            if is_unnamed || (was.is_some() && is.is_none()) != gone.contains(&id) {
                missed.push((*me, id));
            }
        }
    }
    missed
}

/// The parts of the image that have changed, although none of the records says so.
pub(super) fn untouched(before: &Image, after: &Image, records: &[Record]) -> Vec<String> {
    let (mut topics, mut partitions, mut others) = (BTreeSet::new(), BTreeSet::new(), Vec::new());
    for record in records {
        match touched(record) {
            Touched::Everything => return Vec::new(),
            Touched::Nothing => {}
            Touched::Topic(id) => drop(topics.insert(id)),
            Touched::Partition(id) => drop(partitions.insert(id)),
            other => others.push(other),
        }
    }
    let mut changed = Vec::new();
    let brokers = before.brokers.changes(&after.brokers).filter(|(_, was, is)| was != is);
    changed.extend(brokers.map(|(&id, ..)| Touched::Broker(id)));
    for (id, was, is) in before.topics.changes(&after.topics).filter(|it| !topics.contains(it.0)) {
        match was.zip(is) {
            Some((was, is)) => {
                let unnamed = differing(was, is).filter(|it| !partitions.contains(it));
                changed.extend(unnamed.map(Touched::Partition));
            }
            None => changed.push(Touched::Topic(*id)),
        }
    }
    for ((kind, name), ..) in before.configs.changes(&after.configs).filter(|it| it.1 != it.2) {
        changed.extend(match kind {
            ResourceKind::Topic => after.topic_named(name).map(|_| Touched::TopicConfig(name)),
            ResourceKind::Broker if name.is_empty() => Some(Touched::Everything),
            ResourceKind::Broker => Some(Touched::BrokerConfig(name)),
            ResourceKind::Group | ResourceKind::ClientMetrics => None,
        });
    }
    changed.iter().filter(|it| !others.contains(it)).map(|it| format!("{it:?}")).collect()
}

fn differing(was: &Topic, is: &Topic) -> impl Iterator<Item = TopicPartition> {
    let changed = is.numbered().filter(|(id, it)| was.partitions.get(&id.partition) != Some(it));
    changed.map(|(id, _)| id)
}
