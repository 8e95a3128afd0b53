//! The contents of a certificate.

use std::collections::BTreeSet;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use ring::digest::{SHA256, digest};
use rustls::pki_types::CertificateDer;
use x509_parser::asn1_rs::{Tag, ToDer};
use x509_parser::prelude::{FromDer, GeneralName, X509Certificate};
use x509_parser::x509::{AttributeTypeAndValue, X509Name};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Facts {
    /// As Java prints it: `CN=alice,OU=dev`.
    pub subject: String,
    /// The host names, addresses and URIs for which it is valid.
    pub names: BTreeSet<String>,
    pub begins: SystemTime,
    pub ends: SystemTime,
    /// The public key: a SubjectPublicKeyInfo in DER.
    pub key: Vec<u8>,
}

impl Facts {
    /// The URIs among the names.
    pub fn uris(&self) -> impl Iterator<Item = &str> {
        self.names.iter().map(String::as_str).filter(|name| name.contains("://"))
    }

    pub fn is_valid_at(&self, time: SystemTime) -> bool {
        self.begins <= time && time < self.ends
    }
}

/// A SHA-256 hash.
pub type Fingerprint = [u8; 32];

/// The hash of a certificate or a public key in DER.
pub fn fingerprint(der: &[u8]) -> Fingerprint {
    let mut hash = [0; 32];
    hash.copy_from_slice(digest(&SHA256, der).as_ref());
    hash
}

/// # Errors
/// If the certificate is damaged.
pub fn facts(certificate: &CertificateDer<'_>) -> Result<Facts, String> {
    let (_, certificate) = X509Certificate::from_der(certificate)
        .map_err(|_| "the certificate cannot be parsed".to_owned())?;
    let names = certificate.subject_alternative_name().ok().flatten();
    let names = names.iter().flat_map(|extension| &extension.value.general_names);
    let time = |seconds: i64| UNIX_EPOCH + Duration::from_secs(seconds.max(0).unsigned_abs());
    Ok(Facts {
        subject: subject(certificate.subject()),
        names: names.filter_map(name).collect(),
        begins: time(certificate.validity().not_before.timestamp()),
        ends: time(certificate.validity().not_after.timestamp()),
        key: certificate.public_key().raw.to_vec(),
    })
}

fn name(name: &GeneralName<'_>) -> Option<String> {
    match name {
        GeneralName::DNSName(name) => Some((*name).to_owned()),
        GeneralName::URI(uri) => Some((*uri).to_owned()),
        GeneralName::IPAddress(bytes) => match **bytes {
            [a, b, c, d] => Some(format!("{a}.{b}.{c}.{d}")),
            _ => {
                <[u8; 16]>::try_from(*bytes).ok().map(|it| std::net::Ipv6Addr::from(it).to_string())
            }
        },
        _ => None,
    }
}

/// The form of RFC 2253, as Java's `X500Principal.getName` prints it. Kafka's rules match this text.
fn subject(name: &X509Name<'_>) -> String {
    let mut parts: Vec<String> = name
        .iter_rdn()
        .map(|part| part.iter().map(attribute).collect::<Vec<_>>().join("+"))
        .collect();
    parts.reverse();
    parts.join(",")
}

fn attribute(attribute: &AttributeTypeAndValue<'_>) -> String {
    let oid = attribute.attr_type().to_id_string();
    let value = attribute.attr_value();
    let text = matches!(
        value.tag(),
        Tag::PrintableString
            | Tag::Utf8String
            | Tag::Ia5String
            | Tag::T61String
            | Tag::GeneralString
    );
    match keyword(&oid).filter(|_| text) {
        Some(keyword) => {
            format!("{keyword}={}", escaped(&String::from_utf8_lossy(value.as_bytes())))
        }
        None => {
            let hex = hex::encode(value.to_der_vec().unwrap_or_default());
            format!("{}=#{hex}", keyword(&oid).unwrap_or(&oid))
        }
    }
}

/// The attributes for which RFC 2253 has a name.
fn keyword(oid: &str) -> Option<&'static str> {
    Some(match oid {
        "2.5.4.3" => "CN",
        "2.5.4.6" => "C",
        "2.5.4.7" => "L",
        "2.5.4.8" => "ST",
        "2.5.4.9" => "STREET",
        "2.5.4.10" => "O",
        "2.5.4.11" => "OU",
        "0.9.2342.19200300.100.1.25" => "DC",
        "0.9.2342.19200300.100.1.1" => "UID",
        _ => return None,
    })
}

fn escaped(value: &str) -> String {
    let begins = value.len() - value.trim_start_matches([' ', '\r']).len();
    let ends = value.trim_end_matches([' ', '\r']).len();
    let mut text = String::with_capacity(value.len());
    for (at, letter) in value.char_indices() {
        match letter {
            '\0' => text.push_str("\\00"),
            ',' | '=' | '+' | '<' | '>' | '#' | ';' | '"' | '\\' => {
                text.push('\\');
                text.push(letter);
            }
            _ => {
                if at < begins || at >= ends {
                    text.push('\\');
                }
                text.push(letter);
            }
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Subjects in DER, and what Java 17 prints for each (`new X500Principal(der).getName()`).
    const JAVAS: [(&str, &str); 5] = [
        (
            "CN=alice,OU=dev,O=Example\\, Inc.,C=DE",
            "3043310b300906035504061302444531163014060355040a130d4578616d706c652c20496e632e310c300a0603\
             55040b1303646576310e300c06035504031305616c696365",
        ),
        (
            "CN=\\ lead and trail\\ ,O=a\\+b",
            "3029310c300a060355040a1303612b623119301706035504031310206c65616420616e6420747261696c20",
        ),
        (
            "CN=\\#x\\=y\\;z\\<q\\>\\\"w\\\",DC=example,DC=com",
            "304531133011060a0992268993f22c6401191603636f6d31173015060a0992268993f22c64011916076578616d\
             706c653115301306035504030c0c23783d793b7a3c713e227722",
        ),
        (
            "1.2.840.113549.1.9.1=#16056140622e63,CN=bob,2.5.4.5=#13023137,2.5.4.12=#1304626f7373",
            "3040310d300b060355040c1304626f7373310b3009060355040513023137310c300a06035504031303626f6231\
             14301206092a864886f70d01090116056140622e63",
        ),
        (
            "OU=x+CN=müller,L=Köln,ST=NRW,STREET=Weg 1,UID=u1",
            "305e31123010060a0992268993f22c64010113027531310e300c060355040913055765672031310c300a060355\
             040813034e5257310e300c06035504070c054bc3b66c6e311a3008060355040b130178300e06035504030c076d\
             c3bc6c6c6572",
        ),
    ];

    #[test]
    fn a_subject_is_printed_as_java_prints_it() {
        for (printed, hex) in JAVAS {
            let digits =
                (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(&hex[at..at + 2], 16));
            let der: Vec<u8> = digits.collect::<Result<_, _>>().expect("hexadecimal digits");
            let (_, name) = X509Name::from_der(&der).expect("Java has written it");
            assert_eq!(subject(&name), printed);
        }
    }
}
