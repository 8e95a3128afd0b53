use bytes::{Buf, Bytes, BytesMut};
use kraft_model::metadata::Image;
use proto_kafka::messages::fetch_response::{
    FetchableTopicResponse, LeaderIdAndEpoch, PartitionData,
};
use proto_kafka::messages::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use proto_kafka::messages::{
    ApiVersionsResponse, BrokerId, FetchRequest, FetchResponse, GroupId, HeartbeatRequest,
    HeartbeatResponse, IncrementalAlterConfigsRequest, SaslAuthenticateRequest, TopicName,
};
use proto_kafka::protocol::{Encodable, HeaderVersion};

use super::words::{LONGEST, describe};
use super::*;
use crate::answer::{encode, encode_records};
use crate::{TABLE, Values};

fn shown(api: &str, version: i16, is_response: bool, parts: Vec<&[u8]>) -> Exchange {
    let mut exchange =
        Exchange { api: api.to_owned(), version, is_response, ..Exchange::default() };
    Exchange { fields: describe(parts, &Image::default(), &mut exchange), ..exchange }
}

fn request(api: &str, version: i16, request: &impl Encodable) -> Exchange {
    let mut body = BytesMut::new();
    request.encode(&mut body, version).expect("it has this version");
    shown(api, version, false, vec![&body])
}

fn response(api: &str, version: i16, response: &(impl Encodable + HeaderVersion)) -> String {
    let frame = encode(response, 7, version).expect("it has this version");
    // A value may lie in several parts.
    shown(api, version, true, frame.chunk().chunks(3).collect()).fields
}

#[test]
fn a_message_has_its_set_fields_and_the_names_of_errors() {
    let heartbeat = HeartbeatRequest::default()
        .with_group_id(GroupId(r#"a", b: } \"#.into()))
        .with_generation_id(3);
    for version in [0, 4] {
        let fields = request("Heartbeat", version, &heartbeat).fields;
        assert_eq!(fields, r#"group_id="a\", b: } \\" generation_id=3"#);
        assert_eq!(response("Heartbeat", version, &HeartbeatResponse::default()), "");
        let refusal = HeartbeatResponse::default().with_error_code(27);
        assert_eq!(response("Heartbeat", version, &refusal), "error_code=REBALANCE_IN_PROGRESS");
    }
    let refusal = ApiVersionsResponse::default().with_error_code(35);
    assert_eq!(response("ApiVersions", 3, &refusal), "error_code=UNSUPPORTED_VERSION");
}

#[test]
fn records_are_counted_and_tagged_fields_have_their_names() {
    let value = [7; 100_000];
    let batch = Records::build(Offset(0), 0, 1_000, false, [&value[..], b"b"].into_iter()).bytes;
    let partition = PartitionData::default()
        .with_high_watermark(2)
        .with_current_leader(LeaderIdAndEpoch::default().with_leader_id(BrokerId(5)))
        .with_records(Some(batch.clone()));
    let topic = FetchableTopicResponse::default()
        .with_topic(TopicName("t".into()))
        .with_partitions(vec![partition]);
    let fetched = FetchResponse::default().with_responses(vec![topic]);
    let frame = encode_records(&fetched, FileRanges::default(), 7, 12).expect("it is valid");
    let exchange = shown("Fetch", 12, true, parts(&frame).iter().map(|it| &**it).collect());
    let expected = format!(
        "session_id=0 responses=[{{topic=\"t\" partitions=[{{partition_index=0 high_watermark=2 \
         records=<2 in {} bytes> current_leader={{leader_id=5}}}}]}}]",
        batch.len()
    );
    assert_eq!((exchange.fields, exchange.topics), (expected, vec!["t".to_owned()]));
}

fn alteration(resources: &[(i8, &'static str)], settings: &[(&'static str, &str)]) -> Exchange {
    let set = |&(key, value): &(&'static str, &str)| {
        AlterableConfig::default().with_name(key.into()).with_value(Some(value.to_owned().into()))
    };
    let resource = |&(kind, name): &(i8, &'static str)| {
        AlterConfigsResource::default()
            .with_resource_type(kind)
            .with_resource_name(name.into())
            .with_configs(settings.iter().map(set).collect())
    };
    let all = IncrementalAlterConfigsRequest::default()
        .with_resources(resources.iter().map(resource).collect());
    request("IncrementalAlterConfigs", 1, &all)
}

#[test]
fn passwords_are_not_shown_even_in_a_message_that_is_cut() {
    let login = SaslAuthenticateRequest::default().with_auth_bytes("\0me\0secret".into());
    assert_eq!(request("SaslAuthenticate", 2, &login).fields, "auth_bytes=<bytes>");

    let settings = [("retention.ms", "77"), ("my.plugin", "secret")].repeat(LONGEST / 50);
    let Exchange { fields, topics, .. } = alteration(&[(4, "1"), (2, "last")], &settings);
    assert_eq!(topics, ["last"]);
    assert!(fields.contains("value=\"77\"") && fields.contains("value=<hidden>"));
    assert!(!fields.contains("secret") && fields.ends_with(" ...") && fields.len() == LONGEST + 4);
}

#[test]
fn a_tagged_field_of_another_size_than_declared_ends_the_line() {
    let mut body = BytesMut::new();
    FetchRequest::default().encode(&mut body, 12).expect("it has this version");
    // In the place of the number of tags: one tag, 0, with so many bytes.
    let with_size = |size| [&body[..body.len() - 1], &[1, 0, size, 2, b'c', 0]].concat();
    let line = |size| shown("Fetch", 12, false, vec![&with_size(size)]).fields;
    assert!(line(2).ends_with("cluster_id=\"c\"") && line(3).ends_with(" ..."));
}

#[test]
fn a_resource_is_a_topic_or_a_group_by_its_type() {
    let exchange = alteration(&[(2, "t"), (4, "1"), (32, "g")], &[]);
    assert_eq!([exchange.topics, exchange.groups], [["t"], ["g"]]);
}

/// Two elements in each array, and a password in all bytes.
struct Full;

impl Values for Full {
    fn number(&mut self, _: usize) -> i128 {
        1
    }

    fn text(&mut self) -> Option<String> {
        Some("text".to_owned())
    }

    fn bytes(&mut self) -> Option<Bytes> {
        Some("secret".into())
    }

    fn count(&mut self) -> Option<usize> {
        Some(2)
    }
}

#[test]
fn each_request_is_read_exactly_to_its_end_and_shows_no_bytes() {
    for row in TABLE {
        let api = row.schema.name;
        assert!(schemas::message(api, true).is_some(), "{api}");
        for version in row.versions(true) {
            let body = row.schema.generate(version, &mut Full);
            let fields = shown(api, version, false, vec![&body]).fields;
            assert!(!fields.ends_with("...") && !fields.contains("secret"), "{api} {fields}");
            if let Some((_, short)) = body.split_last() {
                assert!(shown(api, version, false, vec![short]).fields.ends_with("..."), "{api}");
            }
        }
    }
}
