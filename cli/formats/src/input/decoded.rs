//! Recognises gzip, UTF-16 and byte order marks by the first bytes of a stream, and undoes them.

use std::io::{self, Cursor, ErrorKind, Read};

use flate2::read::MultiGzDecoder;

const GZIP: &[u8] = b"\x1f\x8b\x08";
const UTF_8: &[u8] = b"\xef\xbb\xbf";
const LITTLE_ENDIAN: &[u8] = b"\xff\xfe";
const BIG_ENDIAN: &[u8] = b"\xfe\xff";
const REFUSED: [(&[u8], &str); 5] = [
    (b"\xff\xfe\0\0", "it is in UTF-32; save it in UTF-8"),
    (b"\0\0\xfe\xff", "it is in UTF-32; save it in UTF-8"),
    (b"PK\x03\x04", "it is a zip archive or a workbook; unpack it, or save it as CSV"),
    (b"\x28\xb5\x2f\xfd", "it is compressed with zstd; unpack it, or use gzip"),
    (b"\xfd7zX", "it is compressed with xz; unpack it, or use gzip"),
];

/// What a stream is known to have.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Content {
    /// So zeros between its first letters mean UTF-16.
    Text,
    Bytes,
}

pub struct Decoded {
    pub bytes: Box<dyn Read>,
    /// What was undone: "gzip", "UTF-16".
    pub layers: Vec<&'static str>,
}

impl Decoded {
    pub fn new(mut bytes: Box<dyn Read>, content: Content) -> io::Result<Decoded> {
        let (mut head, mut layers) = (first_bytes(&mut bytes)?, Vec::new());
        if head.starts_with(GZIP) {
            layers.push("gzip");
            bytes = Box::new(Gzip(MultiGzDecoder::new(Cursor::new(head).chain(bytes))));
            head = first_bytes(&mut bytes)?;
        }
        if let Some((_, why)) = REFUSED.iter().find(|it| head.starts_with(it.0)) {
            return Err(io::Error::other(*why));
        }
        let (mark, unit): (usize, Option<Unit>) = match head[..] {
            _ if head.starts_with(UTF_8) => (UTF_8.len(), None),
            _ if head.starts_with(LITTLE_ENDIAN) => (2, Some(u16::from_le_bytes)),
            _ if head.starts_with(BIG_ENDIAN) => (2, Some(u16::from_be_bytes)),
            [1..0x80, 0, 1..0x80, 0] if content == Content::Text => (0, Some(u16::from_le_bytes)),
            [0, 1..0x80, 0, 1..0x80] if content == Content::Text => (0, Some(u16::from_be_bytes)),
            _ => (0, None),
        };
        bytes = Box::new(Cursor::new(head.split_off(mark)).chain(bytes));
        if let Some(unit) = unit {
            layers.push("UTF-16");
            bytes = Box::new(Utf16 { from: bytes, unit, raw: Vec::new(), text: Cursor::default() });
        }
        Ok(Decoded { bytes, layers })
    }
}

/// Up to four. It waits for more only within a mark, because a person may be typing.
fn first_bytes(from: &mut dyn Read) -> io::Result<Vec<u8>> {
    let (mut head, mut have) = ([0; 4], 0);
    let marks = [GZIP, UTF_8, BIG_ENDIAN].into_iter().chain(REFUSED.map(|it| it.0));
    while marks.clone().any(|mark| mark.len() > have && mark.starts_with(&head[..have])) {
        match from.read(&mut head[have..]) {
            Ok(0) => break,
            Ok(read) => have += read,
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(head[..have].to_vec())
}

/// The library's errors do not name the format.
struct Gzip<R>(MultiGzDecoder<R>);

impl<R: Read> Read for Gzip<R> {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        self.0.read(out).map_err(|error| {
            io::Error::new(error.kind(), format!("its gzip is damaged or cut off: {error}"))
        })
    }
}

type Unit = fn([u8; 2]) -> u16;

struct Utf16 {
    from: Box<dyn Read>,
    unit: Unit,
    /// The beginning of a character.
    raw: Vec<u8>,
    text: Cursor<String>,
}

impl Read for Utf16 {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        let wrong = || io::Error::other("it begins as UTF-16, and goes on as something else");
        while self.text.position() == self.text.get_ref().len() as u64 {
            let mut chunk = [0; 16 * 1024];
            match self.from.read(&mut chunk)? {
                0 if self.raw.is_empty() => return Ok(0),
                0 => return Err(wrong()),
                read => self.raw.extend_from_slice(&chunk[..read]),
            }
            let mut units = Vec::from_iter(self.raw.as_chunks().0.iter().copied().map(self.unit));
            // The other half of this pair is still to come.
            units.pop_if(|last| (0xd800..0xdc00).contains(last));
            self.raw.drain(..2 * units.len());
            self.text = Cursor::new(String::from_utf16(&units).map_err(|_| wrong())?);
        }
        self.text.read(out)
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    const TEXT: &str = "key,value\nada,größe 😀\n";

    /// As a slow pipe has it.
    struct ByteByByte(Cursor<Vec<u8>>);

    impl Read for ByteByByte {
        fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
            self.0.read(&mut out[..1])
        }
    }

    fn decoded(bytes: impl Read + 'static) -> io::Result<String> {
        io::read_to_string(Decoded::new(Box::new(bytes), Content::Text)?.bytes)
    }

    fn gzip(bytes: &[u8]) -> Vec<u8> {
        let mut packed = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        packed.write_all(bytes).and_then(|()| packed.finish()).expect("memory takes every write")
    }

    #[test]
    fn each_encoding_gives_the_same_text_however_it_arrives() {
        let marked = format!("\u{feff}{TEXT}");
        let little = Vec::from_iter(marked.encode_utf16().flat_map(u16::to_le_bytes));
        let big = Vec::from_iter(marked.encode_utf16().flat_map(u16::to_be_bytes));
        assert_eq!(decoded(Cursor::new(little[2..].to_vec())).expect("no mark"), TEXT);
        let members = [gzip(&TEXT.as_bytes()[..5]), gzip(&TEXT.as_bytes()[5..])].concat();
        for bytes in [gzip(&little), little, big, members, marked.into(), TEXT.into()] {
            assert_eq!(decoded(ByteByByte(Cursor::new(bytes))).expect("it is whole"), TEXT);
        }
    }

    #[test]
    fn what_is_cut_off_or_of_another_format_is_named() {
        let packed = gzip(TEXT.as_bytes());
        let cut = packed[..packed.len() - 9].to_vec();
        for (bytes, cause) in
            [(cut, "gzip"), (b"\xff\xfea\0b".into(), "UTF-16"), (b"PK\x03\x04".into(), "zip")]
        {
            let why = decoded(Cursor::new(bytes)).expect_err(cause).to_string();
            assert!(why.contains(cause), "{why}");
        }
    }
}
