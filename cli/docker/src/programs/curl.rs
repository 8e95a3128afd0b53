//! `curl`, as health checks and init containers use it: one request by plain HTTP.
//!
//! No stand-in redirects, so `-L` has nothing to do.

use std::io::{self, Write};
use std::net::TcpStream;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hyper::http::request;
use hyper::{Request, Response, header};
use kraft_admin::http;
use kraft_platform::FileLimit;
use kraft_shell::{Arguments, Context, Status, parse_duration};
use kraft_text::HostPort;

/// curl's exit code for a status from 400 on, if it has `--fail`.
const REFUSED: i32 = 22;
/// curl's exit code if it cannot connect.
const NO_RESPONSE: i32 = 7;
/// The only variable that `--write-out` may have.
const STATUS: &str = "%{http_code}";
const RESPONSE: FileLimit = FileLimit { mebibytes: 1024, of: "a response to curl" };

/// Returns `None` for arguments that it does not support.
pub(super) fn run(context: &Context, arguments: &Arguments<'_>) -> Option<Status> {
    let [url] = arguments.operands[..] else { return None };
    let url = url.trim_start_matches("http://");
    let epilogue = arguments.value('w').unwrap_or_default().replace(r"\n", "\n");
    if url.contains("://") || epilogue.replace(STATUS, "").contains("%{") {
        return None;
    }
    let limit = match arguments.value('m') {
        Some(seconds) => parse_duration(seconds)?,
        None => Duration::MAX,
    };
    if arguments.values('d').count() > 1 {
        return None;
    }
    let response = ask(context, arguments, url, limit);
    if let Err(error) = &response
        && error.kind() != io::ErrorKind::Unsupported
    {
        if !arguments.has('s') || arguments.has('S') {
            context.print_error(&format!("curl: {error}"));
        }
        return Some(context.print(&epilogue.replace(STATUS, "000")).and(Ok(NO_RESPONSE)));
    }
    Some(response.and_then(|response| print(context, arguments, &response, &epilogue)))
}

fn ask(
    context: &Context,
    arguments: &Arguments<'_>,
    url: &str,
    limit: Duration,
) -> io::Result<Response<Vec<u8>>> {
    let (address, path) = url.split_once('/').unwrap_or((url, ""));
    let (host, port) = HostPort::split(address);
    let method = arguments.value('X').unwrap_or(if arguments.has('d') { "POST" } else { "GET" });
    let mut request =
        Request::builder().method(method).uri(format!("/{path}")).header(header::HOST, address);
    for line in arguments.values('H') {
        let (name, value) = line.split_once(':').unwrap_or((line, ""));
        request = request.header(name, value.trim());
    }
    if let Some(login) = arguments.value('u') {
        request =
            request.header(header::AUTHORIZATION, format!("Basic {}", STANDARD.encode(login)));
    }
    let data = arguments.value('d').unwrap_or_default();
    let body = match data.strip_prefix('@') {
        Some("-") => context.read_text(context.stdin())?,
        Some(file) => context.read_text(context.open(file, "<")?)?,
        None => data.to_owned(),
    };
    let limit = limit.min(context.time_left().unwrap_or(limit));
    exchange(context.dial(host, port.unwrap_or("80"))?, request, body, limit)
}

/// The shell has only threads, so each request gets a runtime of its own.
fn exchange(
    server: TcpStream,
    request: request::Builder,
    body: String,
    limit: Duration,
) -> io::Result<Response<Vec<u8>>> {
    server.set_nonblocking(true)?;
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
        let server = tokio::net::TcpStream::from_std(server)?;
        tokio::time::timeout(limit, http::send(server.into(), request, body.into(), RESPONSE))
            .await?
    })
}

fn print(
    context: &Context,
    arguments: &Arguments<'_>,
    response: &Response<Vec<u8>>,
    epilogue: &str,
) -> Status {
    let is_refused = arguments.has('f') && response.status().as_u16() >= 400;
    if !is_refused {
        let mut output = context
            .open(arguments.value('o').filter(|file| *file != "-").unwrap_or("/dev/stdout"), ">")?;
        match arguments.has('I') {
            true => output.write_all(head_of(response).as_bytes())?,
            false => output.write_all(response.body())?,
        }
    }
    context.print(&epilogue.replace(STATUS, response.status().as_str()))?;
    Ok(if is_refused { REFUSED } else { 0 })
}

fn head_of(response: &Response<Vec<u8>>) -> String {
    let mut head = format!("{:?} {}", response.version(), response.status());
    for (name, value) in response.headers() {
        head += &format!("\r\n{name}: {}", String::from_utf8_lossy(value.as_bytes()));
    }
    head
}
