//! The judge decides whether the results of an application keep its promise. It does no I/O and has
//! no clock: the engine gives it the facts of each run, and asks it every question about a verdict.
//!
//! ```text
//!   two undisturbed Runs ──▶ Judge::learn ──┬─▶ Ledger: what each place must get
//!                                           ├─▶ Baseline: the results on which they agree
//!                                           └─▶ AppProfile: which scenarios apply
//!
//!   the Run of a Scenario ──▶ Judge::violations ──▶ Violation ──▶ Finding ──▶ Summary
//!        ▲                                                (diagnosis, timeline)
//!   Activity (from the brokers' tap), and SettleDetector, which says when a run is over
//! ```
//!
//! | module | question |
//! |---|---|
//! | `criteria`, `id` | What has the user promised, and where are the results? |
//! | `statement`, `ledger`, `self_test` | What must each place get, and would a loss there be noticed? |
//! | `table`, `scenario`, `profile` | Which scenarios exist, and which apply to this application? |
//! | `record`, `fields`, `run`, `activity`, `history` | What has happened in one run? |
//! | `settling`, `giving_up` | Is the application done, does it stand still, or has it given a record up? |
//! | `learning`, `baseline`, `field_roles`, `comparison` | What do the undisturbed runs show, and how does a run differ? |
//! | `oracles`, `dead_letters`, `violation` | What has gone wrong in a run? |
//! | `diagnosis`, `loss`, `causes` | Which mistake does the run have evidence of? |
//! | `timeline`, `judgement`, `summary`, `untested`, `secrets` | What is the user told? |
//! | `acceptance`, `accepting` | Which findings are known, and which are new? |
//! | `discovery` | For `--init`: where are the results, and what is their id? |
//!
//! Read [`Run`] and [`Judge`] first, and then [`Summary`].

mod acceptance;
mod accepting;
mod activity;
mod baseline;
mod causes;
mod comparison;
mod criteria;
mod dead_letters;
mod diagnosis;
mod discovery;
mod field_roles;
mod fields;
mod giving_up;
mod history;
mod id;
mod judgement;
mod learning;
mod ledger;
mod loss;
mod oracles;
mod profile;
mod record;
mod run;
mod scenario;
mod secrets;
mod self_test;
mod settling;
mod statement;
mod summary;
mod table;
#[cfg(test)]
mod tests;
mod timeline;
mod untested;
mod violation;

pub use acceptance::{Acceptance, Sighting};
pub(crate) use activity::{Activity, Call, CallFate, REGISTRY, RequestStep, Traffic};
pub use causes::Cause;
pub use criteria::{Criteria, Output, Promise};
pub use discovery::{Observation, Sink, SinkKind};
pub(crate) use fields::{IdRank, last_name, words_of};
pub(crate) use giving_up::Delivered;
pub(crate) use history::Action;
pub use history::{Actor, Moment};
pub use id::IdRule;
pub(crate) use judgement::Judgement;
pub use judgement::{Finding, Outcome};
pub(crate) use learning::InputSize;
pub use ledger::Tally;
pub(crate) use oracles::Judge;
pub(crate) use profile::{AppProfile, Port, TableUse};
pub(crate) use record::{ChangedRow, Partition, Position, REQUESTS, Record, RecordPool, Side};
pub(crate) use run::{Reread, Run, Unreached};
pub use scenario::{Scenario, Selection};
pub use secrets::{has_secret, masked, secrets_in};
pub(crate) use settling::{Ending, LateResults, Progress, SettleDetector, SettlesOn};
pub use statement::{Expected, Statement};
pub use summary::{ScenarioSummary, Summary, Verdict};
pub use table::Disturbance;
pub use violation::ViolationKind;
