//! `kraft watch`.

use std::time::Duration;

use kraft_admin::ids::random_id;
use kraft_base::tap::{Entry, Event, Exchange, TapKind};
use kraft_client::ApiKey;
use kraft_formats::moment::iso;
use kraft_local::cluster::{ProcessId, SupervisorState, open_tap};
use kraft_local::target::Dir;
use kraft_output::{Context, Failure, OutputArgs, notice, visible, warn};
use serde::Serialize;

const POLL: Duration = Duration::from_millis(20);

/// Print the requests and responses of a local cluster, a line each
///
/// A line has the time, the broker, the client id with its connection, > for a request or < for a
/// response, the API, its version, the correlation id, and the fields that are set. Passwords and the
/// contents of records are left out. Each filter can be given several times.
///
/// JSON, in one line each: {time, broker, client, connection, api, version, correlation_id,
/// is_response, topics, groups, fields}.
#[derive(Debug, clap::Args)]
pub struct WatchArgs {
    /// Only this client id
    #[arg(long, value_name = "ID")]
    client: Vec<String>,
    /// Only the requests and responses about this topic
    #[arg(long, value_delimiter = ',')]
    topic: Vec<String>,
    /// Only the requests and responses about this group
    #[arg(long)]
    group: Vec<String>,
    /// Only this API, such as produce or JoinGroup
    #[arg(long, value_delimiter = ',', value_parser = api)]
    api: Vec<String>,
    /// End after so many lines
    #[arg(long, short = 'n', value_name = "N")]
    count: Option<u64>,
    #[command(flatten)]
    dir: Dir,
    #[command(flatten)]
    output: OutputArgs,
}

#[derive(Serialize)]
struct Line {
    time: String,
    broker: i32,
    client: String,
    connection: u32,
    #[serde(flatten)]
    exchange: Exchange,
}

fn api(text: &str) -> Result<String, String> {
    // The codec lacks the last two.
    let mut names = ApiKey::iter()
        .map(|key| format!("{key:?}"))
        .chain(["StreamsGroupHeartbeat", "StreamsGroupDescribe"].map(String::from));
    let found = names.find(|name| name.eq_ignore_ascii_case(&text.replace(['-', '_'], "")));
    found.ok_or_else(|| "an API of Kafka is expected, such as produce or offset-commit".to_owned())
}

impl WatchArgs {
    fn shows(&self, Line { client, exchange, .. }: &Line) -> bool {
        let passes = |wanted: &[String], named: &[String]| {
            wanted.is_empty() || wanted.iter().any(|it| named.contains(it))
        };
        passes(&self.client, std::slice::from_ref(client))
            && passes(&self.api, std::slice::from_ref(&exchange.api))
            && passes(&self.topic, &exchange.topics)
            && passes(&self.group, &exchange.groups)
    }
}

fn text(Line { time, broker, client, connection, exchange }: &Line) -> String {
    let Exchange { api, version, correlation_id, is_response, fields, .. } = exchange;
    let (time, way) =
        (time.rsplit('T').next().unwrap_or_default(), if *is_response { '<' } else { '>' });
    format!(
        "{time} broker {broker} {}/{connection} {way} {api} v{version} #{correlation_id} {fields}",
        visible(client)
    )
}

pub fn run(args: &WatchArgs) -> Result<(), Failure> {
    let (dir, cluster) = (&args.dir.dir, args.dir.running()?);
    let supervisor = SupervisorState::load_supervisor(dir)?.running();
    let mut tap = open_tap(dir, &cluster, &format!("tap-{}", random_id()), TapKind::Exchanges)?;
    notice("watching; Ctrl-C ends it");
    let mut left = args.count.unwrap_or(u64::MAX);
    while left > 0 {
        let runs = supervisor.is_some_and(ProcessId::is_alive);
        for Entry { at_ms, node, connection, client, event } in
            tap.read().doing(|| "cannot watch the cluster".to_owned())?
        {
            let Event::Exchange(exchange) = event else {
                // Still true: the command has no end and no verdict, and this line marks the place.
                warn("some lines are missing, because the output is read too slowly");
                continue;
            };
            let line = Line {
                time: iso(at_ms),
                broker: node,
                client,
                connection: connection as u32,
                exchange,
            };
            if left > 0 && args.shows(&line) {
                args.output.first_line(&line, text)?;
                left -= 1;
            }
        }
        match (tap.is_at_end(), runs) {
            (true, true) => std::thread::sleep(POLL),
            (true, false) => break,
            (false, _) => {}
        }
    }
    Ok(())
}
