//! The messages of a login (RFC 7628, section 3).

use kraft_model::Secret;

/// The broker's answer to an invalid token.
pub const REJECTION: &str = r#"{"status":"invalid_token"}"#;

/// The client's answer to that.
pub const ACKNOWLEDGEMENT: &str = "\x01";

/// The client's first message.
pub fn message(token: &Secret) -> Secret {
    Secret::new([b"n,,\x01auth=Bearer ", token.expose(), b"\x01\x01"].concat())
}

/// The user that the client wants to act as, and its token. Extensions are ignored.
pub(super) fn read(message: &[u8]) -> Option<(Option<String>, &str)> {
    let text = std::str::from_utf8(message).ok()?.strip_prefix("n,")?.strip_suffix("\x01\x01")?;
    let (acts_as, pairs) = text.split_once(",\x01")?;
    let acts_as = match acts_as {
        "" => None,
        name => Some(name.strip_prefix("a=")?.replace("=2C", ",").replace("=3D", "=")),
    };
    let auth = pairs.split('\x01').find_map(|pair| pair.strip_prefix("auth="))?;
    let (scheme, token) = auth.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then_some((acts_as, token.trim_start()))
}
