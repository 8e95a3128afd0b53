//! The two messages of each replicated write, in the bytes that [`cbor`](super::cbor) gives them, but without serde.
//!
//! Only their usual forms are here: positions, records and watermarks. For anything else the functions return `None`, and
//! that module decides, also about errors.

use bytes::{Buf, BufMut, Bytes};
use kraft_base::limits::MESSAGE_PARTITIONS;
use kraft_model::replica::{FetchOutcome, FetchPosition};
use kraft_model::{BrokerEpoch, LeaderEpoch, Offset, TopicId, TopicPartition};

use super::message::{FetchedHeader, PartitionFetch, ReplicaFetch};

// The major types of RFC 8949, and its simple values.
const UNSIGNED: u8 = 0x00;
const NEGATIVE: u8 = 0x20;
const BYTES: u8 = 0x40;
const ARRAY: u8 = 0x80;
const MAP: u8 = 0xa0;
const FALSE: u8 = 0xf4;
const TRUE: u8 = 0xf5;
const NULL: u8 = 0xf6;

pub(super) trait Direct: Sized {
    fn put(&self, out: &mut Vec<u8>) -> Option<()>;
    fn take(input: &mut &[u8]) -> Option<Self>;
}

/// A frame's header: the lengths of its attachments, and its body.
pub(super) fn encode(lengths: &[u32], body: &impl Direct) -> Option<Bytes> {
    let mut out = Vec::with_capacity(256);
    out.push(ARRAY | 2);
    put_all(lengths, &mut out)?;
    body.put(&mut out).map(|()| out.into())
}

pub(super) fn decode<T: Direct>(mut header: &[u8]) -> Option<(Vec<u32>, T)> {
    skip(&mut header, [ARRAY | 2])?;
    let decoded = (Vec::take(&mut header)?, T::take(&mut header)?);
    header.is_empty().then_some(decoded)
}

fn skip<const N: usize>(input: &mut &[u8], expected: [u8; N]) -> Option<()> {
    input.strip_prefix(&expected).map(|rest| *input = rest)
}

fn put_head(major: u8, argument: u64, out: &mut Vec<u8>) {
    let [a, b, c, d, e, f, g, h] = argument.to_be_bytes();
    match argument {
        0..24 => out.push(major | h),
        24..=0xff => out.extend([major | 24, h]),
        0x100..=0xffff => out.extend([major | 25, g, h]),
        0x1_0000..=0xffff_ffff => out.extend([major | 26, e, f, g, h]),
        _ => out.extend([major | 27, a, b, c, d, e, f, g, h]),
    }
}

fn take_head(input: &mut &[u8]) -> Option<(u8, u64)> {
    let first = input.try_get_u8().ok()?;
    let argument = match first & 31 {
        small @ 0..24 => small.into(),
        24 => input.try_get_u8().ok()?.into(),
        25 => input.try_get_u16().ok()?.into(),
        26 => input.try_get_u32().ok()?.into(),
        27 => input.try_get_u64().ok()?,
        _ => return None,
    };
    Some((first & !31, argument))
}

fn put_all(items: &[impl Direct], out: &mut Vec<u8>) -> Option<()> {
    (items.len() <= MESSAGE_PARTITIONS).then(|| put_head(ARRAY, items.len() as u64, out))?;
    items.iter().try_for_each(|item| item.put(out))
}

impl<T: Direct> Direct for Vec<T> {
    fn put(&self, out: &mut Vec<u8>) -> Option<()> {
        put_all(self, out)
    }

    fn take(input: &mut &[u8]) -> Option<Self> {
        let is_list = |&(major, count): &_| major == ARRAY && count <= MESSAGE_PARTITIONS as u64;
        let (_, count) = take_head(input).filter(is_list)?;
        (0..count).map(|_| T::take(input)).collect()
    }
}

impl Direct for i64 {
    fn put(&self, out: &mut Vec<u8>) -> Option<()> {
        let (major, argument) = if *self < 0 { (NEGATIVE, !*self) } else { (UNSIGNED, *self) };
        put_head(major, argument as u64, out);
        Some(())
    }

    fn take(input: &mut &[u8]) -> Option<i64> {
        match take_head(input)? {
            (UNSIGNED, argument) => argument.try_into().ok(),
            (NEGATIVE, argument) => Some(!i64::try_from(argument).ok()?),
            _ => None,
        }
    }
}

/// Types that are written as an `i64`, with the conversions to it and from it.
macro_rules! numbers {
    ($($name:ty: $to:expr, $from:expr;)*) => {$(
        impl Direct for $name {
            fn put(&self, out: &mut Vec<u8>) -> Option<()> {
                let to: fn($name) -> Option<i64> = $to;
                to(*self)?.put(out)
            }

            fn take(input: &mut &[u8]) -> Option<Self> {
                i64::take(input).and_then($from)
            }
        }
    )*};
}

numbers! {
    i32: |it| Some(it.into()), |it| it.try_into().ok();
    u32: |it| Some(it.into()), |it| it.try_into().ok();
    u64: |it| it.try_into().ok(), |it| it.try_into().ok();
    Offset: |it| Some(it.0), |it| Some(Offset(it));
    BrokerEpoch: |it| Some(it.0), |it| Some(BrokerEpoch(it));
    LeaderEpoch: |it| Some(it.0.into()), |it| it.try_into().ok().map(LeaderEpoch);
}

/// A struct is a map from the positions of its fields. `start` comes before the first of them.
macro_rules! structs {
    ($($name:ty = $start:expr, $($form:ident)::+ { $($key:literal: $field:ident),* };)*) => {$(
        impl Direct for $name {
            fn put(&self, out: &mut Vec<u8>) -> Option<()> {
                #[allow(irrefutable_let_patterns, reason = "a variant of an enum is refutable")]
                let $($form)::+ { $($field),* } = self else { return None };
                out.extend($start);
                $(out.push($key); $field.put(out)?;)*
                Some(())
            }

            fn take(input: &mut &[u8]) -> Option<Self> {
                skip(input, $start)?;
                $(skip(input, [$key])?; let $field = Direct::take(input)?;)*
                Some($($form)::+ { $($field),* })
            }
        }
    )*};
}

structs! {
    TopicPartition = [MAP | 2], Self { 0: topic, 1: partition };
    FetchPosition = [MAP | 4], Self { 0: leader_epoch, 1: offset, 2: last_epoch, 3: log_start };
    PartitionFetch = [MAP | 2], Self { 0: id, 1: position };
    ReplicaFetch = [MAP | 7], Self {
        0: fetcher, 1: sequence, 2: broker_epoch, 3: max_wait_ms, 4: max_bytes, 5: partitions, 6: forgotten
    };
    FetchOutcome<Option<u32>> = [MAP | 1, 0, MAP | 3], Self::Records { 0: records, 1: high_watermark, 2: log_start };
}

/// Without producers: only responses that have no direct form come with some.
impl Direct for FetchedHeader {
    fn put(&self, out: &mut Vec<u8>) -> Option<()> {
        if !self.producers.is_empty() {
            return None;
        }
        out.extend([MAP | 4, 0]);
        self.fetcher.put(out)?;
        out.push(1);
        self.sequence.put(out)?;
        out.push(2);
        self.unknown_session.put(out)?;
        out.push(3);
        self.partitions.put(out)
    }

    fn take(input: &mut &[u8]) -> Option<FetchedHeader> {
        skip(input, [MAP | 4, 0])?;
        let fetcher = Direct::take(input)?;
        skip(input, [1])?;
        let sequence = Direct::take(input)?;
        skip(input, [2])?;
        let unknown_session = Direct::take(input)?;
        skip(input, [3])?;
        let partitions = Direct::take(input)?;
        Some(FetchedHeader {
            fetcher,
            sequence,
            unknown_session,
            partitions,
            producers: Vec::new(),
        })
    }
}

impl Direct for TopicId {
    fn put(&self, out: &mut Vec<u8>) -> Option<()> {
        out.push(BYTES | 16);
        out.put_u128(self.0);
        Some(())
    }

    fn take(input: &mut &[u8]) -> Option<TopicId> {
        skip(input, [BYTES | 16])?;
        input.try_get_u128().ok().map(TopicId)
    }
}

impl Direct for bool {
    fn put(&self, out: &mut Vec<u8>) -> Option<()> {
        out.push(if *self { TRUE } else { FALSE });
        Some(())
    }

    fn take(input: &mut &[u8]) -> Option<bool> {
        skip(input, [FALSE]).map(|()| false).or_else(|| skip(input, [TRUE]).map(|()| true))
    }
}

impl Direct for Option<u32> {
    fn put(&self, out: &mut Vec<u8>) -> Option<()> {
        match self {
            Some(value) => value.put(out)?,
            None => out.push(NULL),
        }
        Some(())
    }

    fn take(input: &mut &[u8]) -> Option<Self> {
        skip(input, [NULL]).map(|()| None).or_else(|| u32::take(input).map(Some))
    }
}

impl<A: Direct, B: Direct, C: Direct> Direct for (A, B, C) {
    fn put(&self, out: &mut Vec<u8>) -> Option<()> {
        out.push(ARRAY | 3);
        self.0.put(out)?;
        self.1.put(out)?;
        self.2.put(out)
    }

    fn take(input: &mut &[u8]) -> Option<Self> {
        skip(input, [ARRAY | 3])?;
        Some((A::take(input)?, B::take(input)?, C::take(input)?))
    }
}

#[cfg(test)]
mod tests {
    use std::fmt::Debug;

    use serde::Serialize;
    use serde::de::DeserializeOwned;

    use super::super::cbor;
    use super::*;

    /// Also with any one bit changed, whatever is accepted here means the same to the general decoder.
    fn agrees<T: Direct + Serialize + DeserializeOwned + PartialEq + Debug>(body: T) {
        let header = (vec![70_000, 1], body);
        let bytes = cbor::encode(&header).expect("plain types");
        assert_eq!(encode(&header.0, &header.1), Some(bytes.clone()));
        assert_eq!(decode(&bytes), Some(header));
        for bit in 0..8 * bytes.len() {
            assert_eq!(decode::<T>(&bytes[..bit / 8]), None);
            let mut changed = bytes.to_vec();
            changed[bit / 8] ^= 1 << (bit % 8);
            let direct = decode::<T>(&changed);
            assert!(direct.is_none() || direct == cbor::decode(&changed).ok(), "{changed:02x?}");
        }
    }

    #[test]
    fn the_bytes_are_those_of_the_general_encoder() {
        let limits = [0, 23, 24, 255, 256, 65_535, 65_536, (1 << 32) - 1, 1 << 32, i64::MAX];
        for number in limits.into_iter().flat_map(|it| [it, !it]) {
            let id = TopicPartition { topic: TopicId(number as u128), partition: number as i32 };
            let (offset, log_start) = (Offset(number), Offset(1));
            let (leader_epoch, last_epoch) = (LeaderEpoch(number as i32), LeaderEpoch(2));
            let position = FetchPosition { leader_epoch, offset, last_epoch, log_start };
            let (fetcher, sequence) = (3, number.max(0) as u64);
            agrees(ReplicaFetch {
                fetcher,
                sequence,
                broker_epoch: BrokerEpoch(number),
                max_wait_ms: 4,
                max_bytes: number as u32,
                partitions: vec![PartitionFetch { id, position }],
                forgotten: vec![id],
            });
            let outcome =
                |records| FetchOutcome::Records { records, high_watermark: offset, log_start };
            let partitions = [None, Some(5)].map(|it| (id, position, outcome(it))).into();
            agrees(FetchedHeader {
                fetcher,
                sequence,
                unknown_session: number < 0,
                partitions,
                producers: Vec::new(),
            });
        }
    }
}
