//! Files of records, and what is read from them.

use super::*;

fn read(name: &str, content: &[u8]) -> Result<Vec<FileRecord>, String> {
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path().join(name);
    std::fs::write(&path, content).expect("it is ours");
    let runtime = tokio::runtime::Builder::new_current_thread().build().expect("it needs nothing");
    let all: Result<_, Failure> = runtime.block_on(async {
        let (mut reader, mut all) =
            (RecordReader::of_file(&path, Purpose::Fixture, String::new())?, Vec::new());
        while let Some(record) = reader.next().await? {
            all.push(FileRecord { line: 0, ..record });
        }
        Ok(all)
    });
    all.map_err(|failure| failure.to_string())
}

fn ada() -> FileRecord {
    FileRecord {
        key: Some("ada".into()),
        value: Some(r#"{"books":3.0,"note":"a, \"b\" c"}"#.into()),
        headers: vec![("source".into(), Some("web".into()))],
        timestamp_ms: Some(1_700_000_000_000),
        partition: Some(2),
        ..FileRecord::default()
    }
}

#[test]
fn each_tool_has_the_same_record() {
    let json = [
        r#"{"key":"ada","value":OBJECT,"headers":[["source","web"]],"timestamp_ms":MS,"partition":2}"#,
        r#"[{"key_hex":"616461","value":STRING,"headers":{"source":"web"},"timestamp_ms":MS,"partition":2}]"#,
        r#"{"topic":"t","partition":2,"offset":7,"tstype":"create","ts":MS,"broker":1,"headers":["source","web"],"key":"ada","payload":STRING}"#,
        "{\n\"topic\":\"t\",\"key\":\"ada\",\"value\":STRING,\n\"headers\":[{\"key\":\"source\",\"value\":\"web\"}],\"timestamp\":MS,\"partition\":2,\"offset\":7\n}",
        r#"{"Partition":2,"Offset":7,"Headers":{"source":"web"},"Key":"ada","Value":STRING,"Timestamp":"2023-11-14T23:13:20+01:00"}"#,
        r#"{"partition":2,"offset":7,"message":STRING,"key":"ada","headers":{"source":"web"},"timestamp":"2023-11-14T22:13:20.000+00:00"}"#,
        r#"[{"partition":2,"offset":7,"timestamp":MS,"headers":[{"key":"source","stringValue":"web"}],"key":"ada","value":PRETTY}]"#,
        r#"[{"partitionID":2,"offset":7,"timestamp":MS,"headers":[{"key":"source","value":{"payload":"web","encoding":"text"}}],
            "key":{"payload":"x","rawPayload":"YWRh","encoding":"binary"},"value":{"payload":PRETTY,"encoding":"json"}}]"#,
    ];
    let csv = [
        "key,value,headers,timestamp_ms,partition\nada,CELL,\"{\"\"source\"\":\"\"web\"\"}\",MS,2",
        "\u{feff}sep=;\r\nValue;Offset;Key;Partition;Headers;Timestamp;\r\n;;;;;\r\nCELL;7;ada;2;{\"source\":\"web\"};1700000000;\r\n",
        "partition\tkey\tpayload\theaders\ttimestamp\n2\tada\tOBJECT\t[[\"source\",\"web\"]]\t2023-11-14 22:13:20\n\n",
    ];
    let object = String::from_utf8(ada().value.unwrap_or_default()).expect("it is ASCII");
    for (name, form) in json.map(|it| ("t.json", it)).into_iter().chain(csv.map(|it| ("t.csv", it)))
    {
        let text = form
            .replace("MS", "1700000000000")
            .replace("STRING", &serde_json::json!(object).to_string())
            .replace("CELL", &format!("\"{}\"", object.replace('"', "\"\"")))
            .replace("PRETTY", &object.replace("{\"", "{\n  \"").replace("\":", "\": "))
            .replace("OBJECT", &object);
        assert_eq!(read(name, text.as_bytes()), Ok(vec![ada()]), "{text}");
    }
}

#[test]
fn json_in_one_line_is_taken_as_it_is_written() {
    let read =
        read("t.jsonl", br#"{"key": "a\"b", "value": {"z": 1.10, "a": [null]} , "timestamp": 5}"#)
            .expect("a record");
    let (key, value) = (Some(r#"a"b"#.into()), Some(r#"{"z": 1.10, "a": [null]}"#.into()));
    assert_eq!(read, [FileRecord { key, value, ..FileRecord::default() }]);
}

#[test]
fn kcat_has_bytes_in_its_strings_and_rpk_leaves_out_a_tombstones_value() {
    let dump = b"{\"tstype\":\"create\",\"payload\":\"\\u0000\xff\xc3\xa9\"}\n{\"key\":\"a\",\"timestamp\":1,\"partition\":0,\"offset\":0}";
    let values =
        read("t.jsonl", dump).map(|all| Vec::from_iter(all.into_iter().map(|it| it.value)));
    assert_eq!(values, Ok(vec![Some(b"\0\xff\xc3\xa9".into()), None]));
}

#[test]
fn what_is_no_record_is_refused_with_its_line_and_cause() {
    let cases: [(&str, &[u8], usize, &str); 23] = [
("t.csv", b"v\0a\0l\0u\0e\0\n\0", 1, "a zero byte"),
("t.json", b"{\0}\0", 1, "a zero byte"),
("t.json", b"\0{\0}", 1, "a zero byte"),
        ("t.json", br#"{"records":[{"value":1}]}"#, 1, "jq '.records[]'"),
        ("t.json", br#"{"partitionID":0,"offset":0,"value":{"payload":null,"encoding":"json","size":70000}}"#, 1, "cut it short"),
        ("t.json", br#"{"partition":0,"offset":0,"timestamp":1,"value":"a","exceededFields":["value"]}"#, 1, "cut it short"),
        ("t.csv", b"value,timestamp\na,20261224\n", 2, "20261224"),
        ("t.jsonl", b"{\"value\":1}\n{\"value\":2\n{\"value\":3}\n", 2, "wrong JSON in line 3"),
        ("t.jsonl", b"{\"value\":\"a}\n{\"value\":3}\n", 1, "it has no end"),
        ("t.json", b"[\n{\"value\":1},\n", 3, "the array has no end"),
        ("t.json", b"[\n\"a\"]", 2, "no JSON object"),
        ("t.jsonl", b"{\"id\":1,\"name\":\"a\"}", 1, "but id, name"),
        ("t.jsonl", b"{\"value\":1,\"value\":2}", 1, "\"value\" twice"),
        ("t.jsonl", b"\n{\"value\":\"\xe9\"}", 2, "not UTF-8"),
        ("t.jsonl", b"{\"value\":1,\"headers\":[\"a:1\",\"b:2\"]}", 1, "its headers"),
        ("t.jsonl", b"{\"value_hex\":\"0g\"}", 1, "hexadecimal"),
        ("t.jsonl", b"{\"partition\":0,\"offset\":0,\"timestamp\":1,\"body\":1}", 1, "but body"),
        (
            "t.jsonl",
            br#"{"partitionID":0,"offset":0,"value":{"payload":{},"encoding":"avro"}}"#,
            1,
            "Include raw data",
        ),
        ("t.csv", b"ada,books\n", 1, "no header"),
        ("t.csv", b"key,value\nada,a,b\n", 2, "3 cells"),
        ("t.csv", b"key,value\nada,\"a\nbob,b\n", 2, "not closed"),
        ("t.csv", b"key,value\rada,a\r", 1, "CR alone"),
        ("t.csv", b"value,timestamp\na,01/02/2024\n", 2, "01/02/2024"),
    ];
    for (name, content, line, cause) in cases {
        let why = read(name, content).expect_err(cause);
        assert!(
            why.contains(&format!("line {line} is not a record"))
                && why.contains(name)
                && why.contains(cause),
            "{why}"
        );
    }
}

#[test]
fn a_second_header_is_no_record_and_an_empty_value_in_quotes_is_one() {
    for (table, values) in
        [("key,value\na,1\nkey,value\nb,2\n", ["1", "2"]), ("value\n\"\"\n\nz\n", ["", "z"])]
    {
        let found = read("t.csv", table.as_bytes())
            .map(|all| Vec::from_iter(all.into_iter().filter_map(|it| it.value)));
        assert_eq!(found, Ok(Vec::from(values.map(Vec::from))));
    }
}
