//! The topics of the cluster, as far as the assignment of partitions depends on them.

use std::hash::{Hash, Hasher};

use serde::{Deserialize, Serialize};

use crate::TopicId;
use crate::digest::Digest;
use crate::shared_map::SharedMap;

/// All topics by name. The digest saves hashing all of them.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(from = "Vec<KnownTopic>", into = "Vec<KnownTopic>")]
pub struct Topics {
    known: SharedMap<String, KnownTopic>,
    ids: SharedMap<TopicId, ()>,
    /// The sum of the digests of all topics.
    digest: u64,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct KnownTopic {
    pub name: String,
    pub id: TopicId,
    pub partitions: i32,
}

impl Topics {
    pub fn get(&self, name: &str) -> Option<&KnownTopic> {
        self.known.get(name)
    }

    pub fn has(&self, id: TopicId) -> bool {
        self.ids.contains_key(&id)
    }

    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.known.keys().map(String::as_str)
    }

    /// Differs between any two sets of topics.
    pub fn version(&self) -> i64 {
        self.digest as i64
    }

    /// The topic is new or has more partitions.
    pub fn add(&mut self, topic: KnownTopic) {
        self.digest = self.digest.wrapping_add(Digest::of(&topic));
        let id = topic.id;
        if let Some(before) = self.known.insert(topic.name.clone(), topic) {
            self.digest = self.digest.wrapping_sub(Digest::of(&before));
            self.ids.remove(&before.id);
        }
        self.ids.insert(id, ());
    }

    /// The topic was deleted. There may be another one of its name.
    pub fn remove(&mut self, name: &str, id: TopicId) {
        if self.known.get(name).is_some_and(|topic| topic.id == id)
            && let Some(topic) = self.known.remove(name)
        {
            self.digest = self.digest.wrapping_sub(Digest::of(&topic));
            self.ids.remove(&id);
        }
    }

    /// N6: a digest of these topics; 0 if none of them exists.
    pub(crate) fn digest_of<'a>(&self, names: impl IntoIterator<Item = &'a str>) -> i64 {
        let known = names.into_iter().filter_map(|name| self.known.get(name));
        known.fold(0, |sum: u64, topic| sum.wrapping_add(Digest::of(topic))) as i64
    }
}

impl Hash for Topics {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.digest.hash(state);
    }
}

impl From<Vec<KnownTopic>> for Topics {
    fn from(known: Vec<KnownTopic>) -> Topics {
        let mut topics = Topics::default();
        known.into_iter().for_each(|topic| topics.add(topic));
        topics
    }
}

impl From<Topics> for Vec<KnownTopic> {
    fn from(topics: Topics) -> Vec<KnownTopic> {
        topics.known.values().cloned().collect()
    }
}
