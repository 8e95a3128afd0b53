//! PLAIN (RFC 4616): one message with name and password.

use kraft_model::Secret;

/// Why a message is not a login by PLAIN.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum PlainError {
    #[error("expected an optional name to act as, a user name and a password, separated by NUL")]
    Form,
    #[error("the client asks to act as another user")]
    OtherUser,
}

/// The client's message.
pub fn message(user: &str, password: &Secret) -> Secret {
    Secret::new([b"\0", user.as_bytes(), b"\0", password.expose()].concat())
}

/// The user and the password in a client's message.
///
/// # Errors
/// If it has another form, or if the client asks to act as another user.
pub fn read(message: &[u8]) -> Result<(&str, Secret), PlainError> {
    let mut parts = message.split(|&byte| byte == 0);
    let (Some(acts_as), Some(user), Some(password), None) =
        (parts.next(), parts.next(), parts.next(), parts.next())
    else {
        return Err(PlainError::Form);
    };
    let name = std::str::from_utf8(user).map_err(|_| PlainError::Form)?;
    if user.is_empty() || password.is_empty() {
        return Err(PlainError::Form);
    }
    match acts_as.is_empty() || acts_as == user {
        true => Ok((name, Secret::new(password))),
        false => Err(PlainError::OtherUser),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_has_exactly_a_user_and_a_password() {
        let password = Secret::new("pass word");
        let message = message("alice", &password);
        assert_eq!(read(message.expose()), Ok(("alice", password)));
        assert_eq!(read(b"alice\0alice\0p"), Ok(("alice", Secret::new("p"))));
        assert_eq!(read(b"bob\0alice\0p"), Err(PlainError::OtherUser));
        for wrong in
            [&b""[..], b"alice", b"\0alice", b"\0alice\0", b"\0\0p", b"\0a\0b\0c", b"\0\xff\0p"]
        {
            assert_eq!(read(wrong), Err(PlainError::Form), "{wrong:?}");
        }
    }
}
