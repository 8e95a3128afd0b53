//! The bytes of a file or of standard input. A thread reads them, because a read blocks.

use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::path::Path;

use crate::input::Decoded;
use tokio::sync::mpsc;

/// The size of the input that is read before it is needed.
const CHUNK: usize = 256 * 1024;
const CHUNKS: usize = 4;

pub(super) enum Chunk {
    /// What is undone, if anything. It comes first.
    Layers(Vec<&'static str>),
    Bytes(Vec<u8>),
    Failed(io::Error),
}

pub(super) type Chunks = mpsc::Receiver<Chunk>;

/// With `is_raw` the bytes stay as they are.
pub(super) fn chunks(file: Option<&Path>, is_raw: bool) -> io::Result<Chunks> {
    let input: Box<dyn Read + Send> = match file {
        Some(file) => Box::new(File::open(file)?),
        None => Box::new(io::stdin()),
    };
    let (sender, receiver) = mpsc::channel(CHUNKS);
    std::thread::spawn(move || {
        let send = |chunk| sender.blocking_send(chunk).is_ok();
        if let Err(error) = read_all(input, is_raw, &send) {
            send(Chunk::Failed(error));
        }
    });
    Ok(receiver)
}

fn read_all(
    mut input: Box<dyn Read>,
    is_raw: bool,
    send: &dyn Fn(Chunk) -> bool,
) -> io::Result<()> {
    if !is_raw {
        let Decoded { bytes, layers } = Decoded::new(input)?;
        input = bytes;
        if !layers.is_empty() {
            send(Chunk::Layers(layers));
        }
    }
    let mut buffer = vec![0; CHUNK];
    loop {
        match input.read(&mut buffer) {
            Ok(read) if read > 0 && send(Chunk::Bytes(buffer[..read].to_vec())) => {}
            Ok(_) => return Ok(()),
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
}
