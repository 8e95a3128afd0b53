use proto_kafka::messages::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use proto_kafka::messages::{
    GroupId, HeartbeatRequest, HeartbeatResponse, SaslAuthenticateRequest,
};

use super::*;

fn words(message: &dyn Debug) -> String {
    describe(message, &Image::default(), &mut Exchange::default())
}

#[test]
fn a_message_has_its_set_fields_and_the_names_of_errors() {
    let request = HeartbeatRequest::default()
        .with_group_id(GroupId(r#"a", b: } \"#.into()))
        .with_generation_id(3);
    assert_eq!(words(&request), r#"group_id="a\", b: } \\" generation_id=3"#);
    assert_eq!(words(&HeartbeatResponse::default()), "");
    assert_eq!(
        words(&HeartbeatResponse::default().with_error_code(27)),
        "error_code=REBALANCE_IN_PROGRESS"
    );
}

#[test]
fn passwords_are_not_shown_even_in_a_message_that_is_cut() {
    let login =
        |bytes: Vec<u8>| words(&SaslAuthenticateRequest::default().with_auth_bytes(bytes.into()));
    assert_eq!(login(b"\0me\0\", x: secret".to_vec()), "auth_bytes=<bytes>");
    assert_eq!(login(b"secret".repeat(LONGEST)), "auth_bytes=<bytes> ...");

    let set = |key: &'static str, value: &'static str| {
        AlterableConfig::default().with_name(key.into()).with_value(Some(value.into()))
    };
    let shown = words(
        &AlterConfigsResource::default()
            .with_configs(vec![set("retention.ms", "77"), set("my.plugin", "secret")]),
    );
    assert!(
        shown.contains("value=\"77\"")
            && shown.contains("value=<hidden>")
            && !shown.contains("secret"),
        "{shown}"
    );
}

#[test]
fn a_resource_is_a_topic_or_a_group_by_its_type() {
    let mut exchange = Exchange::default();
    for (kind, name) in [(2, "t"), (4, "1"), (32, "g")] {
        let resource = AlterConfigsResource::default()
            .with_resource_type(kind)
            .with_resource_name(name.into());
        describe(&resource, &Image::default(), &mut exchange);
    }
    assert_eq!([exchange.topics, exchange.groups], [["t"], ["g"]]);
}
