//! What a worker and its parent send each other: frames with a length, in postcard.

use std::io::{self, Read, Write};

use kraft_schemas::wire::{Framed, SchemaId};
use kraft_schemas::{Changes, Format, Import, Policy, Problem};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use sha2::{Digest as _, Sha256};

/// The hidden command of a worker.
pub(crate) const COMMAND: &str = "schema-worker";
/// A worker's first frame. Raise its number with each change of this file: on macOS a node starts the program that has
/// replaced its own.
pub(crate) const GREETING: &[u8] = b"kraft schema-worker 2";

/// The exit codes of a worker that ends during a step.
pub(crate) mod exit {
    pub(crate) const OUT_OF_TIME: i32 = 71;
    pub(crate) const OUT_OF_MEMORY: i32 = 72;
    pub(crate) const LARGE_RESULT: i32 = 73;
    /// The panic's message is on standard error.
    pub(crate) const PANIC: i32 = 74;
}

/// Names a [`Source`] by its content.
pub(crate) type Digest = [u8; 32];

/// All that a schema is parsed from.
#[derive(Debug, Serialize, Deserialize)]
pub struct Source {
    pub format: Format,
    pub text: String,
    pub imports: Vec<Import>,
    /// A registry has accepted it, perhaps by the rules of an earlier release.
    pub is_stored: bool,
}

impl Source {
    pub(crate) fn digest(&self) -> Digest {
        Sha256::digest(encode(self)).into()
    }

    pub(crate) fn bytes(&self) -> usize {
        self.text.len() + self.imports.iter().map(|import| import.text.len()).sum::<usize>()
    }
}

/// The sender borrows its sources and tasks, and the receiver owns them.
#[derive(Serialize, Deserialize)]
pub(crate) struct Request<S, T> {
    /// The worker first drops all schemas that it has parsed.
    pub forgets: bool,
    /// These are the schemas that the tasks name, and that the worker does not have yet.
    pub sources: Vec<(Digest, S)>,
    pub tasks: T,
}

/// The encoded results of the first tasks of a request, and of at least one.
pub(crate) type Reply = Vec<Result<ByteBuf, Problem>>;

#[derive(Serialize, Deserialize)]
pub(crate) enum Task {
    Interface { format: Format, text: String },
    On(Digest, Operation),
}

/// Each is the method of [`kraft_schemas::Schema`] with this name.
#[derive(Serialize, Deserialize)]
pub(crate) enum Operation {
    Parse,
    Printed,
    Inlined,
    Bundled,
    Warnings,
    FurtherRecordTypes,
    HasOnlyStrings,
    Normalized,
    Identity,
    NormalizedIdentity,
    Serialized,
    HasField(String),
    Problems {
        level: String,
        policy: Policy,
        old: Digest,
        name: String,
    },
    Validate(Payload),
    Decode(Payload),
    Edit(Payload, Changes),
    EncodeInput {
        text: String,
        message: Option<String>,
    },
    /// Without a seed it continues the numbers of the task before it.
    Generate {
        seed: Option<u64>,
        message: Option<String>,
    },
}

/// A [`Framed`] that owns its bytes.
#[derive(Serialize, Deserialize)]
pub(crate) struct Payload {
    id: SchemaId,
    of_header: Option<ByteBuf>,
    bytes: ByteBuf,
}

impl Payload {
    pub(crate) fn of(framed: &Framed<'_>) -> Payload {
        Payload {
            id: framed.id,
            of_header: framed.of_header.map(ByteBuf::from),
            bytes: ByteBuf::from(framed.payload),
        }
    }

    pub(crate) fn framed(&self) -> Framed<'_> {
        let of_header = self.of_header.as_ref().map(|bytes| bytes.as_slice());
        Framed { id: self.id, of_header, payload: &self.bytes }
    }
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Generated {
    pub bytes: ByteBuf,
    /// The state of the generator afterwards.
    pub seed: u64,
}

pub(crate) fn encode(message: &impl Serialize) -> Vec<u8> {
    postcard::to_stdvec(message).expect("all lengths of a message are known")
}

pub(crate) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> io::Result<T> {
    postcard::from_bytes(bytes).map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
}

pub(crate) fn write_frame(mut to: impl Write, frame: &[u8]) -> io::Result<()> {
    let length = u32::try_from(frame.len()).map_err(io::Error::other)?;
    // Two writes would wake the reader twice.
    to.write_all(&[&length.to_be_bytes(), frame].concat())
}

pub(crate) fn read_frame(mut from: impl Read, most_bytes: u64) -> io::Result<Vec<u8>> {
    let mut length = [0; 4];
    from.read_exact(&mut length)?;
    let length = u32::from_be_bytes(length);
    if u64::from(length) > most_bytes {
        return Err(io::Error::new(io::ErrorKind::InvalidData, "a frame is too long"));
    }
    let mut frame = vec![0; length as usize];
    from.read_exact(&mut frame)?;
    Ok(frame)
}
