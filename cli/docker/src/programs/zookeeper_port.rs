//! The client port of the stand-in for ZooKeeper. It answers those who ask whether it is up.
//!
//! Health checks send a command of four letters. Tests open a session with a real client, so that
//! gets one, in which each request for data fails.

use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use kraft_shell::{Context, unsupported};

use super::zookeeper_notes::Leader;

/// ZooKeeper's `jute.maxbuffer`.
const FRAME_BYTES: u32 = 1 << 20;
const SESSION_TIMEOUT: Duration = Duration::from_secs(40);
const PING: [u8; 4] = 11_i32.to_be_bytes();
const CLOSE_SESSION: [u8; 4] = (-11_i32).to_be_bytes();
const UNIMPLEMENTED: i32 = -6;

pub(super) fn serve(context: &Context, mut client: TcpStream) -> io::Result<()> {
    client.set_read_timeout(Some(SESSION_TIMEOUT))?;
    let mut request = [0; 64];
    // A frame begins with its length, whose first byte is no letter.
    if client.peek(&mut request[..1])? == 1 && request[0] == 0 {
        return keep_session(context, client);
    }
    let length = client.read(&mut request)?;
    match request[..length].trim_ascii() {
        b"" => {}
        b"ruok" => client.write_all(b"imok")?,
        b"isro" => client.write_all(b"rw")?,
        b"mntr" => client.write_all(b"zk_version\tnone\nzk_server_state\tstandalone\n")?,
        b"dump" => {
            for broker in Leader::at(context, "localhost").iter().flat_map(Leader::brokers) {
                writeln!(client, "\t/brokers/ids/{}", broker.id)?;
            }
        }
        b"srvr" | b"stat" => {
            client.write_all(b"Zookeeper version: none, kraft stands in\nMode: standalone\n")?;
        }
        _ => context.print_error(&unsupported("this command of ZooKeeper").to_string()),
    }
    Ok(())
}

fn keep_session(context: &Context, mut client: TcpStream) -> io::Result<()> {
    let _connect_request = read_frame(&mut client)?;
    let (protocol_version, session_id, password, is_read_only) = (0_i32, 1_i64, [0; 16], 0);
    let connect_response: [&[u8]; 6] = [
        &protocol_version.to_be_bytes(),
        &(SESSION_TIMEOUT.as_millis() as i32).to_be_bytes(),
        &session_id.to_be_bytes(),
        &(password.len() as i32).to_be_bytes(),
        &password,
        &[is_read_only],
    ];
    write_frame(&mut client, &connect_response.concat())?;
    loop {
        let request = read_frame(&mut client)?;
        let header = request.get(..8).ok_or(io::ErrorKind::InvalidData)?;
        let (request_id, operation) = header.split_at(4);
        let mut error = 0;
        if operation != PING && operation != CLOSE_SESSION {
            context.print_error(&unsupported("requests for ZooKeeper's data").to_string());
            error = UNIMPLEMENTED;
        }
        let last_transaction = 0_i64.to_be_bytes();
        write_frame(&mut client, &[request_id, &last_transaction, &error.to_be_bytes()].concat())?;
        if operation == CLOSE_SESSION {
            return Ok(());
        }
    }
}

fn read_frame(client: &mut TcpStream) -> io::Result<Vec<u8>> {
    let mut length = [0; 4];
    client.read_exact(&mut length)?;
    let length = u32::from_be_bytes(length);
    if length > FRAME_BYTES {
        return Err(io::ErrorKind::InvalidData.into());
    }
    let mut frame = vec![0; length as usize];
    client.read_exact(&mut frame)?;
    Ok(frame)
}

fn write_frame(client: &mut TcpStream, frame: &[u8]) -> io::Result<()> {
    client.write_all(&[&(frame.len() as u32).to_be_bytes(), frame].concat())
}
