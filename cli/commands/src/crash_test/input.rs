//! `--input`: all records, read and checked before the first scenario.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use kraft_admin::block_on;
use kraft_client::{Client, Consumer, ConsumerConfig, Start};
use kraft_formats::input::FileLimit;
use kraft_local::cluster::{Ephemeral, NewCluster, Shape};
use kraft_local::program::this_binary;
use kraft_model::schemas::SCHEMAS_TOPIC;
use kraft_output::{Context, Failure};

use super::args::CrashTestArgs;
use super::decoder::{Decoder, framed};
use super::results::{owned, read_to_end};
use super::schemas::{Encoding, encoded};
use crate::fixture;
use kraft_admin::fixture::lines;
use kraft_admin::writing::Encoder;
use kraft_formats::records::{FileRecord, Purpose, RecordReader, Syntax};

/// The records of a file are kept in memory, and fed in each scenario.
const LIMIT: FileLimit = FileLimit { mebibytes: 128, of: "the input of a crash test" };
/// Three for the start, the disturbance and the end.
const FEWEST: usize = 3;

pub(super) struct InputRecord {
    pub topic: String,
    pub content: FileRecord,
    /// Such as "line 3 of 'orders.jsonl'".
    pub origin: String,
    /// One of [`Input::encodings`], if it is plain JSON for a schema.
    pub encoding: Option<usize>,
}

#[derive(Default)]
pub(super) struct Input {
    /// Those of several topics take turns.
    pub records: Vec<InputRecord>,
    pub aborted: Vec<InputRecord>,
    /// With the number of partitions that each needs, if the input says it.
    pub topics: BTreeMap<String, Option<i32>>,
    pub encodings: Vec<Encoding>,
    /// The saved fixtures that have schemas.
    pub with_schemas: Vec<PathBuf>,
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
                    let dir = named.is_none().then(|| given.into());
                    all.push(block_on(input.of_lines(args, Encoding { topic, dir }, &file))?);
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
        let has_schemas = !self.with_schemas.is_empty()
            || !args.new.schema.is_empty()
            || args.new.fixture.is_some();
        // The fields of the others show only in a scenario, which has their schemas.
        let is_plain = |it: &InputRecord| {
            it.encoding.is_none()
                && (!has_schemas || framed(&it.content).iter().all(Option::is_none))
        };
        let plain = |it: &InputRecord| Decoder::of(None).record(Default::default(), &it.content);
        if self.records.iter().all(|it| is_plain(it) && id.of(&plain(it)).is_none()) {
            let first = &self.records[0];
            return Err(Failure::new(format!("no record of the input has the id '{id}'"))
                .because(format!("{} is {}", first.origin, plain(first)))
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
        if loaded.schemas > 0 || loaded.topics.iter().any(|it| it.name == SCHEMAS_TOPIC) {
            self.with_schemas.push(file.to_owned());
        }
        let is_input = |name: &String| !outputs.contains(name) && name != SCHEMAS_TOPIC;
        for topic in loaded.topics.iter().filter(|it| is_input(&it.name) && it.records > 0) {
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
                partitions.entry(partition).or_default().push(InputRecord {
                    topic: topic.name.clone(),
                    content: owned(partition, &it),
                    origin,
                    encoding: None,
                });
            })
            .await?;
            all.extend(partitions.into_values());
        }
        running.end().map(|()| all)
    }

    async fn of_lines(
        &mut self,
        args: &CrashTestArgs,
        schemas: Encoding,
        file: &Path,
    ) -> Result<Vec<InputRecord>, Failure> {
        let failed = || format!("cannot read the input '{}'", file.display());
        let (topic, files) = (schemas.topic.clone(), schemas.files(&args.new)?);
        let encoding = files.iter().any(Option::is_some).then_some(self.encodings.len());
        self.encodings.extend(encoding.map(|_| schemas));
        let encoder = Encoder::of_files(None, &topic, files).await?;
        let (mut reader, mut records, mut size) =
            (RecordReader::of_file(file, Purpose::CrashTest, failed())?, Vec::new(), 0);
        while let Some(record) = reader.next().await? {
            let origin = format!("line {} of '{}'", record.line, file.display());
            size += (record.size() + origin.len()) as u64;
            LIMIT.check(size).doing(failed)?;
            encoded(&record, &encoder).map_err(|why| Failure::new(failed()).because(why))?;
            records.push(InputRecord { topic: topic.clone(), content: record, origin, encoding });
        }
        Ok(records)
    }
}
