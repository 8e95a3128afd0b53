//! Share groups (KIP-932). The coordinator tells members which partitions to ask, and keeps the progress that the leaders of
//! these partitions store. Nothing is exclusive, so no member waits for another.

mod assignment;
mod group;
mod members;
mod operations;
mod progress;
mod request;

pub use group::{Granted, ShareGroup, ShareMember, ShareRecord};
pub(crate) use progress::{delete_share_group, forget_topics};
pub use request::{
    DescribedShareMember, ShareGroupDescription, ShareHeartbeat, ShareOffset, ShareRequest,
    ShareResponse,
};
