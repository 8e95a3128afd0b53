//! Lines as records, as Kafka's `LineMessageReader` reads them.

use std::io::{self, BufRead, BufReader, IsTerminal, Read, Write};

use kraft_formats::input::{Decoded, RECORD_LIMIT};
use kraft_output::Failure;
use tokio::sync::mpsc;

use super::properties::Properties;

/// Standard input in pieces of whole lines. A thread reads them, because a read blocks.
pub(crate) fn pieces() -> mpsc::Receiver<io::Result<String>> {
    let (sender, receiver) = mpsc::channel(4);
    let has_prompt = io::stdin().is_terminal() && io::stdout().is_terminal();
    std::thread::spawn(move || {
        let prompt = || {
            if has_prompt {
                // The prompt is no reason to fail.
                let _ = io::stdout().write_all(b">").and_then(|()| io::stdout().flush());
            }
        };
        prompt();
        let mut input = match Decoded::new(Box::new(io::stdin())) {
            Ok(decoded) => BufReader::with_capacity(256 * 1024, decoded.bytes),
            Err(error) => return drop(sender.blocking_send(Err(error))),
        };
        loop {
            let mut piece = Vec::new();
            let read =
                (&mut input).take((RECORD_LIMIT.mebibytes << 20) + 1).read_until(b'\n', &mut piece);
            let read = read.and_then(|read| RECORD_LIMIT.check(read as u64).map(|()| read));
            let more =
                input.buffer().iter().rposition(|byte| *byte == b'\n').map_or(0, |at| at + 1);
            piece.extend(&input.buffer()[..more]);
            input.consume(more);
            let is_last = !matches!(read, Ok(1..));
            let piece = read.map(|_| String::from_utf8_lossy(&piece).into_owned());
            if sender.blocking_send(piece).is_err() || is_last {
                return;
            }
            prompt();
        }
    });
    receiver
}

/// A line ends at CR, LF or both.
pub(crate) fn lines(piece: &str) -> impl Iterator<Item = &str> {
    piece
        .split_terminator('\n')
        .flat_map(|line| line.strip_suffix('\r').unwrap_or(line).split('\r'))
}

pub(crate) struct Reader {
    /// `None` if lines have no such part.
    key_separator: Option<String>,
    headers_delimiter: Option<String>,
    headers_separator: String,
    headers_key_separator: String,
    null_marker: Option<String>,
    ignores_errors: bool,
}

pub(crate) struct Parts<'a> {
    pub key: Option<&'a [u8]>,
    pub value: Option<&'a [u8]>,
    pub headers: Vec<(&'a [u8], Option<&'a [u8]>)>,
}

impl Reader {
    pub(crate) fn new(properties: &Properties) -> Result<Reader, Failure> {
        let key = properties.text("key.separator", "\t");
        let headers = [
            ("headers.delimiter", "\t"),
            ("headers.separator", ","),
            ("headers.key.separator", ":"),
        ];
        let [delimiter, between, within] =
            headers.map(|(key, default)| properties.text(key, default));
        let null_marker = properties.get("null.marker").map(str::to_owned);
        let is_marker = [&key, &delimiter, &between, &within]
            .iter()
            .any(|it| Some(*it) == null_marker.as_ref());
        if is_marker || delimiter == between || delimiter == within || between == within {
            return Err(Failure::usage(
                "null.marker and the separators of headers must all differ",
            ));
        }
        Ok(Reader {
            key_separator: properties.flag("parse.key", false).then_some(key),
            headers_delimiter: properties.flag("parse.headers", false).then_some(delimiter),
            // Kafka reads it as a regular expression, so that scripts write '\|'.
            headers_separator: between
                .strip_prefix('\\')
                .filter(|it| it.len() == 1)
                .unwrap_or(&between)
                .to_owned(),
            headers_key_separator: within,
            null_marker,
            ignores_errors: properties.flag("ignore.error", false),
        })
    }

    /// The error names the separator that is missing.
    pub(crate) fn parts<'a>(&self, line: &'a str) -> Result<Parts<'a>, &'static str> {
        let bytes =
            |text: &'a str| (Some(text) != self.null_marker.as_deref()).then_some(text.as_bytes());
        let split = |text: &'a str, separator: Option<&String>, name| match separator
            .map(|it| text.split_once(it))
        {
            Some(Some((before, after))) => Ok((Some(before), after)),
            Some(None) if !self.ignores_errors => Err(name),
            _ => Ok((None, text)),
        };
        let (header_text, rest) =
            split(line, self.headers_delimiter.as_ref(), "headers delimiter")?;
        let (key, value) = split(rest, self.key_separator.as_ref(), "key separator")?;
        let mut headers = Vec::new();
        let header_text = header_text.filter(|text| bytes(text).is_some());
        for pair in
            header_text.iter().flat_map(|text| text.split_terminator(&self.headers_separator))
        {
            headers.push(
                match split(pair, Some(&self.headers_key_separator), "header key separator")? {
                    (Some(key), value) => (bytes(key).ok_or("header key")?, bytes(value)),
                    (None, key) => (key.as_bytes(), None),
                },
            );
        }
        Ok(Parts { key: key.and_then(bytes), value: bytes(value), headers })
    }
}
