//! `--format`: a record in the user's own form, with the letters of kcat and rpk.

use std::io::{self, Write};

use kraft_records::Record;

use crate::escapes::escape;

#[derive(Clone, Debug)]
pub(super) struct Template {
    parts: Vec<Part>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum Part {
    Text(Vec<u8>),
    Field(char),
}

/// Key, value, topic, partition, offset, headers, timestamp; the lengths of key and value.
const FIELDS: &str = "kvstpohTdKVSR";

pub(super) fn template(text: &str) -> Result<Template, String> {
    let (mut parts, mut plain, mut rest) = (Vec::new(), Vec::new(), text.as_bytes());
    loop {
        let byte;
        (byte, rest) = match (escape(rest), rest) {
            (Some(escaped), _) => escaped,
            (_, []) => break,
            (_, [b'%', field, behind @ ..]) if FIELDS.contains(char::from(*field)) => {
                parts.extend([
                    Part::Text(std::mem::take(&mut plain)),
                    Part::Field(char::from(*field)),
                ]);
                rest = behind;
                continue;
            }
            (_, [b'%', byte @ b'%', behind @ ..] | [b'\\', byte, behind @ ..]) => (*byte, behind),
            (_, [b'%', behind @ ..]) => {
                let other = String::from_iter(String::from_utf8_lossy(behind).chars().take(1));
                return Err(format!(
                    "%{other} is unknown; there are %k %v %t %p %o %h %T %K %V %R"
                ));
            }
            (_, [byte, behind @ ..]) => (*byte, behind),
        };
        plain.push(byte);
    }
    parts.push(Part::Text(plain));
    Ok(Template { parts })
}

impl Template {
    pub(super) fn write(
        &self,
        out: &mut impl Write,
        topic: &str,
        partition: i32,
        record: &Record<'_>,
        null: Option<&str>,
    ) -> io::Result<()> {
        let null = null.unwrap_or_default().as_bytes();
        let length = |field: Option<&[u8]>| field.map_or(-1, |field| field.len() as i64);
        for part in &self.parts {
            match part {
                Part::Text(text) => out.write_all(text)?,
                Part::Field('k') => out.write_all(record.key.unwrap_or(null))?,
                Part::Field('v' | 's') => out.write_all(record.value.unwrap_or(null))?,
                Part::Field('t') => out.write_all(topic.as_bytes())?,
                Part::Field('p') => write!(out, "{partition}")?,
                Part::Field('o') => write!(out, "{}", record.offset)?,
                Part::Field('T' | 'd') => write!(out, "{}", record.timestamp_ms)?,
                Part::Field('K') => write!(out, "{}", length(record.key))?,
                Part::Field('V' | 'S') => write!(out, "{}", length(record.value))?,
                Part::Field('R') => out.write_all(&(length(record.value) as i32).to_be_bytes())?,
                Part::Field(_) => write_headers(out, record, null)?,
            }
        }
        Ok(())
    }
}

/// `a:b,c:d`
pub(super) fn write_headers(
    out: &mut impl Write,
    record: &Record<'_>,
    null: &[u8],
) -> io::Result<()> {
    for (index, (key, value)) in record.headers().enumerate() {
        out.write_all(if index > 0 { b"," } else { b"" })?;
        out.write_all(key)?;
        out.write_all(b":")?;
        out.write_all(value.unwrap_or(null))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_template_has_fields_and_escapes() {
        let parts = template(r"%k %v\n%%").map(|template| template.parts);
        let text = |text: &str| Part::Text(text.as_bytes().to_vec());
        let expected = vec![text(""), Part::Field('k'), text(" "), Part::Field('v'), text("\n%")];
        assert_eq!(parts, Ok(expected));
        assert!(template("%q").is_err() && template("%").is_err());
    }
}
