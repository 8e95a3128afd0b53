//! Frames on a link.
//!
//! ```text
//! u32 length of what follows | u8 version | u8 kind | u32 crc32c | u32 header length
//!                            | CBOR header | attachments, raw, one behind the other
//! ```
//!
//! The header is the pair of the attachments' lengths and the kind's body. The checksum covers
//! version, kind, header length and header; attachments are record batches, which have their own.
//! A connection begins with [`PREFACE`].

use bytes::{Buf, BufMut, Bytes, BytesMut};
use kraft_base::limits::{HANDSHAKE_BYTES, PEER_FRAME, PEER_HEADER};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio_serde::{Deserializer, Serializer};
use tokio_util::codec::{Decoder, Encoder};

use super::cbor::{Cbor, CborError};
use super::direct::{self, Direct};
use super::trust::Trust;

/// The first bytes of a connection between nodes. As the length of a Kafka request they would be
/// negative, so one port can serve both protocols.
pub const PREFACE: [u8; 4] = [0xff, b'K', b'R', b'F'];

/// The fixed fields that the length includes.
const FIXED: usize = 1 + 1 + 4 + 4;

/// How far the read buffer grows ahead of the `received` bytes at most, whatever length was declared. Growing copies
/// those, so the steps are large.
fn read_ahead(received: usize) -> usize {
    2 * 1024 * 1024 + 8 * received
}

/// The type of a frame. Numbers are never reused.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(u8)]
pub enum FrameKind {
    Hello = 1,
    Refusal = 2,
    Ready = 3,
    Login = 4,
    Quorum = 16,
    Controller = 17,
    ControllerReply = 18,
    ReplicaFetch = 19,
    ReplicaFetched = 20,
    DescribeQuorum = 21,
    QuorumDescribed = 22,
    Ping = 23,
    Pong = 24,
    ChangeVoters = 25,
    VotersChanged = 26,
    CleanPoints = 27,
    HighWatermarks = 28,
    HighWatermarksFound = 29,
    BrokerQuestion = 30,
    BrokerAnswer = 31,
    Repair = 32,
    NotContinued = 33,
    Pulse = 34,
}

const KINDS: [FrameKind; 23] = [
    FrameKind::Hello,
    FrameKind::Refusal,
    FrameKind::Ready,
    FrameKind::Login,
    FrameKind::Quorum,
    FrameKind::Controller,
    FrameKind::ControllerReply,
    FrameKind::ReplicaFetch,
    FrameKind::ReplicaFetched,
    FrameKind::DescribeQuorum,
    FrameKind::QuorumDescribed,
    FrameKind::Ping,
    FrameKind::Pong,
    FrameKind::ChangeVoters,
    FrameKind::VotersChanged,
    FrameKind::CleanPoints,
    FrameKind::HighWatermarks,
    FrameKind::HighWatermarksFound,
    FrameKind::BrokerQuestion,
    FrameKind::BrokerAnswer,
    FrameKind::Repair,
    FrameKind::NotContinued,
    FrameKind::Pulse,
];

impl FrameKind {
    /// The newest version of this kind's body that this release supports. The first is 1.
    pub(crate) fn newest(self) -> u8 {
        1
    }

    fn of(number: u8) -> Option<FrameKind> {
        KINDS.into_iter().find(|&kind| kind as u8 == number)
    }
}

/// Why bytes are not a valid frame, or a message cannot be sent.
#[derive(Debug, thiserror::Error)]
pub enum FrameError {
    #[error("reading or writing failed")]
    Io(#[from] std::io::Error),
    #[error("a frame of {length} bytes; the limit is {limit}")]
    Long { length: usize, limit: usize },
    #[error("a frame's header of {length} bytes; the limit is {limit}")]
    Header { length: usize, limit: usize },
    #[error("a frame of {length} bytes is shorter than its own fields")]
    Short { length: usize },
    #[error("the header's checksum is {found:#010x}, the frame has {expected:#010x}")]
    Crc { expected: u32, found: u32 },
    #[error("frame kind {0} is not known to this release; the sender is newer")]
    Kind(u8),
    #[error("version {version} of {kind:?} is not known to this release (newest: {newest})")]
    Version { kind: FrameKind, version: u8, newest: u8 },
    #[error("the header of {kind:?} cannot be read")]
    Body {
        kind: FrameKind,
        #[source]
        source: CborError,
    },
    #[error("{kind:?} cannot be encoded")]
    Encode {
        kind: FrameKind,
        #[source]
        source: CborError,
    },
    #[error("the attachments' lengths do not add up to the {have} bytes that are there")]
    Attachments { have: usize },
    #[error("{0:?} is not expected here")]
    Unexpected(FrameKind),
    #[error("the producers in a response to a fetch cannot be read, or belong to no partition")]
    Producers,
    #[error("attachment {index} does not hold whole record batches")]
    Batch {
        index: usize,
        #[source]
        source: kraft_records::BatchError,
    },
}

/// A frame to be sent.
#[derive(Clone, Debug)]
pub(crate) struct Outgoing {
    kind: FrameKind,
    header: Bytes,
    attachments: Vec<Bytes>,
}

impl Outgoing {
    /// # Errors
    /// [`FrameError::Header`] and [`FrameError::Long`] if the receiver would reject it.
    pub(crate) fn new<T: Serialize>(
        kind: FrameKind,
        body: &T,
        attachments: Vec<Bytes>,
    ) -> Result<Outgoing, FrameError> {
        Outgoing::with(kind, body, attachments, |_, _| None)
    }

    /// The same frame with less work.
    pub(super) fn direct<T: Serialize + Direct>(
        kind: FrameKind,
        body: &T,
        attachments: Vec<Bytes>,
    ) -> Result<Outgoing, FrameError> {
        Outgoing::with(kind, body, attachments, direct::encode)
    }

    fn with<T: Serialize>(
        kind: FrameKind,
        body: &T,
        attachments: Vec<Bytes>,
        shortcut: impl FnOnce(&[u32], &T) -> Option<Bytes>,
    ) -> Result<Outgoing, FrameError> {
        let size: usize = attachments.iter().map(Bytes::len).sum();
        if size > PEER_FRAME {
            return Err(FrameError::Long { length: size, limit: PEER_FRAME });
        }
        // Each length is at most the sum, which fits.
        let lengths: Vec<u32> = attachments.iter().map(|bytes| bytes.len() as u32).collect();
        let header = shortcut(&lengths, body)
            .map_or_else(|| std::pin::Pin::new(&mut Cbor).serialize(&(lengths, body)), Ok)
            .map_err(|source| FrameError::Encode { kind, source })?;
        if header.len() > PEER_HEADER {
            return Err(FrameError::Header { length: header.len(), limit: PEER_HEADER });
        }
        let frame = Outgoing { kind, header, attachments };
        let length = frame.len();
        if length > PEER_FRAME {
            return Err(FrameError::Long { length, limit: PEER_FRAME });
        }
        Ok(frame)
    }

    /// Writes everything but the attachments, which must follow.
    pub(super) fn put_head(self, dst: &mut BytesMut) -> Vec<Bytes> {
        let (version, number) = (self.kind.newest(), self.kind as u8);
        // `new` has checked both lengths against limits far below 2^32.
        dst.put_u32(self.len() as u32);
        dst.put_u8(version);
        dst.put_u8(number);
        dst.put_u32(checksum(version, number, &self.header));
        dst.put_u32(self.header.len() as u32);
        dst.put_slice(&self.header);
        self.attachments
    }

    /// The size of the frame without the length field.
    #[allow(clippy::len_without_is_empty, reason = "a frame is never empty")]
    pub(crate) fn len(&self) -> usize {
        FIXED + self.header.len() + self.attachments.iter().map(Bytes::len).sum::<usize>()
    }
}

/// A complete frame with a valid checksum.
#[derive(Clone, Debug)]
pub(crate) struct Incoming {
    pub kind: FrameKind,
    header: BytesMut,
    attached: Bytes,
}

impl Incoming {
    /// The body, and the attachments as slices of the frame.
    ///
    /// # Errors
    /// [`FrameError::Body`] or [`FrameError::Attachments`].
    pub(crate) fn read<T: DeserializeOwned>(&self) -> Result<(T, Vec<Bytes>), FrameError> {
        let kind = self.kind;
        let (lengths, body): (Vec<u32>, T) = std::pin::Pin::new(&mut Cbor)
            .deserialize(&self.header)
            .map_err(|source| FrameError::Body { kind, source })?;
        Ok((body, self.attachments(lengths)?))
    }

    /// The same result with less work.
    pub(super) fn read_direct<T: DeserializeOwned + Direct>(
        &self,
    ) -> Result<(T, Vec<Bytes>), FrameError> {
        match direct::decode(&self.header) {
            Some((lengths, body)) => Ok((body, self.attachments(lengths)?)),
            None => self.read(),
        }
    }

    fn attachments(&self, lengths: Vec<u32>) -> Result<Vec<Bytes>, FrameError> {
        let have = self.attached.len();
        let mut attachments = Vec::with_capacity(lengths.len());
        let mut rest = self.attached.clone();
        for length in lengths {
            if length as usize > rest.len() {
                return Err(FrameError::Attachments { have });
            }
            attachments.push(rest.split_to(length as usize));
        }
        if !rest.is_empty() {
            return Err(FrameError::Attachments { have });
        }
        Ok(attachments)
    }
}

/// Splits a byte stream into frames.
#[derive(Clone, Debug)]
pub(crate) struct FrameCodec {
    limit: Limit,
}

/// The maximum size of a frame.
#[derive(Clone, Debug)]
enum Limit {
    Handshake,
    Of(Trust),
}

impl FrameCodec {
    /// For a connection that has not identified itself.
    pub(crate) fn handshake() -> FrameCodec {
        FrameCodec { limit: Limit::Handshake }
    }

    /// For a link: after the handshake larger frames are allowed.
    pub(crate) fn link(trust: Trust) -> FrameCodec {
        FrameCodec { limit: Limit::Of(trust) }
    }

    fn limit(&self) -> usize {
        match &self.limit {
            Limit::Handshake => HANDSHAKE_BYTES,
            Limit::Of(trust) => trust.frame(),
        }
    }
}

impl Decoder for FrameCodec {
    type Item = Incoming;
    type Error = FrameError;

    fn decode(&mut self, src: &mut BytesMut) -> Result<Option<Incoming>, FrameError> {
        let Some(length) = u32_at(src, 0).map(|length| length as usize) else { return Ok(None) };
        let limit = self.limit();
        if length > limit {
            return Err(FrameError::Long { length, limit });
        }
        if length < FIXED {
            return Err(FrameError::Short { length });
        }
        let header_length = u32_at(src, 10).map(|length| length as usize);
        if let Some(header) = header_length {
            let limit = PEER_HEADER.min(length - FIXED);
            if header > limit {
                return Err(FrameError::Header { length: header, limit });
            }
        }
        let (Some(header_length), true) = (header_length, src.len() >= 4 + length) else {
            src.reserve((4 + length - src.len()).min(read_ahead(src.len())));
            return Ok(None);
        };
        let mut frame = src.split_to(4 + length);
        frame.advance(4);
        cut(frame, header_length).map(Some)
    }
}

fn cut(mut frame: BytesMut, header_length: usize) -> Result<Incoming, FrameError> {
    let (version, number, expected) = (frame.get_u8(), frame.get_u8(), frame.get_u32());
    frame.advance(4);
    let attached = frame.split_off(header_length).freeze();
    let found = checksum(version, number, &frame);
    if found != expected {
        return Err(FrameError::Crc { expected, found });
    }
    let kind = FrameKind::of(number).ok_or(FrameError::Kind(number))?;
    let newest = kind.newest();
    if version == 0 || version > newest {
        return Err(FrameError::Version { kind, version, newest });
    }
    Ok(Incoming { kind, header: frame, attached })
}

impl Encoder<Outgoing> for FrameCodec {
    type Error = FrameError;

    fn encode(&mut self, frame: Outgoing, dst: &mut BytesMut) -> Result<(), FrameError> {
        frame.put_head(dst).iter().for_each(|bytes| dst.put_slice(bytes));
        Ok(())
    }
}

fn checksum(version: u8, kind: u8, header: &[u8]) -> u32 {
    let length = (header.len() as u32).to_be_bytes();
    let fixed = crc32c::crc32c(&[version, kind, length[0], length[1], length[2], length[3]]);
    crc32c::crc32c_append(fixed, header)
}

fn u32_at(bytes: &[u8], at: usize) -> Option<u32> {
    let four = bytes.get(at..at + 4)?;
    Some(u32::from_be_bytes([four[0], four[1], four[2], four[3]]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_declared_length_reserves_little_memory() {
        let mut received = BytesMut::from(&(16_u32 << 20).to_be_bytes()[..]);
        assert!(matches!(FrameCodec::link(Trust::new(true)).decode(&mut received), Ok(None)));
        assert!(received.capacity() < 4 << 20, "{}", received.capacity());
    }
}
