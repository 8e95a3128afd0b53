//! From a frame's bytes to a request. The frame is first walked without allocation, which checks
//! its format against the API's schema and counts the memory that it needs. Then the codec decodes
//! it.

use bytes::{Buf, Bytes};
use kraft_base::audit;
use kraft_base::limits::REQUEST_ITEM_BYTES;
use kraft_model::metadata::config::LEGACY_CLIENTS;
use proto_kafka::error::ProtoError;
use proto_kafka::messages::{ApiVersionsRequest, FetchRequest, ProduceRequest};
use proto_kafka::protocol::Request;

use super::api::Api;
use super::apis::{self, Row, Visitor};
use super::call::Header;
use super::schema::{SchemaError, TEXT, Walk};

/// A well-formed request that is not decoded yet.
#[derive(Clone, Copy, Debug)]
pub struct ClientRequest {
    api: &'static Row,
    pub header: Header,
    /// Array elements and tagged fields, each of which takes up to [`REQUEST_ITEM_BYTES`].
    pub items: usize,
    /// The position and the length of the body.
    body: usize,
    rest: usize,
}

/// Why a frame cannot be handled. The connection is closed.
#[derive(Debug, thiserror::Error)]
pub enum RequestError {
    #[error("a frame of {0} bytes is too short for a request header")]
    NoHeader(usize),
    #[error("API key {0} is not supported")]
    UnknownApi(i16),
    #[error(
        "{api} version {version} is not supported; supported versions: {min} to {max}{}",
        cause_of_refusal(api, *version)
    )]
    Version { api: &'static str, version: i16, min: i16, max: i16 },
    #[error("{api} version {version} is malformed")]
    Shape { api: &'static str, version: i16, source: SchemaError },
    /// The declared size of a tagged field is not its size.
    #[error("{api} version {version} has a tagged field of another size than declared")]
    Ambiguous { api: &'static str, version: i16 },
    #[error("{api} version {version} cannot be decoded")]
    Decode { api: &'static str, version: i16, source: ProtoError },
}

/// The end of the message about a version that is too old. It is empty for another one.
fn cause_of_refusal(name: &str, version: i16) -> String {
    match apis::TABLE.iter().find(|api| api.schema.name == name) {
        Some(api) if (api.legacy_from..api.min).contains(&version) => {
            format!(". Kafka 4 has removed it, and brokers with {LEGACY_CLIENTS}=true serve it")
        }
        Some(api) if (0..api.legacy_from).contains(&version) && has_records(api) => {
            ". It has the record formats from before Kafka 0.11, which kraft lacks".to_owned()
        }
        _ => String::new(),
    }
}

fn has_records(api: &Row) -> bool {
    [ProduceRequest::KEY, FetchRequest::KEY].contains(&api.key)
}

/// The part of the request header that all versions have in common.
const FIXED: usize = 8;

impl ClientRequest {
    /// Walks over the request in `frame` (without its length) without allocating memory.
    pub fn read(frame: &[u8]) -> Result<ClientRequest, RequestError> {
        ClientRequest::read_with(frame, false)
    }

    /// The same for a broker with this value of `legacy.clients.enable`.
    pub(crate) fn read_with(
        frame: &[u8],
        legacy_clients: bool,
    ) -> Result<ClientRequest, RequestError> {
        let Some(&[k0, k1, v0, v1, c0, c1, c2, c3]) = frame.first_chunk::<FIXED>() else {
            return Err(RequestError::NoHeader(frame.len()));
        };
        let key = i16::from_be_bytes([k0, k1]);
        let api = apis::find(key).ok_or(RequestError::UnknownApi(key))?;
        let version = i16::from_be_bytes([v0, v1]);
        let correlation_id = i32::from_be_bytes([c0, c1, c2, c3]);
        let header = Header { api: api.schema.name, correlation_id, version, is_newer: false };
        let served = api.versions(legacy_clients);
        if served.contains(&version) {
            let walked = ClientRequest { api, header, items: 0, body: 0, rest: 0 }.walk(frame);
            return walked.map_err(|source| RequestError::Shape {
                api: api.schema.name,
                version,
                source,
            });
        }
        // A newer client starts with a version that we do not support, and learns our versions from
        // a response in version 0 (KIP-511). In version 0 there is no body.
        if key == ApiVersionsRequest::KEY && version > api.max {
            let header = Header { version: 0, is_newer: true, ..header };
            return Ok(ClientRequest { api, header, items: 0, body: frame.len(), rest: 0 });
        }
        let (min, max) = served.into_inner();
        Err(RequestError::Version { api: api.schema.name, version, min, max })
    }

    fn walk(self, frame: &[u8]) -> Result<ClientRequest, SchemaError> {
        let (version, schema) = (self.header.version, &self.api.schema);
        // The client id has the old encoding even if the header has tagged fields.
        let mut client_id = Walk::new(&frame[FIXED..], version, false);
        client_id.fields(&[TEXT])?;
        let mut walk = Walk::new(client_id.left(), version, version >= schema.flexible_from);
        walk.fields(&[])?;
        let body = frame.len() - walk.left().len();
        walk.fields(schema.fields)?;
        Ok(ClientRequest { items: walk.items(), body, rest: walk.left().len(), ..self })
    }

    /// The maximum memory for decoding, in addition to the frame. Records and strings are slices of
    /// the frame.
    pub(crate) fn decoded_bytes(&self) -> usize {
        self.items * REQUEST_ITEM_BYTES
    }

    pub(crate) fn is_produce(&self) -> bool {
        self.api.key == ProduceRequest::KEY
    }

    pub(crate) fn is_for_controller(&self) -> bool {
        self.api.is_for_controller
    }

    /// As much of the client id as the API or the audit log needs: it may be long, and requests may wait for a
    /// long time.
    pub fn client_id(&self, frame: &[u8], is_audited: bool) -> String {
        let most = match (self.api.needs_client_id, is_audited) {
            (true, _) => usize::MAX,
            (false, true) => audit::TEXT_BYTES,
            (false, false) => return String::new(),
        };
        let id = client_id(frame);
        String::from_utf8_lossy(&id[..id.len().min(most)]).into_owned()
    }

    pub(crate) fn body<'a>(&self, frame: &'a [u8]) -> &'a [u8] {
        &frame[self.body..]
    }

    /// Decodes the body of the request in `frame`, and passes it to the visitor.
    pub fn decode<V: Visitor>(
        &self,
        frame: &mut Bytes,
        visitor: V,
    ) -> Result<V::Output, RequestError> {
        self.decode_by(frame, |key, version, body| apis::decode(key, version, body, visitor))
    }

    /// Gives `decode` the API key, the version and the body, and checks that it has read all of the body.
    pub(crate) fn decode_by<T>(
        &self,
        frame: &mut Bytes,
        decode: impl FnOnce(i16, i16, &mut Bytes) -> Result<T, ProtoError>,
    ) -> Result<T, RequestError> {
        let (api, version) = (self.api.schema.name, self.header.version);
        frame.advance(self.body);
        let decoded = decode(self.api.key, version, frame)
            .map_err(|source| RequestError::Decode { api, version, source })?;
        // The walk limits the memory only if the codec has decoded the same bytes.
        match frame.len() == self.rest {
            true => Ok(decoded),
            false => Err(RequestError::Ambiguous { api, version }),
        }
    }
}

/// The client id in the header of a request.
pub(crate) fn client_id(frame: &[u8]) -> &[u8] {
    let field = frame.get(FIXED..).and_then(|rest| rest.split_first_chunk());
    // The length is negative if there is none.
    let id = field
        .and_then(|(length, rest)| rest.get(..usize::try_from(i16::from_be_bytes(*length)).ok()?));
    id.unwrap_or_default()
}

/// Checks and decodes the request in `frame` (without its length), without a response, also in the
/// versions of `legacy.clients.enable`. For tests and fuzzing.
// With `inline`, only its callers compile all decoders a second time.
#[inline]
pub fn decode_request(frame: &mut Bytes) -> Result<ClientRequest, RequestError> {
    struct Ignore;
    impl Visitor for Ignore {
        type Output = ();
        fn visit<A: Api>(self, _: A) {}
    }
    let request = ClientRequest::read_with(frame, true)?;
    request.decode(frame, Ignore)?;
    Ok(request)
}
