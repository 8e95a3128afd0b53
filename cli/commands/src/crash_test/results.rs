//! Follows topics, and the lines of `--output-command`.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use kraft_admin::registry::Registry;
use kraft_client::{Client, ClientError, Consumer, ConsumerConfig, Fetched, Start};
use kraft_output::{Context, Failure};
use kraft_verdict::crash::{Partition, Record};

use super::decoder::Decoder;
use super::process::{Environment, Printed, Shell};
use kraft_formats::records::FileRecord;

const OPTION: &str = "--output-command";
/// The least pause between two looks for a topic that does not exist, and two runs of the command.
const PAUSE: Duration = Duration::from_millis(100);
const TO_END: Duration = Duration::from_secs(60);
/// A database may be locked for a moment.
const ATTEMPTS: usize = 5;

type Each<'a> = &'a mut dyn FnMut(i32, kraft_records::Record<'_>);

/// The committed records of some topics, which may be created later.
pub(super) struct Topics {
    client: Client,
    consumers: Vec<(String, Option<Consumer>)>,
    next_search: Instant,
    decoder: Decoder,
    /// They wait for the registry.
    undecoded: VecDeque<((Partition, i64), FileRecord)>,
}

pub(super) struct Lines<'a> {
    script: &'a str,
    running: Option<Shell>,
    next_run: Instant,
    last: String,
}

fn failed() -> String {
    "cannot read the records".to_owned()
}

pub(super) fn owned(partition: i32, record: &kraft_records::Record<'_>) -> FileRecord {
    let owned = |bytes: Option<&[u8]>| bytes.map(<[u8]>::to_vec);
    FileRecord {
        key: owned(record.key),
        value: owned(record.value),
        headers: record.headers().map(|(name, value)| (name.to_vec(), owned(value))).collect(),
        timestamp_ms: Some(record.timestamp_ms),
        partition: Some(partition),
        ..FileRecord::default()
    }
}

fn pass_on(fetched: &Fetched, each: Each<'_>) -> Result<(), Failure> {
    let mut scratch = Vec::new();
    for batch in &fetched.batches {
        let read = batch.for_each_record(&mut scratch, |it| {
            if it.offset.0 >= fetched.from {
                each(fetched.partition, it);
            }
        });
        read.map_err(|why| Failure::new(failed()).because(why))?;
    }
    Ok(())
}

async fn read_available(consumer: &mut Consumer, each: Each<'_>) -> Result<(), Failure> {
    while let Some(fetched) =
        consumer.next_before(Instant::now() + Duration::from_millis(1)).await.doing(failed)?
    {
        pass_on(&fetched, each)?;
    }
    Ok(())
}

pub(super) async fn read_to_end(consumer: &mut Consumer, each: Each<'_>) -> Result<(), Failure> {
    let (ends, began) = (consumer.end_offsets().await.doing(failed)?, Instant::now());
    while !consumer.has_reached(&ends) {
        if began.elapsed() > TO_END {
            return Err(
                Failure::new(failed()).because("the end of a topic is not reached after a minute")
            );
        }
        read_available(consumer, each).await?;
    }
    Ok(())
}

impl Topics {
    pub(super) fn new<'a>(
        client: &Client,
        registry: Option<&Registry>,
        names: impl IntoIterator<Item = &'a String>,
    ) -> Topics {
        let consumers = names.into_iter().map(|name| (name.clone(), None)).collect();
        Topics {
            client: client.clone(),
            consumers,
            next_search: Instant::now(),
            decoder: Decoder::of(registry),
            undecoded: VecDeque::new(),
        }
    }

    /// Adds the records that have arrived, or all that exist. Returns whether there were any.
    pub(super) async fn read(
        &mut self,
        records: &mut Vec<Record>,
        to_end: bool,
    ) -> Result<bool, Failure> {
        let (before, searches) = (records.len(), to_end || self.next_search <= Instant::now());
        if searches {
            self.next_search = Instant::now() + PAUSE;
        }
        for (name, consumer) in &mut self.consumers {
            if consumer.is_none() && searches {
                *consumer = open(&self.client, name, to_end)
                    .await
                    .doing(|| format!("cannot read '{name}'"))?;
            }
            let Some(consumer) = consumer else { continue };
            let each: Each<'_> = &mut |partition, it| {
                let place = ((name.clone(), partition), it.offset.0);
                self.undecoded.push_back((place, owned(partition, &it)));
            };
            if to_end {
                read_to_end(consumer, each).await?
            } else {
                read_available(consumer, each).await?
            }
        }
        while let Some((place, record)) = self.undecoded.front() {
            match self.decoder.learn(record, to_end).await {
                Ok(()) => records.push(self.decoder.record(place.clone(), record)),
                Err(failure) if to_end => return Err(failure),
                Err(_) => break,
            }
            self.undecoded.pop_front();
        }
        Ok(records.len() > before)
    }
}

async fn open(client: &Client, name: &str, insists: bool) -> Result<Option<Consumer>, ClientError> {
    let found =
        if insists { client.existing_topic(name).await } else { client.refresh_topic(name).await };
    match found {
        Ok(_) => {
            let config = ConsumerConfig { committed_only: true, ..ConsumerConfig::default() };
            Consumer::open(client, name, &[], Start::Earliest, config).await.map(Some)
        }
        Err(ClientError::UnknownTopic(_)) => Ok(None),
        Err(error) if insists => Err(error),
        Err(_) => Ok(None),
    }
}

impl<'a> Lines<'a> {
    pub(super) fn new(script: &'a str) -> Lines<'a> {
        Lines { script, running: None, next_run: Instant::now(), last: String::new() }
    }

    /// Does not wait for the command. While the application runs, it may fail, and its last line may be incomplete.
    pub(super) fn look(
        &mut self,
        environment: &Environment,
        records: &mut Vec<Record>,
    ) -> Result<bool, Failure> {
        let Some(running) = &mut self.running else {
            let is_due = self.next_run <= Instant::now();
            self.running = is_due.then(|| environment.shell(OPTION, self.script)).transpose()?;
            return Ok(false);
        };
        let Some(Printed { status, mut output, took, .. }) = running.result()? else {
            return Ok(false);
        };
        (self.running, self.next_run) =
            (None, Instant::now() + (2 * took).clamp(PAUSE, 20 * PAUSE));
        output.truncate(output.rfind('\n').map_or(output.len(), |end| end + 1));
        Ok(status.success() && self.take(output, records))
    }

    /// Runs the command now. The inner error says how it has failed.
    pub(super) async fn read(
        &mut self,
        environment: &Environment,
        records: &mut Vec<Record>,
        insists: bool,
    ) -> Result<Result<bool, Failure>, Failure> {
        self.running = None;
        let mut printed = environment.shell(OPTION, self.script)?.wait().await?;
        for _ in (1..ATTEMPTS).filter(|_| insists) {
            if !printed.status.success() {
                tokio::time::sleep(PAUSE).await;
                printed = environment.shell(OPTION, self.script)?.wait().await?;
            }
        }
        Ok(if printed.status.success() {
            Ok(self.take(printed.output, records))
        } else {
            Err(printed.failure(OPTION))
        })
    }

    fn take(&mut self, output: String, records: &mut Vec<Record>) -> bool {
        let has_changed = output.trim_end() != self.last.trim_end();
        if has_changed {
            *records =
                output.lines().filter(|it| !it.trim().is_empty()).map(Record::of_line).collect();
            self.last = output;
        }
        has_changed
    }
}
