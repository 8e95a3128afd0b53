//! An unknown process that uses the protocol between nodes.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use kraft_model::metadata::FormatLevel;
use kraft_tests::quorum::quorum;
use kraft_tests::{Cluster, Layout, eventually, wire};
use serde_json::Value;

const NO_CERTIFICATE: &str = "with certificates an unknown process gets no link";

const PREFACE: [u8; 4] = [0xff, b'K', b'R', b'F'];
/// The numbers of the frame kinds.
const HELLO: u8 = 1;
const READY: u8 = 3;
const QUORUM: u8 = 16;
const CONTROLLER: u8 = 17;
const TRANSACTION: u8 = 30;
const TRANSACTION_ANSWER: u8 = 31;

/// The initial bytes of a CBOR item.
fn head(major: u8, argument: u64) -> Vec<u8> {
    [&[major << 5 | 27][..], &argument.to_be_bytes()].concat()
}

fn number(value: u64) -> Vec<u8> {
    head(0, value)
}

fn bytes(value: &[u8]) -> Vec<u8> {
    [head(2, value.len() as u64), value.to_vec()].concat()
}

fn text(value: &str) -> Vec<u8> {
    [head(3, value.len() as u64), value.into()].concat()
}

fn list(items: &[Vec<u8>]) -> Vec<u8> {
    [head(4, items.len() as u64), items.concat()].concat()
}

/// A struct as the array of its fields.
fn fields(values: &[Vec<u8>]) -> Vec<u8> {
    let pairs = values.iter().zip(0..).flat_map(|(value, at)| [number(at), value.clone()]);
    [head(5, values.len() as u64), pairs.collect::<Vec<_>>().concat()].concat()
}

/// A variant of an enum, by its number. Only a map with the shortest head is read as one.
fn variant(place: u64, value: Vec<u8>) -> Vec<u8> {
    [vec![5 << 5 | 1], number(place), value].concat()
}

fn frame(kind: u8, body: &[u8]) -> Vec<u8> {
    let header = [head(4, 2), list(&[]), body.to_vec()].concat();
    let length = (header.len() as u32).to_be_bytes();
    let crc = crc32c::crc32c(&[&[1, kind], &length[..], &header].concat()).to_be_bytes();
    let frame = [&[1, kind], &crc[..], &length[..], &header].concat();
    [&(frame.len() as u32).to_be_bytes()[..], &frame].concat()
}

/// The sixteen bytes of an id in Kafka's text format.
fn id(text: &str) -> Vec<u8> {
    const ALPHABET: &[u8] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    let digit = |c| ALPHABET.iter().position(|&a| a == c).expect("an id's digit") as u128;
    let (last, first) = text.as_bytes().split_last().expect("22 digits");
    let value = first.iter().fold(0, |value, &c| value << 6 | digit(c)) << 2 | digit(*last) >> 4;
    value.to_be_bytes().to_vec()
}

/// A link with the id of a node that does not exist.
fn link(address: SocketAddr, cluster: &str) -> TcpStream {
    let (no, none) = (vec![0xf4], vec![0xf6]);
    let endpoint = list(&[head(3, 0), number(0)]);
    let hello = fields(&[
        bytes(&id(cluster)),
        number(2_000_000_000),
        bytes(&[7; 16]),
        no.clone(),
        no.clone(),
        bytes(&[8; 16]),
        list(&[number(1), number(FormatLevel::NEWEST.0 as u64)]),
        endpoint,
        no,
    ]);
    let mut stream = TcpStream::connect(address).expect("the node listens");
    stream.set_read_timeout(Some(Duration::from_secs(10))).expect("a timeout");
    let handshake = [&PREFACE[..], &frame(HELLO, &hello)].concat();
    stream.write_all(&handshake).expect("the node reads");
    let answer = read_frame(&mut stream);
    assert_eq!(answer[1], HELLO, "{}", String::from_utf8_lossy(&answer));
    stream.write_all(&frame(READY, &none)).expect("the node reads");
    stream
}

fn read_frame(stream: &mut TcpStream) -> Vec<u8> {
    let mut length = [0; 4];
    stream.read_exact(&mut length).expect("the node sends a frame");
    let mut frame = vec![0; u32::from_be_bytes(length) as usize];
    stream.read_exact(&mut frame).expect("the node sends all of it");
    frame
}

fn leads(cluster: &Cluster) -> (Value, Value) {
    let status = quorum(cluster, &["status"]).expect("there is a leader");
    (status["leader"].clone(), status["leader_epoch"].clone())
}

#[test]
fn false_claims_of_an_unknown_node_have_no_effect() {
    let mut cluster = Cluster::start(&Layout::split(3, 1).plaintext(NO_CERTIFICATE));
    for node in cluster.nodes() {
        eventually("each node has metadata", || {
            node.metric("kraft_metadata_offset").filter(|offset| *offset > 0)
        });
    }
    let pids = |cluster: &Cluster| cluster.nodes().map(|node| node.pid()).collect::<Vec<_>>();
    let (before, running) = (leads(&cluster), pids(&cluster));
    let epoch = before.1.as_u64().expect("a number");
    for node in cluster.nodes().filter(|node| node.is_controller) {
        let status = quorum(&cluster, &["replicas"]).expect("they are known");
        let replicas = status.as_array().expect("a list");
        let own = replicas.iter().find(|it| it["id"] == node.id).expect("it votes");
        let directory = own["directory_id"].as_str().expect("an id");
        // BeginQuorumEpoch { epoch, leader, voter }: a node that accepted it would have to stop.
        let voter = fields(&[number(node.id as u64), bytes(&id(directory))]);
        let begin = fields(&[number(epoch), number(2_000_000_000), voter]);
        let mut link = link(node.controller_address(), &cluster.cluster_id);
        link.write_all(&frame(QUORUM, &variant(2, begin))).expect("the node reads");
        // BeginQuorumEpochResponse { epoch, leader }: if it were accepted, no leader could be
        // elected any more.
        let response = fields(&[number(i32::MAX as u64), vec![0xf6]]);
        link.write_all(&frame(QUORUM, &variant(3, response))).expect("the node reads");
        let ended = link.read_to_end(&mut Vec::new());
        ended.expect("the node closes the link for it");
    }
    assert_eq!((leads(&cluster), pids(&cluster)), (before, running));
    let code = wire::create_topic(cluster.node(4).address(), "after", 1, 1, &[]);
    assert_eq!(code.expect("an answer"), 0);
    cluster.wait_until_ready();
}

#[test]
fn an_unknown_node_cannot_fence_a_broker() {
    let cluster = Cluster::start(&Layout::split(1, 1).plaintext(NO_CERTIFICATE));
    let (controller, broker) = (cluster.node(1), cluster.node(2).log());
    let epoch = broker.split("registered with the controller epoch=").nth(1);
    let epoch = epoch.and_then(|rest| rest.split_whitespace().next()?.parse().ok());
    // Heartbeat { broker, epoch, metadata_offset, want_fence, want_shutdown }
    let yes = vec![0xf5];
    let epoch = number(epoch.expect("the broker is registered"));
    let heartbeat = fields(&[number(2), epoch, number(1_000_000), yes.clone(), yes]);
    let request = list(&[number(1), variant(1, heartbeat)]);
    let mut link = link(controller.controller_address(), &cluster.cluster_id);
    link.write_all(&frame(CONTROLLER, &request)).expect("the node reads");
    eventually("the controller ignores the request", || {
        controller.log().contains("in the name of another broker").then_some(())
    });
    let address = cluster.node(2).address();
    assert_eq!(wire::create_topic(address, "after", 1, 1, &[]).expect("an answer"), 0);
}

/// A real broker is unknown too, as long as the name server withholds its address.
#[test]
fn a_forwarded_registry_request_of_an_unknown_node_is_refused_so_that_it_is_repeated() {
    let cluster = Cluster::start(&Layout::split(1, 1).plaintext(NO_CERTIFICATE));
    // Registry(Forward(ApiRequest { method, target }))
    let question = variant(3, variant(0, fields(&[text("GET"), text("/subjects")])));
    let mut link = link(cluster.node(2).address(), &cluster.cluster_id);
    link.write_all(&frame(TRANSACTION, &list(&[number(1), question]))).expect("the node reads");
    let answer = eventually("the broker answers", || {
        Some(read_frame(&mut link)).filter(|frame| frame[1] == TRANSACTION_ANSWER)
    });
    // A refusal ends with `is_in_doubt: false`.
    assert!(answer.ends_with(&[1, 0xf4]), "{answer:?}");
}
