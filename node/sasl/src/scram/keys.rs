//! The keys that follow from a password.

use hmac::{Hmac, KeyInit, Mac};
use kraft_model::Secret;
use kraft_model::metadata::{ScramCredential, ScramMechanism};
use sha2::{Digest, Sha256, Sha512};

/// Kafka's minimum and default.
pub const MIN_ITERATIONS: i32 = 4_096;

/// The length of the salts that kraft creates.
pub const SALT: usize = 16;

/// The password after the slow part of the derivation. It is as good as the password.
pub fn salt_password(
    mechanism: ScramMechanism,
    password: &Secret,
    salt: &[u8],
    iterations: i32,
) -> Secret {
    let rounds = iterations.unsigned_abs();
    let mut salted = zeroize::Zeroizing::new([0; 64]);
    let salted = match mechanism {
        ScramMechanism::Sha256 => {
            pbkdf2::pbkdf2_hmac::<Sha256>(password.expose(), salt, rounds, &mut salted[..32]);
            &salted[..32]
        }
        ScramMechanism::Sha512 => {
            pbkdf2::pbkdf2_hmac::<Sha512>(password.expose(), salt, rounds, &mut salted[..]);
            &salted[..]
        }
    };
    Secret::new(salted)
}

/// The credential that the cluster stores for a salted password.
pub fn credential(
    mechanism: ScramMechanism,
    salted: &Secret,
    salt: Vec<u8>,
    iterations: i32,
) -> ScramCredential {
    let stored_key = hash(mechanism, client_key(mechanism, salted).expose());
    ScramCredential { salt, iterations, stored_key, server_key: server_key(mechanism, salted) }
}

/// The credential for a name that no user has, which no password fits. Its salt is always the same, as
/// that of a user, so that the first answer of a login does not show whether there is such a user.
pub fn nobody(secret: &Secret, mechanism: ScramMechanism, name: &str) -> ScramCredential {
    let name = name.as_bytes();
    let salt = hmac(mechanism, secret.expose(), &[b"salt", name]).expose()[..SALT].to_vec();
    // No hash is empty.
    let (stored_key, server_key) = (Secret::default(), Secret::default());
    ScramCredential { salt, iterations: MIN_ITERATIONS, stored_key, server_key }
}

pub(super) fn client_key(mechanism: ScramMechanism, salted: &Secret) -> Secret {
    hmac(mechanism, salted.expose(), &[b"Client Key"])
}

pub(super) fn server_key(mechanism: ScramMechanism, salted: &Secret) -> Secret {
    hmac(mechanism, salted.expose(), &[b"Server Key"])
}

pub(super) fn hash(mechanism: ScramMechanism, bytes: &[u8]) -> Secret {
    match mechanism {
        ScramMechanism::Sha256 => Secret::new(Sha256::digest(bytes).to_vec()),
        ScramMechanism::Sha512 => Secret::new(Sha512::digest(bytes).to_vec()),
    }
}

pub(super) fn hmac(mechanism: ScramMechanism, key: &[u8], parts: &[&[u8]]) -> Secret {
    match mechanism {
        ScramMechanism::Sha256 => mac::<Hmac<Sha256>>(key, parts),
        ScramMechanism::Sha512 => mac::<Hmac<Sha512>>(key, parts),
    }
}

fn mac<M: Mac + KeyInit>(key: &[u8], parts: &[&[u8]]) -> Secret {
    let mut mac = <M as KeyInit>::new_from_slice(key).expect("HMAC takes keys of any length");
    parts.iter().for_each(|part| mac.update(part));
    Secret::new(mac.finalize().into_bytes().to_vec())
}

pub(super) fn xor(one: &Secret, other: &[u8]) -> Secret {
    let bytes: Vec<u8> = one.expose().iter().zip(other).map(|(a, b)| a ^ b).collect();
    Secret::new(bytes)
}
