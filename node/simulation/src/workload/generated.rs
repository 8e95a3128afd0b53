//! A client that sends every API of the broker's table in every version, with random and extreme values.
//!
//! It names only its own topics, groups and transactional ids, so the other clients must not notice it. The
//! brokers must not panic or log an error, and must respond in the order of the requests.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use bytes::{BufMut, Bytes, BytesMut};
use kraft_client::{Client, NewTopic};
use kraft_protocol::{Api, Row, TABLE, Values, Visitor, decode};
use kraft_records::{BatchBuilder, Codec, Identity};
use proto_kafka::messages::ApiKey;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{sleep, timeout};

use super::{Workload, create};

/// A topic, a group, a member and a transactional id.
const NAME: &str = "generated";

const TEXTS: [&str; 11] = [
    "",
    "other",
    "..",
    "*",
    "consumer",
    "range",
    "User:ann",
    "segment.ms",
    "0",
    "-1",
    "\u{fc}\n([",
];

pub(super) async fn run(client: Client, brokers: Vec<SocketAddr>, shared: Workload) {
    create(&client, &NewTopic::named(NAME), &shared).await;
    while !shared.borrow().is_over {
        let broker = brokers[fastrand::usize(..brokers.len())];
        // A request may wait for days, and a broker may close the connection.
        let _ = timeout(Duration::from_millis(500), pipeline(broker, &shared)).await;
        sleep(Duration::from_millis(fastrand::u64(0..100))).await;
    }
}

/// Sends some requests at once, and reads their responses, sometimes slowly.
async fn pipeline(broker: SocketAddr, shared: &Workload) -> io::Result<()> {
    let mut stream = kraft_platform::connect(broker).await?;
    let apis: Vec<&Row> = (0..8).filter_map(|_| fastrand::choice(TABLE)).collect();
    let frames: Vec<u8> = (0..).zip(&apis).flat_map(|(number, api)| frame(api, number)).collect();
    stream.write_all(&frames).await?;
    let (mut next, pause) = (0, if fastrand::u8(..8) == 0 { 50 } else { 0 });
    while next < apis.len() {
        let (length, number) = (stream.read_u32().await?, stream.read_u32().await? as usize);
        // A Produce request with acks=0 has no response.
        let skipped = apis.get(next..number);
        if !skipped.is_some_and(|apis| apis.iter().all(|api| api.key == ApiKey::Produce as i16)) {
            let how = format!("{broker} sends {number} instead of {next}");
            shared
                .borrow_mut()
                .history
                .breaks(format!("responses keep the order of requests: {how}"));
        }
        next = number + 1;
        sleep(Duration::from_millis(pause)).await;
        stream.read_exact(&mut vec![0; length as usize - size_of::<u32>()]).await?;
    }
    Ok(())
}

fn frame(api: &Row, number: i32) -> Bytes {
    let version = fastrand::i16(api.min..=api.max);
    // A schema does not say which fields are nullable.
    let bodies = std::iter::repeat_with(|| api.schema.generate(version, &mut Random::of(api)));
    let is_valid = |body: &Bytes| decode(api.key, version, &mut body.clone(), Ignore).is_ok();
    let body = bodies.take(20).find(is_valid).unwrap_or_default();
    tracing::debug!(api = api.schema.name, version, number, ?body, "a generated request");
    // No client id, and no tagged fields.
    let rest: &[u8] = if version < api.schema.flexible_from { &[0, 0] } else { &[0, 0, 0] };
    let mut frame = BytesMut::new();
    frame.put_u32((8 + rest.len() + body.len()) as u32);
    frame.put_i16(api.key);
    frame.put_i16(version);
    frame.put_i32(number);
    frame.put_slice(rest);
    frame.put(body);
    frame.freeze()
}

struct Ignore;

impl Visitor for Ignore {
    type Output = ();
    fn visit<A: Api>(self, _: A) {}
}

struct Random {
    /// The usual numbers.
    numbers: &'static [i128],
    /// A value is unusual with probability 1/N. Requests with few of them pass more checks.
    rarity: u8,
}

impl Random {
    fn of(api: &Row) -> Random {
        let numbers: &[i128] = match ApiKey::try_from(api.key) {
            // With the id of a node, a single replica, or the code of an unclean election, these may lose records.
            Ok(
                ApiKey::UnregisterBroker
                | ApiKey::ElectLeaders
                | ApiKey::CreateTopics
                | ApiKey::CreatePartitions
                | ApiKey::AlterPartitionReassignments,
            ) => &[-1, -1, 0, 7],
            _ => &[-1, -1, 0, 0, 0, 1, 2, 2, 3, 4, 10_000],
        };
        Random { numbers, rarity: fastrand::u8(2..12) }
    }

    fn is_usual(&self) -> bool {
        fastrand::u8(..self.rarity) > 0
    }
}

impl Values for Random {
    fn number(&mut self, size: usize) -> i128 {
        let largest = i128::MAX >> (128 - 8 * size);
        let extremes = [largest, largest - 1, !largest, -2, -3];
        *fastrand::choice(if self.is_usual() { self.numbers } else { &extremes }).unwrap_or(&0)
    }

    fn text(&mut self) -> Option<String> {
        match fastrand::u8(..16) {
            _ if self.is_usual() => Some(NAME.to_owned()),
            0 => Some("x".repeat(i16::MAX as usize)),
            1..5 => None,
            5..8 => Some(String::new()),
            _ => fastrand::choice(TEXTS).map(str::to_owned),
        }
    }

    fn bytes(&mut self) -> Option<Bytes> {
        if !self.is_usual() {
            return fastrand::bool()
                .then(|| (0..fastrand::u8(..)).map(|_| fastrand::u8(..)).collect());
        }
        let mut batch = BatchBuilder::new(0);
        batch.append(self.number(8) as i64, None, Some(NAME.as_bytes()));
        batch.seal(Codec::None, Identity::NONE).ok().map(|batch| batch.bytes)
    }

    fn count(&mut self) -> Option<usize> {
        if self.is_usual() { Some(1) } else { fastrand::usize(..5).checked_sub(1) }
    }
}
