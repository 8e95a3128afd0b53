//! The broker's side of a login.

use kraft_model::metadata::{ScramCredential, ScramMechanism};

use super::keys::{hash, hmac, xor};
use super::message::{ScramError, from_base64, is_nonce, take, text, to_base64, unescape};

/// The client's first message: the name under which it wants to log in.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FirstMessage {
    pub user: String,
    nonce: String,
    /// The message without the part about channel binding.
    bare: String,
    /// The part about channel binding.
    header: String,
}

impl FirstMessage {
    /// # Errors
    /// If it has another form, or asks for something that kraft does not support.
    pub fn read(message: &[u8]) -> Result<FirstMessage, ScramError> {
        let message = text(message)?;
        let mut parts = message.splitn(3, ',');
        let (Some(binding), Some(acts_as), Some(bare)) = (parts.next(), parts.next(), parts.next())
        else {
            return Err(ScramError::Form);
        };
        // With `y` the client could use channel binding, but has seen that the broker does not offer it.
        if !["n", "y"].contains(&binding) {
            return Err(ScramError::ChannelBinding);
        }
        let mut rest = bare;
        let user = unescape(take(&mut rest, "n")?)?;
        let nonce = take(&mut rest, "r")?;
        if user.is_empty() || !is_nonce(nonce) {
            return Err(ScramError::Form);
        }
        if !acts_as.is_empty() && unescape(take(&mut { acts_as }, "a")?)? != user {
            return Err(ScramError::OtherUser);
        }
        if rest.split(',').any(|extension| extension.eq_ignore_ascii_case("tokenauth=true")) {
            return Err(ScramError::Token);
        }
        let header = format!("{binding},{acts_as},");
        Ok(FirstMessage { user, nonce: nonce.to_owned(), bare: bare.to_owned(), header })
    }
}

/// A login of which the broker has answered the first message.
#[derive(Debug)]
pub struct Server {
    mechanism: ScramMechanism,
    credential: ScramCredential,
    header: String,
    nonce: String,
    /// The length of the client's part of it.
    of_client: usize,
    allows_repeated_nonce: bool,
    /// The first message and its answer, which the proof covers.
    messages: String,
}

impl Server {
    /// `nonce` is random and consists of letters and digits. Returns the answer to the first message.
    pub fn begin(
        first: FirstMessage,
        mechanism: ScramMechanism,
        credential: ScramCredential,
        nonce: &str,
    ) -> (Server, String) {
        let FirstMessage { nonce: of_client, bare, header, .. } = first;
        let nonce = format!("{of_client}{nonce}");
        let (salt, iterations) = (to_base64(&credential.salt), credential.iterations);
        let answer = format!("r={nonce},s={salt},i={iterations}");
        let messages = format!("{bare},{answer}");
        let (of_client, allows_repeated_nonce) = (of_client.len(), false);
        (
            Server {
                mechanism,
                credential,
                header,
                nonce,
                of_client,
                allows_repeated_nonce,
                messages,
            },
            answer,
        )
    }

    /// librdkafka before 2.6.1 puts its own part before the whole nonce once more. Redpanda and
    /// Kafka 3 accept that, and Kafka 4 does not. The proof still covers the broker's part.
    pub fn allow_repeated_nonce(&mut self) {
        self.allows_repeated_nonce = true;
    }

    /// Checks the client's second message, and returns the answer.
    ///
    /// # Errors
    /// [`ScramError::Proof`] if the password is wrong.
    pub fn finish(self, message: &[u8]) -> Result<String, ScramError> {
        let message = text(message)?;
        let (without_proof, proof) = message.rsplit_once(",p=").ok_or(ScramError::Form)?;
        let mut rest = without_proof;
        let header = from_base64(take(&mut rest, "c")?)?;
        // Some clients repeat another part than they have sent.
        if header != self.header.as_bytes() && header != b"n,," {
            return Err(ScramError::ChannelBinding);
        }
        let before = take(&mut rest, "r")?.strip_suffix(&self.nonce).ok_or(ScramError::Nonce)?;
        let is_repeated = self.allows_repeated_nonce && before == &self.nonce[..self.of_client];
        if !before.is_empty() && !is_repeated {
            return Err(ScramError::Nonce);
        }
        let proof = from_base64(proof)?;
        let signed = [self.messages.as_bytes(), b",", without_proof.as_bytes()];
        let stored_key = &self.credential.stored_key;
        let signature = hmac(self.mechanism, stored_key.expose(), &signed);
        let client_key = xor(&signature, &proof);
        let is_whole = proof.len() == signature.expose().len();
        if !is_whole || hash(self.mechanism, client_key.expose()) != *stored_key {
            return Err(ScramError::Proof);
        }
        let answer = hmac(self.mechanism, self.credential.server_key.expose(), &signed);
        Ok(format!("v={}", to_base64(answer.expose())))
    }
}
