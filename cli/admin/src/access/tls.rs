//! Turns librdkafka's keys for TLS, and PEM on continued lines, into what `kraft-tls` reads.

use std::io;
use std::path::Path;

use kraft_config::read_properties;

use super::keys::{Properties, value_of};

/// Each row has librdkafka's key without `.location` or `.pem`, Java's key for PEM, and Java's key for a file.
const STORES: [(&str, &str, &str); 3] = [
    ("ssl.ca", "ssl.truststore.certificates", "ssl.truststore.location"),
    ("ssl.certificate", "ssl.keystore.certificate.chain", "ssl.keystore.location"),
    ("ssl.key", "ssl.keystore.key", "ssl.keystore.location"),
];
const PEM_WIDTH: usize = 64;

/// Translates the keys that follow `prefix`. Java's keys count if both are there.
pub fn with_javas_tls(properties: &[(String, String)], prefix: &str) -> Result<Properties, String> {
    const NAME_CHECK: &str = "ssl.endpoint.identification.algorithm";
    let value = |key: &str| value_of(properties, &format!("{prefix}{key}"));
    let mut all = properties.to_vec();
    for (stem, inline, store) in STORES {
        let (of_text, of_file) = (format!("{stem}.pem"), format!("{stem}.location"));
        let (key, text) = match (value(inline), value(store), value(&of_text), value(&of_file)) {
            (Some(text), ..) => (inline, text.to_owned()),
            (_, None, Some(text), _) => (of_text.as_str(), text.to_owned()),
            // With "probe", librdkafka trusts the authorities of the system.
            (_, None, _, Some(path)) if path != "probe" => {
                let failed = |why| format!("{prefix}{of_file}: cannot read {path}: {why}");
                (of_file.as_str(), read_pem(Path::new(path)).map_err(failed)?)
            }
            _ => continue,
        };
        let pem = in_lines(&text).ok_or_else(|| {
            format!("{prefix}{key}: expected PEM from -----BEGIN to -----END; in a property, each line but the last ends with \\")
        })?;
        all.push((format!("{prefix}{inline}"), pem));
    }
    if value(NAME_CHECK) == Some("none") {
        all.push((format!("{prefix}{NAME_CHECK}"), String::new()));
    }
    Ok(all)
}

/// Reads a file, or the certificates in a directory such as `/etc/ssl/certs`.
fn read_pem(path: &Path) -> io::Result<String> {
    let path = &kraft_platform::stand_in::locate(path);
    if !path.is_dir() {
        return read_properties(path);
    }
    let mut text = String::new();
    for entry in path.read_dir()? {
        let file = entry?.path();
        if file.is_file()
            && file.extension().is_some_and(|end| end == "pem" || end == "crt" || end == "0")
        {
            // Such a directory may also have certificates in DER, which are passed over.
            text += &String::from_utf8_lossy(&kraft_platform::FileLimit::SETTINGS.read(&file)?);
        }
    }
    Ok(text)
}

/// Restores the line breaks that the syntax of properties has removed.
fn in_lines(text: &str) -> Option<String> {
    let mut pem = String::new();
    for section in text.replace(r"\n", "\n").split("-----BEGIN ").skip(1) {
        let (label, rest) = section.split_once("-----")?;
        let end = format!("-----END {label}-----");
        let body: String = rest.split_once(&end)?.0.split_whitespace().collect();
        let lines = Vec::from_iter(body.as_bytes().chunks(PEM_WIDTH).map(String::from_utf8_lossy));
        pem += &format!("-----BEGIN {label}-----\n{}\n{end}\n", lines.join("\n"));
    }
    Some(pem).filter(|pem| !pem.is_empty())
}
