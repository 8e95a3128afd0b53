#!/usr/bin/env python3
"""Tests kraft's registry and its commands for schemas against the serializers of confluent-kafka for Python, with random schemas.

Each side decodes what the other has written. Environment: KRAFT (the program, by default target/release/kraft).
"""

import argparse
import contextlib
import decimal
import importlib
import json
import os
import queue
import random
import subprocess
import sys
import tempfile
from pathlib import Path

from clients import programs
from harness import KRAFT, KraftUp, enter_venv, run, run_main

enter_venv("schemas", "--requirement", programs.REQUIREMENTS)

import random_schemas
from confluent_kafka import schema_registry
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import json_format
from grpc_tools import protoc
from registry import Registry

RECORDS = 30


class Bench:
    def __init__(self, cluster):
        self.cluster, self.kraft = cluster, cluster.kraft
        self.client = schema_registry.SchemaRegistryClient({"url": cluster.started["schema_registry"]})
        self.others, self.events = {}, queue.SimpleQueue()

    def refusal(self, *words, stdin=""):
        done = subprocess.run([KRAFT, *words, *self.cluster.target], input=stdin, text=True, capture_output=True, check=False)
        return done.returncode, done.stdout + done.stderr

    def topic(self, name):
        self.kraft("topics", "create", name, "-p1")
        return name

    def read(self, topic):
        """The bytes of each value, and its text as kraft decodes it."""
        values = [json.loads(it) for it in self.kraft("consume", topic, "--from-beginning", "-e", "-o", "json").split("\n")[:-1]]
        texts = self.kraft("consume", topic, "--from-beginning", "-e").split("\n")[:-1]
        return [(bytes.fromhex(it["value_hex"]) if "value_hex" in it else it["value"].encode(), text) for it, text in zip(values, texts, strict=True)]

    def decoded_by_others(self, name, kind, generated):
        """For each record and each of the other clients: its name, what it has decoded, and the record as `read` gives it."""
        for client, program in self.others.items():
            program.send({"do": "decode", "key": name, "topic": name, "type": kind, "values": [data.hex() for data, _ in generated]})
            event = self.events.get(timeout=60)
            assert event["event"] == "read", f"{client}: {event}"
            for value, record in zip(event["value"], generated, strict=True):
                yield client, value, record

    def compare(self, name, file, decode, serializer, is_same, *options):
        """kraft generates, Python decodes and writes again, and kraft decodes that and encodes its own JSON. Returns kraft's records."""
        self.kraft("produce", self.topic(name), "--schema", file, "--generate", RECORDS, "--seed", 1, *options)
        generated, lines = self.read(name), []
        values = [decode(data, SerializationContext(name, MessageField.VALUE)) for data, _ in generated]
        for at, value in enumerate(values):
            context = SerializationContext(f"{name}-python", MessageField.VALUE, [])
            place = schema_registry.header_schema_id_serializer if at % 2 else schema_registry.prefix_schema_id_serializer
            data = serializer({"schema.id.serializer": place})(value, context)
            lines.append(json.dumps({"value_hex": data.hex(), "headers_hex": [[key.encode().hex(), it.hex()] for key, it in context.headers]}))
        self.kraft("produce", self.topic(f"{name}-python"), "--json", input="\n".join(lines).encode())
        self.kraft("produce", self.topic(f"{name}-again"), "--schema", f"{name}-value", *options, input="\n".join(it for _, it in generated).encode())
        again = [decode(data, SerializationContext(name, MessageField.VALUE)) for data, _ in self.read(f"{name}-again")]
        assert len(values) == RECORDS and again == values, f"{name}: other values after kraft's JSON"
        for value, (_, own), (_, other) in zip(values, generated, self.read(f"{name}-python"), strict=True):
            assert is_same(value, own) and is_same(value, other), f"{name}: {value}\n{own}\n{other}"
        return generated

    def avro(self, name, text):
        def is_same(value, line):
            return random_schemas.is_plain_form(value, json.loads(line, parse_float=decimal.Decimal))
        Path(f"{name}.avsc").write_text(text)
        decode = AvroDeserializer(self.client)
        generated = self.compare(name, f"{name}.avsc", decode, lambda conf: AvroSerializer(self.client, text, conf=conf), is_same)
        context = SerializationContext(name, MessageField.VALUE)
        for client, value, (data, line) in self.decoded_by_others(name, "AVRO", generated):
            # The two texts may spell a time differently, so Python's value stands for kraft's, which it equals.
            if client == "go":
                assert random_schemas.is_plain_form(decode(data, context), value), f"{name}, {client}: {value}\n{line}"
            else:
                assert is_same(decode(data[:5] + bytes.fromhex(value), context), line), f"{name}, {client}: {value}\n{line}"

    def json_schema(self, name, text):
        Path(f"{name}.json").write_text(text)
        generated = self.compare(name, f"{name}.json", JSONDeserializer(text, schema_registry_client=self.client),
                                 lambda conf: JSONSerializer(text, self.client, conf=conf), lambda value, line: value == json.loads(line))
        for client, value, (_, line) in self.decoded_by_others(name, "JSON", generated):
            assert json.loads(json.dumps(value, default=float)) == json.loads(line), f"{name}, {client}: {value}\n{line}"

    def protobuf(self, name, text):
        """protoc gets the text that kraft has printed."""
        Path(f"{name}.in.proto").write_text(text.replace("package shop", f"package {name}"))
        Path(f"{name}.proto").write_bytes(run(KRAFT, "schemas", "show", f"{name}.in.proto"))
        libraries = Path(protoc.__file__).parent
        assert protoc.main(["", "-I.", f"-I{libraries}/_proto", f"-I{libraries.parent}", "--python_out=.", f"{name}.proto"]) == 0
        importlib.invalidate_caches()
        outer = importlib.import_module(f"{name}_pb2").M
        kind, path, indexes = (outer.Mx0, "M.Mx0", b"\4\2\0") if hasattr(outer, "Mx0") else (outer, "M", b"\2\2")

        deserializer = ProtobufDeserializer(kind, schema_registry_client=self.client)

        def decode(data, context):
            assert data[5:].startswith(indexes)
            return deserializer(data, context)
        generated = self.compare(name, f"{name}.in.proto", decode, lambda conf: ProtobufSerializer(kind, self.client, conf=conf),
                                 lambda value, line: json_format.Parse(line, kind()) == value, "--message", path)
        for client, value, (_, line) in self.decoded_by_others(name, "PROTOBUF", generated):
            assert json_format.Parse(json.dumps(value, default=float), kind()) == json_format.Parse(line, kind()), f"{name}, {client}: {value}\n{line}"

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
        self.kraft("produce", "orders", "--json", input=b'{"value_hex": "007fffffff"}\n{"value": "plain"}\n{"value": null}')
        assert self.kraft("consume", "orders", "--from-beginning", "-n1", "-K", "|") == '"ada"|{"to":{"zip":1}}\n'
        lines = self.kraft("consume", "orders", "--from-beginning", "-e", "-o", "json").split("\n")[:-1]
        assert [(it.get("value_decoded"), it.get("value_error")) for it in map(json.loads, lines)] == [
            ({"to": {"zip": 1}}, None), (None, "the registry has no schema with this id"), (None, None), (None, None)]

        listed = {it["subject"]: it for it in json.loads(self.kraft("schemas", "list", "-o", "json"))}
        assert listed["orders-value"]["references"] == [{"name": "shop.Address", "subject": "shop.Address", "version": 1}]
        assert self.kraft("schemas", "show", "--id", listed["orders-key"]["id"]) == self.kraft("schemas", "show", "orders-key") == '"string"\n'
        self.client.set_compatibility("orders-value", "FULL")
        for field, expected, words in [(', "default": 0', 0, "compatible (FULL) with version 1"), ("", 3, "at /n: the field is not written")]:
            Path("orders.avsc").write_text(order % f', {{"name": "n", "type": "int"{field}}}')
            code, said = self.refusal("schemas", "check", "orders.avsc")
            assert code == expected and words in said, said
        code, said = self.refusal("schemas", "register", "orders-value", "orders.avsc")
        assert code != 0 and "at /n: the field is not written" in said, said
        Path("orders.avsc").write_text(order % ', {"name": "n", "type": "int", "default": 0}')
        assert "version 2" in self.kraft("schemas", "register", "orders-value", "orders.avsc")
        assert "1,2" in self.kraft("schemas", "delete", "orders-value") and self.refusal("schemas", "check", "orders.avsc")[0] == 1

    def foreign(self, registry):
        self.kraft("produce", self.topic("foreign"), "--schema", "foreign-value", "--schema-registry", registry.url, input=b'{"count": 7}')
        assert self.kraft("consume", "foreign", "--from-beginning", "-e", "--raw") == "\0\0\0\0\1\x0e\n"
        assert self.kraft("consume", "foreign", "--from-beginning", "-e", "--schema-registry", registry.url) == '{"count":7}\n'
        code, said = self.refusal("consume", "foreign", "-g", "g", "--from-beginning", "-e", "--schema-registry", registry.address)
        assert code == 1 and "status 401" in said, said
        assert json.loads(self.kraft("groups", "describe", "g", "-o", "json"))[0]["partitions"][0]["offset"] == 0


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--schemas", type=int, default=5, metavar="N", help="of each format (default 5)")
    parser.add_argument("--first", type=int, default=0, metavar="SEED", help="that of the first schemas (default 0)")
    parser.add_argument("--all-clients", action="store_true", help="those for JavaScript and Go decode the records, too")
    options = parser.parse_args()
    others = programs.install(is_native=False) if options.all_clients else {}
    others.pop("python", None)
    with KraftUp("--combined", 1) as cluster, tempfile.TemporaryDirectory() as directory, contextlib.ExitStack() as stack:
        os.chdir(directory)
        sys.path.append(directory)
        bench = Bench(cluster)
        bench.others = {name: stack.enter_context(programs.Program(it, cluster, bench.events.put)) for name, it in others.items()}
        bench.commands()
        bench.foreign(stack.enter_context(Registry()))
        for seed in range(options.first, options.first + options.schemas):
            for kind in ["avro", "protobuf", "json_schema"]:
                getattr(bench, kind)(f"{kind}{seed}", getattr(random_schemas, kind)(random.Random(seed)))
    print(f"{2 + 3 * options.schemas} passed, 0 failed")


if __name__ == "__main__":
    run_main(main)
