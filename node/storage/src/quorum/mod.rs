//! The formats that only the controller quorum has on disk. `metadata_log` puts them together with a log.
//!
//! | file | job |
//! |---|---|
//! | `state` | the file `quorum-state`: epoch, leader and vote |
//! | `snapshot` | writes and reads snapshots of the metadata |
//! | `voters` | the control records that name the voters (KIP-853) |
//! | `control_records` | the other control records: a change of leader, a snapshot's header and footer |

pub(crate) mod control_records;
pub(crate) mod snapshot;
pub(crate) mod state;
pub(crate) mod voters;
