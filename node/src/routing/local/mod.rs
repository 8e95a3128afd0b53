//! What only the nodes of a local cluster have: injected errors, and work that a command wants done now.

mod faulty_backend;
mod maintenance;

pub(crate) use faulty_backend::FaultyBackend;
pub(crate) use maintenance::Maintenance;
mod registry;
pub(crate) use registry::LocalRegistry;
