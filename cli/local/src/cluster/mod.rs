//! A cluster on this machine: its directory, its processes, and the supervisor that keeps them.
//!
//! ```text
//! .kraft/
//!   .gitignore        keeps all of this out of git
//!   cluster.json      ids, roles and ports of the nodes
//!   supervisor.json   pids with their start times, restarts, last exits
//!   supervisor.lock   locked while the supervisor runs, which ends if this file is deleted or moved
//!   supervisor.log    output of a detached supervisor
//!   secure/           certificates and properties for clients, with `kraft up --secure`
//!   faults/           what `kraft cut`, `slow` and `answer` have ordered, skipped time, and taps
//!   acknowledged/     the ledger of `--verify`
//!   node-1/           node.properties, node.log, data/
//!   ...
//! ```

mod background;
mod bridge;
mod clients;
mod clock;
mod create;
mod diagnosis;
mod ephemeral;
mod faults;
mod files;
mod kill;
mod layout;
pub(crate) mod ledger;
mod level;
mod logins;
mod new_ports;
mod node_files;
mod place;
mod port_owner;
mod ports;
mod process;
mod proxies;
mod ps;
mod readiness;
mod registry;
mod restart;
mod scale;
mod secure;
mod spawn;
mod state;
mod state_file;
mod supervisor;
mod taps;

pub use background::{Background, await_cluster, until_stuck};
pub use clients::{NewClient, add_client};
pub use clock::{advance, compact, end_sessions};
pub use create::{NewCluster, create, has_settings, lock_directory};
pub(crate) use diagnosis::refuse_foreign_answers;
pub use diagnosis::{Cause, Diagnosis, diagnose, has_come_up, with_causes};
pub use ephemeral::{Ephemeral, input_closed, supervise_until_closed};
pub(crate) use faults::avoid_cuts;
pub use faults::{
    REPORT_TAP, cut_off, end_all, heal, mute, network, note_fault, order, ordered_cuts, resume,
    resume_all,
};
pub(crate) use files::is_cluster;
pub use files::{SupervisorLock, is_supervised};
pub use kill::{Accident, Killed, kill, not_running};
pub use layout::CONTAINERS_LOGIN;
pub use layout::{Cluster, Node, Shape, remove_abandoned};
pub use ledger::{begin_ledger, create_empty_ledger};
pub use level::raise_level;
pub use logins::{add_first_users, how_to_connect};
pub use new_ports::{PortChanges, await_new_ports, change_ports, check_ports};
pub use node_files::DISK_RESERVE_BYTES;
pub use node_files::keep_settings;
pub use place::keep_out_of_git;
pub use ports::keep_ports;
pub use ports::{DEFAULT_BROKER as DEFAULT_BROKER_PORT, Ports, bind_unshared, why_not_free};
pub use process::{ProcessId, Signal, Stat, end};
pub use proxies::proxy_exceptions;
pub use readiness::{READY_LIMIT, wait_until_ready};
pub use registry::{REGISTRY_VARIABLES, registry_port};
pub use scale::{NewNode, add_node, check_removal, remove_node};
pub use spawn::{Options as SupervisorOptions, faults_dir};
pub use state::{LastExit, NodeOrder, NodeState, SupervisorState, page_address};
pub use supervisor::{Notice, supervise};
pub use taps::{answer_path, ask_report, has_report, open_tap};
