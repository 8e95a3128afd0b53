//! Logins by OAUTHBEARER: a session ends with its token, and keys can be replaced.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use kraft_base::secure::sasl::{SaslSettings, Tokens};
use kraft_model::Secret;
use kraft_sasl::Mechanism;
use kraft_sasl::oauth::{self, TokenRules};
use kraft_storage::clock::now_ms;
use proto_kafka::messages::SaslAuthenticateResponse;
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING as ES256, EcdsaKeyPair, KeyPair};
use serde_json::json;
use tempfile::NamedTempFile;

use crate::client::run;
use crate::fake::FakeBackend;
use crate::logins::{Client, FAILED, listen_with};

struct Provider(EcdsaKeyPair);

impl Provider {
    /// Writes its public key to the file.
    fn new(file: &Path) -> Provider {
        let random = SystemRandom::new();
        let key = EcdsaKeyPair::generate_pkcs8(&ES256, &random).expect("a key");
        let key = EcdsaKeyPair::from_pkcs8(&ES256, key.as_ref(), &random).expect("a key");
        let (x, y) = key.public_key().as_ref()[1..].split_at(32);
        let (x, y) = (BASE64.encode(x), BASE64.encode(y));
        let keys = json!({"keys": [{"kty": "EC", "crv": "P-256", "x": x, "y": y}]});
        std::fs::write(file, keys.to_string()).expect("it is writable");
        Provider(key)
    }

    /// The client's message with a token that is valid for this time.
    fn message(&self, user: &str, millis: i64) -> Secret {
        let claims = json!({"name": user, "iat": 0, "exp": (now_ms() + millis) as f64 / 1000.0});
        let signed =
            [json!({"alg": "ES256"}), claims].map(|it| BASE64.encode(it.to_string())).join(".");
        let signature = self.0.sign(&SystemRandom::new(), signed.as_bytes()).expect("it signs");
        oauth::message(&Secret::new(format!("{signed}.{}", BASE64.encode(signature))))
    }
}

fn listen() -> (NamedTempFile, Provider, Arc<Tokens>, SocketAddr) {
    let file = NamedTempFile::new().expect("a file for the test");
    let provider = Provider::new(file.path());
    let (user_claim, skew) = ("name".to_owned(), Duration::ZERO);
    let rules = TokenRules { audiences: Vec::new(), issuer: None, user_claim, skew };
    let tokens = Arc::new(Tokens::new(file.path().to_owned(), rules));
    tokens.load().expect("keys");
    let mechanisms = vec![Mechanism::OAuthBearer];
    let settings = SaslSettings { mechanisms, tokens: Some(tokens.clone()), ..Default::default() };
    (file, provider, tokens, listen_with(&FakeBackend::new(), settings))
}

async fn log_in(client: &mut Client, message: Secret) -> SaslAuthenticateResponse {
    client.choose("OAUTHBEARER").await.expect("a response");
    client.authenticate(message.expose()).await.expect("a response")
}

#[test]
fn a_session_ends_with_its_token_and_keeps_its_user() {
    run(async {
        let (_file, provider, _, address) = listen();
        let mut client = Client::connect(address).await;
        let answer = log_in(&mut client, provider.message("ann", 100_000)).await;
        assert!((80_000..=100_000).contains(&answer.session_lifetime_ms));
        assert!(client.is_served().await);
        assert_eq!(log_in(&mut client, provider.message("bob", 100_000)).await.error_code, FAILED);
        let mut client = Client::connect(address).await;
        log_in(&mut client, provider.message("ann", 200)).await;
        while client.is_served().await {}
    });
}

#[test]
fn a_rejected_token_gets_no_service_and_no_second_attempt() {
    run(async {
        let (_file, provider, _, address) = listen();
        for (was_logged_in, tries_again) in [(false, false), (false, true), (true, false)] {
            let (mut client, valid) =
                (Client::connect(address).await, provider.message("ann", 100_000));
            if was_logged_in {
                log_in(&mut client, valid.clone()).await;
            }
            let answer = log_in(&mut client, provider.message("ann", -1)).await;
            assert_eq!((answer.error_code, answer.auth_bytes), (0, oauth::REJECTION.into()));
            if tries_again {
                let answer = client.authenticate(valid.expose()).await.expect("a response");
                assert_eq!(answer.error_code, FAILED);
            }
            assert!(!client.is_served().await);
        }
    });
}

#[test]
fn new_keys_replace_the_old_ones_and_a_broken_file_does_not() {
    run(async {
        let (file, old, tokens, address) = listen();
        let accepts = async |provider: &Provider| {
            let mut client = Client::connect(address).await;
            log_in(&mut client, provider.message("ann", 100_000)).await;
            client.is_served().await
        };
        std::fs::write(&file, "{").expect("it is writable");
        assert!(tokens.load().is_err() && accepts(&old).await);
        let new = Provider::new(file.path());
        assert_eq!([tokens.load(), tokens.load()], [Ok(true), Ok(false)]);
        assert!(accepts(&new).await && !accepts(&old).await);
    });
}
