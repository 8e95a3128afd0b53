//! The keys against which the tokens of OAUTHBEARER are checked. Identity providers replace them from time to time.

use std::path::PathBuf;
use std::sync::{Arc, PoisonError, RwLock};

use kraft_sasl::oauth::{self, Bearer, KeySet, TokenError, TokenRules};
use tracing::{error, info};

use crate::clock::now_ms;
use crate::reload::Looks;

#[derive(Debug)]
pub struct Tokens {
    file: PathBuf,
    rules: TokenRules,
    keys: RwLock<KeySet>,
}

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("the keys in '{}' cannot be used: {why}; check sasl.oauthbearer.jwks.endpoint.url", file.display())]
pub struct KeysError {
    file: PathBuf,
    why: String,
}

impl Tokens {
    /// No token is valid before [`Tokens::load`].
    pub fn new(file: PathBuf, rules: TokenRules) -> Tokens {
        Tokens { file, rules, keys: RwLock::default() }
    }

    /// Reads the file, and returns whether the keys have changed.
    ///
    /// # Errors
    /// If it has no keys. The earlier ones then remain.
    pub fn load(&self) -> Result<bool, KeysError> {
        let json = std::fs::read(&self.file).map_err(|error| error.to_string());
        let new = json.and_then(|json| KeySet::parse(&json));
        let new = new.map_err(|why| KeysError { file: self.file.clone(), why })?;
        let mut keys = self.keys.write().unwrap_or_else(PoisonError::into_inner);
        Ok(std::mem::replace(&mut *keys, new) != *keys)
    }

    /// Reads the file again and again, as long as the node runs.
    pub async fn follow(self: Arc<Self>) {
        let (mut looks, mut reported) = (Looks::new(), None);
        loop {
            looks.next().await;
            let tokens = Arc::clone(&self);
            let loaded = kraft_platform::spawn_blocking(move || tokens.load()).await;
            let loaded = loaded.unwrap_or(Ok(false));
            match &loaded {
                Ok(true) => info!(file = %self.file.display(), "tokens are checked with new keys"),
                Err(error) if reported.as_ref() != Some(error) => {
                    error!(%error, "tokens are still checked with the earlier keys");
                }
                _ => {}
            }
            reported = loaded.err();
        }
    }

    pub(super) fn verify(&self, message: &[u8]) -> Result<Bearer, TokenError> {
        let keys = self.keys.read().unwrap_or_else(PoisonError::into_inner);
        oauth::verify(message, &keys, &self.rules, now_ms() as f64 / 1000.0)
    }
}
