//! The examples of the RFCs, and messages that a broker or a client must refuse.

use kraft_model::Secret;
use kraft_model::metadata::{ScramCredential, ScramMechanism};

use super::keys::{client_key, hmac, salt_password, xor};
use super::message::{from_base64, to_base64};
use super::*;

const NONCE: &str = "rOprNGfwEbeRWgbNEkqO";
const NONCE_OF_BROKER: &str = "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";

/// The user of RFC 7677, section 3.
fn credential_of_example() -> ScramCredential {
    let salt = from_base64("W22ZaJ0SNY7soEsUEjb6gQ==").expect("the example's");
    let mechanism = ScramMechanism::Sha256;
    let salted = salt_password(mechanism, &Secret::new("pencil"), &salt, 4096);
    credential(mechanism, &salted, salt, 4096)
}

#[test]
fn both_sides_exchange_the_messages_of_the_rfc() {
    let mechanism = ScramMechanism::Sha256;
    let (client, first) = Client::begin(mechanism, "user", Secret::new("pencil"), NONCE);
    assert_eq!(first, "n,,n=user,r=rOprNGfwEbeRWgbNEkqO");
    let read = FirstMessage::read(first.as_bytes()).expect("a valid message");
    assert_eq!(read.user, "user");
    let (server, answer) = Server::begin(read, mechanism, credential_of_example(), NONCE_OF_BROKER);
    assert_eq!(
        answer,
        "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096"
    );
    let (proven, second) = client.prove(answer.as_bytes()).expect("a valid answer");
    assert_eq!(
        second,
        "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,\
         p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="
    );
    let last = server.finish(second.as_bytes()).expect("the right password");
    assert_eq!(last, "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
    assert_eq!(proven.verify(last.as_bytes()), Ok(()));
}

/// A whole login with one of both passwords.
fn login(
    mechanism: ScramMechanism,
    user: &str,
    password: &str,
    right: &str,
) -> Result<(), ScramError> {
    let salted = salt_password(mechanism, &Secret::new(right), b"salt", 4096);
    let kept = credential(mechanism, &salted, b"salt".to_vec(), 4096);
    let (client, first) = Client::begin(mechanism, user, Secret::new(password), "abc");
    let read = FirstMessage::read(first.as_bytes())?;
    assert_eq!(read.user, user);
    let (server, answer) = Server::begin(read, mechanism, kept, "def");
    let (proven, second) = client.prove(answer.as_bytes())?;
    proven.verify(server.finish(second.as_bytes())?.as_bytes())
}

#[test]
fn only_the_right_password_is_accepted() {
    for mechanism in ScramMechanism::ALL {
        for user in ["alice", "a,b=c", "=2C", "ümläut"] {
            assert_eq!(login(mechanism, user, "secret", "secret"), Ok(()), "{user}");
            assert_eq!(login(mechanism, user, "Secret", "secret"), Err(ScramError::Proof));
        }
    }
}

#[test]
fn first_messages_that_ask_for_more_are_refused() {
    let read = |text: &str| FirstMessage::read(text.as_bytes()).map(|first| first.user);
    assert_eq!(read("n,a=alice,n=alice,r=x,tokenauth=false"), Ok("alice".to_owned()));
    assert_eq!(read("n,a=bob,n=alice,r=x"), Err(ScramError::OtherUser));
    assert_eq!(read("p=tls-unique,,n=alice,r=x"), Err(ScramError::ChannelBinding));
    assert_eq!(read("n,,n=alice,r=x,tokenauth=true"), Err(ScramError::Token));
    for wrong in ["", "n", "n,,", "n,,n=,r=x", "n,,n=a", "n,,n=a,r=", "n,,n=a=2D,r=x", "n,,r=x,n=a"]
    {
        assert_eq!(read(wrong), Err(ScramError::Form), "{wrong}");
    }
}

/// A proof of another exchange does not fit.
#[test]
fn a_second_message_belongs_to_its_first_one() {
    let second = |nonce: &str, proof: &str| format!("c=biws,r={nonce},p={proof}");
    let finish = |message: String| {
        let first = FirstMessage::read(b"n,,n=user,r=abc").expect("a valid message");
        let mechanism = ScramMechanism::Sha256;
        let (server, _) = Server::begin(first, mechanism, credential_of_example(), "def");
        server.finish(message.as_bytes())
    };
    let proof = "dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=";
    assert_eq!(finish(second("abc", proof)), Err(ScramError::Nonce));
    assert_eq!(finish(second("abcdef", proof)), Err(ScramError::Proof));
    assert_eq!(finish(second("abcdef", "")), Err(ScramError::Proof));
    assert_eq!(finish(second("abcdef", "?")), Err(ScramError::Form));
    assert_eq!(finish(format!("c=eSws,r=abcdef,p={proof}")), Err(ScramError::ChannelBinding));
    assert_eq!(finish("c=biws,r=abcdef".to_owned()), Err(ScramError::Form));
}

#[test]
fn the_nonce_of_an_old_librdkafka_logs_in_only_where_it_is_allowed() {
    let finish = |is_allowed: bool, nonce: &str| {
        let (mechanism, credential) = (ScramMechanism::Sha256, credential_of_example());
        let salted = salt_password(mechanism, &Secret::new("pencil"), &credential.salt, 4096);
        let stored_key = credential.stored_key.clone();
        let first = FirstMessage::read(b"n,,n=user,r=abc").expect("a valid message");
        let (mut server, answer) = Server::begin(first, mechanism, credential, "def");
        if is_allowed {
            server.allow_repeated_nonce();
        }
        let signed = format!("n=user,r=abc,{answer},c=biws,r={nonce}");
        let signature = hmac(mechanism, stored_key.expose(), &[signed.as_bytes()]);
        let proof = xor(&client_key(mechanism, &salted), signature.expose());
        let message = format!("c=biws,r={nonce},p={}", to_base64(proof.expose()));
        server.finish(message.as_bytes()).map(drop)
    };
    assert_eq!((finish(true, "abcabcdef"), finish(true, "abcdef")), (Ok(()), Ok(())));
    for (is_allowed, nonce) in [(false, "abcabcdef"), (true, "xabcdef"), (true, "abcabc")] {
        assert_eq!(finish(is_allowed, nonce), Err(ScramError::Nonce), "{nonce}");
    }
}

#[test]
fn a_client_refuses_a_false_broker() {
    let prove = |answer: &str| {
        let (client, _) =
            Client::begin(ScramMechanism::Sha256, "user", Secret::new("pencil"), "abc");
        client.prove(answer.as_bytes()).map(|(proven, _)| proven)
    };
    assert_eq!(prove("r=abc,s=YQ==,i=4096").err(), Some(ScramError::Nonce));
    assert_eq!(prove("r=xyz,s=YQ==,i=4096").err(), Some(ScramError::Nonce));
    assert_eq!(prove("r=abcd,s=YQ==,i=1").err(), Some(ScramError::Iterations(1)));
    let many = i64::from(i32::MAX);
    assert_eq!(prove(&format!("r=abcd,s=YQ==,i={many}")).err(), Some(ScramError::Iterations(many)));
    let proven = prove("r=abcd,s=YQ==,i=4096").expect("a valid answer");
    assert_eq!(proven.verify(b"v=YQ=="), Err(ScramError::Broker));
}

#[test]
fn the_salt_of_a_name_without_a_user_is_always_the_same() {
    let secret = Secret::new("random");
    let salt = |mechanism, name| nobody(&secret, mechanism, name).salt;
    let [one, other] = ScramMechanism::ALL;
    assert_eq!(salt(one, "alice"), salt(one, "alice"));
    assert_ne!(salt(one, "alice"), salt(one, "bob"));
    assert_ne!(salt(one, "alice"), salt(other, "alice"));
    let kept = nobody(&secret, one, "alice");
    let first = FirstMessage::read(b"n,,n=alice,r=abc").expect("a valid message");
    let (server, _) = Server::begin(first, one, kept, "def");
    let proof = "dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=";
    let second = format!("c=biws,r=abcdef,p={proof}");
    assert_eq!(server.finish(second.as_bytes()), Err(ScramError::Proof));
}
