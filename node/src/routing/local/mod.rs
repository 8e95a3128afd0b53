//! What only the nodes of a local cluster have: injected errors, the ledger, and work that a command wants done now.

mod faulty_backend;
mod ledger;
mod maintenance;

pub(crate) use faulty_backend::FaultyBackend;
pub(crate) use ledger::note_topics;
pub(crate) use maintenance::Maintenance;
mod registry;
pub(crate) use registry::LocalRegistry;
