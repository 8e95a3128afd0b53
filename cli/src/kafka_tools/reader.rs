//! Lines as records, as Kafka's `LineMessageReader` reads them.

use std::io::{self, BufRead, IsTerminal, Write};

use tokio::sync::mpsc;

use super::properties::Properties;
use crate::report::Failure;

/// The lines of standard input, which end at CR, LF or both. A thread reads them, because a read blocks.
pub fn lines() -> mpsc::Receiver<io::Result<String>> {
    let (sender, receiver) = mpsc::channel(256);
    let has_prompt = io::stdin().is_terminal() && io::stdout().is_terminal();
    std::thread::spawn(move || {
        let mut pieces = io::stdin().lock().split(b'\n');
        loop {
            if has_prompt {
                // The prompt is no reason to fail.
                let _ = io::stdout().write_all(b">").and_then(|()| io::stdout().flush());
            }
            let piece = match pieces.next() {
                Some(Ok(piece)) => piece,
                Some(Err(error)) => return drop(sender.blocking_send(Err(error))),
                None => return,
            };
            let text = String::from_utf8_lossy(piece.strip_suffix(b"\r").unwrap_or(&piece));
            if text.split('\r').any(|line| sender.blocking_send(Ok(line.to_owned())).is_err()) {
                return;
            }
        }
    });
    receiver
}

pub struct Reader {
    /// `None` if lines have no such part.
    key_separator: Option<String>,
    headers_delimiter: Option<String>,
    headers_separator: String,
    headers_key_separator: String,
    null_marker: Option<String>,
    ignores_errors: bool,
}

pub struct Parts<'a> {
    pub key: Option<&'a [u8]>,
    pub value: Option<&'a [u8]>,
    pub headers: Vec<(&'a [u8], Option<&'a [u8]>)>,
}

impl Reader {
    pub fn new(properties: &Properties) -> Result<Reader, Failure> {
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
    pub fn parts<'a>(&self, line: &'a str) -> Result<Parts<'a>, &'static str> {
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
