#!/usr/bin/env python3
"""Tests kraft's commands for schemas against the serializers of confluent-kafka for Python, with random schemas.

Each side decodes what the other has written. Environment: KRAFT (the program, by default target/release/kraft).
"""

import argparse
import decimal
import importlib
import json
import os
import random
import subprocess
import sys
import tempfile
from pathlib import Path

from harness import KRAFT, KraftUp, enter_venv, run, run_main

enter_venv("schemas", "confluent-kafka[avro,json,protobuf,schemaregistry]==2.15.0", "grpcio-tools")

import random_schemas
from confluent_kafka import schema_registry
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import json_format
from grpc_tools import protoc
from registry import LOGIN, Registry

RECORDS = 30


class Bench:
    def __init__(self, cluster, registry):
        self.cluster, self.registry = cluster, registry
        self.client = schema_registry.SchemaRegistryClient({"url": f"http://{registry.address}", "basic.auth.user.info": LOGIN})

    def kraft(self, *words, **options):
        return self.cluster.kraft(*words, "--schema-registry", self.registry.url, **options)

    def refusal(self, *words, stdin=""):
        done = subprocess.run([KRAFT, *words, *self.cluster.target], input=stdin, text=True, capture_output=True, check=False,
                              env=os.environ | {"SCHEMA_REGISTRY_URL": self.registry.url})
        return done.returncode, done.stdout + done.stderr

    def topic(self, name):
        self.cluster.kraft("topics", "create", name, "-p1")
        return name

    def read(self, topic):
        """The bytes of each value, and its text as kraft decodes it."""
        values = [json.loads(it) for it in self.cluster.kraft("consume", topic, "--from-beginning", "-e", "-o", "json").split("\n")[:-1]]
        texts = self.kraft("consume", topic, "--from-beginning", "-e").split("\n")[:-1]
        return [(bytes.fromhex(it["value_hex"]) if "value_hex" in it else it["value"].encode(), text) for it, text in zip(values, texts, strict=True)]

    def compare(self, name, file, decode, serializer, is_same, *options):
        """kraft generates, Python decodes and writes again, and kraft decodes that and encodes its own JSON."""
        self.kraft("produce", self.topic(name), "--schema", file, "--generate", RECORDS, "--seed", 1, *options)
        generated, lines = self.read(name), []
        values = [decode(data, SerializationContext(name, MessageField.VALUE)) for data, _ in generated]
        for at, value in enumerate(values):
            context = SerializationContext(f"{name}-python", MessageField.VALUE, [])
            place = schema_registry.header_schema_id_serializer if at % 2 else schema_registry.prefix_schema_id_serializer
            data = serializer({"schema.id.serializer": place})(value, context)
            lines.append(json.dumps({"value_hex": data.hex(), "headers_hex": [[key.encode().hex(), it.hex()] for key, it in context.headers]}))
        self.cluster.kraft("produce", self.topic(f"{name}-python"), "--json", input="\n".join(lines).encode())
        self.kraft("produce", self.topic(f"{name}-again"), "--schema", f"{name}-value", *options, input="\n".join(it for _, it in generated).encode())
        again = [decode(data, SerializationContext(name, MessageField.VALUE)) for data, _ in self.read(f"{name}-again")]
        assert len(values) == RECORDS and again == values, f"{name}: other values after kraft's JSON"
        for value, (_, own), (_, other) in zip(values, generated, self.read(f"{name}-python"), strict=True):
            assert is_same(value, own) and is_same(value, other), f"{name}: {value}\n{own}\n{other}"

    def avro(self, name, text):
        def is_same(value, line):
            return random_schemas.is_plain_form(value, json.loads(line, parse_float=decimal.Decimal))
        Path(f"{name}.avsc").write_text(text)
        self.compare(name, f"{name}.avsc", AvroDeserializer(self.client), lambda conf: AvroSerializer(self.client, text, conf=conf), is_same)

    def json_schema(self, name, text):
        Path(f"{name}.json").write_text(text)
        self.compare(name, f"{name}.json", JSONDeserializer(text, schema_registry_client=self.client),
                     lambda conf: JSONSerializer(text, self.client, conf=conf), lambda value, line: value == json.loads(line))

    def protobuf(self, name, text):
        """protoc gets the text that kraft has printed. The stand-in serves no descriptors, so the classes decode."""
        Path(f"{name}.in.proto").write_text(text.replace("package shop", f"package {name}"))
        Path(f"{name}.proto").write_bytes(run(KRAFT, "schemas", "show", f"{name}.in.proto"))
        libraries = Path(protoc.__file__).parent
        assert protoc.main(["", "-I.", f"-I{libraries}/_proto", f"-I{libraries.parent}", "--python_out=.", f"{name}.proto"]) == 0
        importlib.invalidate_caches()
        outer = importlib.import_module(f"{name}_pb2").M
        kind, path, indexes = (outer.Mx0, "M.Mx0", b"\4\2\0") if hasattr(outer, "Mx0") else (outer, "M", b"\2\2")

        def decode(data, _):
            assert data[5:].startswith(indexes)
            return kind.FromString(data[5 + len(indexes):])
        self.compare(name, f"{name}.in.proto", decode, lambda conf: ProtobufSerializer(kind, self.client, conf=conf),
                     lambda value, line: json_format.Parse(line, kind()) == value, "--message", path)

    def commands(self):
        Path("Address.avsc").write_text('{"type": "record", "name": "shop.Address", "fields": [{"name": "zip", "type": "int"}]}')
        order = '{"type": "record", "name": "shop.Order", "fields": [{"name": "to", "type": ["null", "Address"]}%s]}'
        Path("orders.avsc").write_text(order % "")
        Path("key.avsc").write_text('"string"')
        code, said = self.refusal("produce", self.topic("orders"), "--schema", "orders.avsc", "--key-schema", "key.avsc", "-K", "|",
                                  stdin='ada|{"to": {"zip": 1}}\n\nbob|{"to": {"zip": "x"}}\n')
        assert code == 1 and "line 3 does not fit its schema: at /to/zip" in said, said
        for options, line, words in [(["typo.avsc"], "{}", "no file 'typo.avsc'"), (["orders.avsc", "--message", "X"], "{}", "for Protobuf"),
                                     (["orders.avsc", "--json"], '{"value_hex": "000000000100"}', "encoded already")]:
            code, said = self.refusal("produce", "orders", "--schema", *options, stdin=line)
            assert code == 1 and words in said, said
        self.cluster.kraft("produce", "orders", "--json", input=b'{"value_hex": "007fffffff"}\n{"value": "plain"}\n{"value": null}')
        assert self.kraft("consume", "orders", "--from-beginning", "-n1", "-K", "|") == '"ada"|{"to":{"zip":1}}\n'
        lines = self.kraft("consume", "orders", "--from-beginning", "-e", "-o", "json").split("\n")[:-1]
        assert [(it.get("value_decoded"), it.get("value_error")) for it in map(json.loads, lines)] == [
            ({"to": {"zip": 1}}, None), (None, "the registry has no schema with this id"), (None, None), (None, None)]

        listed = {it["subject"]: it for it in json.loads(self.kraft("schemas", "list", "-o", "json"))}
        assert listed["orders-value"]["references"] == [{"name": "shop.Address", "subject": "shop.Address", "version": 1}]
        assert self.kraft("schemas", "show", "--id", listed["orders-key"]["id"]) == self.kraft("schemas", "show", "orders-key") == '"string"\n'
        for field, expected, words in [(', "default": 0', 0, "compatible (FULL) with version 1"), ("", 3, "at /n: the field is not written")]:
            Path("orders.avsc").write_text(order % f', {{"name": "n", "type": "int"{field}}}')
            code, said = self.refusal("schemas", "check", "orders.avsc")
            assert code == expected and words in said, said
        assert "version 2" in self.kraft("schemas", "register", "orders-value", "orders.avsc")
        assert "1,2" in self.kraft("schemas", "delete", "orders-value") and self.refusal("schemas", "check", "orders.avsc")[0] == 1

        code, said = self.refusal("consume", "orders", "-g", "g", "--from-beginning", "-e", "--schema-registry", self.registry.address)
        assert code == 1 and "status 401" in said, said
        assert json.loads(self.cluster.kraft("groups", "describe", "g", "-o", "json"))[0]["partitions"][0]["offset"] == 0


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--schemas", type=int, default=5, metavar="N", help="of each format (default 5)")
    parser.add_argument("--first", type=int, default=0, metavar="SEED", help="that of the first schemas (default 0)")
    options = parser.parse_args()
    with KraftUp("--combined", 1) as cluster, Registry() as registry, tempfile.TemporaryDirectory() as directory:
        os.chdir(directory)
        sys.path.append(directory)
        bench = Bench(cluster, registry)
        bench.commands()
        for seed in range(options.first, options.first + options.schemas):
            for kind in ["avro", "protobuf", "json_schema"]:
                getattr(bench, kind)(f"{kind}{seed}", getattr(random_schemas, kind)(random.Random(seed)))
    print(f"{1 + 3 * options.schemas} passed, 0 failed")


if __name__ == "__main__":
    run_main(main)
