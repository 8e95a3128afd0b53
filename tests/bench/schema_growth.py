#!/usr/bin/env python3
"""What patterns cost a topic that validates, and what ten times the definitions, alternatives or versions cost the registry.

    tests/bench/schema_growth.py [--runs 7]

The two sides alternate, and a row has the median of their ratios.
"""

import argparse
import functools
import itertools
import json
import struct
import time
import urllib.error
import urllib.request
from collections.abc import Callable
from typing import Any

from harness import KraftUp, batches, run_main
from harness.protocol import Connection
from testing import compare

Json = dict[str, Any]
Measurement = Callable[[], float]

TEXT = {"type": "string"}
RECORDS = 5_000
# Each request has a text of its own, so that no worker has parsed it before.
SERIALS = itertools.count()


def closed(**properties: object) -> Json:
    return {"type": "object", "additionalProperties": False, "properties": properties}


def linked_definitions(count: int, **added: object) -> Json:
    """Each definition leads to all others, so a property that is added to one changes them all."""
    def link(number: int) -> Json:
        return {"$ref": f"#/definitions/T{number % count}"}
    types = {f"T{n}": closed(name=TEXT, next=link(n + 1), other=link(7 * n + 3), **(added if n == count - 1 else {})) for n in range(count)}
    return {**closed(first=link(0)), "definitions": types}


def event_types(count: int, **added: object) -> Json:
    """The new version changes each alternative, and their order."""
    events = [{**closed(type={"const": f"e{n}"}, id=TEXT, note=TEXT, **added), "required": ["type"]} for n in range(count)]
    return {"oneOf": events[::-1] if added else events}


def milliseconds(work: Callable[[], object]) -> float:
    began = time.perf_counter()
    work()
    return 1000 * (time.perf_counter() - began)


class Bench:
    def __init__(self, cluster: KraftUp) -> None:
        self.cluster = cluster

    def post(self, path: str, schema: Json | str) -> Any:
        body = {"schemaType": "PROTOBUF", "schema": schema} if isinstance(schema, str) else {"schemaType": "JSON", "schema": json.dumps(schema)}
        request = urllib.request.Request(self.cluster.started["schema_registry"] + path, json.dumps(body).encode(), {"Content-Type": "application/json"})
        try:
            return json.load(urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request))
        except urllib.error.HTTPError as error:
            return json.load(error)

    def validation(self, topic: str, schema: Json) -> Measurement:
        self.cluster.kraft("topics", "create", topic, "-p1", "-c", "confluent.value.schema.validation=true")
        value = struct.pack(">bi", 0, self.post(f"/subjects/{topic}-value/versions", schema)["id"]) + b'{"email":"ada@example.org","name":"Ada Lovelace"}'
        batch = batches.batch([batches.record(offset, value) for offset in range(RECORDS)], int(1000 * time.time()))
        request = {"acks": 1, "timeoutMs": 30_000, "topicData": [{"name": topic, "partitionData": [{"index": 0, "records": batch}]}]}

        def produce() -> None:
            with Connection(self.cluster.bootstrap, 60) as connection:
                response = connection.call("Produce", 9, request)
            assert response["responses"][0]["partitionResponses"][0]["errorCode"] == 0, response
        produce()
        return lambda: milliseconds(produce)

    def comparison(self, schema: Callable[..., Json], count: int) -> Measurement:
        versions = f"/subjects/{schema.__name__}-{count}/versions"
        assert "id" in self.post(versions, schema(count))
        new = schema(count, more=TEXT)

        def check() -> None:
            verdict = self.post(f"/compatibility{versions}", {**new, "title": str(next(SERIALS))})
            assert verdict == {"is_compatible": True}, verdict
        return lambda: milliseconds(check)

    def vain_look_up(self, count: int) -> Measurement:
        def text() -> str:
            return f'syntax = "proto3"; message Row {{ map<string, int64> items = 1; string field{next(SERIALS)} = 2; }}'
        for _ in range(count):
            assert "id" in self.post(f"/subjects/versions-{count}/versions", text())

        def look_up() -> None:
            assert self.post(f"/subjects/versions-{count}", text())["error_code"] == 40403
        return lambda: milliseconds(look_up)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--runs", type=int, default=7)
    row = functools.partial(compare, runs=parser.parse_args().runs, unit="ms")
    with KraftUp("--combined=1") as cluster:
        bench = Bench(cluster)
        patterns = closed(email={**TEXT, "pattern": r"^[^@\s]+@[^@\s]+\.[a-z]{2,}$"}, name={**TEXT, "pattern": r"^[\p{L} .'-]{1,40}$"})
        row(f"{RECORDS:,} records with two patterns, over none",
            one=bench.validation("patterns", patterns), other=bench.validation("plain", closed(email=TEXT, name=TEXT)))
        for name, schema in [("linked definitions", linked_definitions), ("alternatives of a oneOf", event_types)]:
            row(f"comparing 1,000 {name}, over 100", one=bench.comparison(schema, 1_000), other=bench.comparison(schema, 100))
        row("a look-up that finds nothing among 400 versions, over 40", one=bench.vain_look_up(400), other=bench.vain_look_up(40))


if __name__ == "__main__":
    run_main(main)
