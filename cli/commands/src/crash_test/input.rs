//! `--input`: all records, read and checked before the first scenario.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use kraft_admin::block_on;
use kraft_admin::input::FileLimit;
use kraft_admin::report::{Context, Failure};
use kraft_client::{Client, Consumer, ConsumerConfig, Start};
use kraft_local::cluster::{Ephemeral, NewCluster, Shape};

use kraft_verdict::crash::{Partition, Record};

use super::args::CrashTestArgs;
use super::results::read_to_end;
use crate::fixture::{self, lines};
use crate::program::this_binary;
use crate::records::{FileRecord, Purpose, RecordReader, Syntax};

/// The records of a file are kept in memory, and fed in each scenario.
const LIMIT: FileLimit = FileLimit { mebibytes: 128, of: "the input of a crash test" };
/// Three for the start, the disturbance and the end.
const FEWEST: usize = 3;

pub(super) struct InputRecord {
    pub topic: String,
    pub content: FileRecord,
    /// Such as "line 3 of 'orders.jsonl'".
    pub origin: String,
}

#[derive(Default)]
pub(super) struct Input {
    /// Those of several topics take turns.
    pub records: Vec<InputRecord>,
    pub aborted: Vec<InputRecord>,
    /// With the number of partitions that each needs, if the input says it.
    pub topics: BTreeMap<String, Option<i32>>,
}

impl InputRecord {
    pub(super) fn at(&self, place: (Partition, i64)) -> Record {
        let FileRecord { key, value, .. } = &self.content;
        Record::of_topic(place, key.as_deref(), value.as_deref(), self.content.headers())
    }
}

impl Input {
    pub(super) fn read(args: &CrashTestArgs) -> Result<Input, Failure> {
        let (mut input, mut all) = (Input::default(), Vec::new());
        for given in &args.input {
            let named = given.split_once('=').filter(|_| !Path::new(given).exists());
            let files = match named {
                Some(("", _) | (_, "")) => {
                    return Err(Failure::usage(format!("'{given}' is not TOPIC=FILE")));
                }
                Some((_, file)) if Path::new(file).is_dir() || file.ends_with(".tar") => {
                    return Err(Failure::usage(format!(
                        "'{file}' is a fixture, which has its own topics"
                    ))
                    .next(format!("write --input {file}")));
                }
                Some((topic, file)) => BTreeMap::from([(topic.to_owned(), PathBuf::from(file))]),
                None if Path::new(given).is_dir() => {
                    block_on(lines::files(Path::new(given), Purpose::CrashTest))?
                }
                None if Syntax::by_name(given).is_some() => {
                    return Err(Failure::usage(format!("--input {given} names no topic"))
                        .next(format!("write --input TOPIC={given}")));
                }
                None => {
                    all.extend(block_on(input.of_saved(Path::new(given), &args.output_topic))?);
                    continue;
                }
            };
            for (topic, file) in files {
                if named.is_some() || !args.output_topic.contains(&topic) {
                    all.push(block_on(of_lines(&topic, &file))?);
                }
            }
        }
        let mut turns = Vec::new();
        for records in all {
            let count = records.len() as f64;
            turns.extend(
                records.into_iter().enumerate().map(|(index, it)| (index as f64 / count, it)),
            );
        }
        turns.sort_by(|one, other| one.0.total_cmp(&other.0));
        for (_, record) in turns {
            let needed = input.topics.entry(record.topic.clone()).or_default();
            *needed = record.content.partition.map(|it| it + 1).max(*needed);
            if record.content.is_aborted {
                input.aborted.push(record)
            } else {
                input.records.push(record)
            }
        }
        input.check(args).map(|()| input)
    }

    fn check(&self, args: &CrashTestArgs) -> Result<(), Failure> {
        if self.records.len() < FEWEST {
            let why = format!(
                "it has {} records, and a scenario needs at least {FEWEST}",
                self.records.len()
            );
            return Err(Failure::new("the input is too short")
                .because(why)
                .next("a few hundred keep an application busy"));
        }
        if let Some(topic) = args.output_topic.iter().find(|it| self.topics.contains_key(*it)) {
            return Err(Failure::usage(format!("'{topic}' is both input and output"))
                .next("name the topic that the application writes"));
        }
        let Some(id) = &args.id else { return Ok(()) };
        if !args.has_output() {
            return Err(
                Failure::usage("--id needs results").next("add --output-topic or --output-command")
            );
        }
        if self.records.iter().all(|it| id.of(&it.at(Default::default())).is_none()) {
            let first = &self.records[0];
            return Err(Failure::new(format!("no record of the input has the id '{id}'"))
                .because(format!("{} is {}", first.origin, first.at(Default::default())))
                .next("--id is 'key', or a JSON pointer to a string or a number in the value, such as /id"));
        }
        Ok(())
    }

    /// The committed records of a saved fixture, by way of a cluster.
    async fn of_saved(
        &mut self,
        file: &Path,
        outputs: &[String],
    ) -> Result<Vec<Vec<InputRecord>>, Failure> {
        let failed = || format!("cannot read the input '{}'", file.display());
        file.metadata().doing(failed)?;
        let running =
            Ephemeral::start(&this_binary()?, NewCluster::of(Shape::Combined(1)), false).await?;
        let options = running.cluster.client_options();
        let loaded = fixture::load(
            options.clone(),
            crate::schemas::own_registry(&running.dir, &running.cluster)?,
            file,
            false,
            std::future::pending(),
        )
        .await?;
        let (client, mut all) = (Client::new(options), Vec::new());
        for topic in loaded.topics.iter().filter(|it| !outputs.contains(&it.name) && it.records > 0)
        {
            self.topics.insert(topic.name.clone(), Some(topic.partitions as i32));
            let config = ConsumerConfig { committed_only: true, ..ConsumerConfig::default() };
            let mut consumer = Consumer::open(&client, &topic.name, &[], Start::Earliest, config)
                .await
                .doing(failed)?;
            let mut partitions = BTreeMap::<_, Vec<_>>::new();
            read_to_end(&mut consumer, &mut |partition, it| {
                let origin = format!(
                    "{}/{partition} offset {} of '{}'",
                    topic.name,
                    it.offset.0,
                    file.display()
                );
                let owned = |bytes: Option<&[u8]>| bytes.map(<[u8]>::to_vec);
                let record = FileRecord {
                    key: owned(it.key),
                    value: owned(it.value),
                    headers: it
                        .headers()
                        .map(|(name, value)| (name.to_vec(), owned(value)))
                        .collect(),
                    timestamp_ms: Some(it.timestamp_ms),
                    partition: Some(partition),
                    ..FileRecord::default()
                };
                partitions.entry(partition).or_default().push(InputRecord {
                    topic: topic.name.clone(),
                    content: record,
                    origin,
                });
            })
            .await?;
            all.extend(partitions.into_values());
        }
        running.end().map(|()| all)
    }
}

async fn of_lines(topic: &str, file: &Path) -> Result<Vec<InputRecord>, Failure> {
    let failed = || format!("cannot read the input '{}'", file.display());
    let (mut reader, mut records, mut size) =
        (RecordReader::of_file(file, Purpose::CrashTest, failed())?, Vec::new(), 0);
    while let Some(record) = reader.next().await? {
        let origin = format!("line {} of '{}'", record.line, file.display());
        size += (record.size() + origin.len()) as u64;
        LIMIT.check(size).doing(failed)?;
        records.push(InputRecord { topic: topic.to_owned(), content: record, origin });
    }
    Ok(records)
}
