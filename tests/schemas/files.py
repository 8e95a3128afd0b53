#!/usr/bin/env python3
"""Tests how kraft's commands find schemas in files and directories, and what `produce` makes of its input.

Environment: KRAFT (the program, by default target/release/kraft).
"""

import json
import subprocess
import tempfile
import unittest
from pathlib import Path

from harness import KRAFT, KraftUp

TEXT, NUMBER = {"type": "string"}, {"type": "integer"}
PROTO3 = 'syntax = "proto3"; '
CLUSTER = KraftUp("--combined", 1)


def setUpModule():
    unittest.enterModuleContext(CLUSTER)


def having(**properties):
    return {"type": "object", "properties": properties}


def ref(address):
    return {"$ref": address}


def record(name, **fields):
    return {"type": "record", "name": name, "fields": [{"name": field, "type": kind} for field, kind in fields.items()]}


class Project(unittest.TestCase):
    """Each test has a directory and a topic."""

    def setUp(self):
        self.dir = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.topic = self.id().split(".")[-1]
        self.kraft("topics", "create", self.topic, "-p1")

    def write(self, files):
        for name, content in files.items():
            (self.dir / name).parent.mkdir(parents=True, exist_ok=True)
            (self.dir / name).write_text(content if isinstance(content, str) else json.dumps(content))

    def kraft(self, *words, stdin="", code=0, says=""):
        done = subprocess.run([KRAFT, *words, *CLUSTER.target], input=stdin, cwd=self.dir, text=True, capture_output=True, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        self.assertIn(says, done.stdout + done.stderr)
        return done.stdout

    def produce(self, schema, value, *options, **expected):
        self.kraft("produce", self.topic, "--schema", schema, *options, stdin=json.dumps(value), **expected)

    def consume(self, *options):
        return self.kraft("consume", self.topic, "--from-beginning", "-e", *options).splitlines()

    def values(self):
        records = map(json.loads, self.consume("-o", "json"))
        return [bytes.fromhex(one["value_hex"]) if "value_hex" in one else one["value"].encode() for one in records]


class Imports(Project):
    def test_two_files_with_one_name_stay_apart_in_the_command_and_in_the_broker(self):
        self.topic += "-validated"
        self.kraft("topics", "create", self.topic, "-c", "confluent.value.schema.validation=true")
        self.write({"a/common.json": TEXT, "b/common.json": NUMBER, "top.json": having(a=ref("a/x.json"), b=ref("b/y.json")),
                    "a/x.json": having(v=ref("common.json")), "b/y.json": having(v=ref("common.json"))})
        for schema in ["top.json", f"{self.topic}-value"]:
            self.produce(schema, {"a": {"v": "s"}, "b": {"v": 1}})
            self.produce(schema, {"b": {"v": "s"}}, code=1, says="at /b/v")

    def test_an_avro_type_is_found_by_its_name_unless_two_files_declare_it(self):
        kind = {"type": "enum", "name": "pay.Kind", "symbols": ["CARD"]}
        self.write({"types/payment_kind.avsc": kind, "events/paid.avro": "// Paid\n" + json.dumps(record("pay.Paid", kind="Kind"))})
        self.produce("events/paid.avro", {"kind": "CARD"})
        self.write({"old/kinds.avsc": {**kind, "symbols": ["CASH"]}})
        self.produce("events/paid.avro", {"kind": "CARD"}, code=1, says="'old/kinds.avsc' or 'types/payment_kind.avsc'")
        self.produce("events/paid.avro", {"kind": "CARD"}, "--include", "types")

    def test_a_json_schema_is_found_by_its_id(self):
        self.write({"basics.json": {"$id": "https://example.com/spec/base", "$defs": {"id": TEXT}},
                    "parts/part.json": {"$id": "https://example.com/spec/part", **having(id=ref("base#/$defs/id"))}})
        self.produce("parts/part.json", {"id": "a"})
        self.produce("parts/part.json", {"id": 1}, code=1, says="at /id")

    def test_a_root_outside_the_repository_must_be_included(self):
        self.write({"repo/.git/HEAD": "", "repo/api/bill.proto": PROTO3 + 'import "lib/sum.proto"; message Bill { Sum sum = 1; }',
                    "vendor/lib/sum.proto": PROTO3 + "message Sum { int32 cents = 1; }"})
        self.produce("repo/api/bill.proto", {}, code=1, says="it uses 'lib/sum.proto', and no file in 'repo' has this path")
        self.produce("repo/api/bill.proto", {"sum": {"cents": 1}}, "--include", "vendor")

    def test_files_that_refer_to_each_other_are_registered_as_one_text(self):
        self.write({"hen.json": having(egg=ref("egg.json")), "egg.json": having(hen=ref("hen.json"), size=NUMBER)})
        self.produce("hen.json", {"egg": {"hen": {"egg": {"size": 1}}}}, says="its imports lead back to it")
        self.produce(f"{self.topic}-value", {"egg": {"hen": {"egg": {"size": "L"}}}}, code=1, says="at /egg/hen/egg/size")


class Directories(Project):
    def test_a_tree_is_registered_in_the_order_of_its_references_and_checked(self):
        self.write({"s/a.avsc": record("tree.A", z="Z"), "s/z.avsc": record("tree.Z", n="int"), "s/carts-key.avsc": '"string"',
                    "s/web/click.json": having(at=NUMBER), "s/web/example.json": {"at": 1}})
        self.kraft("schemas", "check", "s", "--waive", "new-subject", says="4 schemas: 0 compatible, 4 new")
        self.kraft("schemas", "check", "s", "--require-subject", code=3, says="there is no subject 'tree.A'")
        first = self.kraft("schemas", "register", "s", "-o", "json", says="left out 1 file")
        self.assertEqual({entry["subject"]: len(entry["references"]) for entry in json.loads(first)},
                         {"carts-key": 0, "tree.A": 1, "tree.Z": 0, "web/click.json": 0})
        self.assertEqual(self.kraft("schemas", "register", "s", "-o", "json"), first)
        self.kraft("schemas", "check", "s", "--require-subject", says="4 compatible")
        self.write({"s/z.avsc": record("tree.Z", n="string")})
        self.kraft("schemas", "check", "s", code=3, says="2 compatible, 0 new, 2 not compatible")

    def test_a_faulty_or_ambiguous_tree_registers_nothing(self):
        self.write({"s/v1.avsc": record("none.A"), "s/v2.avsc": record("none.A", n="int"), "s/bad.proto": "message {"})
        self.kraft("schemas", "register", "s", code=1, says="'s/bad.proto'")
        (self.dir / "s/bad.proto").unlink()
        self.kraft("schemas", "register", "s", code=1, says="both 's/v1.avsc' and 's/v2.avsc'")
        self.assertNotIn("none.A", self.kraft("schemas", "list"))
        self.kraft("schemas", "register", "s", "--subject-names", "topic", says="subject 'v2-value'")

    def test_a_single_file_finds_the_subjects_that_its_tree_has_given(self):
        self.write({"s/cost.json": NUMBER, "s/x/unit.json": TEXT, "s/y/unit.json": NUMBER,
                    "s/y/again-value.json": having(cost=ref("../cost.json"), unit=ref("unit.json"))})
        self.kraft("schemas", "register", "s")
        before = self.kraft("schemas", "list")
        self.kraft("schemas", "register", "again-value", "s/y/again-value.json")
        self.assertEqual(self.kraft("schemas", "list"), before)

    def test_each_version_has_its_own_imports(self):
        for side, kind in [("old", "string"), ("new", "int32")]:
            self.write({f"{side}/api/o.proto": PROTO3 + 'import "m.proto"; message O { M m = 1; }',
                        f"{side}/lib/m.proto": PROTO3 + f"message M {{ {kind} a = 1; }}"})
        check = ["schemas", "check", "new/api", "--include", "new/lib", "--against", "old/api"]
        self.kraft(*check, code=3, says="written as string")
        (self.dir / "old/lib").rename(self.dir / "old/.gone")
        self.kraft(*check, says="both versions import the same 1 file")
        self.kraft("schemas", "check", "old", "--against", "new", code=1, says="it uses 'm.proto'")

    def test_a_renamed_type_is_compared_with_the_file_in_its_place(self):
        self.write({"old/o.avsc": record("one.O", a="int"), "new/o.avsc": record("two.O", a="string")})
        self.kraft("schemas", "check", "new", "--against", "old", code=3, says="at /a")

    def test_two_trees_are_compared_by_a_policy(self):
        self.write({"old/e.json": having(a=TEXT), "new/e.json": having(a=TEXT, b=TEXT)})
        self.kraft("schemas", "check", "new", "--against", "old", code=3, says="at /b")
        self.kraft("schemas", "check", "new", "--against", "old", "--policy", "LENIENT", says="1 compatible")


class Input(Project):
    def test_json_may_have_several_lines_and_an_error_names_the_first(self):
        self.write({"s.json": {"properties": {"id": NUMBER}}})
        lines = '{\n  "id": 1\n}\n\n{"id": 2}\n{\n  "id": "x"\n}\n'
        self.kraft("produce", self.topic, "--schema", "s.json", stdin=lines, code=1, says="line 6 does not fit")
        self.assertEqual(self.consume(), ['{"id":1}', '{"id":2}'])

    def test_the_choice_among_several_messages_is_not_made_in_silence(self):
        self.write({"s.proto": PROTO3 + "message Created { Id id = 1; } message Id {} message Deleted { Id id = 1; }"})
        self.produce("s.proto", {}, says="--message, such as Deleted")

    def test_a_whole_file_is_one_record(self):
        content = b"\x1f\x8b\n\xff\r\n"
        (self.dir / "blob").write_bytes(content)
        self.kraft("produce", self.topic, "--whole-file", "-f", "blob")
        self.assertEqual(self.values(), [content])
        self.kraft("produce", self.topic, stdin="{\n}\n", says="--whole-file")

    def test_a_value_of_connect_keeps_its_schema(self):
        value = '{"schema": {"type": "int32"}, "payload": 7}'
        self.kraft("produce", self.topic, "--json", stdin=value)
        self.assertEqual(self.values(), [value.encode()])

    def test_consumed_avro_is_produced_with_the_same_bytes(self):
        enum = {"type": "enum", "name": "E", "symbols": ["A"]}
        union = ["null", "boolean", "int", "long", "float", "double", "string", "bytes", enum, {"type": "map", "values": "string"}]
        self.write({"s.avsc": record("Row", u=union)})
        branches = [{"long": 1}, {"float": 1}, {"double": 1}, {"string": "A"}, {"bytes": "A"}, {"E": "A"}, {"map": {"string": "A"}}]
        self.kraft("produce", self.topic, "--schema", "s.avsc", stdin="\n".join(json.dumps({"u": one}) for one in branches))
        first = self.values()
        self.assertEqual([value[5] // 2 for value in first], list(range(3, 10)))
        self.kraft("produce", self.topic, "--schema", "s.avsc", stdin="\n".join(self.consume()))
        self.assertEqual(self.values(), first * 2)


if __name__ == "__main__":
    unittest.main()
