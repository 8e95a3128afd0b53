//! The client's side of a login.

use std::ops::RangeInclusive;

use kraft_model::Secret;
use kraft_model::metadata::ScramMechanism;

use super::keys::{client_key, hash, hmac, salt_password, server_key, xor};
use super::message::{ScramError, escape, from_base64, take, text, to_base64};

/// With fewer iterations a false broker could guess the password. More would keep the client busy for a
/// second and longer.
const ITERATIONS: RangeInclusive<i64> = 4_096..=1_000_000;

/// A login that has begun.
#[derive(Debug)]
pub struct Client {
    mechanism: ScramMechanism,
    password: Secret,
    nonce: String,
    bare: String,
}

/// A login that waits for the proof of the broker.
#[derive(Debug)]
pub struct Proven {
    expected: Secret,
}

impl Client {
    /// `nonce` is random and consists of letters and digits. Returns the first message.
    pub fn begin(
        mechanism: ScramMechanism,
        user: &str,
        password: Secret,
        nonce: &str,
    ) -> (Client, String) {
        let bare = format!("n={},r={nonce}", escape(user));
        let message = format!("n,,{bare}");
        (Client { mechanism, password, nonce: nonce.to_owned(), bare }, message)
    }

    /// The second message, which answers the broker's first one.
    ///
    /// # Errors
    /// If the broker's message is not a valid answer.
    pub fn prove(self, answer: &[u8]) -> Result<(Proven, String), ScramError> {
        let answer = text(answer)?;
        let mut rest = answer;
        let nonce = take(&mut rest, "r")?;
        if !nonce.starts_with(&self.nonce) || nonce.len() == self.nonce.len() {
            return Err(ScramError::Nonce);
        }
        let salt = from_base64(take(&mut rest, "s")?)?;
        let iterations: i64 = take(&mut rest, "i")?.parse().map_err(|_| ScramError::Form)?;
        if !ITERATIONS.contains(&iterations) {
            return Err(ScramError::Iterations(iterations));
        }
        let salted = salt_password(self.mechanism, &self.password, &salt, iterations as i32);
        let without_proof = format!("c={},r={nonce}", to_base64(b"n,,"));
        let signed = format!("{},{answer},{without_proof}", self.bare);
        let sign = |key: &Secret| hmac(self.mechanism, key.expose(), &[signed.as_bytes()]);
        let client_key = client_key(self.mechanism, &salted);
        let signature = sign(&hash(self.mechanism, client_key.expose()));
        let proof = xor(&client_key, signature.expose());
        let expected = sign(&server_key(self.mechanism, &salted));
        let message = format!("{without_proof},p={}", to_base64(proof.expose()));
        Ok((Proven { expected }, message))
    }
}

impl Proven {
    /// Checks that the broker has the user's keys.
    ///
    /// # Errors
    /// [`ScramError::Broker`] if it does not.
    pub fn verify(self, answer: &[u8]) -> Result<(), ScramError> {
        let signature = from_base64(take(&mut text(answer)?, "v")?)?;
        if Secret::new(signature) == self.expected { Ok(()) } else { Err(ScramError::Broker) }
    }
}
