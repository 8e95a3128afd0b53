//! An encoded response, and the memory that it holds until it is sent.

use std::io::IoSlice;

use bytes::{Buf, BytesMut};
use kraft_base::limits::budget::Taken;
use kraft_base::limits::memory::RequestMemory;
use kraft_base::partitions::FileRanges;
use kraft_storage::FileRange;
use proto_kafka::error::ProtoError;
use proto_kafka::messages::ResponseHeader;
use proto_kafka::protocol::buf::ByteBufMut;
use proto_kafka::protocol::{Encodable, HeaderVersion, SegmentedBuf};
use tokio::sync::OwnedMutexGuard;

use crate::fetch_session::FetchSession;

/// A connection's right to fetch.
pub(crate) type FetchTurn = OwnedMutexGuard<Option<FetchSession>>;

/// The response, or the reason to close the connection.
pub struct Answer {
    pub frame: Result<AnswerFrame, AnswerError>,
    pub(crate) held: Held,
}

/// Why a request closes its connection.
#[derive(Debug, thiserror::Error)]
pub enum AnswerError {
    #[error("a response cannot be encoded")]
    Encode(#[source] ProtoError),
    #[error("a response of {0} bytes does not fit into a frame")]
    TooLong(usize),
    #[error("there is no memory for a response of {0} bytes")]
    NoMemory(usize),
    /// The client expects no response, or could not recover from it.
    #[error("{0}")]
    Silent(&'static str),
}

/// The memory and the Fetch turn that a response holds until it is sent.
#[derive(Default)]
pub(crate) struct Held {
    _room: Option<Taken>,
    /// For responses that did not get enough memory of their own.
    _request: Option<RequestMemory>,
    _records: Vec<Taken>,
    /// Of a Fetch: the next one starts when these records are sent.
    _fetch: Option<FetchTurn>,
}

impl Held {
    pub(crate) fn of_answer(room: Taken, request: Option<RequestMemory>) -> Held {
        Held { _room: Some(room), _request: request, ..Held::default() }
    }

    /// Of a ShareFetch.
    pub(crate) fn of_records(records: Vec<Taken>, request: Option<RequestMemory>) -> Held {
        Held { _records: records, _request: request, ..Held::default() }
    }

    /// Of a Fetch.
    pub(crate) fn of_fetch(
        records: Vec<Taken>,
        turn: FetchTurn,
        room: Option<Taken>,
        request: Option<RequestMemory>,
    ) -> Held {
        Held { _room: room, _request: request, _records: records, _fetch: Some(turn) }
    }
}

/// A complete response frame. It is empty if the request expects no response.
pub enum AnswerFrame {
    Plain(BytesMut),
    /// With records that are shared with the log's reads, or still in their files.
    Records(SegmentedBuf, FileRanges),
}

/// The initial capacity of a response, which is enough for most.
const ROOM: usize = 128;

/// A complete response frame.
pub(crate) fn encode<R: Encodable + HeaderVersion>(
    response: &R,
    correlation_id: i32,
    version: i16,
) -> Result<AnswerFrame, AnswerError> {
    let mut out = BytesMut::with_capacity(ROOM);
    put(response, correlation_id, version, &mut out)?;
    let length = length(out.len())?;
    out[..4].copy_from_slice(&length.to_be_bytes());
    Ok(AnswerFrame::Plain(out))
}

/// A complete response frame whose records are shared with the log's reads, not copied.
pub(crate) fn encode_records<R: Encodable + HeaderVersion>(
    response: &R,
    ranges: FileRanges,
    correlation_id: i32,
    version: i16,
) -> Result<AnswerFrame, AnswerError> {
    let mut out = SegmentedBuf::new();
    put(response, correlation_id, version, &mut out)?;
    let length = length(out.remaining())?;
    out.patch_i32(0, length).map_err(AnswerError::Encode)?;
    Ok(AnswerFrame::Records(out, ranges))
}

/// Reserves the frame's length, and writes the header and the body.
fn put<R: Encodable + HeaderVersion, O: ByteBufMut>(
    response: &R,
    correlation_id: i32,
    version: i16,
    out: &mut O,
) -> Result<(), AnswerError> {
    out.put_i32(0);
    let header = ResponseHeader::default().with_correlation_id(correlation_id);
    header
        .encode(out, R::header_version(version))
        .and_then(|()| response.encode(out, version))
        .map_err(AnswerError::Encode)
}

/// The value of the frame's length field.
fn length(size: usize) -> Result<i32, AnswerError> {
    i32::try_from(size - 4).map_err(|_| AnswerError::TooLong(size))
}

impl Default for AnswerFrame {
    fn default() -> AnswerFrame {
        AnswerFrame::Plain(BytesMut::new())
    }
}

impl AnswerFrame {
    pub fn len(&self) -> usize {
        self.remaining()
    }

    /// The range of a file, if that is what must be sent next.
    pub(crate) fn next_range(&self) -> Option<FileRange> {
        match self {
            AnswerFrame::Plain(_) => None,
            AnswerFrame::Records(bytes, ranges) => ranges.behind(bytes.chunk()),
        }
    }
}

impl Buf for AnswerFrame {
    fn remaining(&self) -> usize {
        match self {
            AnswerFrame::Plain(bytes) => bytes.remaining(),
            AnswerFrame::Records(bytes, _) => bytes.remaining(),
        }
    }

    fn chunk(&self) -> &[u8] {
        match self {
            AnswerFrame::Plain(bytes) => bytes.chunk(),
            AnswerFrame::Records(bytes, _) => bytes.chunk(),
        }
    }

    fn advance(&mut self, count: usize) {
        match self {
            AnswerFrame::Plain(bytes) => bytes.advance(count),
            AnswerFrame::Records(bytes, _) => bytes.advance(count),
        }
    }

    fn chunks_vectored<'a>(&'a self, slices: &mut [IoSlice<'a>]) -> usize {
        match self {
            AnswerFrame::Plain(bytes) => bytes.chunks_vectored(slices),
            AnswerFrame::Records(bytes, _) => bytes.chunks_vectored(slices),
        }
    }
}
