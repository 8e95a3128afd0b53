//! A program of its own, because the test ends all connections of its process.

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::os::unix::net::UnixStream;
use std::time::Duration;

#[test]
fn connections_end_while_their_descriptors_stay_open() {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let mut client = TcpStream::connect(listener.local_addr().expect("bound")).expect("it listens");
    let _accepted = listener.accept().expect("a connection");
    let (mut local, _other_end) = UnixStream::pair().expect("a pair");
    client.set_read_timeout(Some(Duration::from_secs(60))).expect("a socket");

    kraft_platform::shut_down_sockets();

    assert_eq!(client.read(&mut [0]).expect("the end of the connection"), 0);
    local.write_all(b"x").expect("the log of a service may go through such a socket");
}
