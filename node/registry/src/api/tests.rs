//! Tests the API with stories of requests. Their records pass through the codec, as they do on their way to the next leader.

use bytes::Bytes;
use kraft_model::coordinator::Fold;

use super::*;
use crate::codec;

const ADDRESS: &str = r#"{"type": "record", "name": "Address", "namespace": "shop", "fields": []}"#;

#[derive(Default)]
struct Story {
    registry: Registry,
    parser: Parser,
    log: Vec<Logged>,
}

/// A record as `_schemas` has it.
struct Logged {
    key: Vec<u8>,
    value: Option<Vec<u8>>,
}

impl Story {
    fn store(&mut self, key: &[u8], value: Option<&[u8]>) {
        let offset = self.registry.end();
        match codec::decode(offset, key, value) {
            Ok(record) => _ = Fold::replay(&mut self.registry, offset, &record),
            Err(_) => self.registry.skip_to(offset.plus(1)),
        }
        self.log.push(Logged { key: key.to_vec(), value: value.map(<[u8]>::to_vec) });
    }

    fn call(&mut self, request: &str, body: Json) -> Json {
        let (method, target) = request.split_once(' ').expect("a method and a path");
        let request = ApiRequest {
            method: method.into(),
            target: target.into(),
            body: Bytes::from(body.to_string()),
        };
        match plan(&self.registry, &request, &self.parser) {
            Plan::Current(ApiResponse { status: 204, .. }) => Json::Null,
            Plan::Lasting(response) | Plan::Current(response) => {
                serde_json::from_slice(&response.body).expect("JSON")
            }
            Plan::Change(change, respond) => {
                let decision = self.registry.decide(&change, Shipped).expect("it was tried");
                for (key, value) in decision.records.iter().map(codec::encode) {
                    self.store(&key, value.as_deref());
                }
                respond(decision.outcome)
            }
        }
    }

    fn ask(&mut self, request: &str) -> Json {
        self.call(request, Json::Null)
    }

    /// Returns the id and the version, or the error's code.
    fn register(&mut self, subject: &str, body: Json) -> Result<(i64, i64), i64> {
        let entry = self.call(&format!("POST /subjects/{subject}"), body);
        entry["id"]
            .as_i64()
            .zip(entry["version"].as_i64())
            .ok_or_else(|| entry["error_code"].as_i64().expect("an error"))
    }

    fn avro(&mut self, subject: &str, text: &str) -> Result<(i64, i64), i64> {
        self.register(&format!("{subject}/versions"), json!({"schema": text}))
    }

    fn compacted(&self) -> Story {
        let mut next = Story::default();
        for (offset, Logged { key, value }) in self.log.iter().enumerate() {
            if value.is_some() && self.log[offset + 1..].iter().all(|later| later.key != *key) {
                next.store(key, value.as_deref());
            }
        }
        next
    }
}

#[test]
fn a_deleted_schema_comes_back_with_its_id_and_a_dropped_id_never_does() {
    let mut story = Story::default();
    assert_eq!(
        [r#""int""#, r#"{"type": "int"}"#, r#""long""#].map(|text| story.avro("a", text)),
        [Ok((1, 1)), Ok((1, 1)), Ok((2, 2))]
    );
    assert_eq!(story.avro("a", r#""string""#), Err(409));
    assert_eq!(story.ask("DELETE /subjects/a?permanent=true")["error_code"], 40405);
    assert_eq!(story.ask("DELETE /subjects/a/versions/latest"), 2);
    assert_eq!(story.ask("GET /schemas/ids/2")["schema"], r#""long""#);
    assert_eq!(story.avro("a", r#""long""#), Ok((2, 3)));
    assert_eq!(story.ask("GET /subjects/a/versions?deleted=TRUE"), json!([1, 3]));
    assert_eq!(
        [story.ask("DELETE /subjects/a"), story.ask("DELETE /subjects/a?permanent=true")],
        [json!([1, 3]), json!([1, 3])]
    );
    assert_eq!(story.compacted().avro("a", r#""string""#), Ok((3, 1)));
}

#[test]
fn a_reference_keeps_its_version_and_can_be_inlined() {
    let mut story = Story::default();
    let order = r#"{"type": "record", "name": "Order", "fields": [{"name": "to", "type": "shop.Address"}]}"#;
    let body = json!({"schema": order, "references": [{"name": "shop.Address", "subject": "a/b", "version": -1}]});
    assert_eq!(story.register("order/versions", body.clone()), Err(42201));
    story.avro("a%2Fb", ADDRESS).expect("it is new");
    assert_eq!(story.register("order/versions", body), Ok((2, 1)));
    assert_eq!(story.ask("GET /subjects/a%2Fb/versions/1/referencedby"), json!([2]));
    assert_eq!(story.ask("DELETE /subjects/a%2Fb")["error_code"], 42206);
    let inlined = story.ask("GET /schemas/ids/2?format=resolved")["schema"].clone();
    assert_eq!(story.register("order", json!({"schema": inlined})), Ok((2, 1)));
}

#[test]
fn a_context_has_its_own_ids_and_settings() {
    let mut story = Story::default();
    story.avro("a", r#""int""#).expect("it is new");
    story.call("PUT /contexts/.test/config", json!({"compatibility": "none"}));
    assert_eq!(
        [r#""string""#, r#""int""#].map(|text| story.avro(":.test:a", text)),
        [Ok((1, 1)), Ok((2, 2))]
    );
    assert_eq!(story.avro(":.:a", r#""string""#), Err(409));
    for request in [
        "GET /schemas/ids/1?subject=:.test:",
        "GET /contexts/.test/schemas/ids/1",
        "GET /contexts/test/subjects/a/versions/1",
    ] {
        assert_eq!(story.ask(request)["schema"], r#""string""#, "{request}");
    }
    assert_eq!(story.ask("GET /schemas/ids/2?subject=a")["schema"], r#""int""#);
    assert_eq!(
        [story.ask("GET /contexts"), story.ask("GET /subjects")],
        [json!([".", ".test"]), json!([":.test:a", "a"])]
    );
    assert_eq!(story.ask("GET /contexts/.test/subjects"), json!([":.test:a"]));
    story.call("PUT /mode/:.__GLOBAL:", json!({"mode": "READONLY"}));
    assert_eq!(story.compacted().avro(":.other:a", r#""int""#), Err(42205));
}

#[test]
fn an_import_keeps_ids_and_later_ones_are_higher() {
    let mut story = Story::default();
    let body = |text, id| json!({"schema": text, "id": id, "version": 4});
    assert_eq!(story.register("a/versions", body(r#""int""#, 70)), Err(42205));
    story.call("PUT /mode", json!({"mode": "IMPORT"}));
    assert_eq!(story.register("a/versions", body(r#""int""#, 70)), Ok((70, 4)));
    assert_eq!(story.register("b/versions", body(r#""long""#, 70)), Err(42205));
    assert_eq!(story.register("a/versions", body(r#""long""#, 71)), Err(42205));
    story.ask("DELETE /mode");
    assert_eq!(story.avro("a", r#""long""#), Ok((71, 5)));
    assert_eq!(story.call("PUT /mode", json!({"mode": "IMPORT"}))["error_code"], 42205);
}

#[test]
fn a_deleted_version_stays_while_an_import_refers_to_it() {
    let side_effects: [fn(&mut Story); 2] = [
        |story| assert_eq!(story.avro("address", ADDRESS), Ok((1, 2))),
        |story| {
            let mode = json!({"mode": "IMPORT"});
            assert_eq!(story.call("PUT /mode/address", mode.clone()), mode);
        },
    ];
    for side_effect in side_effects {
        let mut story = Story::default();
        assert_eq!(story.avro("address", ADDRESS), Ok((1, 1)));
        story.ask("DELETE /subjects/address");
        story.call("PUT /mode/order", json!({"mode": "IMPORT"}));
        let reference = json!({"name": "shop.Address", "subject": "address", "version": 1});
        let order =
            json!({"schema": r#"["null", "shop.Address"]"#, "id": 7, "references": [reference]});
        assert_eq!(story.register("order/versions", order), Ok((7, 1)));
        side_effect(&mut story);
        let mut story = story.compacted();
        assert_eq!(story.ask("GET /subjects/address/versions/1?deleted=true")["id"], 1);
        let resolved = story.ask("GET /subjects/order/versions/1?format=resolved");
        assert!(
            resolved["schema"].as_str().is_some_and(|text| text.contains("fields")),
            "{resolved}"
        );
    }
}

#[test]
fn normalising_gives_one_id_to_all_spellings() {
    let mut story = Story::default();
    let mut id = |kind, text: &str| {
        story.register(
            &format!("{kind}/versions?normalize=true"),
            json!({"schemaType": kind, "schema": text}),
        )
    };
    assert_eq!(
        id("JSON", r#"{"type": "string", "title": "a"}"#),
        id("JSON", r#"{"title": "a", "type": "string"}"#)
    );
    let avro =
        [r#""name": "a.F", "x": 1, "y": 2"#, r#""name": "F", "namespace": "a", "y": 2, "x": 1"#];
    assert_eq!(
        avro.map(|attributes| id(
            "AVRO",
            &format!(r#"{{"type": "fixed", "size": 1, {attributes}}}"#)
        )),
        [Ok((2, 1)); 2]
    );
    assert_eq!(
        id(
            "AVRO",
            r#"{"type": "record", "name": "R", "fields": [{"name": "n", "type": "int", "default": "1"}]}"#
        ),
        Err(42201)
    );
    let proto =
        "syntax = \"proto3\"; package p; message M { map<string, N> b = 2; N a = 1; message N {} }";
    assert_eq!(id("PROTOBUF", proto), Ok((3, 1)));
    let descriptor = story.ask("GET /schemas/ids/3?format=serialized")["schema"].clone();
    assert_eq!(
        story.register(
            "PROTOBUF/versions?normalize=true",
            json!({"schemaType": "PROTOBUF", "schema": descriptor})
        ),
        Ok((3, 1))
    );
}

#[test]
fn a_descriptor_is_answered_with_itself() {
    let mut story = Story::default();
    story
        .register("a/versions", json!({"schemaType": "PROTOBUF", "schema": "message M {}"}))
        .expect("it is new");
    let descriptor = story.ask("GET /schemas/ids/1?format=serialized")["schema"].clone();
    for request in ["POST /subjects/b/versions", "POST /subjects/b/versions", "POST /subjects/a"] {
        assert_eq!(
            story.call(request, json!({"schemaType": "PROTOBUF", "schema": descriptor}))["schema"],
            descriptor
        );
    }
}

#[test]
fn metadata_is_inherited_and_reserves_fields() {
    let mut story = Story::default();
    story.call("PUT /config", json!({"compatibility": "NONE", "validateFields": true, "overrideMetadata": {"properties": {"team": "a"}}}));
    let metadata =
        json!({"properties": {"confluent:reserved": "old, older", "team": "b"}, "tags": null});
    story
        .register("a/versions", json!({"schemaType": "JSON", "schema": "{}", "metadata": metadata}))
        .expect("it is new");
    let with = |name: &str| json!({"schemaType": "JSON", "schema": json!({"properties": {name: {}}}).to_string()});
    assert_eq!(
        ["older", "new"].map(|field| story.register("a/versions", with(field))),
        [Err(409), Ok((2, 2))]
    );
    assert_eq!(
        story.ask("GET /schemas/ids/2")["metadata"],
        json!({"properties": {"confluent:reserved": "old, older", "team": "a"}})
    );
}

#[test]
fn a_guid_is_the_md5_of_the_text() {
    let mut story = Story::default();
    story
        .register("a/versions", json!({"schemaType": "JSON", "schema": "{ }"}))
        .expect("it is new");
    assert_eq!(
        story.ask("GET /schemas/guids/99914b93-2bd3-7a50-b983-c5e7c90ae93b")["schema"],
        "{}"
    );
}

#[test]
fn the_records_of_other_registries_are_read_and_deleted_for_good() {
    let mut story = Story::default();
    let value = |id, text: &str| json!({"id": id, "schema": text, "deleted": false}).to_string();
    for (key, value) in [
        (
            r#"{"subject":"a","version":1,"magic":0,"keytype":"SCHEMA"}"#,
            value(5, r#"{ "type": "int" }"#),
        ),
        (
            r#"{"keytype":"SCHEMA","subject":"lost","version":1,"magic":1,"seq":0,"node":2}"#,
            value(6, r#""null""#),
        ),
        (
            r#"{"keytype":"SCHEMA","subject":"b","version":1,"magic":1,"seq":2,"node":1}"#,
            value(5, r#""long""#),
        ),
        (r#"{"keytype":"SCHEMA","subject":"c","version":1,"magic":1}"#, "not JSON".to_owned()),
        (r#"{"keytype":"CONFIG","magic":0}"#, r#"{"compatibilityLevel":"FULL"}"#.to_owned()),
        (
            r#"{"keytype":"DELETE_SUBJECT","subject":"b","magic":0}"#,
            r#"{"subject":"b"}"#.to_owned(),
        ),
    ] {
        story.store(key.as_bytes(), Some(value.as_bytes()));
    }
    assert_eq!(
        [story.ask("GET /subjects"), story.ask("GET /subjects?deletedOnly=true")],
        [json!(["a"]), json!(["b"])]
    );
    assert_eq!(story.ask("GET /schemas/ids/5")["schema"], r#"{ "type": "int" }"#);
    assert_eq!([r#""int""#, r#""long""#].map(|text| story.avro("a", text)), [Ok((5, 1)), Err(409)]);
    story.store(br#"{"keytype":"CONFIG","magic":0}"#, Some(b""));
    assert_eq!(story.ask("GET /config")["compatibilityLevel"], "BACKWARD");
    story.ask("DELETE /subjects/a");
    story.ask("DELETE /subjects/a?permanent=true");
    assert_eq!(story.compacted().ask("GET /subjects/a/versions?deleted=true")["error_code"], 40401);
}

#[test]
fn bad_input_gets_confluents_code() {
    let mut story = Story::default();
    for (request, body, code) in [
        ("POST /subjects/a/versions", json!([]), 400),
        ("POST /subjects/a/versions", json!({"schema": 1}), 422),
        ("POST /subjects/a/versions", json!({"schema": "[".repeat(100_000)}), 42201),
        ("POST /subjects/a/versions", json!({"schema": "{}", "schemaType": "XML"}), 42201),
        (
            "POST /subjects/a/versions",
            json!({"schema": "\"int\"", "ruleSet": {"domainRules": [5]}}),
            422,
        ),
        ("POST /subjects/a/versions", json!({"schema": "\"int\"", "metadata": {"tags": "a"}}), 422),
        ("POST /subjects/a%ff/versions", json!({}), 42208),
        ("POST /subjects/a%00/versions", json!({}), 42208),
        ("POST /subjects/:.test:/versions", json!({}), 42208),
        ("GET /subjects/a/versions/0", json!({}), 42202),
        ("GET /schemas/ids/99999999999", json!({}), 40403),
        ("PUT /config", json!({"compatibility": "SOME"}), 42203),
        ("PUT /config/a", json!({"alias": "b"}), 42205),
        ("PUT /mode", json!({}), 42204),
        ("GET /config/a", json!({}), 40408),
        ("GET /associations/resources/-/a", json!({}), 404),
        ("PATCH /subjects", json!({}), 405),
    ] {
        assert_eq!(story.call(request, body)["error_code"], code, "{request}");
    }
    assert!(story.log.is_empty());
}

#[test]
fn protobuf_has_one_id_in_all_spellings_with_the_same_indexes() {
    let map = "map<string, int64> items = 1;";
    let list = "repeated .Cart.ItemsEntry items = 1;
        message ItemsEntry { option map_entry = true; string key = 1; int64 value = 2; }";
    let mut story = Story::default();
    let mut id = |path: &str, items: &str, rest: &str| {
        let text = format!("syntax = 'proto3'; message Cart {{ {items} {rest} }}");
        story.register(path, json!({"schemaType": "PROTOBUF", "schema": text})).map(|(id, _)| id)
    };
    assert_eq!(id("a/versions", map, ""), Ok(1));
    for path in ["a", "a?normalize=true", "a/versions", "a/versions?normalize=true"] {
        assert_eq!(id(path, list, ""), Ok(1), "{path}");
    }
    let one = "message A {}";
    assert_eq!([id("b/versions", map, one), id("b", list, one)], [Ok(2), Ok(2)]);
    // With its own id, every client can read the records of `A`. Then each spelling finds its own.
    assert_eq!(id("b/versions", list, one), Ok(3));
    for path in ["b", "b?normalize=true"] {
        assert_eq!([id(path, map, one), id(path, list, one)], [Ok(2), Ok(3)], "{path}");
    }
    let two = "message A {} message B {}";
    assert_eq!([id("c/versions", map, two), id("c", list, two)], [Ok(4), Err(40403)]);
}

#[test]
fn a_lenient_policy_is_stored_and_an_unknown_setting_is_refused() {
    let mut story = Story::default();
    let with = |properties: Json| json!({"schemaType": "JSON", "schema": json!({"properties": properties}).to_string()});
    let second = with(json!({"added": {"type": "string"}}));
    assert_eq!(story.register("a/versions", with(json!({}))), Ok((1, 1)));
    assert_eq!(story.register("a/versions", second.clone()), Err(409));
    assert_eq!(
        story.call("PUT /config", json!({"compatibilityPolicy": "lax"}))["error_code"],
        42203
    );
    let misspelt = story.call("PUT /config", json!({"compatibilityLevel": "FULL"}));
    assert_eq!(misspelt["error_code"], 42205);
    story.call("PUT /config", json!({"compatibilityPolicy": "lenient", "alias": ""}));
    assert_eq!(story.compacted().register("a/versions", second), Ok((2, 2)));
}

#[test]
fn a_context_can_be_deleted_when_it_has_no_subjects() {
    let mut story = Story::default();
    assert_eq!(story.avro(":.old:a", ADDRESS), Ok((1, 1)));
    story.ask("DELETE /subjects/:.old:a");
    assert_eq!(story.ask("DELETE /contexts/.old")["error_code"], 42211);
    story.ask("DELETE /subjects/:.old:a?permanent=true");
    assert_eq!(story.ask("DELETE /contexts/:.old:"), Json::Null);
    assert_eq!(story.ask("GET /contexts"), json!(["."]));
}
