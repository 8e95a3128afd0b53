//! ShareFetch under format levels, quotas and limits.

use kraft_messages::ShareFetchRequest;
use kraft_messages::share_fetch_request::{FetchPartition, FetchTopic};
use kraft_model::ErrorCode;
use kraft_model::quota::QuotaKind;

use crate::client::{Client, run};
use crate::data::one_topic;
use crate::fake::FakeBackend;
use crate::samples::{TOPIC, TOPIC_ID, string};

pub fn first_fetch(member: &str) -> ShareFetchRequest {
    let topics =
        vec![FetchTopic { topic_id: TOPIC_ID, partitions: vec![FetchPartition::default()] }];
    let (group_id, member_id) = (Some(string(TOPIC).into()), Some(string(member)));
    ShareFetchRequest { group_id, member_id, max_records: 1, topics, ..Default::default() }
}

#[test]
fn a_member_above_its_quota_acquires_nothing() {
    run(async {
        let (backend, ..) = one_topic();
        backend.set_quota(("client-id", Some("test")), QuotaKind::Fetch, 1.0);
        for (member, ranges) in [("a", 1), ("b", 0)] {
            let response = Client::connect(&backend).call(&first_fetch(member), 2).await;
            assert!(response.throttle_time_ms > 0);
            assert_eq!(response.responses[0].partitions[0].acquired_records.len(), ranges);
        }
    });
}

#[test]
fn a_closed_connection_makes_room_for_another_share_session() {
    run(async {
        let backend = FakeBackend::with_settings(&[("group.share.max.share.sessions", "1")]);
        let (mut first, mut second) = (Client::connect(&backend), Client::connect(&backend));
        assert_eq!(first.call(&first_fetch("a"), 2).await.error_code, 0);
        assert_eq!(
            second.call(&first_fetch("b"), 2).await.error_code,
            ErrorCode::ShareSessionLimitReached.code()
        );
        first.end().await.expect("an orderly end");
        assert_eq!(second.call(&first_fetch("b"), 2).await.error_code, 0);
    });
}
