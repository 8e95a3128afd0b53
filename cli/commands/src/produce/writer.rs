//! Writes the records of a file, and names the line of one that is too large.

use kraft_admin::moment::now_ms;
use kraft_admin::report::{Context, Failure};
use kraft_client::{Client, Producer};
use kraft_model::ErrorCode;

use crate::records::FileRecord;

/// For smaller records it does not ask for the topic's limit.
const SMALL: usize = 512;
/// Kafka's `message.max.bytes`, for a client that may not ask.
const USUAL_LIMIT: usize = 1024 * 1024;

pub(crate) struct Writer<'a> {
    client: &'a Client,
    topic: &'a str,
    /// What has failed, if a write does.
    failed: String,
    limit: Option<usize>,
    /// It has reported the failure of the producer.
    pub has_failed: bool,
}

impl<'a> Writer<'a> {
    pub(crate) fn new(client: &'a Client, topic: &'a str, failed: String) -> Writer<'a> {
        Writer { client, topic, failed, limit: None, has_failed: false }
    }

    /// A record that may be too large goes alone. So all before it are written, and none behind it.
    pub(crate) async fn write(
        &mut self,
        producer: &Producer,
        record: &FileRecord,
    ) -> Result<(), Failure> {
        let is_large = record.size() > SMALL && record.size() > self.limit().await;
        let failed = || self.failed.clone();
        if is_large {
            producer.flush().await.doing(failed)?;
        }
        record
            .send(now_ms() as i64, async |it| producer.send_record(it).await)
            .await
            .doing(failed)?;
        let flushed = if is_large { producer.flush().await } else { Ok(()) };
        self.has_failed = flushed.is_err();
        match flushed {
            Err(error) if error.code() == Some(ErrorCode::MessageTooLarge.code()) => {
                Err(Failure::new(failed())
                    .because(format!(
                        "line {} is too large, and only the records before it are written: {error}",
                        record.line
                    ))
                    .next(format!(
                        "raise the limit with 'kraft topics alter {} --set max.message.bytes={}'",
                        self.topic,
                        record.size()
                    )))
            }
            flushed => flushed.doing(failed),
        }
    }

    async fn limit(&mut self) -> usize {
        if self.limit.is_none() {
            let values = self.client.topic_values(&[self.topic], "max.message.bytes").await;
            self.limit = values.ok().and_then(|it| it.get(self.topic)?.parse().ok());
        }
        *self.limit.get_or_insert(USUAL_LIMIT)
    }
}
