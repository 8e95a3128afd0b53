//! Turns an error of the Kafka client into a [`Failure`] that names a command which helps.

use kraft_client::{ApiKey, ClientError};
use kraft_model::ErrorCode;

use crate::failure::{Context, Failure};
use kraft_text::visible;

/// A failure at the bootstrap servers is another error, so this address has come from the cluster.
const ADVERTISED: &str = "a bootstrap server has answered, and named this address from a broker's advertised.listeners: \
                          check that this broker runs, and that its address can be reached from here";
/// A listener with SASL does not answer the first Metadata request of a client that has not logged in.
const NO_RESPONSE: &str = "if this listener wants a login, set security.protocol=SASL_SSL or SASL_PLAINTEXT; \
                           otherwise check the brokers with 'kraft health', and read their logs";

impl<T> Context<T> for Result<T, ClientError> {
    fn doing(self, what: impl FnOnce() -> String) -> Result<T, Failure> {
        self.map_err(|error| Failure::of_client(what(), &error))
    }
}

impl Failure {
    /// The report that `what` has failed with this error, with advice.
    pub fn of_client(what: String, error: &ClientError) -> Failure {
        let topic = match error {
            ClientError::NoLeader { topic, .. } | ClientError::UnknownPartition { topic, .. } => {
                Some(topic.as_str())
            }
            _ if what.contains("group '") => None,
            _ => what.split('\'').nth(1),
        };
        let advice = advice(error).map(|advice| for_topic(advice, topic));
        let failure = Failure::new(what).because(visible(&error.to_string()));
        match advice {
            Some(advice) => failure.next(advice),
            None => failure,
        }
    }
}

/// Puts the name that the error is about into a command that helps.
pub fn for_topic(advice: &str, name: Option<&str>) -> String {
    let name = name.map(|name| format!(" {}", kraft_text::quoted(name))).unwrap_or_default();
    advice.replace(" TOPIC", &name)
}

pub fn advice(error: &ClientError) -> Option<&'static str> {
    Some(match error {
        // A listener that encrypts closes such a connection at its first request.
        ClientError::Bootstrap { tried, .. } if tried.contains(" broke: ") => {
            "if the brokers encrypt, pass --command-config FILE with security.protocol=SSL, or \
             SASL_SSL if clients log in; otherwise a broker may have too many connections (max.connections.per.ip), as its log says"
        }
        ClientError::Bootstrap { tried, .. } if tried.contains("during the TLS handshake") => {
            "if this listener does not encrypt, set security.protocol=PLAINTEXT or SASL_PLAINTEXT, or choose \
             another port; otherwise read the brokers' logs"
        }
        ClientError::Handshake { .. } => {
            "pass --command-config FILE, or use a profile: its ssl.truststore.location names the authority of the \
             brokers, and ssl.keystore.location your certificate if they want one ('kraft up \
             --secure' has made DIR/secure/client.properties)"
        }
        ClientError::Login { .. } => {
            "check sasl.* in the profile, in --command-config or in -X; the broker's log has the reason"
        }
        ClientError::Bootstrap { .. } => {
            "check that the brokers run and can be reached from here, or name others with --bootstrap-server"
        }
        ClientError::Connect { .. } => ADVERTISED,
        ClientError::Delivery { last, .. } if last.starts_with("cannot connect to ") => ADVERTISED,
        ClientError::Delivery { last, .. } if last.contains("KAFKA_STORAGE_ERROR") => {
            "the leader's disk is full or has failed: 'kraft health' says which"
        }
        ClientError::Timeout { api, .. } => advice_on_timeout(*api),
        ClientError::Response { api, code, .. }
            if [ErrorCode::RequestTimedOut, ErrorCode::NotController]
                .map(ErrorCode::code)
                .contains(code) =>
        {
            advice_on_timeout(*api)
        }
        ClientError::Closed { .. } => NO_RESPONSE,
        ClientError::UnknownBroker(_) => "list the brokers with 'kraft brokers list'",
        ClientError::UnknownTopic(name)
            if name.rsplit_once('-').is_some_and(|(_, suffix)| suffix.parse::<u16>().is_ok()) =>
        {
            "list the topics with 'kraft topics list'; for a partition, name its topic and pass --partition N"
        }
        ClientError::UnknownTopic(_) => {
            "list the topics with 'kraft topics list', or create it with 'kraft topics create'"
        }
        ClientError::UnknownPartition { .. } => {
            "see the partitions with 'kraft topics describe TOPIC'"
        }
        ClientError::NoLeader { .. } => {
            "all its replicas may be down: 'kraft topics describe TOPIC', 'kraft health'"
        }
        ClientError::Response { api: ApiKey::Metadata, code, .. }
            if *code == ErrorCode::InvalidTopic.code() =>
        {
            "a topic's name has only letters, digits, '.', '_' and '-'; a partition is chosen with --partition N, \
             and 'kraft consume' takes a pattern with --regex"
        }
        ClientError::Response { api, code, .. }
            if *code == ErrorCode::ClusterAuthorizationFailed.code() =>
        {
            advice_on_cluster_permission(*api)
        }
        ClientError::Response { code, message: Some(message), .. }
            if *code == ErrorCode::InvalidConfig.code() =>
        {
            return advice_on_setting(message).or(advice_on_code(*code));
        }
        ClientError::Response { code, .. } => return advice_on_code(*code),
        ClientError::Version { .. } => {
            "this broker does not offer that: use the tools of its service if it is a managed one, or upgrade the broker or this client"
        }
        _ => return None,
    })
}

fn advice_on_cluster_permission(api: ApiKey) -> &'static str {
    match api {
        ApiKey::DescribeAcls
        | ApiKey::DescribeLogDirs
        | ApiKey::DescribeQuorum
        | ApiKey::DescribeUserScramCredentials
        | ApiKey::ListPartitionReassignments => {
            "you are missing a permission, which an administrator adds: 'kraft acls allow USER describe --whole-cluster'"
        }
        ApiKey::DescribeConfigs | ApiKey::DescribeClientQuotas | ApiKey::ListConfigResources => {
            "you are missing a permission, which an administrator adds: 'kraft acls allow USER describe-configs --whole-cluster'"
        }
        ApiKey::IncrementalAlterConfigs | ApiKey::AlterClientQuotas => {
            "you are missing a permission, which an administrator adds: 'kraft acls allow USER alter-configs --whole-cluster'"
        }
        ApiKey::CreateAcls
        | ApiKey::DeleteAcls
        | ApiKey::AlterUserScramCredentials
        | ApiKey::AlterPartitionReassignments
        | ApiKey::ElectLeaders
        | ApiKey::UpdateFeatures
        | ApiKey::UnregisterBroker
        | ApiKey::AddRaftVoter
        | ApiKey::RemoveRaftVoter
        | ApiKey::WriteTxnMarkers => {
            "you are missing a permission, which an administrator adds: 'kraft acls allow USER alter --whole-cluster'"
        }
        _ => {
            "you are missing a permission for the cluster: an administrator sees them with 'kraft acls list'"
        }
    }
}

fn advice_on_setting(message: &str) -> Option<&'static str> {
    if ["retention.hours", "retention.minutes"].iter().any(|key| message.contains(key)) {
        Some("set the time in the key that ends in .ms, such as retention.ms=12h")
    } else if message.contains(".ms: Not a number") {
        Some(
            "give a whole number of milliseconds that fits the setting's type; kraft's own commands, \
             but not Kafka's tools, also take the units ms, s, m, h and d, as in 1h30m",
        )
    } else {
        None
    }
}

fn advice_on_timeout(api: ApiKey) -> &'static str {
    match api {
        ApiKey::CreateTopics
        | ApiKey::DeleteTopics
        | ApiKey::CreatePartitions
        | ApiKey::IncrementalAlterConfigs
        | ApiKey::CreateAcls
        | ApiKey::DeleteAcls
        | ApiKey::AlterClientQuotas
        | ApiKey::AlterUserScramCredentials
        | ApiKey::AlterPartitionReassignments
        | ApiKey::ElectLeaders
        | ApiKey::UpdateFeatures
        | ApiKey::UnregisterBroker
        | ApiKey::AddRaftVoter
        | ApiKey::RemoveRaftVoter => {
            "the controllers may have no quorum: see 'kraft health'. Unless it was only being checked, the change may still take effect"
        }
        ApiKey::ListPartitionReassignments | ApiKey::DescribeQuorum => {
            "the controllers may have no quorum: see 'kraft health'"
        }
        ApiKey::DeleteGroups
        | ApiKey::OffsetCommit
        | ApiKey::OffsetDelete
        | ApiKey::AlterShareGroupOffsets
        | ApiKey::DeleteRecords
        | ApiKey::WriteTxnMarkers => {
            "check the brokers with 'kraft health'. The change may still take effect"
        }
        ApiKey::Metadata => NO_RESPONSE,
        _ => "check the brokers with 'kraft health', and read their logs",
    }
}

/// The reason for which a broker has refused a request, and a command that helps.
fn advice_on_code(code: i16) -> Option<&'static str> {
    Some(match ErrorCode::from_code(code)? {
        ErrorCode::UnknownTopicOrPartition => "list the topics with 'kraft topics list'",
        ErrorCode::TopicAlreadyExists => {
            "see it with 'kraft topics describe TOPIC', or pass --if-not-exists"
        }
        ErrorCode::InvalidReplicationFactor => {
            "see the brokers with 'kraft brokers list'; fewer replicas need fewer brokers"
        }
        ErrorCode::TopicAuthorizationFailed
        | ErrorCode::GroupAuthorizationFailed
        | ErrorCode::TransactionalIdAuthorizationFailed => {
            "you are missing a permission: an administrator sees them with 'kraft acls list', and adds \
             one with 'kraft acls allow'"
        }
        ErrorCode::SecurityDisabled => {
            "set authorizer.class.name on all nodes, and super.users for who adds the first ACLs"
        }
        ErrorCode::CoordinatorNotAvailable | ErrorCode::CoordinatorLoadInProgress => {
            "the coordinator's partition of an internal topic is not ready: 'kraft health' says why"
        }
        ErrorCode::GroupIdNotFound => "list the groups with 'kraft groups list'",
        ErrorCode::InconsistentGroupProtocol => {
            "see the group's type with 'kraft groups list'; a share group needs --share"
        }
        ErrorCode::InvalidConfig => "see all keys with 'kraft configs describe --all KIND NAME'",
        ErrorCode::NotEnoughReplicas => {
            "the ISR is smaller than min.insync.replicas: see 'kraft topics describe TOPIC', and \
             'kraft health' for the cause"
        }
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_has_the_error_its_cause_and_the_next_step() {
        let unknown: Result<(), _> = Err(ClientError::UnknownTopic("orders".to_owned()));
        let failure = unknown.doing(|| "cannot describe topic 'orders'".to_owned());
        let text = failure.expect_err("it failed").to_string();
        let mut lines = text.lines();
        assert_eq!(lines.next(), Some("error: cannot describe topic 'orders'"));
        assert_eq!(lines.next(), Some("  why:  topic 'orders' does not exist"));
        assert!(lines.next().is_some_and(|line| line.contains("kraft topics list")));
    }

    #[test]
    fn a_command_that_helps_has_the_name_of_the_topic() {
        let failed = || "cannot produce to 'orders'".to_owned();
        let code = ErrorCode::NotEnoughReplicas.code();
        let refused = ClientError::check(ApiKey::Produce, code, None).doing(failed);
        let text = refused.expect_err("it failed").to_string();
        assert!(text.contains("'kraft topics describe orders'"), "{text}");
    }
}
