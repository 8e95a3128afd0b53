//! Undoes gzip, UTF-16 and a byte order mark in a stream of records. All other bytes pass, because a record need not be text.

use std::io::{self, BufRead, BufReader, Cursor, ErrorKind, Read};

use encoding_rs::{Decoder, DecoderResult, Encoding, UTF_8};
use flate2::read::MultiGzDecoder;
use kraft_text::encoding::BROKEN_UTF_16;

const GZIP: &[u8] = b"\x1f\x8b\x08";

pub struct Decoded {
    pub bytes: Box<dyn Read>,
    /// What was undone: "gzip", "UTF-16".
    pub layers: Vec<&'static str>,
}

impl Decoded {
    pub fn new(bytes: Box<dyn Read>) -> io::Result<Decoded> {
        let Decoded { mut bytes, mut layers } = Decoded::unpacked(bytes)?;
        let mut head = first_bytes(&mut bytes)?;
        let (encoding, mark_length) = Encoding::for_bom(&head).unwrap_or((UTF_8, 0));
        bytes = Box::new(Cursor::new(head.split_off(mark_length)).chain(bytes));
        if encoding != UTF_8 {
            layers.push("UTF-16");
            bytes = Box::new(Utf16 {
                from: BufReader::new(bytes),
                decoder: encoding.new_decoder_without_bom_handling(),
                text: Cursor::default(),
                end: None,
            });
        }
        Ok(Decoded { bytes, layers })
    }

    /// Undoes only gzip.
    pub(super) fn unpacked(mut bytes: Box<dyn Read>) -> io::Result<Decoded> {
        let head = first_bytes(&mut bytes)?;
        let is_gzip = head == GZIP;
        let bytes = Cursor::new(head).chain(bytes);
        Ok(match is_gzip {
            true => {
                Decoded { bytes: Box::new(Gzip(MultiGzDecoder::new(bytes))), layers: vec!["gzip"] }
            }
            false => Decoded { bytes: Box::new(bytes), layers: Vec::new() },
        })
    }
}

/// Enough for any mark. None has a line end, so a person who types a short line is not kept waiting.
fn first_bytes(from: &mut dyn Read) -> io::Result<Vec<u8>> {
    let mut head = Vec::new();
    BufReader::with_capacity(1, from).take(3).read_until(b'\n', &mut head)?;
    Ok(head)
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

/// Gives the text up to the first damage, and then an error. `encoding_rs_io` would put U+FFFD into a record.
struct Utf16 {
    from: BufReader<Box<dyn Read>>,
    decoder: Decoder,
    text: Cursor<String>,
    /// Why no more text follows.
    end: Option<DecoderResult>,
}

impl Read for Utf16 {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        while self.text.fill_buf()?.is_empty() {
            match self.end {
                Some(DecoderResult::InputEmpty) => return Ok(0),
                Some(_) => return Err(io::Error::new(ErrorKind::InvalidData, BROKEN_UTF_16)),
                None => {}
            }
            let raw = self.from.fill_buf()?;
            let is_last = raw.is_empty();
            let room = self.decoder.max_utf8_buffer_length_without_replacement(raw.len());
            let mut text = String::with_capacity(room.expect("the buffer is small"));
            let (result, read) =
                self.decoder.decode_to_string_without_replacement(raw, &mut text, is_last);
            self.from.consume(read);
            if is_last || result != DecoderResult::InputEmpty {
                self.end = Some(result);
            }
            // No text has a zero, but UTF-32 that is read as UTF-16 does.
            if let Some(zero) = text.find('\0') {
                text.truncate(zero);
                self.end = Some(DecoderResult::Malformed(2, 0));
            }
            self.text = Cursor::new(text);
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
        io::read_to_string(Decoded::new(Box::new(bytes))?.bytes)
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
        let members = [gzip(&TEXT.as_bytes()[..5]), gzip(&TEXT.as_bytes()[5..])].concat();
        for bytes in [gzip(&little), little, big, members, marked.into(), TEXT.into()] {
            assert_eq!(decoded(ByteByByte(Cursor::new(bytes))).expect("it is whole"), TEXT);
        }
    }

    #[test]
    fn what_is_cut_off_or_damaged_is_named() {
        let packed = gzip(TEXT.as_bytes());
        let cut = packed[..packed.len() - 9].to_vec();
        for (bytes, cause) in [
            (cut, "gzip"),
            (b"\xff\xfea\0b".into(), "UTF-16"),
            (b"\xff\xfe\0\0a\0\0\0".into(), "UTF-16"),
            (b"\xff\xfe\x3d\xd8a\0".into(), "UTF-16"),
        ] {
            let why = decoded(Cursor::new(bytes)).expect_err(cause).to_string();
            assert!(why.contains(cause), "{why}");
        }
    }

    #[test]
    fn bytes_without_a_mark_stay_as_they_are() {
        for bytes in [&b"PK\x03\x04 a\n"[..], b"a\0b\0", b"K\xf6ln", b"\xff", b"\n", b""] {
            let mut read = Vec::new();
            let mut decoded = Decoded::new(Box::new(bytes)).expect("memory can be read");
            decoded.bytes.read_to_end(&mut read).expect("nothing is refused");
            assert_eq!(read, bytes);
        }
    }

    #[test]
    fn a_short_first_line_does_not_wait_for_the_next() {
        let (reader, mut writer) = io::pipe().expect("a pipe");
        writer.write_all(b"a\n").expect("it has room");
        let mut line = String::new();
        let decoded = Decoded::new(Box::new(reader)).expect("it is open");
        BufReader::new(decoded.bytes).read_line(&mut line).expect("it is open");
        assert_eq!(line, "a\n");
    }
}
