//! The messages' common parts: attributes such as `r=NONCE`, separated by commas.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

/// Why a login fails. The other side gets one message for all causes.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ScramError {
    #[error("a message has another form than in RFC 5802")]
    Form,
    #[error("the client asks for channel binding, which kraft does not support")]
    ChannelBinding,
    #[error("the client asks to act as another user")]
    OtherUser,
    #[error("delegation tokens are not supported")]
    Token,
    #[error("a nonce is not the one that was sent, as with librdkafka before 2.6.1")]
    Nonce,
    #[error("the broker asks for {0} iterations; expected 4096 to 1000000")]
    Iterations(i64),
    #[error("the password is wrong, or there is no such user")]
    Proof,
    #[error("the broker does not have the keys of the user, so it is not the expected one")]
    Broker,
}

pub(super) fn to_base64(bytes: &[u8]) -> String {
    STANDARD.encode(bytes)
}

pub(super) fn from_base64(text: &str) -> Result<Vec<u8>, ScramError> {
    STANDARD.decode(text).map_err(|_| ScramError::Form)
}

pub(super) fn text(message: &[u8]) -> Result<&str, ScramError> {
    std::str::from_utf8(message).map_err(|_| ScramError::Form)
}

/// The value of the next attribute, which must have this name. `rest` then begins behind it.
pub(super) fn take<'a>(rest: &mut &'a str, name: &str) -> Result<&'a str, ScramError> {
    let (attribute, left) = rest.split_once(',').unwrap_or((rest, ""));
    *rest = left;
    attribute.strip_prefix(name).and_then(|it| it.strip_prefix('=')).ok_or(ScramError::Form)
}

pub(super) fn escape(name: &str) -> String {
    name.replace('=', "=3D").replace(',', "=2C")
}

pub(super) fn unescape(name: &str) -> Result<String, ScramError> {
    let mut parts = name.split('=');
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (letter, rest) = match (part.strip_prefix("2C"), part.strip_prefix("3D")) {
            (Some(rest), _) => (',', rest),
            (_, Some(rest)) => ('=', rest),
            _ => return Err(ScramError::Form),
        };
        plain.push(letter);
        plain.push_str(rest);
    }
    Ok(plain)
}

/// A nonce consists of printable letters except for the comma.
pub(super) fn is_nonce(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_graphic() && byte != b',')
}
