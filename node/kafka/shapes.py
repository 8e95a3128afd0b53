#!/usr/bin/env python3
"""Writes node/kafka/src/shapes.rs: the shape of every request that a broker of Apache Kafka serves. And writes
node/messages/src/generated.rs: the messages of which the crate proto-kafka lacks new or old versions. And
node/kafka/src/call/local/schemas.txt: the fields of all requests and responses, for `kraft watch`.

    node/kafka/shapes.py [JAR]

The message definitions lie in the jar of Kafka's clients, org.apache.kafka:kafka-clients; without JAR, Maven fetches
the one below. Run this again for a newer Kafka; a new API needs it only if that Kafka has it and this one has not.
The fields that only the versions before Kafka 4 have are in REMOVED_FIELDS.
"""

import json
import pathlib
import re
import subprocess
import sys
import tempfile
import zipfile

VERSION = "4.3.1"
OUTPUT = pathlib.Path(__file__).resolve().parent / "src/shapes.rs"
KINDS = {
    "bool": "BOOL", "int8": "INT8", "int16": "INT16", "uint16": "INT16", "int32": "INT32", "uint32": "INT32",
    "int64": "INT64", "float64": "INT64", "uuid": "UUID", "string": "TEXT", "bytes": "BYTES", "records": "BYTES",
}
LAST = 32767
# Strings that Kafka's definitions do not mark, by the names of their fields.
STRINGS = {"value": "setting", "resource_name": "resource"}
SCHEMAS_HEAD = """\
# Made by node/kafka/shapes.py from the message definitions of Apache Kafka {version}. Do not edit.
# A message has its first flexible version. A field is indented below its struct, and has its type, its versions, and perhaps a tag.
"""
NEWER = ["ListOffsets", "OffsetCommit", "OffsetFetch", "WriteTxnMarkers", "DescribeLogDirs", "AddRaftVoter", "ShareFetch",
         "ShareAcknowledge", "DescribeShareGroupOffsets", "StreamsGroupHeartbeat", "StreamsGroupDescribe"]
# proto-kafka refuses the versions of these that KIP-896 has removed.
OLDER = ["CreateTopics", "DeleteTopics", "OffsetForLeaderEpoch", "DescribeAcls", "CreateAcls", "DeleteAcls", "DescribeConfigs",
         "AlterReplicaLogDirs", "CreateDelegationToken", "RenewDelegationToken", "ExpireDelegationToken", "DescribeDelegationToken"]
# Kafka 4 has removed these fields with their versions. The key is the struct and the field before.
REMOVED_FIELDS = {
    ("ListOffsetsPartition", "Timestamp"): {"name": "MaxNumOffsets", "type": "int32", "versions": "0", "default": "1"},
    ("ListOffsetsPartitionResponse", "ErrorCode"): {"name": "OldStyleOffsets", "type": "[]int64", "versions": "0"},
    ("OffsetCommitRequestPartition", "CommittedLeaderEpoch"):
        {"name": "CommitTimestamp", "type": "int64", "versions": "1", "default": "-1"},
    ("DescribeConfigsResourceResult", "ReadOnly"): {"name": "IsDefault", "type": "bool", "versions": "0"},
}
# They have one tagged field, which the API encodes itself. That of CreatableTopicResult is Kafka's, the others are kraft's own.
EXTENDED = ["DescribeShareGroupOffsetsResponsePartition", "DescribeLogDirsRequest", "DescribeLogDirsResponse",
            "CreatableTopicResult"]
TYPES = {"bool": "bool", "int8": "i8", "int16": "i16", "uint16": "u16", "int32": "i32", "int64": "i64", "uuid": "Uuid",
         "string": "StrBytes", "bytes": "Bytes", "records": "Bytes"}
ENTITIES = {"brokerId": "BrokerId", "groupId": "GroupId", "producerId": "ProducerId", "topicName": "TopicName"}
MESSAGES_HEAD = """\
//! Made by node/kafka/shapes.py from the message definitions of Apache Kafka {version}. Do not edit.

use bytes::BytesMut;
use proto_kafka::protocol::{{Decodable, Encodable, HeaderVersion, Message, Request, VersionRange}};

use super::*;
"""

HEAD = """\
//! Made by node/kafka/shapes.py from the message definitions of Apache Kafka {version}. Do not edit.

use super::schema::{{
    BOOL, BYTES, INT8, INT16, INT32, INT64, Schema, TEXT, UUID, never_flexible, optional, request,
    structs, values,
}};

/// Each API key with the shape of its request.
#[rustfmt::skip]
const SHAPES: &[(i16, Schema)] = &[
"""
TAIL = """\
];

/// The shape of a request. It does not compile for requests that Apache Kafka's brokers do not support.
pub(crate) const fn of(key: i16) -> Schema {
    let mut at = 0;
    while SHAPES[at].0 != key {
        at += 1;
    }
    SHAPES[at].1
}
"""


def versions(text):
    """First and last version of `3`, `3-5`, `3+` or `none`."""
    if text in (None, "none"):
        return None
    if text.endswith("+"):
        return int(text[:-1]), LAST
    first, _, last = text.partition("-")
    return int(first), int(last or first)


def shape(field, structs):
    """One field's kind, whatever its versions."""
    kind = field["type"]
    name = kind.removeprefix("[]")
    fields = field.get("fields") or structs.get(name)
    if kind.startswith("[]"):
        return f"structs(&[{row(fields, structs)}])" if fields else f"values(&{KINDS[name]})"
    if fields is None:
        return KINDS[kind]
    if "nullableVersions" not in field:
        raise ValueError(f"{field['name']} is a struct that is always there: schema.rs has no such kind yet")
    return f"optional(&[{row(fields, structs)}])"


def row(fields, structs):
    """The fields of a struct. Tagged ones are left out, because they contain their own length."""
    cells = []
    for field in fields:
        first, last = versions(field["versions"])
        tagged = versions(field.get("taggedVersions"))
        if tagged:
            last = min(last, tagged[0] - 1)
        if first <= last:
            since = f".since({first})" if first > 0 else ""
            until = f".until({last})" if last < LAST else ""
            cells.append(shape(field, structs) + since + until)
    return ", ".join(cells)


def definition(files, name):
    """JSON with comments, on lines of their own or behind a value."""
    text = re.sub(r"^\s*//.*$", "", files.read(name).decode(), flags=re.M)
    return json.loads(re.sub(r'("\s*[,}\]]?|[,{}\[\]])\s*//.*$', r"\1", text, flags=re.M), object_hook=with_removed_fields)


def with_removed_fields(struct):
    name = struct.get("type", "").removeprefix("[]")
    for at, field in reversed(list(enumerate(struct.get("fields", [])))):
        if removed := REMOVED_FIELDS.get((name, field["name"])):
            struct["fields"].insert(at + 1, removed)
    return struct


def member(field):
    """A field for the macro `structure`."""
    if "taggedVersions" in field:
        raise ValueError(f"{field['name']} is tagged: kraft-messages has no such fields yet")
    name, inner = re.sub(r"(?<=[a-z])(?=[A-Z])", "_", field["name"]).lower(), field["type"].removeprefix("[]")
    kind = inner if inner not in TYPES else ENTITIES.get(field.get("entityType"), TYPES[inner])
    default = str(field.get("default", "")).lower()
    default = "Default::default()" if default in ("", "null") else default if kind in TYPES.values() else f"{kind}({default})"
    kind = f"Vec<{kind}>" if inner != field["type"] else kind
    if "nullableVersions" in field:
        kind, default = f"Option<{kind}>", "None" if field.get("default") == "null" else f"Some({default})"
    first, last = versions(field["versions"])
    return f"    {name} with_{name}: {kind} = {default}, {first}..{f'={last}' if last < LAST else ''};\n"


def structures(name, fields):
    members = [member(field) for field in fields if not (name in EXTENDED and "tag" in field)]
    yield f"structure!({name}{' + extension' if name in EXTENDED else ''} {{\n{''.join(members)}}});\n"
    for field in fields:
        if "fields" in field:
            yield from structures(field["type"].removeprefix("[]"), field["fields"])


def message_structures(message):
    """The inner structs of share groups and streams groups repeat their names, so each message has a module."""
    parts = [text for it in [message, *message.get("commonStructs", [])] for text in structures(it["name"], it["fields"])]
    if not message["name"].startswith(("Share", "Streams")):
        return parts
    module = re.sub(r"(?<=[a-z])(?=[A-Z])", "_", message["name"]).lower()
    return [f"pub use {module}::{message['name']};\npub mod {module} {{\nuse super::*;\n", *parts, "}\n"]


def messages(jar):
    with zipfile.ZipFile(jar) as files:
        for api in NEWER + OLDER:
            request, response = (definition(files, f"common/message/{api}{it}.json") for it in ["Request", "Response"])
            (first, last), (flexible, _) = versions(request["validVersions"]), versions(request["flexibleVersions"])
            yield f"\napi!({request['apiKey']}, {api}Request, {api}Response, {first}..={last}, {flexible});\n"
            for message in request, response:
                yield from message_structures(message)


def broker_requests(files):
    for name in files.namelist():
        if re.fullmatch(r"common/message/\w+Request\.json", name):
            message = definition(files, name)
            if "broker" in message.get("listeners", []) and message["validVersions"] != "none":
                yield message


def common_structs(message):
    return {it["name"]: it["fields"] for it in message.get("commonStructs", [])}


def requests(jar):
    """Key and Rust expression of each request that brokers serve."""
    with zipfile.ZipFile(jar) as files:
        for message in broker_requests(files):
            api, flexible = message["name"].removesuffix("Request"), versions(message["flexibleVersions"])
            call = f'request("{api}", {flexible[0]}, ' if flexible else f'never_flexible("{api}", '
            yield message["apiKey"], f"{call}&[{row(message['fields'], common_structs(message))}])"


def named_kind(field, name, fields):
    """Kafka's type, or what `kraft watch` has to know about a string."""
    kind = field["type"].removeprefix("[]")
    if fields:
        kind = "struct?" if kind == field["type"] and "nullableVersions" in field else "struct"
    elif kind == "string" and "coordinator key" in field.get("about", ""):
        kind = "group"
    elif kind == "string":
        kind = {"topicName": "topic", "groupId": "group"}.get(field.get("entityType")) or STRINGS.get(name, kind)
    return "[]" * field["type"].startswith("[]") + kind


def named_fields(fields, structs, depth):
    for field in fields:
        name = re.sub(r"(?<=[a-z0-9])(?=[A-Z])", "_", field["name"]).lower()
        inner = field.get("fields") or structs.get(field["type"].removeprefix("[]"), [])
        first, last = versions(field["versions"])
        if field.get("taggedVersions", field["versions"]) != field["versions"]:
            raise ValueError(f"{field['name']} is tagged only in some versions: schemas.rs has no such field yet")
        words = [name, named_kind(field, name, inner), f"{first}-{last if last < LAST else ''}", str(field.get("tag", ""))]
        yield " " * depth + " ".join(words).strip() + "\n"
        yield from named_fields(inner, structs, depth + 1)


def named_messages(jar):
    """The lines of schemas.txt."""
    with zipfile.ZipFile(jar) as files:
        for request in sorted(broker_requests(files), key=lambda it: it["apiKey"]):
            response = definition(files, f"common/message/{request['name'].removesuffix('Request')}Response.json")
            for message in request, response:
                yield f"{message['name']} {(versions(message['flexibleVersions']) or ['never'])[0]}\n"
                yield from named_fields(message["fields"], common_structs(message), 1)


def fetch(folder):
    artifact = f"-Dartifact=org.apache.kafka:kafka-clients:{VERSION}"
    subprocess.run(["mvn", "-q", "-B", "dependency:copy", artifact, f"-DoutputDirectory={folder}"], check=True)
    return pathlib.Path(folder) / f"kafka-clients-{VERSION}.jar"


def main():
    with tempfile.TemporaryDirectory() as folder:
        jar = pathlib.Path(sys.argv[1]) if len(sys.argv) > 1 else fetch(folder)
        version = re.search(r"(\d[\d.]*)\.jar$", jar.name)
        arms = [f"    ({key}, {expression}),\n" for key, expression in sorted(requests(jar))]
        head = MESSAGES_HEAD.format(version=version[1] if version else "?")
        (OUTPUT.parents[2] / "messages/src/generated.rs").write_text(head + "".join(messages(jar)))
        head = SCHEMAS_HEAD.format(version=version[1] if version else "?")
        (OUTPUT.parent / "call/local/schemas.txt").write_text(head + "".join(named_messages(jar)))
    OUTPUT.write_text(HEAD.format(version=version[1] if version else "?") + "".join(arms) + TAIL)


if __name__ == "__main__":
    main()
