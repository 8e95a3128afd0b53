//! A page of a topic's messages. Of each partition it has a run without gaps, so the next page can go on behind it.

use std::collections::{BTreeMap, BTreeSet, BinaryHeap, VecDeque};
use std::time::Instant;

use kraft_client::{Client, ClientError, Consumer};
use kraft_records::{Record, RecordBatch};

use super::decoder::Decoder;
use super::limits::{MESSAGES, READING};
use super::messages::{Message, config, message, partitions};

/// By partition.
type Places = BTreeMap<i32, i64>;

/// Where to begin in each partition.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum StartPosition {
    /// At the end, and going back.
    Newest,
    Offset(i64),
    /// The first message that is not older, in milliseconds since the Unix epoch.
    Time(i64),
}

/// At most [`MESSAGES`], the newest first. `shown` has the offsets up to which, or back to which, earlier pages went.
pub(crate) async fn read(
    client: &Client,
    decoder: Decoder<'_>,
    (topic, partition): (&str, Option<i32>),
    place: StartPosition,
    shown: &Places,
) -> Result<Vec<Message>, ClientError> {
    let partitions = partitions(client, topic, partition).await?;
    let at_time = match place {
        StartPosition::Time(at_ms) => client.offsets_at(topic, &partitions, at_ms).await?,
        _ => Places::new(),
    };
    let mut firsts = client.earliest_offsets(topic, &partitions).await?;
    let mut ends = client.latest_offsets(topic, &partitions).await?;
    for ((index, first), end) in firsts.iter_mut().zip(ends.values_mut()) {
        match (place, shown.get(index)) {
            (StartPosition::Newest, shown) => *end = shown.map_or(*end, |it| *it.min(end)),
            (_, Some(shown)) => *first = shown.saturating_add(1).max(*first),
            (StartPosition::Offset(offset), _) => *first = offset.max(*first),
            (StartPosition::Time(_), _) => {
                *first = at_time.get(index).map_or(*end, |it| *it.max(first))
            }
        }
    }
    let mut reading = Reading { client, decoder, topic, ends, deadline: Instant::now() + READING };
    if place == StartPosition::Newest {
        return reading.backwards(&firsts).await;
    }
    let mut page = reading.runs(&firsts, false).await?.page();
    page.reverse();
    Ok(page)
}

struct Reading<'a> {
    client: &'a Client,
    decoder: Decoder<'a>,
    topic: &'a str,
    ends: Places,
    deadline: Instant,
}

impl Reading<'_> {
    /// Compaction and transactions leave offsets without records, so it may have to begin earlier.
    async fn backwards(&mut self, firsts: &Places) -> Result<Vec<Message>, ClientError> {
        let ends = self.ends.clone();
        let back =
            |index: &i32, offsets: i64| ends[index].saturating_sub(offsets).max(firsts[index]);
        let mut starts =
            Places::from_iter(firsts.keys().map(|index| (*index, back(index, MESSAGES as i64))));
        let mut runs = self.runs(&starts, true).await?;
        loop {
            let before = starts.clone();
            for (index, start) in
                starts.iter_mut().filter(|it| runs.counts.get(it.0).is_none_or(|it| *it < MESSAGES))
            {
                *start = back(index, (ends[index] - *start).saturating_mul(8));
            }
            if starts == before {
                return Ok(runs.page());
            }
            let longer = self.runs(&starts, true).await?;
            if Instant::now() >= self.deadline {
                return Ok(runs.page());
            }
            runs = longer;
        }
    }

    async fn runs(&mut self, starts: &Places, keeps_newest: bool) -> Result<Runs, ClientError> {
        let mut runs = Runs { keeps_newest, ..Runs::default() };
        let mut open = starts.clone();
        open.retain(|index, start| *start < self.ends[index]);
        while !open.is_empty() {
            let mut consumer = Consumer::at(self.client, self.topic, open.clone(), config());
            // It begins anew without the partitions that have enough.
            while !consumer.has_reached(&self.ends)
                && !open.keys().any(|it| runs.closed.contains(it))
            {
                let Some(fetched) = consumer.next_before(self.deadline).await? else {
                    return Ok(runs);
                };
                let see = |batch: &RecordBatch, record: &Record<'_>, parts| {
                    if record.offset.0 < self.ends[&fetched.partition] {
                        runs.add(message(fetched.partition, batch, record, parts));
                    }
                };
                self.decoder.for_each(&fetched, see).await;
            }
            open = consumer.returned();
            open.retain(|index, next| *next < self.ends[index] && !runs.closed.contains(index));
        }
        Ok(runs)
    }
}

#[derive(Default)]
struct Runs {
    keeps_newest: bool,
    /// In the order of their offsets.
    messages: BTreeMap<i32, VecDeque<Message>>,
    kept: usize,
    /// With those that were dropped.
    counts: BTreeMap<i32, usize>,
    /// Their later messages would follow a gap.
    closed: BTreeSet<i32>,
}

impl Runs {
    fn add(&mut self, message: Message) {
        if self.closed.contains(&message.partition) {
            return;
        }
        *self.counts.entry(message.partition).or_default() += 1;
        self.messages.entry(message.partition).or_default().push_back(message);
        self.kept += 1;
        if self.kept > 4 * MESSAGES {
            let page = self.page();
            self.kept = page.len();
            for message in page {
                let run = self.messages.entry(message.partition).or_default();
                if self.keeps_newest { run.push_front(message) } else { run.push_back(message) }
            }
        }
    }

    /// Merges the runs by time, from the end that is kept. The rest is dropped.
    fn page(&mut self) -> Vec<Message> {
        let (keeps_newest, mut runs) = (self.keeps_newest, std::mem::take(&mut self.messages));
        let head = |(index, run): (&i32, &VecDeque<Message>)| {
            let urgency = if keeps_newest { run.back()?.at_ms } else { !run.front()?.at_ms };
            Some((urgency, *index))
        };
        let (mut heads, mut page) =
            (BinaryHeap::from_iter(runs.iter().filter_map(head)), Vec::new());
        while let Some((_, index)) = heads.pop().filter(|_| page.len() < MESSAGES) {
            let run = runs.entry(index).or_default();
            page.extend(if keeps_newest { run.pop_back() } else { run.pop_front() });
            heads.extend(head((&index, run)));
        }
        self.closed
            .extend(runs.iter().filter(|it| !keeps_newest && !it.1.is_empty()).map(|it| *it.0));
        page
    }
}
