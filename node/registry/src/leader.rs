//! The registry on the leader of `_schemas/0`: the shell of [`Registrar`].
//!
//! It does nothing between requests. Each one first replays what the log has gained, also from other writers.

use std::cell::RefCell;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use kraft_base::registry::{ApiRequest, ApiResponse, RegistryAnswer, RegistryQuestion, Unanswered};
use kraft_base::trace::Recorder;
use kraft_isolation::Workers;
use kraft_model::coordinator::Fold;
use kraft_model::metadata::{Image, ResourceKind};
use kraft_model::schemas::{
    Change, Effect, Event, Outcome, Record, Refusal, Registrar, Registry, RegistryService,
    SCHEMAS_TOPIC, Standing, Start,
};
use kraft_model::shell::coordinator::Chunk;
use kraft_model::trace::Track;
use kraft_model::{Epoch, ErrorCode, LeaderEpoch, Offset, Shipped, TopicPartition};
use kraft_records::{BatchBuilder, BatchIter, Codec, Identity, RecordError};
use tokio::sync::Mutex;

use crate::api::{self, Call, Error, Parser, Plan, Route};
use crate::broker::Broker;
use crate::codec;
use crate::lanes::Lanes;

/// The topic may be created again, and an unclean election may change its records.
type Leadership = (TopicPartition, LeaderEpoch);

pub(crate) struct Leader<B> {
    pub broker: B,
    /// One change or replay at a time.
    shell: Mutex<Shell>,
    /// The machine's committed state, for reads that need not wait for a change.
    published: RefCell<(Option<Leadership>, Registry)>,
    pub parser: Parser,
    pub lanes: Lanes,
}

#[derive(Default)]
struct Shell {
    machine: Option<(Leadership, Registrar, Option<Track>)>,
    recorder: Option<Recorder>,
}

impl Shell {
    fn step(&mut self, event: Event) -> Result<Vec<Effect>, ErrorCode> {
        let mut effects = Vec::new();
        if let (Some((_, machine, track)), Some(recorder)) = (&mut self.machine, &mut self.recorder)
        {
            recorder.step(track, machine, &mut (), event, &mut effects);
            recorder.write().map_err(storage_error)?;
        }
        Ok(effects)
    }

    fn committed(&self) -> Registry {
        self.machine.as_ref().map(|it| it.1.committed().clone()).unwrap_or_default()
    }
}

/// Somebody else may have created the topic, or changed it.
fn warn_unless_compacted(image: &Image) {
    if image.config(ResourceKind::Topic, SCHEMAS_TOPIC, "cleanup.policy") != Some("compact") {
        tracing::warn!(
            "retention will delete schemas, and their ids will be given again: set cleanup.policy=compact for {SCHEMAS_TOPIC}"
        );
    }
}

fn storage_error(error: impl std::fmt::Display) -> ErrorCode {
    tracing::error!(%error, "the schema registry cannot answer");
    ErrorCode::KafkaStorageError
}

impl<B: Broker> Leader<B> {
    pub(crate) fn new(broker: B, workers: Arc<Workers>) -> Leader<B> {
        let (shell, published, lanes) = Default::default();
        Leader { broker, shell, published, parser: Parser::new(workers), lanes }
    }

    pub(crate) async fn plan(
        &self,
        registry: Registry,
        request: &ApiRequest,
    ) -> Result<Plan, ErrorCode> {
        let (call, request, alive) = (Call::of(request), request.clone(), Arc::new(()));
        let parser = self.parser.while_alive(&alive);
        let plan = move || api::plan_with(&registry, &request, &parser);
        match call {
            Ok(call) if call.parses() => self.lanes.schemas.run(plan).await,
            // Deserializers ask for these, and each has one schema.
            Ok(call)
                if matches!(call.route, Route::Schema(..))
                    && call.parameter("format").is_none() =>
            {
                Ok(plan())
            }
            _ => self.lanes.reads.run(plan).await,
        }
    }

    pub(crate) async fn answer(
        &self,
        partition: TopicPartition,
        request: &ApiRequest,
    ) -> Result<ApiResponse, Unanswered> {
        loop {
            let standing = self.broker.standing(partition).await?;
            let registry =
                self.replayed((partition, standing.epoch), standing.high_watermark).await?;
            let response = match self.plan(registry, request).await? {
                Plan::Lasting(response) => return Ok(response),
                Plan::Current(response) => response,
                Plan::Change(change, respond) => {
                    match self.submit(partition, change.clone()).await? {
                        Some(Ok(outcome)) => return Ok(api::ok(&respond(outcome))),
                        // The registry has changed since it was read.
                        None | Some(Err(Refusal::Stale)) => continue,
                        Some(Err(refusal)) => Error::refused(&change, refusal).into(),
                    }
                }
            };
            return self
                .confirm(partition, &standing)
                .await
                .map(|()| response)
                .map_err(Unanswered::from);
        }
    }

    /// R6
    async fn confirm(
        &self,
        partition: TopicPartition,
        standing: &Standing,
    ) -> Result<(), ErrorCode> {
        let ask = |witness: &_| self.broker.ask(*witness, RegistryQuestion::LeaderEpoch(partition));
        let (mut answers, mut confirmations) =
            (FuturesUnordered::from_iter(standing.witnesses.iter().map(ask)), 0);
        while !standing.is_current(confirmations, Shipped) {
            let answer = answers.next().await.ok_or(ErrorCode::NotLeaderOrFollower)?;
            confirmations += usize::from(
                matches!(answer, Some(RegistryAnswer::LeaderEpoch(Ok(it))) if it <= standing.epoch),
            );
        }
        Ok(())
    }

    /// With all records below `end`.
    async fn replayed(&self, leadership: Leadership, end: Offset) -> Result<Registry, ErrorCode> {
        let (of, registry) = self.published.borrow().clone();
        if of == Some(leadership) && registry.end() >= end {
            return Ok(registry);
        }
        self.catch_up(&mut *self.shell.lock().await, leadership, end).await
    }

    async fn catch_up(
        &self,
        shell: &mut Shell,
        leadership: Leadership,
        end: Offset,
    ) -> Result<Registry, ErrorCode> {
        if shell.machine.as_ref().is_none_or(|it| it.0 != leadership) {
            warn_unless_compacted(&self.broker.images().borrow());
            let recorder = shell.recorder.take().map_or_else(|| self.broker.open_recorder(), Ok);
            let track =
                shell.recorder.insert(recorder.map_err(storage_error)?).begin(&(), || Start);
            shell.machine = Some((leadership, Registrar::of(RegistryService, Shipped), track));
        }
        // A change whose client has gone may be in the log, or not.
        shell.step(Event::LostLeadership)?;
        while let from = shell.committed().end()
            && from < end
        {
            let (start, batches) = self.broker.read(leadership.0, leadership.1, from).await?;
            let chunk = kraft_platform::spawn_blocking(move || decode(from.max(start), batches));
            let Chunk { batches, end } =
                chunk.await.map_err(storage_error)?.map_err(storage_error)?;
            for (base, records) in batches.into_iter().chain([(end, Vec::new())]) {
                shell.step(Event::Committed {
                    base,
                    end: base.plus(records.len() as i64),
                    records,
                })?;
            }
        }
        self.published.replace((Some(leadership), shell.committed()));
        Ok(shell.committed())
    }

    /// `None` if the change was not made because the log has other records, or needs no records after all.
    async fn submit(
        &self,
        partition: TopicPartition,
        request: Change,
    ) -> Result<Option<Result<Outcome, Refusal>>, Unanswered> {
        let shell = &mut *self.shell.lock().await;
        let Standing { epoch, end, .. } = self.broker.standing(partition).await?;
        let next = self.catch_up(shell, (partition, epoch), end).await?.end();
        shell.step(Event::Lead { epoch: Epoch(epoch.0), next })?;
        let (mut effects, mut has_appended) =
            (shell.step(Event::Request { id: 0, request, entropy: 0 })?, false);
        while !effects.is_empty() {
            match effects.remove(0) {
                Effect::Append { base, records } => {
                    match self
                        .broker
                        .append(partition, epoch, base, batch(&records, self.broker.now_ms())?)
                        .await
                    {
                        Ok(()) => has_appended = true,
                        Err(ErrorCode::OffsetOutOfRange) => return Ok(None),
                        Err(code) => {
                            return Err(Unanswered {
                                code,
                                is_in_doubt: has_appended || code != ErrorCode::NotEnoughReplicas,
                            });
                        }
                    }
                    effects.extend(shell.step(Event::Committed {
                        base,
                        end: base.plus(records.len() as i64),
                        records,
                    })?);
                    self.published.replace((Some((partition, epoch)), shell.committed()));
                }
                Effect::Reply { response, .. } => {
                    return Ok(Some(response).filter(|it| has_appended || it.is_err()));
                }
                other => return Err(storage_error(format!("{other:?}")).into()),
            }
        }
        Ok(None)
    }
}

fn batch(records: &[Record], now_ms: i64) -> Result<Bytes, ErrorCode> {
    let mut builder = BatchBuilder::new(0);
    for (key, value) in records.iter().map(codec::encode) {
        builder.append(now_ms, Some(&key), value.as_deref());
    }
    Ok(builder.seal(Codec::None, Identity::NONE).map_err(storage_error)?.bytes)
}

/// A record that cannot be read is skipped: it must not take all other schemas with it.
fn decode(from: Offset, batches: Vec<Bytes>) -> Result<Chunk<Record>, RecordError> {
    let (mut chunk, mut scratch, mut unreadable) =
        (Chunk { batches: Vec::new(), end: from }, Vec::new(), Vec::new());
    for batch in batches.into_iter().flat_map(BatchIter::new) {
        let batch = batch?;
        batch.for_each_record(&mut scratch, |record| {
            if record.offset >= from && !batch.header.is_control() {
                match codec::decode(record.offset, record.key.unwrap_or_default(), record.value) {
                    Ok(decoded) => chunk.add(record.offset, decoded),
                    Err(why) => unreadable.push((record.offset, why)),
                }
            }
        })?;
        chunk.end = chunk.end.max(Offset(batch.end_offset()));
    }
    if let Some((offset, why)) = unreadable.first() {
        let count = unreadable.len();
        tracing::warn!(count, %offset, why, "the schema registry skips records of {SCHEMAS_TOPIC} that it cannot read");
    }
    Ok(chunk)
}
