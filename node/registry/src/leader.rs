//! Answers requests on the leader of `_schemas/0`. This is the shell of the model's [`Registrar`]: it
//! feeds that machine with the log, and appends what it decides.
//!
//! Nothing runs between requests. Each one first replays what the log has gained, also from other
//! writers. [`Leader::answer`] shows the whole way of a request.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::sync::Arc;

use kraft_base::limits::REGISTRY_LEASE;
use kraft_base::registry::{ApiRequest, ApiResponse, Unanswered};
use kraft_base::trace::Recorder;
use kraft_isolation::Workers;
use kraft_model::coordinator::Fold;
use kraft_model::metadata::{Image, ResourceKind};
use kraft_model::schemas::{
    Change, Effect, Event, Outcome, Record, Refusal, Registrar, Registry, RegistryService,
    SCHEMAS_TOPIC, Standing, Start,
};
use kraft_model::trace::Track;
use kraft_model::{Epoch, ErrorCode, LeaderEpoch, Offset, Shipped, TopicPartition};
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep_until};

use crate::api::{self, Call, Error, Parser, Plan};
use crate::batches;
use crate::broker::Broker;
use crate::confirmation::Confirmations;
use crate::lanes::Lanes;
use crate::revision::Revision;

pub(crate) struct Leader<B> {
    pub broker: B,
    /// The lock allows one change or replay at a time.
    shell: Mutex<Shell>,
    /// This is a copy of the machine's committed state, so that a read need not wait for a change.
    published: RefCell<Option<Published>>,
    /// Until then some broker may validate records without asking for the [`Revision`].
    leased_until: Cell<Instant>,
    pub confirmations: Confirmations,
    pub parser: Parser,
    pub lanes: Lanes,
}

/// A replayed state is valid only within one leadership. The topic may be created again, and an unclean
/// election may change its records.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Leadership {
    partition: TopicPartition,
    epoch: LeaderEpoch,
}

struct Published {
    leadership: Leadership,
    registry: Registry,
}

/// What has become of a change.
enum Submitted {
    Committed(Outcome),
    Refused(Refusal),
    /// The registry has changed since the plan was made, so the request needs a new plan.
    Outdated,
}

impl<B: Broker> Leader<B> {
    pub(crate) fn new(broker: B, workers: Arc<Workers>) -> Leader<B> {
        Leader {
            broker,
            shell: Mutex::default(),
            published: RefCell::default(),
            leased_until: Cell::new(Instant::now()),
            confirmations: Confirmations::default(),
            parser: Parser::new(workers),
            lanes: Lanes::default(),
        }
    }

    /// Replays the log, plans the request, and submits the change if it is one. Planning holds no lock,
    /// because comparing schemas can take seconds.
    pub(crate) async fn answer(
        &self,
        partition: TopicPartition,
        request: &ApiRequest,
    ) -> Result<ApiResponse, Unanswered> {
        loop {
            let standing = self.broker.standing(partition).await?;
            let leadership = Leadership { partition, epoch: standing.epoch };
            let registry = self.replayed(leadership, standing.high_watermark).await?;
            let response = match self.plan(registry, request).await? {
                Plan::Lasting(response) => return Ok(response),
                Plan::Current(response) => response,
                Plan::Change(change, respond) => match self.submit(partition, &change).await? {
                    // The commit has shown that this broker leads.
                    Submitted::Committed(outcome) => {
                        if removes_schemas(&change) {
                            sleep_until(self.leased_until.get()).await;
                        }
                        return Ok(api::ok(&respond(outcome)));
                    }
                    Submitted::Refused(refusal) => Error::refused(&change, refusal).into(),
                    Submitted::Outdated => continue,
                },
            };
            if !self.confirmations.is_current(&self.broker, partition, &standing).await {
                return Err(ErrorCode::NotLeaderOrFollower.into());
            }
            return Ok(response);
        }
    }

    /// Tells the present [`Revision`], which its receiver may believe for the time of a lease.
    pub(crate) async fn revision(
        &self,
        partition: TopicPartition,
    ) -> Result<ApiResponse, Unanswered> {
        let standing = self.broker.standing(partition).await?;
        let leadership = Leadership { partition, epoch: standing.epoch };
        let registry = self.replayed(leadership, standing.high_watermark).await?;
        self.note_lease();
        Ok(Revision::response(standing.epoch, registry.end()))
    }

    fn note_lease(&self) {
        self.leased_until.set(Instant::now() + REGISTRY_LEASE);
    }

    /// Runs [`api::plan`] in the lane for this kind of request.
    pub(crate) async fn plan(
        &self,
        registry: Registry,
        request: &ApiRequest,
    ) -> Result<Plan, ErrorCode> {
        let call = Call::of(request);
        let request = request.clone();
        // If the client goes, this future is dropped, and the parser begins no further schema.
        let is_awaited = Arc::new(());
        let parser = self.parser.while_alive(&is_awaited);
        let plan = move || api::plan(&registry, &request, &parser);
        match call {
            Ok(call) if call.parses() => self.lanes.schemas.run(plan).await,
            // Deserializers wait for these, and they are quick enough for this thread.
            Ok(call) if call.is_plain_fetch_by_id() => Ok(plan()),
            _ => self.lanes.reads.run(plan).await,
        }
    }

    /// Returns a state that has all records below `end`.
    async fn replayed(&self, leadership: Leadership, end: Offset) -> Result<Registry, ErrorCode> {
        if let Some(published) = &*self.published.borrow()
            && published.leadership == leadership
            && published.registry.end() >= end
        {
            return Ok(published.registry.clone());
        }
        self.catch_up(&mut *self.shell.lock().await, leadership, end).await
    }

    /// Replays the log up to `end`. A new leadership begins with an empty machine.
    async fn catch_up(
        &self,
        shell: &mut Shell,
        leadership: Leadership,
        end: Offset,
    ) -> Result<Registry, ErrorCode> {
        if !shell.is_of(leadership) {
            warn_unless_compacted(&self.broker.images().borrow());
            let recorder = match shell.recorder.take() {
                Some(recorder) => recorder,
                None => self.broker.open_recorder().map_err(storage_error)?,
            };
            shell.restart(leadership, recorder);
            // The last leader may just have given one.
            self.note_lease();
        }
        // A change whose client has gone may be in the log or not. The machine forgets it, and the
        // log decides.
        shell.step(Event::LostLeadership)?;
        while let from = shell.committed().end()
            && from < end
        {
            let (log_start, read) =
                self.broker.read(leadership.partition, leadership.epoch, from).await?;
            let decode = move || batches::decode(from.max(log_start), read);
            let decoded = kraft_platform::spawn_blocking(decode).await.map_err(storage_error)?;
            let chunk = decoded.map_err(storage_error)?;
            for (base, records) in chunk.batches {
                shell.commit(base, records)?;
            }
            // The last offsets may have had no record for the machine.
            shell.commit(chunk.end, Vec::new())?;
        }
        self.publish(leadership, shell);
        Ok(shell.committed())
    }

    fn publish(&self, leadership: Leadership, shell: &Shell) {
        self.published.replace(Some(Published { leadership, registry: shell.committed() }));
    }

    /// Lets the machine decide a change at the end of the log, and commits its records.
    async fn submit(
        &self,
        partition: TopicPartition,
        change: &Change,
    ) -> Result<Submitted, Unanswered> {
        let shell = &mut *self.shell.lock().await;
        let Standing { epoch, end, .. } = self.broker.standing(partition).await?;
        let leadership = Leadership { partition, epoch };
        let next = self.catch_up(shell, leadership, end).await?.end();
        shell.step(Event::Lead { epoch: Epoch(epoch.0), next })?;
        let request = Event::Request { id: 0, request: change.clone(), entropy: 0 };
        let mut effects = VecDeque::from(shell.step(request)?);
        let mut has_appended = false;
        while let Some(effect) = effects.pop_front() {
            match effect {
                Effect::Append { base, records } => {
                    let batch =
                        batches::encode(&records, self.broker.now_ms()).map_err(storage_error)?;
                    match self.broker.append(partition, epoch, base, batch).await {
                        Ok(()) => has_appended = true,
                        // Another writer has appended first.
                        Err(ErrorCode::OffsetOutOfRange) => return Ok(Submitted::Outdated),
                        Err(code) => {
                            // Only this error says that the batch was not appended.
                            let is_in_doubt = has_appended || code != ErrorCode::NotEnoughReplicas;
                            return Err(Unanswered { code, is_in_doubt });
                        }
                    }
                    effects.extend(shell.commit(base, records)?);
                    self.publish(leadership, shell);
                }
                Effect::Reply { response, .. } => {
                    return Ok(match response {
                        Ok(outcome) if has_appended => Submitted::Committed(outcome),
                        // A change that needs no records after all is answered as a read (R6).
                        Ok(_) | Err(Refusal::Stale) => Submitted::Outdated,
                        Err(refusal) => Submitted::Refused(refusal),
                    });
                }
                other => return Err(storage_error(format!("{other:?}")).into()),
            }
        }
        Ok(Submitted::Outdated)
    }
}

/// The machine, and the recorder that traces its steps. The first request starts both.
#[derive(Default)]
struct Shell {
    machine: Option<Machine>,
    recorder: Option<Recorder>,
}

struct Machine {
    leadership: Leadership,
    registrar: Registrar,
    track: Option<Track>,
}

impl Shell {
    fn is_of(&self, leadership: Leadership) -> bool {
        self.machine.as_ref().is_some_and(|machine| machine.leadership == leadership)
    }

    fn restart(&mut self, leadership: Leadership, mut recorder: Recorder) {
        let track = recorder.begin(&(), || Start);
        let registrar = Registrar::of(RegistryService, Shipped);
        self.machine = Some(Machine { leadership, registrar, track });
        self.recorder = Some(recorder);
    }

    fn step(&mut self, event: Event) -> Result<Vec<Effect>, ErrorCode> {
        let mut effects = Vec::new();
        if let Some(machine) = &mut self.machine
            && let Some(recorder) = &mut self.recorder
        {
            recorder.step(&mut machine.track, &mut machine.registrar, &mut (), event, &mut effects);
            recorder.write().map_err(storage_error)?;
        }
        Ok(effects)
    }

    /// Tells the machine that these records are committed, from the offset `base` on.
    fn commit(&mut self, base: Offset, records: Vec<Record>) -> Result<Vec<Effect>, ErrorCode> {
        let end = base.plus(records.len() as i64);
        self.step(Event::Committed { base, end, records })
    }

    fn committed(&self) -> Registry {
        match &self.machine {
            Some(machine) => machine.registrar.committed().clone(),
            None => Registry::default(),
        }
    }
}

/// After a soft deletion an id still has its schema.
fn removes_schemas(change: &Change) -> bool {
    matches!(
        change,
        Change::DeleteSubject { is_permanent: true, .. }
            | Change::DeleteVersion { is_permanent: true, .. }
    )
}

/// Somebody else may have created the topic, or changed it.
fn warn_unless_compacted(image: &Image) {
    if image.config(ResourceKind::Topic, SCHEMAS_TOPIC, "cleanup.policy") != Some("compact") {
        tracing::warn!(
            "retention will delete schemas, and their ids will be given again: set cleanup.policy=compact for {SCHEMAS_TOPIC}"
        );
    }
}

/// Logs the cause, because the client gets only a code.
fn storage_error(error: impl std::fmt::Display) -> ErrorCode {
    tracing::error!(%error, "the schema registry cannot answer");
    ErrorCode::KafkaStorageError
}
