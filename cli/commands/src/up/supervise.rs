//! The hidden `kraft supervise`, which `kraft up --detach` leaves behind.

use kraft_admin::block_on;
use kraft_local::cluster::{self, Cluster, Notice, SupervisorOptions, SupervisorState};
use kraft_local::program::this_binary;
use kraft_local::target::Dir;
use kraft_output::{Failure, line};
use kraft_page::Ui;

use super::serve_page;

/// Run the nodes of a cluster ('up --detach' starts this)
#[derive(Debug, clap::Args)]
pub struct SuperviseArgs {
    #[command(flatten)]
    dir: Dir,
    #[arg(long)]
    no_restart: bool,
    /// End the cluster when standard input closes, and delete its directory
    #[arg(long)]
    ephemeral: bool,
    /// Do not delete the directory
    #[arg(long, requires = "ephemeral")]
    keep: bool,
    /// The directory is still to be made: wait for a byte on standard input
    #[arg(long, requires = "ephemeral")]
    early: bool,
    #[arg(long)]
    ui_port: Option<u16>,
    #[arg(long, default_value_t)]
    schema_registry_port: u16,
}

pub fn supervise(args: &SuperviseArgs) -> Result<(), Failure> {
    if !args.early {
        crate::containers::leave_terminal()?;
    } else if !cluster::await_cluster(&args.dir.dir)? {
        return Ok(());
    }
    let cluster = Cluster::load(&args.dir.dir)?;
    let options = SupervisorOptions {
        dir: args.dir.dir.clone(),
        program: this_binary()?,
        restart: !args.no_restart,
        page: args.ui_port,
        registry: args.schema_registry_port,
    };
    let (options, page) = serve_page(&cluster, &options);
    block_on(async {
        let mut watcher = |_: &SupervisorState, notice: Notice| {
            page.iter().for_each(Ui::wake);
            // The supervisor's log.
            drop(line(&notice.to_string()));
        };
        if args.ephemeral {
            if !args.keep {
                kraft_storage::fs::skip_syncs();
            }
            cluster::supervise_until_closed(&cluster, &options, args.keep, &mut watcher).await
        } else {
            cluster::supervise(
                &cluster,
                &options,
                cluster::keep_ports(cluster.ports()),
                &mut watcher,
            )
            .await
        }
    })
}
