//! The keys against which the tokens of OAUTHBEARER are checked. Identity providers replace them from time to time.

use std::path::PathBuf;
use std::sync::{Arc, PoisonError, RwLock};

use kraft_sasl::oauth::{self, Bearer, KeySet, TokenError, TokenRules, unsigned};
use kraft_storage::clock::now_ms;
use tracing::{error, info};

use crate::reload::ReloadTicks;

#[derive(Debug)]
pub struct Tokens(Check);

#[derive(Debug)]
enum Check {
    Signed {
        file: PathBuf,
        rules: TokenRules,
        keys: RwLock<KeySet>,
    },
    /// For tests: there are no keys.
    Unsigned(unsigned::Rules),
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
        Tokens(Check::Signed { file, rules, keys: RwLock::default() })
    }

    /// Accepts only tokens without a signature, with which each client can be any user.
    pub fn unsigned(rules: unsigned::Rules) -> Tokens {
        Tokens(Check::Unsigned(rules))
    }

    /// Reads the file, and returns whether the keys have changed.
    ///
    /// # Errors
    /// If it has no keys. The earlier ones then remain.
    pub fn load(&self) -> Result<bool, KeysError> {
        let Check::Signed { file, keys, .. } = &self.0 else { return Ok(false) };
        let json = kraft_platform::FileLimit::SETTINGS
            .read_to_string(file)
            .map_err(|error| error.to_string());
        let new = json.and_then(|json| KeySet::parse(json.as_bytes()));
        let new = new.map_err(|why| KeysError { file: file.clone(), why })?;
        let mut keys = keys.write().unwrap_or_else(PoisonError::into_inner);
        Ok(std::mem::replace(&mut *keys, new) != *keys)
    }

    /// Reads the file again and again, as long as the node runs.
    pub async fn follow(self: Arc<Self>) {
        let Check::Signed { file, .. } = &self.0 else { return std::future::pending().await };
        let (mut ticks, mut reported) = (ReloadTicks::default(), None);
        loop {
            ticks.next().await;
            let tokens = Arc::clone(&self);
            let loaded = kraft_platform::spawn_blocking(move || tokens.load()).await;
            let loaded = loaded.unwrap_or(Ok(false));
            match &loaded {
                Ok(true) => info!(file = %file.display(), "tokens are checked with new keys"),
                Err(error) if reported.as_ref() != Some(error) => {
                    error!(%error, "tokens are still checked with the earlier keys");
                }
                _ => {}
            }
            reported = loaded.err();
        }
    }

    pub(super) fn verify(&self, message: &[u8]) -> Result<Bearer, TokenError> {
        match &self.0 {
            Check::Signed { rules, keys, .. } => {
                let keys = keys.read().unwrap_or_else(PoisonError::into_inner);
                oauth::verify(message, &keys, rules, now_ms() as f64 / 1000.0)
            }
            Check::Unsigned(rules) => rules.verify(message, now_ms() as f64),
        }
    }

    /// The answer to a token that is refused.
    pub(super) fn rejection(&self, cause: TokenError) -> String {
        match &self.0 {
            Check::Signed { .. } => oauth::REJECTION.to_owned(),
            Check::Unsigned(rules) => rules.rejection(cause),
        }
    }
}
