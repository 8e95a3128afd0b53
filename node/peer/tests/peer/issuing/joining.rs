//! The permissions of a token.

use std::fs;
use std::time::{Duration, SystemTime};

use kraft_model::NodeId;
use kraft_peer::issuing::{IssuingError, Refusal, Token, join};
use kraft_tls::verified;

use super::hosts::{Host, authority, days_ago, first, key, name, refusal};
use crate::support::DEADLINE;

#[tokio::test]
async fn a_token_gives_its_node_a_certificate_for_90_days_and_a_link() {
    let authority = authority();
    let [host, new] = [1, 4].map(|id| Host::new(&authority, id, SystemTime::now()));
    let (mut issuer, key) = (host.start_issuer().await, key());
    let token = host.token(4, &issuer, SystemTime::now());
    let text = token.expose();
    assert_eq!(Token::parse(&format!("{text}\n")).as_ref(), Some(&token));
    assert!(format!("{token:?}").contains("tag: [hidden]"));

    let granted = join(&token, &key).await.expect("a valid token");
    let facts = verified(granted.certificate.as_bytes(), authority.certificate.as_bytes());
    let facts = facts.expect("a valid certificate");
    assert_eq!(facts.names, [name(4).uri()].into());
    let life = facts.ends.duration_since(days_ago(0)).expect("it is valid");
    assert_eq!((life.as_secs() + 600) / (24 * 60 * 60), 90);

    new.store(&granted.certificate, key.to_pem().expose());
    let new = new.start(DEADLINE).await;
    new.dial(&issuer);
    issuer.up().await;
}

#[tokio::test]
async fn a_token_serves_one_key_also_after_a_restart_of_its_issuer() {
    let (host, issuer) = first().await;
    let (token, own) = (host.token(4, &issuer, SystemTime::now()), key());
    join(&token, &own).await.expect("its first use");
    assert_eq!(refusal(join(&token, &key()).await), Refusal::Used);
    join(&host.token(5, &issuer, SystemTime::now()), &key()).await.expect("another token");

    let restarted = host.start_issuer().await;
    *issuer.answering.lock().expect("held") = restarted.links.clone();
    assert_eq!(refusal(join(&token, &key()).await), Refusal::Used);
    join(&token, &own).await.expect("the response may have been lost");
}

#[tokio::test]
async fn of_simultaneous_requests_with_one_token_one_succeeds() {
    let (host, issuer) = first().await;
    let (token, keys) = (host.token(4, &issuer, SystemTime::now()), [key(), key(), key(), key()]);
    let results = futures_util::future::join_all(keys.iter().map(|key| join(&token, key))).await;
    assert_eq!(results.iter().flatten().count(), 1, "{results:?}");
}

#[tokio::test]
async fn a_token_that_cannot_be_stored_gives_no_certificate() {
    let (host, issuer) = first().await;
    fs::create_dir(host.dir.path().join("used-tokens.tmp")).expect("it is writable");
    let token = host.token(4, &issuer, SystemTime::now());
    assert_eq!(refusal(join(&token, &key()).await), Refusal::Failed);
}

#[tokio::test]
async fn an_expired_or_changed_token_is_refused() {
    let (host, issuer) = first().await;
    let minutes_ago = |minutes: u64| SystemTime::now() - Duration::from_secs(minutes * 60);
    let (valid, expired) =
        (host.token(4, &issuer, minutes_ago(55)), host.token(4, &issuer, minutes_ago(61)));
    assert_eq!(refusal(join(&expired, &key()).await), Refusal::Expired);

    let (mut longer, mut other_node, mut unused) = (expired, valid.clone(), valid.clone());
    longer.claims.expires += 3600;
    other_node.claims.name.node = NodeId(2);
    unused.claims.id ^= 1;
    // A stranger knows the authority's hash, but has another key.
    let stranger = Host::new(&authority(), 1, SystemTime::now());
    let mut forged = stranger.token(4, &issuer, SystemTime::now());
    forged.claims = valid.claims.clone();
    for token in [longer, other_node, unused, forged] {
        assert_eq!(refusal(join(&token, &key()).await), Refusal::Forged);
    }
    join(&valid, &key()).await.expect("refused requests have not used it");
}

/// The new disk does not have the used tokens.
#[tokio::test]
async fn a_token_is_refused_after_its_issuer_has_lost_its_disk() {
    let authority = authority();
    let [lost, new] = [1, 1].map(|id| Host::new(&authority, id, SystemTime::now()));
    let issuer = new.start_issuer().await;
    let token = lost.token(4, &issuer, SystemTime::now());
    assert_eq!(refusal(join(&token, &key()).await), Refusal::OtherIssuer);
}

/// Each of these would respond with a refusal if it received the token.
#[tokio::test]
async fn a_token_is_sent_only_to_its_issuer() {
    let own = authority();
    let [host, other_node] = [1, 2].map(|id| Host::new(&own, id, SystemTime::now()));
    let [stranger, pretender] = [1, 1].map(|id| Host::new(&authority(), id, SystemTime::now()));
    // It sends the cluster's authority beside its own.
    let both = fs::read_to_string(&pretender.files.ca).expect("it is there") + &own.certificate;
    fs::write(&pretender.files.ca, both).expect("it is writable");
    for wrong in [other_node, stranger, pretender] {
        let wrong = wrong.start_issuer().await;
        let result = join(&host.token(4, &wrong, SystemTime::now()), &key()).await;
        assert!(matches!(result, Err(IssuingError::Untrusted { .. })), "{result:?}");
    }
}
