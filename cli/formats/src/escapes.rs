//! Bytes in options, written as for kcat: `\t`, `\n`, `\r`, `\0`, `\\` and `\xNN`.

/// Not a bare `Vec`, which clap would take for a repeated option.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Unescaped(pub Vec<u8>);

/// The byte of the escape at the beginning of `text`, and the text behind it.
pub(crate) fn escape(text: &[u8]) -> Option<(u8, &[u8])> {
    let digit = |byte: &u8| char::from(*byte).to_digit(16).map(|it| it as u8);
    Some(match text.strip_prefix(b"\\")? {
        [b't', rest @ ..] => (b'\t', rest),
        [b'n', rest @ ..] => (b'\n', rest),
        [b'r', rest @ ..] => (b'\r', rest),
        [b'0', rest @ ..] => (0, rest),
        [b'\\', rest @ ..] => (b'\\', rest),
        [b'x', high, rest @ ..] => match (digit(high)?, rest.first().and_then(digit)) {
            (high, Some(low)) => (high * 16 + low, &rest[1..]),
            (only, None) => (only, rest),
        },
        _ => return None,
    })
}

/// A backslash that begins no escape stays.
pub(crate) fn separator(text: &str) -> Result<Unescaped, &'static str> {
    let (mut rest, mut bytes) = (text.as_bytes(), Vec::new());
    while let Some((byte, behind)) =
        escape(rest).or_else(|| rest.split_first().map(|it| (*it.0, it.1)))
    {
        bytes.push(byte);
        rest = behind;
    }
    if bytes.is_empty() { Err("it is empty") } else { Ok(Unescaped(bytes)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_separator_has_escapes_and_keeps_other_backslashes() {
        let bytes = separator(r"\t\x1e\xFfa\\t\|é\x\").map(|it| it.0);
        assert_eq!(bytes.as_deref(), Ok(&b"\t\x1e\xffa\\t\\|\xc3\xa9\\x\\"[..]));
    }
}
