//! `kraft cut`, `slow`, `answer`, `hold`, `heal`: faults inside the nodes, without root and iptables.

mod healing;

use kraft_admin::block_on;
use kraft_admin::placement::Selector;
use kraft_base::faults::{Answer, FaultyApi, HeldApi, Hold};
use kraft_base::registry::REGISTRY_ERRORS;
use kraft_client::Client;
use kraft_formats::moment::duration_ms;
use kraft_local::cluster::{cut_off, mute, order};
use kraft_local::target::Dir;
use kraft_model::ErrorCode;
use kraft_output::{Context, Failure, counted, line};

use super::select::Select;
pub use healing::{HealArgs, heal};

/// Partition the network around a node, or between two: kraft cut 4; kraft cut 4 5
///
/// Nothing is delivered any more, and no connection is reset, as in a network that is silent. Clients
/// still reach the node. 'kraft heal' ends it.
#[derive(Debug, clap::Args)]
pub struct CutArgs {
    #[command(flatten)]
    select: Select,
    /// Cut the node off from clients, too
    #[arg(long)]
    clients: bool,
    /// Drop only what the node sends, or what the first of two sends to the second
    #[arg(long, conflicts_with = "clients")]
    one_way: bool,
    #[command(flatten)]
    dir: Dir,
}

/// Add latency to the incoming traffic of nodes, from other nodes and from clients: kraft slow 4 200ms
#[derive(Debug, clap::Args)]
#[command(allow_missing_positional = true)]
pub struct SlowArgs {
    #[command(flatten)]
    select: Select,
    /// The added latency, such as 200ms or 2s
    #[arg(required = true, value_parser = delay)]
    delay: u64,
    /// Delay each sync of the nodes' disks instead: kraft slow 4 2s --disk
    #[arg(long)]
    disk: bool,
    #[command(flatten)]
    dir: Dir,
}

/// Answer requests of clients with an error: kraft answer produce orders/0 NOT_LEADER_OR_FOLLOWER
///
/// Without --executed the request has no other effect. APIs: produce, fetch, list-offsets, share-fetch and share-acknowledge
/// for a TOPIC[/PARTITION]; join-group, sync-group, heartbeat, offset-commit and offset-fetch for a GROUP;
/// register-schema for a SUBJECT, and fetch-schema for a SUBJECT or an ID, both also for '*'.
#[derive(Debug, clap::Args)]
pub struct AnswerArgs {
    /// The type of request that fails, such as produce or offset-commit
    api: FaultyApi,
    /// What the requests are about: a TOPIC, TOPIC/PARTITION, GROUP, SUBJECT or schema ID
    of: String,
    /// The name of Kafka's error code. For the schema registry it is 401, 403, 409, 429, 40403,
    /// 42201, 50001, 50002 or 50004
    #[arg(value_parser = error_code)]
    error: ErrorCode,
    /// How many requests get this answer
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=1000))]
    times: u32,
    /// Execute the request first, as if its response were lost. For produce, and the APIs of groups and schemas
    #[arg(long)]
    executed: bool,
    #[command(flatten)]
    dir: Dir,
}

/// Hold requests of clients at the brokers until 'kraft heal': kraft hold offset-commit billing
///
/// After that the brokers execute them. A request whose client has gone meanwhile is dropped, so
/// 'kill -9' hits an application exactly before a write or a commit. APIs: produce and
/// share-acknowledge for a TOPIC[/PARTITION], offset-commit for a GROUP, end-txn for a
/// TRANSACTIONAL-ID.
#[derive(Debug, clap::Args)]
pub struct HoldArgs {
    /// The type of request to hold, such as produce or offset-commit
    api: HeldApi,
    /// What the requests are about: a TOPIC, TOPIC/PARTITION, GROUP or TRANSACTIONAL-ID [default:
    /// all]
    of: Option<String>,
    /// Execute the request first, and hold its response
    #[arg(long)]
    executed: bool,
    #[command(flatten)]
    dir: Dir,
}

fn delay(text: &str) -> Result<u64, String> {
    let ms = duration_ms(text).and_then(|ms| ms.try_into().ok());
    ms.ok_or_else(|| "a time such as 200ms or 2s is expected".to_owned())
}

fn error_code(name: &str) -> Result<ErrorCode, String> {
    let known = (-1..i16::MAX).filter_map(ErrorCode::from_code);
    let found = known.into_iter().find(|code| code.name().eq_ignore_ascii_case(name));
    found.or(REGISTRY_ERRORS.iter().find(|it| it.1.to_string() == name).map(|it| it.0)).ok_or_else(|| format!("'{name}' is no error of Kafka, such as NOT_LEADER_OR_FOLLOWER, or of the schema registry, such as 50001"))
}

pub fn cut(args: &CutArgs) -> Result<(), Failure> {
    args.dir.before_fault()?;
    let found = args.select.find_in_order(&args.dir)?;
    if args.select.has_only_ids() && found.len() < args.select.nodes.len() {
        return Err(
            Failure::usage("a node is named twice").next("name one node, or two different ones")
        );
    }
    let cluster = args.dir.running()?;
    found.iter().try_for_each(|id| cluster.node(*id).map(drop))?;
    match found[..] {
        [from, to] if args.one_way && args.select.has_only_ids() => {
            order(&args.dir.dir, &cluster, |orders| _ = orders.one_way_cuts.insert((from, to)))?;
            line(&format!("nothing from node {from} reaches node {to}; 'kraft heal' ends it"))
        }
        [node] if args.one_way => {
            order(&args.dir.dir, &cluster, |orders| mute(orders, &cluster, node))?;
            line(&format!("nothing from node {node} reaches another node; 'kraft heal' ends it"))
        }
        _ if args.one_way => Err(Failure::usage("--one-way needs one node, or the ids of two")
            .next("name the sender first: kraft cut 4 5 --one-way")),
        [node] => {
            order(&args.dir.dir, &cluster, |orders| {
                cut_off(orders, &cluster, node, args.clients);
            })?;
            let whom = if args.clients { "all nodes and clients" } else { "all other nodes" };
            line(&format!("node {node} is cut off from {whom}; 'kraft heal' ends it"))
        }
        [one, other] if !args.clients => {
            let (one, other) = (one.min(other), one.max(other));
            order(&args.dir.dir, &cluster, |orders| _ = orders.cuts.insert((one, other)))?;
            line(&format!(
                "nodes {one} and {other} are cut off from each other; 'kraft heal' ends it"
            ))
        }
        _ => Err(Failure::usage("one node or two are cut off at a time, and --clients needs one")
            .next("run the command again for more nodes")),
    }
}

pub fn slow(args: &SlowArgs) -> Result<(), Failure> {
    args.dir.before_fault()?;
    let SlowArgs { select, delay, disk, dir } = args;
    let found = select.find(dir)?;
    let cluster = dir.running()?;
    found.iter().try_for_each(|id| cluster.node(*id).map(drop))?;
    order(&dir.dir, &cluster, |orders| {
        let delays = if *disk { &mut orders.sync_delays } else { &mut orders.delays };
        delays.extend(found.iter().map(|node| (*node, *delay)));
        delays.retain(|_, delay| *delay > 0);
    })?;
    for node in found {
        let effect = match disk {
            true => format!("each sync of node {node} takes {delay} ms longer"),
            false => format!("everything arrives {delay} ms later at node {node}"),
        };
        line(&format!("{effect}; 'kraft heal' ends it"))?;
    }
    Ok(())
}

pub fn answer(args: &AnswerArgs) -> Result<(), Failure> {
    args.dir.before_fault()?;
    let (api, error, times) = (args.api, args.error, args.times);
    let is_of_registry = FaultyApi::OF_REGISTRY.contains(&api);
    if is_of_registry && REGISTRY_ERRORS.iter().all(|it| it.0 != error) {
        let codes = Vec::from_iter(REGISTRY_ERRORS.iter().map(|it| it.1.to_string())).join(", ");
        return Err(Failure::usage(format!("the schema registry has no error {}", error.name()))
            .next(format!("use one of {codes}")));
    }
    if args.executed && api != FaultyApi::Produce && !api.is_of_group() && !is_of_registry {
        return Err(Failure::usage(format!("--executed does not apply to {}", api.name()))
            .next("leave it out"));
    }
    let (name, partition) =
        subject(&args.dir, "answer", &args.of, !api.is_of_group() && !is_of_registry)?;
    let cluster = args.dir.running()?;
    let mut text = String::new();
    order(&args.dir.dir, &cluster, |orders| {
        let answer = Answer { id: orders.generation, api, name, partition, error, times };
        text = answer.to_string();
        orders.executed.retain(|id| orders.answers.iter().any(|it| it.id == *id));
        orders.executed.extend(args.executed.then_some(answer.id));
        orders.answers.push(answer);
    })?;
    line(&text)
}

pub fn hold(args: &HoldArgs) -> Result<(), Failure> {
    args.dir.before_fault()?;
    let of = args.of.as_ref().map(|of| subject(&args.dir, "hold", of, args.api.is_of_topic()));
    let (name, partition) = of.transpose()?.unzip();
    let hold =
        Hold { api: args.api, name, partition: partition.flatten(), is_executed: args.executed };
    let text = format!("{hold}; 'kraft heal' ends it");
    order(&args.dir.dir, &args.dir.running()?, |orders| {
        orders.holds.retain(|it| *it != hold);
        orders.holds.push(hold);
    })?;
    line(&text)
}

/// The name and the partition in `of`.
fn subject(
    dir: &Dir,
    verb: &str,
    of: &str,
    is_topic: bool,
) -> Result<(String, Option<i32>), Failure> {
    if !is_topic {
        return Ok((of.to_owned(), None));
    }
    let (selector, client) = (of.parse::<Selector>().map_err(Failure::usage)?, dir.client()?);
    block_on(async {
        let Selector { topic, index } = selector.resolved(&client).await?;
        check_topic(&client, verb, &topic, index).await.map(|()| (topic, index))
    })
}

/// An order for a topic that does not exist would wait in silence.
async fn check_topic(
    client: &Client,
    verb: &str,
    name: &str,
    partition: Option<i32>,
) -> Result<(), Failure> {
    let failed = || format!("cannot {verb} requests for '{name}'");
    if name == "*" {
        return Err(Failure::new(failed())
            .because("'*' stands for no topic")
            .next("run the command once for each topic"));
    }
    let known = client.existing_topic(name).await.doing(failed)?.partitions;
    match partition.filter(|index| known.iter().all(|it| it.index != *index)) {
        Some(index) => Err(Failure::new(failed()).because(format!(
            "it has no partition {index}, but {}",
            counted(known.len(), "partition")
        ))),
        None => Ok(()),
    }
}
