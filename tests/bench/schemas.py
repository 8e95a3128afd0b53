#!/usr/bin/env python3
"""What the schema registry costs: a cluster's start, a look-up by id, and ten times as many schemas.

    tests/bench/schemas.py [--runs 7] [--before PROGRAM] [--other URL]

--before is a kraft without a registry. --other is another registry, such as Karapace, which gets one more schema.
Clusters have three combined nodes. The two sides alternate, and a row has the median of their ratios.
"""

import argparse
import functools
import http.client
import json
import statistics
import subprocess
import time
from urllib.parse import urlsplit

from harness import KRAFT, KraftUp, run_main
from testing import compare


class Registry:
    """Keeps its connection open if the server does."""

    def __init__(self, url):
        self.connection = http.client.HTTPConnection(urlsplit(url).netloc)

    def call(self, method, path, body=None):
        headers = {"Content-Type": "application/vnd.schemaregistry.v1+json"}
        self.connection.request(method, path, body and json.dumps(body).encode(), headers)
        response = self.connection.getresponse()
        answer = json.load(response)
        assert response.status == 200, answer
        return answer

    def register(self, number):
        fields = [{"name": f"field{index}", "type": ["null", "string"], "default": None} for index in range(10)]
        schema = json.dumps({"type": "record", "name": f"Record{number}", "fields": fields})
        return self.call("POST", f"/subjects/bench-{number}/versions", {"schema": schema})["id"]


def url_of(cluster):
    return json.loads(cluster.kraft("status", "--output=json"))["schema_registry"]


def milliseconds(work, times):
    """The median of so many calls."""
    all_times = []
    for turn in range(times):
        began = time.perf_counter()
        work(turn)
        all_times.append(time.perf_counter() - began)
    return 1000 * statistics.median(all_times)


def start(program):
    return milliseconds(lambda _: subprocess.run([program, "run", "--", "true"], check=True), 15)


def look_up(url):
    registry = Registry(url)
    path = f"/schemas/ids/{registry.register(0)}"
    return milliseconds(lambda _: registry.call("GET", path), 500)


class Filled:
    def __init__(self, cluster, count):
        self.cluster, self.registry, self.count = cluster, Registry(url_of(cluster)), count
        for number in range(count):
            self.registry.register(number)

    def registration(self):
        self.count += 10
        return milliseconds(lambda turn: self.registry.register(self.count - turn), 10)

    def loading(self):
        """The first look-up at a new leader, which reads the whole topic for it."""
        self.cluster.kraft("kill", "--leader", "_schemas")
        self.cluster.kraft("wait")
        return milliseconds(lambda _: self.registry.call("GET", "/schemas/ids/1"), 1)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--runs", type=int, default=7)
    parser.add_argument("--before")
    parser.add_argument("--other")
    args = parser.parse_args()
    row = functools.partial(compare, runs=args.runs, unit="ms")
    if args.before:
        row("kraft run -- true, over before", one=lambda: start(KRAFT), other=lambda: start(args.before))
    with KraftUp("--combined=3") as large, KraftUp("--combined=3") as small:
        many, few = Filled(large, 10_000), Filled(small, 1_000)
        if args.other:
            own = url_of(small)
            row("a look-up by id, over the other registry", one=lambda: look_up(own), other=lambda: look_up(args.other))
        row("a registration, with 10,000 schemas over 1,000", one=many.registration, other=few.registration)
        row("loading, likewise", one=many.loading, other=few.loading)


if __name__ == "__main__":
    run_main(main)
