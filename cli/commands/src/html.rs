//! The frame of the reports in HTML: one file without scripts.

use crate::xml::escaped;

const STYLE: &str = "\
:root { color-scheme: light dark }
body { font: 16px/1.5 system-ui, sans-serif; max-width: 72rem; margin: 2rem auto; padding: 0 1rem }
section { border: 1px solid #8888; border-radius: 8px; padding: 0 1rem 1rem; margin: 1rem 0; overflow-x: auto }
pre, td code { white-space: pre-wrap; overflow-wrap: anywhere }
th, td { text-align: left; vertical-align: top; padding: .15rem 1rem .15rem 0 }
th { white-space: nowrap }
.failed, .error { color: #d1452e; font-weight: 600 }";

/// The report of a command. `body` is HTML, and `headline` plain text.
pub(crate) fn page(command: &str, headline: &str, body: &str) -> String {
    let headline = escaped(headline);
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n<meta name=\"viewport\" content=\"width=device-width\">\n\
         <title>kraft {command}: {headline}</title>\n<style>\n{STYLE}\n</style>\n<h1>{headline}</h1>\n{body}</html>\n"
    )
}

/// An empty text gets no element.
pub(crate) fn preformatted(text: &str) -> String {
    if text.is_empty() { String::new() } else { format!("<pre>{}</pre>\n", escaped(text)) }
}
