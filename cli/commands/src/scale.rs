//! `kraft add` and `kraft remove`: the nodes of a local cluster.

use kraft_admin::placement::{Survey, plans};
use kraft_admin::{block_on, config_value};
use kraft_local::cluster::{NewNode, add_node, check_removal, remove_node};
use kraft_local::target::{Consent, Dir, Effect};
use kraft_output::{Failure, OutputArgs};
use serde_json::json;

use super::moving::MoveArgs;
use super::select::node;

/// Add a broker or a controller to the running cluster
///
/// It gets the next id, and the settings of the other nodes. A controller becomes a voter. A broker
/// is empty until 'kraft balance'.
///
/// JSON, in one line: {id, roles, bootstrap: [HOST:PORT]}.
#[derive(Debug, clap::Args)]
pub struct AddArgs {
    /// The role of the new node. A combined node is both broker and controller
    role: Role,
    /// The broker's rack [default: that with the fewest brokers, if they have racks]
    #[arg(long)]
    rack: Option<String>,
    /// A key of this node's configuration; can be given several times
    #[arg(long, value_name = "KEY=VALUE", value_parser = config_value)]
    set: Vec<(String, String)>,
    #[command(flatten)]
    dir: Dir,
    #[command(flatten)]
    output: OutputArgs,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, clap::ValueEnum)]
enum Role {
    Broker,
    Controller,
    Combined,
}

/// Remove a node from the running cluster: unregister it, stop it, and delete its directory
///
/// It refuses a broker that has replicas, and a controller without which the quorum has no
/// majority. The node may be dead.
///
/// JSON, in one line: {id, done, bootstrap: [HOST:PORT]}.
#[derive(Debug, clap::Args)]
pub struct RemoveArgs {
    /// The node's id, such as 4 or broker-4
    #[arg(value_parser = node)]
    node: i32,
    /// First move its replicas to other brokers
    #[arg(long)]
    drain: bool,
    #[command(flatten)]
    moving: MoveArgs,
    #[command(flatten)]
    dir: Dir,
    #[command(flatten)]
    consent: Consent,
    #[command(flatten)]
    output: OutputArgs,
}

pub fn add(args: &AddArgs) -> Result<(), Failure> {
    args.dir.running()?.check_that_it_scales()?;
    args.dir.before_change(Effect::Changes, "add a node", Consent::default())?;
    let rack = args.rack.iter().map(|rack| ("broker.rack".to_owned(), rack.clone()));
    let settings = args.set.iter().cloned().chain(rack).collect();
    let new = NewNode {
        is_broker: args.role != Role::Controller,
        is_controller: args.role != Role::Broker,
        settings,
    };
    let (cluster, node) = block_on(add_node(&args.dir.dir, &new))?;
    let added = json!({"id": node.id, "roles": Vec::from_iter(node.roles().split(',')), "bootstrap": cluster.bootstrap()});
    args.output.first_line(&added, |_| match node.broker_port {
        Some(port) => format!(
            "node {} has joined at 127.0.0.1:{port}; 'kraft balance' gives it replicas",
            node.id
        ),
        None => format!("node {} has joined the voters", node.id),
    })
}

pub fn remove(args: &RemoveArgs) -> Result<(), Failure> {
    let (mut cluster, id) = (args.dir.running()?, args.node);
    cluster.check_that_it_scales()?;
    args.dir.before_change(Effect::Destroys, &format!("remove node {id}"), args.consent)?;
    block_on(async {
        check_removal(&args.dir.dir, &cluster, id).await?;
        if cluster.node(id)?.broker_port.is_some() {
            let client = args.dir.client()?;
            let survey = Survey::of(&client).await?;
            match plans::check_empty(&survey, id) {
                Err(_) if args.drain && args.moving.dry_run => drop(plans::drain(&survey, &[id])?),
                Err(_) if args.drain => {
                    args.moving.carry_out(&client, &plans::drain(&survey, &[id])?).await?
                }
                checked => checked?,
            }
        }
        if !args.moving.dry_run {
            cluster = remove_node(&args.dir.dir, id).await?;
        }
        let done = if args.moving.dry_run { "could be removed" } else { "removed" };
        let removed = json!({"id": id, "done": done, "bootstrap": cluster.bootstrap()});
        args.output.first_line(&removed, |_| format!("node {id}: {done}"))
    })
}
