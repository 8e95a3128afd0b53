//! Streams groups (KIP-1071): groups of the consumer protocol whose members own *tasks* instead of partitions.
//!
//! A task in a role is written as a partition of an imaginary topic (`task.rs`). So epochs, revocation, records and the rules
//! N3 to N15 are those of the folder `consumer`. This one adds the topology, its topics, and the assignor.

mod assignor;
mod describe;
mod heartbeat;
mod layout;
mod request;
mod task;
mod topology;

pub use assignor::assign;
pub use describe::{describe, phase};
pub use layout::Obstacle;
pub use request::{
    DescribedStreamsMember, Hosted, StreamsBeat, StreamsGroupDescription, StreamsHeartbeat,
};
pub use task::{Task, TaskIds, Tasks};
pub use topology::{Application, InternalTopic, Process, Subtopology, Topology, UserEndpoint};
