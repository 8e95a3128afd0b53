"""An order in each format, with its address in a schema of its own. A mark makes the schema a new, compatible one."""

import base64
import functools
import json
import re
import tempfile
from pathlib import Path

from google.protobuf import descriptor_pb2
from grpc_tools import protoc

AVRO_ADDRESS = {"type": "record", "name": "Address", "namespace": "shop",
                "fields": [{"name": "city", "type": "string"}, {"name": "zip", "type": "int"}]}
AVRO_LINE = {"type": "record", "name": "Line", "fields": [{"name": "item", "type": "string"}, {"name": "count", "type": "int"}]}
AVRO = {"type": "record", "name": "Order", "namespace": "shop", "doc": "MARK", "fields": [
    {"name": "id", "type": "long"}, {"name": "to", "type": "shop.Address"},
    {"name": "tags", "type": {"type": "map", "values": "string"}}, {"name": "lines", "type": {"type": "array", "items": AVRO_LINE}},
    {"name": "note", "type": ["null", "string"], "default": None}]}

DRAFT = {"$schema": "http://json-schema.org/draft-07/schema#"}
JSON_ADDRESS = {**DRAFT, "title": "Address", "type": "object", "required": ["city", "zip"],
                "properties": {"city": {"type": "string"}, "zip": {"type": "integer"}}}
JSON = {**DRAFT, "title": "Order", "description": "MARK", "type": "object", "required": ["id", "to"], "properties": {
    "id": {"type": "integer"}, "to": {"$ref": "address.json"}, "tags": {"type": "object", "additionalProperties": {"type": "string"}},
    "lines": {"type": "array", "items": {"type": "object"}}, "note": {"type": ["null", "string"]}}}

PROTOBUF_ADDRESS = 'syntax = "proto3"; package shop; message Address { string city = 1; int32 zip = 2; }'
# In a descriptor the entry of the map is the first nested message, and Line the second. In the text Line is the first.
PROTOBUF = """syntax = "proto3";
package shop;
import "address.proto";
option java_outer_classname = "MARK";
message Order {
  int32 id = 1;
  Address to = 2;
  map<string, string> tags = 3;
  message Line { string item = 1; int32 count = 2; }
  repeated Line lines = 4;
  optional string note = 5;
}
"""

# The type, the schema, the name and the text of its reference, and the message.
TOPICS = {
    "avro": ("AVRO", json.dumps(AVRO), "shop.Address", json.dumps(AVRO_ADDRESS), ""),
    "json": ("JSON", json.dumps(JSON), "address.json", json.dumps(JSON_ADDRESS), ""),
    "protobuf": ("PROTOBUF", PROTOBUF, "address.proto", PROTOBUF_ADDRESS, "shop.Order"),
    "nested": ("PROTOBUF", PROTOBUF, "address.proto", PROTOBUF_ADDRESS, "shop.Order.Line"),
}


@functools.cache
def compiled():
    with tempfile.TemporaryDirectory() as directory:
        Path(directory, "address.proto").write_text(PROTOBUF_ADDRESS)
        Path(directory, "order.proto").write_text(PROTOBUF)
        assert protoc.main(["", f"-I{directory}", "--include_imports", f"-o{directory}/out", "order.proto"]) == 0
        return Path(directory, "out").read_bytes()


def schema(topic, mark):
    """The members of a job that describe its schema."""
    files = descriptor_pb2.FileDescriptorSet.FromString(compiled())
    files.file[-1].options.java_outer_classname = mark
    kind, text, reference, referenced, message = TOPICS[topic]
    return {"topic": topic, "type": kind, "schema": text.replace("MARK", mark), "reference": reference, "referenced": referenced,
            "message": message, "descriptors": base64.b64encode(files.SerializeToString()).decode(), "mark": mark}


def mark_in(text):
    found = re.search(r"Mark_\w+", text)
    return found and found[0]


def value(topic, writer, number):
    """No field has Protobuf's default, which only some would print."""
    line = {"item": f"Tee für {writer} ☕", "count": -1 - number}
    order = {"id": 1 + number, "to": {"city": "Łódź", "zip": 90_001}, "tags": {"by": writer, "gift": "yes"},
             "lines": [line, {"item": "cup", "count": 300}], "note": 'ring "twice"'}
    return line if topic == "nested" else order
