//! A request may have a long name, and then an array with many elements. No API copies or reads the name for each
//! of them, or compares each element with all others: a request of 72 KB could then stop a broker.
#![cfg(target_os = "linux")]

use std::time::Duration;

use bytes::Bytes;
use kraft_protocol::{Api, Row, TABLE, Values, Visitor, decode};
use rustix::time::{ClockId, clock_gettime};
use tokio::io::AsyncWriteExt;

use crate::client::{Client, encoded, framed, run};
use crate::memory::{MIB, stage};
use crate::samples::TOPIC;

const NAME_BYTES: usize = 32_000;
const ELEMENTS: usize = 1_000;
/// Half of the pages that a copy of the name for each element takes.
const MOST_PAGES: usize = NAME_BYTES * ELEMENTS / 4096 / 2;
/// Five times what the slowest API needs in a debug build.
const MOST_TIME: Duration = Duration::from_millis(150);

/// A request in which one text is long, and one array has many different elements. Both are counted from 0.
#[derive(Default)]
struct Greedy {
    long_text: usize,
    long_array: usize,
    texts: usize,
    arrays: usize,
    numbers: i128,
    /// The number of texts before the long array, if there is one.
    texts_before: Option<usize>,
}

impl Values for Greedy {
    fn number(&mut self, size: usize) -> i128 {
        match size {
            // The resource type of topics, and valid acks.
            1 => 2,
            2 => 1,
            _ if self.texts_before.is_none() => 2,
            _ => {
                self.numbers += 1;
                self.numbers
            }
        }
    }

    fn text(&mut self) -> Option<String> {
        self.texts += 1;
        Some(match self.texts_before {
            None if self.texts - 1 == self.long_text => "x".repeat(NAME_BYTES),
            None => TOPIC.to_owned(),
            Some(_) => self.texts.to_string(),
        })
    }

    fn bytes(&mut self) -> Option<Bytes> {
        Some(Bytes::new())
    }

    fn count(&mut self) -> Option<usize> {
        self.arrays += 1;
        if self.arrays - 1 != self.long_array {
            return Some(1);
        }
        self.texts_before = Some(self.texts);
        Some(ELEMENTS)
    }
}

struct Frame(i16);

impl Visitor for Frame {
    type Output = Bytes;
    fn visit<A: Api>(self, request: A) -> Bytes {
        framed(&encoded(&request, self.0, 1))
    }
}

/// A request for each text of this API and each array behind it.
fn requests(api: &Row, version: i16) -> Vec<Bytes> {
    let mut frames = Vec::new();
    for long_array in 0.. {
        for long_text in 0.. {
            let mut values = Greedy { long_text, long_array, ..Greedy::default() };
            let mut body = api.schema.generate(version, &mut values);
            match values.texts_before {
                None => return frames,
                Some(texts) if texts <= long_text => break,
                Some(_) => frames
                    .push(decode(api.key, version, &mut body, Frame(version)).expect("a request")),
            }
        }
    }
    frames
}

/// The time of this thread on the processor, and the number of new pages that it has touched.
fn used() -> (Duration, usize) {
    let time = clock_gettime(ClockId::ThreadCPUTime);
    let status =
        std::fs::read_to_string("/proc/thread-self/stat").expect("the thread's own status");
    let minor_faults = status.rsplit(") ").next().and_then(|fields| fields.split(' ').nth(7));
    let pages = minor_faults.and_then(|count| count.parse().ok()).expect("a number");
    (Duration::new(time.tv_sec as u64, time.tv_nsec as u32), pages)
}

async fn cost(frame: &[u8]) -> (Duration, usize) {
    let (backend, limits) = stage(512 * MIB, 512 * MIB);
    let mut client = Client::connect_with(&backend, limits);
    let before = used();
    client.stream.write_all(frame).await.expect("the server takes the request");
    client.frame().await.expect("a response");
    let after = used();
    (after.0 - before.0, after.1 - before.1)
}

#[test]
fn no_api_pays_for_a_long_name_with_each_element() {
    let mut greedy = Vec::new();
    for api in TABLE {
        let mut versions = vec![api.min, api.max];
        versions.dedup();
        for version in versions {
            run(async {
                for frame in requests(api, version) {
                    let (time, pages) = cost(&frame).await;
                    if (crate::client::judges_times() && time > MOST_TIME) || pages > MOST_PAGES {
                        greedy.push(format!(
                            "{} {version}: {time:?}, {pages} pages",
                            api.schema.name
                        ));
                    }
                }
            });
        }
    }
    assert!(greedy.is_empty(), "{greedy:#?}");
}
