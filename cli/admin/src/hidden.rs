//! Finds out whether brokers hide topics from a client.
//!
//! Brokers list only the topics that a client may describe. They admit that only if it asks for a name.

use std::collections::BTreeSet;

use kraft_client::{Client, ClientError};
use kraft_model::ErrorCode;
use kraft_model::access::{Acl, AclFilter, Operation, PatternType, Permission, ResourceType};
use kraft_output::{Context, Failure, Gap};

use crate::pattern::ANY_TOPIC;
use crate::requests::acls;

pub(crate) const TOPICS_PER_REQUEST: usize = 5_000;

/// Asks for these samples of the chosen names, and for the chosen names that an ACL denies to anybody.
pub async fn gap_of_hidden(
    client: &Client,
    samples: &[&str],
    is_chosen: &dyn Fn(&str) -> bool,
) -> Result<Option<Gap>, Failure> {
    let failed = || "cannot list the topics".to_owned();
    let beginnings =
        Vec::from_iter(samples.iter().filter_map(|sample| sample.strip_suffix(ANY_TOPIC)));
    let denials = topic_denials(client).await.doing(failed)?;
    let may_hide = |acl: &&Acl| match acl.on.pattern {
        PatternType::Literal => is_chosen(&acl.on.name),
        PatternType::Prefixed => beginnings.iter().any(|it| acl.on.name.starts_with(it)),
    };
    let denied = BTreeSet::from_iter(denials.iter().filter(may_hide).map(sample_of));
    let mut names = samples.to_vec();
    names.extend(denied.iter().map(String::as_str));

    let refusal = ErrorCode::TopicAuthorizationFailed.code();
    for some in names.chunks(TOPICS_PER_REQUEST) {
        let answers = client.metadata(Some(some)).await.doing(failed)?.topics;
        if let Some(refused) = answers.values().find(|topic| topic.error == refusal) {
            let names = refused.name.replace(ANY_TOPIC, "*");
            let what = format!("you may not describe '{names}', so topics may be missing here");
            let next =
                "ask for the permission Describe, or choose only topics for which you have it";
            return Ok(Some(Gap::new("hidden-topics", what).next(next)));
        }
    }
    Ok(None)
}

/// There are none for a client that may not read the ACLs.
async fn topic_denials(client: &Client) -> Result<Vec<Acl>, ClientError> {
    if client.may_on_cluster(Operation::Describe).await? == Some(false) {
        return Ok(Vec::new());
    }
    let denials = AclFilter {
        resource: Some(ResourceType::Topic),
        permission: Some(Permission::Deny),
        ..acls::EVERY
    };
    let no_authorizer = Some(ErrorCode::SecurityDisabled.code());
    match client.acls(&denials).await {
        Err(error) if error.code() == no_authorizer || error.is_withheld() => Ok(Vec::new()),
        found => found,
    }
}

fn sample_of(acl: &Acl) -> String {
    match acl.on.pattern {
        PatternType::Literal => acl.on.name.clone(),
        PatternType::Prefixed => format!("{}{ANY_TOPIC}", acl.on.name),
    }
}
