//! Records as they are compared: decoded by the scenario's own registry, and without the ids of their schemas.

use std::time::{Duration, Instant};

use kraft_admin::registry::{Registry, Schemas};
use kraft_output::Failure;
use kraft_schemas::wire::{Framed, KEY_HEADER, VALUE_HEADER};
use kraft_verdict::crash::{Partition, Record};

use kraft_formats::records::FileRecord;

/// A scenario kills brokers, and so their registry may fail for some time.
const OUTAGE: Duration = Duration::from_secs(60);
const ONE_REQUEST: Duration = Duration::from_secs(2);
const PAUSE: Duration = Duration::from_millis(100);

pub(super) struct Decoder(Option<Schemas>);

pub(super) fn framed(record: &FileRecord) -> [Option<Framed<'_>>; 2] {
    Framed::of_record([record.key.as_deref(), record.value.as_deref()], record.headers())
}

impl Decoder {
    pub(super) fn of(registry: Option<&Registry>) -> Decoder {
        // Bytes in the place of a record that could be decoded would be a wrong result.
        Decoder(registry.map(|it| Schemas::of(it.clone().required().within(ONE_REQUEST))))
    }

    /// Asks for its schemas. If it `insists`, it waits for a registry that fails.
    pub(super) async fn learn(
        &mut self,
        record: &FileRecord,
        insists: bool,
    ) -> Result<(), Failure> {
        let (Some(schemas), began) = (&mut self.0, Instant::now()) else { return Ok(()) };
        loop {
            let ids = framed(record).into_iter().flatten().map(|it| it.id).collect();
            match schemas.learn_ids(ids).await {
                Err(_) if insists && began.elapsed() < OUTAGE => tokio::time::sleep(PAUSE).await,
                learnt => return learnt,
            }
        }
    }

    /// After [`learn`](Self::learn). What cannot be decoded stays as it is.
    pub(super) fn record(&self, place: (Partition, i64), record: &FileRecord) -> Record {
        let [key, value] = framed(record).map(|framed| {
            let json = self.0.as_ref()?.schema(&framed?).ok()?.decode(&framed?).ok()?;
            // A string is the same with and without a schema.
            Some(serde_json::from_str::<String>(&json).unwrap_or(json).into_bytes())
        });
        let is_id = |name: &[u8]| {
            name == KEY_HEADER && key.is_some() || name == VALUE_HEADER && value.is_some()
        };
        Record::of_topic(
            place,
            key.as_deref().or(record.key.as_deref()),
            value.as_deref().or(record.value.as_deref()),
            record.headers().filter(|it| !is_id(it.0)),
        )
    }
}
