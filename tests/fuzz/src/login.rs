//! Arbitrary bytes as a message from a client that is not identified yet: SCRAM, PLAIN, OAUTHBEARER, and a request for
//! a node's certificate. No parser panics, and no login succeeds without a secret. The first byte selects the parser.
#![no_main]

use std::sync::LazyLock;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use kraft_model::Secret;
use kraft_model::metadata::ScramMechanism;
use kraft_peer::issuing::Request;
use kraft_sasl::oauth::{self, KeySet, TokenRules};
use kraft_sasl::plain;
use kraft_sasl::scram::{self, FirstMessage, Server};
use libfuzzer_sys::fuzz_target;
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING as ES256, EcdsaKeyPair, KeyPair};

/// The key of an identity provider, and its public part as a broker has it.
static PROVIDER: LazyLock<(EcdsaKeyPair, KeySet)> = LazyLock::new(|| {
    let random = SystemRandom::new();
    let key = EcdsaKeyPair::generate_pkcs8(&ES256, &random).expect("random numbers");
    let key = EcdsaKeyPair::from_pkcs8(&ES256, key.as_ref(), &random).expect("a new key");
    let (x, y) = key.public_key().as_ref()[1..].split_at(32);
    let (x, y) = (BASE64.encode(x), BASE64.encode(y));
    let set = format!(r#"{{"keys":[{{"kty":"EC","crv":"P-256","x":"{x}","y":"{y}"}}]}}"#);
    (key, KeySet::parse(set.as_bytes()).expect("a key set"))
});

fuzz_target!(|bytes: &[u8]| {
    match bytes {
        [b's', messages @ ..] => scram(messages),
        [b'p', message @ ..] => drop(plain::read(message)),
        [b'o', message @ ..] => assert!(!is_accepted(message), "a token without a signature"),
        [b't', parts @ ..] => signed_token(parts),
        [b'j', message @ ..] => request(message),
        _ => {}
    }
});

/// The parts before and after the first line feed.
fn halves(bytes: &[u8]) -> (&[u8], &[u8]) {
    let mut parts = bytes.splitn(2, |&byte| byte == b'\n');
    (parts.next().unwrap_or_default(), parts.next().unwrap_or_default())
}

fn scram(messages: &[u8]) {
    let (first, last) = halves(messages);
    let Ok(first) = FirstMessage::read(first) else { return };
    let mechanism = ScramMechanism::Sha256;
    let credential = scram::credential(mechanism, &Secret::new([7; 32]), vec![1; 16], 4096);
    let (server, _) = Server::begin(first, mechanism, credential, "broker");
    assert!(server.finish(last).is_err(), "a login without the password");
}

/// Claims are parsed only after their signature is checked, so header and claims are signed here.
fn signed_token(parts: &[u8]) {
    let (header, claims) = halves(parts);
    let signed = format!("{}.{}", BASE64.encode(header), BASE64.encode(claims));
    let signature = PROVIDER.0.sign(&SystemRandom::new(), signed.as_bytes());
    let token = format!("{signed}.{}", BASE64.encode(signature.expect("random numbers")));
    is_accepted(oauth::message(&Secret::new(token)).expose());
}

fn is_accepted(message: &[u8]) -> bool {
    let rules = TokenRules {
        audiences: vec!["kafka".to_owned()],
        issuer: Some("provider".to_owned()),
        user_claim: "sub".to_owned(),
        skew: Duration::from_secs(30),
    };
    oauth::verify(message, &PROVIDER.1, &rules, 1_000.0).is_ok()
}

fn request(message: &[u8]) {
    if let Some(request) = Request::decode(message) {
        assert_eq!(Request::decode(&request.encode()), Some(request));
    }
}
