//! Requests and responses as frames: a length, a header and a body.

use bytes::{Buf, BufMut, Bytes, BytesMut};
use proto_kafka::messages::{RequestHeader, ResponseHeader};
use proto_kafka::protocol::{Decodable, Encodable, HeaderVersion, Request, StrBytes};

/// The largest frame either way: what a broker takes (`socket.request.max.bytes`).
pub const MAX_FRAME: usize = 100 * 1024 * 1024;
/// Bytes read at once.
pub(crate) const READ_BUFFER: usize = 64 * 1024;

pub(crate) const HTTP: &str =
    "it is HTTP, so this port is that of a web server, such as the live page, and not of a broker";

/// A request as it is sent, its length first. An error says why it cannot be sent.
pub fn encode_request<R: Request>(
    request: &R,
    version: i16,
    correlation_id: i32,
    client_id: &StrBytes,
) -> Result<Bytes, String> {
    let header = RequestHeader::default()
        .with_request_api_key(R::KEY)
        .with_request_api_version(version)
        .with_correlation_id(correlation_id)
        .with_client_id(Some(client_id.clone()));
    let size = request.compute_size(version).map_err(|error| error.to_string())?;
    let mut frame = BytesMut::with_capacity(size + 256);
    frame.put_i32(0);
    header
        .encode(&mut frame, R::header_version(version))
        .and_then(|()| request.encode(&mut frame, version))
        .map_err(|error| error.to_string())?;
    let length = frame.len() - 4;
    if length > MAX_FRAME {
        return Err(format!("{length} bytes are more than a broker accepts ({MAX_FRAME})"));
    }
    frame[..4].copy_from_slice(&(length as i32).to_be_bytes());
    Ok(frame.freeze())
}

/// The correlation id of a response frame (without its length).
pub fn correlation_id(frame: &[u8]) -> Option<i32> {
    frame.first_chunk().map(|id| i32::from_be_bytes(*id))
}

/// The response to an `R` of this version, decoded to the last byte of its frame.
pub fn decode_response<R: Request>(mut frame: Bytes, version: i16) -> Result<R::Response, String> {
    let response = ResponseHeader::decode(&mut frame, R::Response::header_version(version))
        .and_then(|_| R::Response::decode(&mut frame, version))
        .map_err(|error| error.to_string())?;
    match frame.len() {
        0 => Ok(response),
        left => Err(format!("{left} bytes follow the response")),
    }
}

/// The next whole frame of `buffer`, without its length. If it is not whole yet, makes room for the rest.
pub(crate) fn split_frame(buffer: &mut BytesMut) -> Result<Option<Bytes>, String> {
    let Some(prefix) = buffer.first_chunk::<4>() else {
        buffer.reserve(READ_BUFFER);
        return Ok(None);
    };
    if prefix == b"HTTP" {
        return Err(HTTP.to_owned());
    }
    let length = i32::from_be_bytes(*prefix);
    let size = usize::try_from(length).ok().filter(|size| *size <= MAX_FRAME);
    let size = size.ok_or_else(|| format!("a frame cannot have {length} bytes"))?;
    if buffer.len() < 4 + size {
        buffer.reserve((4 + size - buffer.len()).max(READ_BUFFER));
        return Ok(None);
    }
    buffer.advance(4);
    Ok(Some(buffer.split_to(size).freeze()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frames_are_split_however_the_bytes_arrive() {
        let mut buffer = BytesMut::from(&[0, 0, 0, 2, 7][..]);
        assert_eq!(split_frame(&mut buffer), Ok(None));
        buffer.extend_from_slice(&[8, 0, 0]);
        assert_eq!(split_frame(&mut buffer), Ok(Some(Bytes::from_static(&[7, 8]))));
        assert_eq!(split_frame(&mut buffer), Ok(None));
    }

    #[test]
    fn an_impossible_length_is_refused_before_memory_is_reserved() {
        let mut buffer = BytesMut::from(&[0x7f, 0xff, 0xff, 0xff][..]);
        assert!(split_frame(&mut buffer).is_err());
        assert!(buffer.capacity() < READ_BUFFER);
        let mut negative = BytesMut::from(&[0xff, 0xff, 0xff, 0xff][..]);
        assert!(split_frame(&mut negative).is_err());
    }
}
