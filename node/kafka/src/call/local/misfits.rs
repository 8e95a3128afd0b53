//! Tells the report of records that fit no registered schema.

use bytes::Bytes;
use kraft_base::registry::Checked;
use kraft_base::tap::{Event, Sender, TapKind};
use kraft_model::schemas::SCHEMAS_TOPIC;

use crate::call::Call;

impl Call {
    /// The batch does not wait for this: a report must not change what a fault does to a producer.
    pub(crate) fn observe_schemas(&self, topic: &str, batch: &Bytes) {
        let backend = &self.context.backend;
        let Some(faults) = backend.faults().filter(|it| it.tap(TapKind::Conduct).is_some()) else {
            return;
        };
        if !backend.image().topic_ids.contains_key(SCHEMAS_TOPIC) {
            return;
        }
        let misfits = backend.misfits(topic, batch.clone(), Checked::WithSubject);
        let (faults, topic, client) =
            (faults.clone(), topic.to_owned(), self.sender().client.to_owned());
        tokio::task::spawn_local(async move {
            let misfits = misfits.await.unwrap_or_default();
            for has_unknown_id in [false, true] {
                let alike =
                    Vec::from_iter(misfits.iter().filter(|it| it.has_unknown_id == has_unknown_id));
                if let (Some(first), Some(tap)) = (alike.first(), faults.tap(TapKind::Conduct)) {
                    let (topic, count, why) =
                        (topic.clone(), alike.len() as i64, first.why.clone());
                    let sender = Sender { connection: 0, client: &client };
                    tap.note(sender, &Event::Misfits { topic, count, has_unknown_id, why });
                }
            }
        });
    }
}
