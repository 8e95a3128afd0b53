//! Single HTTP requests, written by hand so that a test sees what any client would see.
//!
//! They are of HTTP/1.0, in which a response has no chunks and ends with its connection.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{TcpStream, ToSocketAddrs};

use crate::wait::PATIENCE;

pub struct Response {
    pub status: u16,
    pub body: String,
}

/// Connects, with a limit on the wait for each part of a response.
pub fn connect(address: impl ToSocketAddrs) -> io::Result<TcpStream> {
    let stream = TcpStream::connect(address)?;
    stream.set_read_timeout(Some(PATIENCE))?;
    Ok(stream)
}

/// Sends a request such as `GET /metrics`. Each of the `headers` is a line without its end.
pub fn send(
    stream: &mut impl Write,
    request: &str,
    headers: &[&str],
    body: &str,
) -> io::Result<()> {
    let headers = String::from_iter(headers.iter().map(|header| format!("{header}\r\n")));
    let length = body.len();
    let text = format!("{request} HTTP/1.0\r\n{headers}content-length: {length}\r\n\r\n{body}");
    stream.write_all(text.as_bytes())
}

/// Reads a response. A stream of server-sent events never ends, so its body is left empty.
pub fn receive(stream: impl Read) -> io::Result<Response> {
    let (mut reader, mut head, mut body) = (BufReader::new(stream), String::new(), String::new());
    while !head.ends_with("\r\n\r\n") && reader.read_line(&mut head)? > 0 {}
    let status = head.split(' ').nth(1).and_then(|status| status.parse().ok());
    let status =
        status.ok_or_else(|| io::Error::other(format!("this is no response: {head:?}")))?;
    if !head.contains("text/event-stream") {
        reader.read_to_string(&mut body)?;
    }
    Ok(Response { status, body })
}

/// Sends a request to a server on this machine, and reads its response.
pub fn exchange(address: impl ToSocketAddrs, request: &str, body: &str) -> io::Result<Response> {
    let mut stream = connect(address)?;
    send(&mut stream, request, &["host: localhost"], body)?;
    receive(stream)
}

pub fn get(address: impl ToSocketAddrs, path: &str) -> io::Result<Response> {
    exchange(address, &format!("GET {path}"), "")
}
