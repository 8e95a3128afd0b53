//! The programs with which health checks and init containers ask a server. Each returns `None` for arguments that it does not support.

use std::io::{self, Write};
use std::net::Shutdown;
use std::time::{Duration, Instant};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::arguments::Arguments;
use super::context::{Context, Status};

const POLL: Duration = Duration::from_millis(100);
/// Long options, and their letters for curl.
const LONG: [(&str, &str); 12] = [
    ("--fail", "-f"),
    ("--silent", "-s"),
    ("--show-error", "-S"),
    ("--location", "-L"),
    ("--user", "-u"),
    ("--write-out", "-w"),
    ("--head", "-I"),
    ("--output", "-o"),
    ("--request", "-X"),
    ("--header", "-H"),
    ("--data", "-d"),
    ("--max-time", "-m"),
];

pub(super) fn run(context: &Context, name: &str, arguments: &[&str]) -> Option<Status> {
    match (name, arguments) {
        ("nc", _) => {
            let arguments = Arguments::parse(arguments, "zvn4", "wq")?;
            let [host, port] = arguments.operands[..] else { return None };
            Some(netcat(context, host, port, arguments.has('z')))
        }
        ("curl", _) => {
            let short = arguments
                .iter()
                .map(|word| LONG.iter().find(|it| it.0 == *word).map_or(*word, |it| it.1));
            curl(context, &Arguments::parse(&Vec::from_iter(short), "fsSIL", "oXHdmuw")?)
        }
        ("cub" | "ub", ["kafka-ready", rest @ ..]) => {
            let arguments = Arguments::parse(rest, "", "bc")?;
            let [brokers, seconds] = arguments.operands[..] else { return None };
            let brokers = brokers.parse().ok()?;
            let mut words = vec![
                "kafka-broker-api-versions",
                "--bootstrap-server",
                arguments.value('b')?,
                "--timeout-ms",
                "3000",
            ];
            words.extend(
                arguments.value('c').into_iter().flat_map(|file| ["--command-config", file]),
            );
            repeat(context, seconds, &|| {
                context.command(&words).and_then(|mut it| it.output()).is_ok_and(|it| {
                    String::from_utf8_lossy(&it.stdout).matches("(id: ").count() >= brokers
                })
            })
        }
        ("cub", ["zk-ready", address, seconds]) => {
            let (host, port) = address.split_once(':')?;
            repeat(context, seconds, &|| context.dial(host, port).is_ok())
        }
        ("cub" | "dub" | "ub", ["sr-ready" | "wait", host, port, seconds]) => {
            repeat(context, seconds, &|| context.dial(host, port).is_ok())
        }
        _ => None,
    }
}

fn repeat(context: &Context, seconds: &str, succeeds: &dyn Fn() -> bool) -> Option<Status> {
    let (began, limit) = (Instant::now(), Duration::from_secs(seconds.parse().ok()?));
    while !succeeds() {
        if began.elapsed() >= limit || context.sleep(POLL).is_err() {
            return Some(Err(io::Error::other(format!(
                "the server is not ready after {seconds} s"
            ))));
        }
    }
    Some(Ok(0))
}

fn netcat(context: &Context, host: &str, port: &str, only_connects: bool) -> Status {
    let mut connection = context.dial(host, port)?;
    if !only_connects {
        io::copy(&mut &*context.streams[0], &mut connection)?;
        // The server may have answered and closed already.
        let _ = connection.shutdown(Shutdown::Write);
        io::copy(&mut connection, &mut &*context.streams[1])?;
    }
    Ok(0)
}

/// One request by plain HTTP. No stand-in redirects, so `-L` has nothing to do.
fn curl(context: &Context, arguments: &Arguments<'_>) -> Option<Status> {
    /// curl's exit code for a status from 400 on.
    const REFUSED: i32 = 22;
    const STATUS: &str = "%{http_code}";
    let [url] = arguments.operands[..] else { return None };
    let url = Some(url.trim_start_matches("http://")).filter(|it| !it.contains("://"))?;
    let (address, path) = url.split_once('/').unwrap_or((url, ""));
    let (host, port) = address.split_once(':').unwrap_or((address, "80"));
    let method = arguments.value('X').unwrap_or(if arguments.has('d') { "POST" } else { "GET" });
    let mut headers = String::from_iter(arguments.values('H').map(|it| format!("{it}\r\n")));
    headers.extend(
        arguments.value('u').map(|it| format!("Authorization: Basic {}\r\n", STANDARD.encode(it))),
    );
    let epilogue = arguments.value('w').unwrap_or_default().replace(r"\n", "\n");
    if epilogue.replace(STATUS, "").contains("%{") {
        return None;
    }
    let exchange = || {
        let data = arguments.value('d').unwrap_or_default();
        let body = data
            .strip_prefix('@')
            .map_or(Ok(data.to_owned()), |file| io::read_to_string(context.open(file, "<")?))?;
        let mut server = context.dial(host, port)?;
        server.set_read_timeout(
            arguments
                .value('m')
                .and_then(|it| it.parse().ok())
                .map(Duration::from_secs)
                .or(context.time_left()),
        )?;
        // With HTTP/1.0 the response has no chunks.
        let request = format!(
            "{method} /{path} HTTP/1.0\r\nHost: {address}\r\n{headers}Content-Length: {}\r\n\r\n{body}",
            body.len()
        );
        server.write_all(request.as_bytes())?;
        let response = io::read_to_string(server)?;
        let (head, body) = response.split_once("\r\n\r\n").ok_or(io::ErrorKind::UnexpectedEof)?;
        let status = head.split(' ').nth(1).unwrap_or_default();
        let is_refused = arguments.has('f') && status >= "400";
        if !is_refused {
            let shown = if arguments.has('I') { head } else { body };
            context
                .open(arguments.value('o').unwrap_or("/dev/stdout"), ">")?
                .write_all(shown.as_bytes())?;
        }
        context
            .print(&epilogue.replace(STATUS, status))
            .map(|_| if is_refused { REFUSED } else { 0 })
    };
    Some(exchange())
}
