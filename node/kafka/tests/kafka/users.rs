//! Users who log in by SCRAM: which ones there are, and their passwords (KIP-554).

use bytes::Bytes;
use kraft_model::metadata::ScramMechanism;
use kraft_model::{ErrorCode, Secret};
use kraft_protocol::Backend;
use kraft_sasl::scram;
use proto_kafka::messages::alter_user_scram_credentials_request::{
    ScramCredentialDeletion, ScramCredentialUpsertion,
};
use proto_kafka::messages::describe_user_scram_credentials_request::UserName;
use proto_kafka::messages::{
    AlterUserScramCredentialsRequest, DescribeUserScramCredentialsRequest,
};

use crate::client::{Client, run};
use crate::fake::FakeBackend;
use crate::samples::string;

const SALTED: &[u8] = &[7; 32];

fn set(user: &str, mechanism: i8, salted: &'static [u8]) -> ScramCredentialUpsertion {
    ScramCredentialUpsertion::default()
        .with_name(string(user))
        .with_mechanism(mechanism)
        .with_iterations(4096)
        .with_salt(Bytes::from_static(b"salt"))
        .with_salted_password(Bytes::from_static(salted))
}

async fn alter(
    client: &mut Client,
    request: AlterUserScramCredentialsRequest,
) -> Vec<(String, i16)> {
    let results = client.call(&request, 0).await.results;
    results.iter().map(|result| (result.user.to_string(), result.error_code)).collect()
}

/// The users with their mechanisms and iterations, or the error.
async fn describe(
    client: &mut Client,
    users: &[&str],
) -> Vec<(String, Result<Vec<(i8, i32)>, i16>)> {
    let names = users.iter().map(|user| UserName::default().with_name(string(user)));
    let users = (!users.is_empty()).then(|| names.collect());
    let request = DescribeUserScramCredentialsRequest::default().with_users(users);
    let results = client.call(&request, 0).await.results;
    let described = results.iter().map(|result| {
        let infos = result.credential_infos.iter().map(|it| (it.mechanism, it.iterations));
        let infos = match result.error_code {
            0 => Ok(infos.collect()),
            error => Err(error),
        };
        (result.user.to_string(), infos)
    });
    described.collect()
}

#[test]
fn the_metadata_gets_keys_and_not_the_salted_password() {
    run(async {
        let backend = FakeBackend::new();
        let mut client = Client::connect(&backend);
        assert_eq!(describe(&mut client, &[]).await, []);
        let request = AlterUserScramCredentialsRequest::default()
            .with_upsertions(vec![set("ann", 1, SALTED), set("bob", 2, &[8; 64])]);
        let altered = alter(&mut client, request).await;
        assert_eq!(altered, [("ann".to_owned(), 0), ("bob".to_owned(), 0)]);
        let key = ("ann".to_owned(), ScramMechanism::Sha256);
        let kept = backend.image().users[&key].clone();
        let salt = b"salt".to_vec();
        let derived = scram::credential(ScramMechanism::Sha256, &Secret::new(SALTED), salt, 4096);
        assert_eq!(*kept, derived);
        assert!(kept.stored_key != Secret::new(SALTED) && kept.server_key != Secret::new(SALTED));
        let all = describe(&mut client, &[]).await;
        let expected = [("ann", vec![(1, 4096)]), ("bob", vec![(2, 4096)])];
        assert_eq!(all, expected.map(|(user, infos)| (user.to_owned(), Ok(infos))));

        let deletion =
            ScramCredentialDeletion::default().with_name(string("ann")).with_mechanism(1);
        let request = AlterUserScramCredentialsRequest::default().with_deletions(vec![deletion]);
        assert_eq!(alter(&mut client, request).await, [("ann".to_owned(), 0)]);
        let (missing, twice) = (ErrorCode::ResourceNotFound, ErrorCode::DuplicateResource);
        let described = describe(&mut client, &["ann", "bob", "bob"]).await;
        let expected = [("ann", Err(missing.code())), ("bob", Err(twice.code()))];
        assert_eq!(described, expected.map(|(user, result)| (user.to_owned(), result)));
    });
}

/// The other users of the request get their passwords.
#[test]
fn a_user_with_an_invalid_change_stays_as_before() {
    run(async {
        let backend = FakeBackend::new();
        let mut client = Client::connect(&backend);
        let request = AlterUserScramCredentialsRequest::default().with_upsertions(vec![
            set("ann", 1, SALTED),
            set("ann", 3, SALTED),
            set("bob", 2, SALTED).with_salted_password(Default::default()),
            set("cid", 1, SALTED),
        ]);
        let (unknown, short) =
            (ErrorCode::UnsupportedSaslMechanism.code(), ErrorCode::UnacceptableCredential.code());
        let expected = [("ann", unknown), ("bob", short), ("cid", 0)];
        let altered = alter(&mut client, request).await;
        assert_eq!(altered, expected.map(|(user, error)| (user.to_owned(), error)));
        assert_eq!(backend.image().users.len(), 1);
    });
}
