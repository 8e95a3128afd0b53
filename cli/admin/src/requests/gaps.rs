//! What an answer lacks because a part of the cluster could not be asked.

use std::collections::BTreeMap;
use std::time::Duration;

use kraft_client::{Answers, Client, ClientError, PartitionName, is_unknown_topic, within};
use kraft_output::{Context, Failure, warn};

use crate::placement::some;

/// A partition that has no leader for so long waits for a broker, and not for an election.
pub(super) const ELECTION: Duration = Duration::from_secs(2);

#[derive(Default)]
pub struct Gaps {
    /// Each explains values that the answer marks as unknown.
    warnings: Vec<String>,
    /// Each explains entries that the answer lacks. No mark shows these, so the command fails.
    failures: Vec<Failure>,
}

/// The time for values that only add to an answer. The rest of the timeout is for the answer itself.
pub(super) fn time_for_details(client: &Client) -> Duration {
    client.options().total_timeout / 4
}

impl Gaps {
    pub(super) fn warn(&mut self, text: String) {
        self.warnings.push(text);
    }

    pub fn fail(&mut self, failure: Failure) {
        self.failures.push(failure);
    }

    pub(super) fn has_failures(&self) -> bool {
        !self.failures.is_empty()
    }

    /// Prints all but the last failure, which it returns.
    pub fn report(mut self) -> Result<(), Failure> {
        // Still true: the answer marks each of these values. What it lacks without a mark is a failure.
        self.warnings.iter().for_each(warn);
        let last = self.failures.pop();
        self.failures.into_iter().for_each(|failure| drop(failure.printed()));
        last.map_or(Ok(()), Err)
    }

    /// Returns the first failure, and prints nothing.
    pub(super) fn first_failure(self) -> Result<(), Failure> {
        self.failures.into_iter().next().map_or(Ok(()), Err)
    }

    /// Returns the values that are known, and warns that `what` is unknown in the other partitions that still exist.
    pub(super) fn known<T>(
        &mut self,
        what: &str,
        answers: Answers<PartitionName, T>,
    ) -> BTreeMap<PartitionName, T> {
        let (known, unknown) = by_cause(answers);
        for (error, partitions) in unknown.iter().filter(|(error, _)| !is_deleted(error)) {
            self.warn(format!("{what} of {} is unknown: {error}", some(partitions)));
        }
        known
    }

    /// Collects the `things` that `listing` gets from the brokers, whose coordinators keep them in `topic`.
    pub(super) async fn listed<T>(
        &mut self,
        client: &Client,
        (things, topic): (&str, &str),
        listing: impl Future<Output = Result<Answers<i32, Vec<T>>, ClientError>>,
    ) -> Result<Vec<T>, Failure> {
        let failed = || format!("cannot list the {things}");
        let topics = client.metadata(Some(&[topic])).await.doing(failed)?.topics;
        let partitions = topics.values().flat_map(|topic| &topic.partitions);
        let offline = partitions.filter(|partition| partition.leader.is_none());
        let offline = Vec::from_iter(offline.map(|partition| (topic.to_owned(), partition.index)));
        if !offline.is_empty() {
            let why = format!("there is no leader for {}", some(&offline));
            self.fail(Failure::new(format!("{things} may be missing")).because(why));
        }
        let (lists, silent) =
            by_cause(within(client.options().total_timeout / 2, listing).await.doing(failed)?);
        for (error, brokers) in silent {
            if lists.is_empty() {
                return Err(error).doing(failed);
            }
            self.fail(Failure::of_client(
                format!("{} of broker {}", failed(), kraft_output::list(&brokers)),
                &error,
            ));
        }
        Ok(lists.into_values().flatten().collect())
    }
}

pub(super) fn is_deleted(error: &ClientError) -> bool {
    is_unknown_topic(error) || matches!(error, ClientError::UnknownPartition { .. })
}

/// Each cause has one of its errors, and the keys that it concerns.
type Causes<K> = Vec<(ClientError, Vec<K>)>;

/// Separates the values from the errors, so that a broker which is down is reported once.
pub(super) fn by_cause<K: Ord, T>(answers: Answers<K, T>) -> (BTreeMap<K, T>, Causes<K>) {
    let (mut known, mut causes) = (BTreeMap::new(), BTreeMap::new());
    for (key, answer) in answers {
        match answer {
            Ok(value) => _ = known.insert(key, value),
            Err(error) => {
                let cause = match error {
                    ClientError::NoLeader { .. } => "no leader".to_owned(),
                    _ => error.to_string(),
                };
                causes.entry(cause).or_insert((error, Vec::new())).1.push(key);
            }
        }
    }
    (known, causes.into_values().collect())
}

/// Returns all values, or the first error.
pub(super) fn complete<K: Ord, T>(answers: Answers<K, T>) -> Result<BTreeMap<K, T>, ClientError> {
    answers.into_iter().map(|(key, answer)| Ok((key, answer?))).collect()
}
