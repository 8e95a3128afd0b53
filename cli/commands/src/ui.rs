//! `kraft ui`.

use kraft_admin::block_on;
use kraft_admin::output::line;
use kraft_admin::report::{Context, Failure};
use kraft_local::cluster::{Cluster, page_address};
use kraft_local::target::Target;
use kraft_page::{DEFAULT_PORT, Site, Ui};

/// Serve a live page of a cluster, for the browsers of this machine
///
/// It shows brokers, partitions and their leaders as they change. 'kraft up' serves this page for its
/// own cluster already; 'kraft run' and the test kits do not, but set KRAFT_DIR, with which this
/// command finds their cluster. With --bootstrap-server it works with any Kafka cluster, and changes
/// nothing but the messages that you write.
#[derive(Debug, clap::Args)]
pub struct UiArgs {
    /// The port of the page. If it is in use, another one is chosen
    #[arg(long, default_value_t = DEFAULT_PORT)]
    port: u16,
    #[command(flatten)]
    target: Target,
}

pub fn run(args: &UiArgs) -> Result<(), Failure> {
    let site = match &args.target.named_brokers()?[..] {
        [] => {
            let dir = &args.target.dir.dir;
            Site::local(dir.clone(), Cluster::load(dir)?)
        }
        brokers => {
            let (bootstrap, access) = (brokers.to_vec(), args.target.access()?);
            Site { bootstrap, access, local: None }
        }
    };
    let page = Ui::start(site, args.port)?;
    line(&format!("{}{} (Ctrl-C ends it)", page_address(page.port), page.secret_path))?;
    let interrupted = async { tokio::signal::ctrl_c().await.doing(|| "cannot wait".to_owned()) };
    block_on(interrupted)
}
