#!/usr/bin/env python3
"""Clients for Python, JavaScript and Go with the cluster's schema registry, also while brokers fail.

Each writes Avro, Protobuf and JSON Schema, and reads the records of all. Then they register new schemas all the time, while brokers
are killed, paused and cut off. No id may name two schemas, and no acknowledged schema may be lost, also after a restart of the cluster.

Environment: KRAFT (the program, by default target/release/kraft), INTEROP_CACHE (downloads, by default target/interop).
"""

import argparse
import collections
import contextlib
import itertools
import json
import re
import tempfile
import threading
import time
from pathlib import Path

import programs
from harness import KraftUp, enter_venv, run_main, until

enter_venv("schemas", "--requirement", programs.REQUIREMENTS)

import httpx
import orders

# The command, and whom it hits: the leader of _schemas, a follower, the active controller, or all brokers.
FAULTS = [("kill", "leader"), ("pause", "leader"), ("cut", "leader"), ("kill", "follower"), ("pause", "follower"), ("cut", "follower"),
          ("cut --clients", "leader"), ("kill", "controller"), ("kill", "all")]
SHORT_FAULTS = [("kill", "leader"), ("kill", "follower"), ("kill", "controller")]
SHORT_SETTINGS = {"broker.session.timeout.ms": 2000, "broker.heartbeat.interval.ms": 300}
# The registrations of each client that are under way at once, not counting those that have waited for a second.
AT_ONCE = 3


def disagree(reader, job):
    """Python counts the entry of a map among the nested messages, and JavaScript skips it in whichever descriptor it gets."""
    return (job["topic"], job["writer"], reader) == ("nested", "python", "javascript")


class Clients:
    """The three programs, and all that they have reported."""

    def __init__(self, installed, cluster):
        self.installed, self.cluster, self.running = installed, cluster, {}
        self.jobs, self.answered, self.ids, self.written, self.read = {}, {}, {}, set(), {}
        self.failures, self.wrong, self.phase = collections.Counter(), [], "no fault"
        self.numbers = {name: itertools.count() for name in installed}
        self.lock = threading.RLock()

    @contextlib.contextmanager
    def started(self):
        """New processes, which know no schema, and read all topics from their beginning."""
        self.read = {name: set() for name in self.installed}
        with contextlib.ExitStack() as stack:
            for name, it in self.installed.items():
                self.running[name] = stack.enter_context(programs.Program(it, self.cluster, lambda event, name=name: self.note(name, event)))
                topics = [orders.schema(topic, "Reader") for topic in orders.TOPICS]
                self.running[name].send({"do": "follow", "key": f"{name}-{time.time_ns()}", "topics": topics})
            yield

    def note(self, name, event):
        key = event["key"]
        job = self.jobs[key.split()[0]]
        with self.lock:
            match event:
                case {"event": "registered", "id": number}:
                    if self.ids.setdefault(key, number) != number:
                        self.wrong.append(f"{key} has got the ids {self.ids[key]} and {number}")
                    self.answered[key].set()
                case {"event": "written"}:
                    self.written.add(key)
                case {"event": "read", "value": value} if value == job["value"] and not disagree(name, job):
                    self.read[name].add(key)
                case {"step": "read", "why": why} if disagree(name, job) and "message index 1 out of range" in why:
                    self.read[name].add(key)
                case {"passing": True, "step": step, "why": why}:
                    self.failures[self.phase, name, step, re.sub(r'(unable to )?\w+ "http://\S+": |127\.0\.0\.1:\d+', "", why)[:150]] += 1
                    if step != "read":
                        job["has_failed"] = True
                        self.answered[key].set()
                case _:
                    self.wrong.append(f"{name}, in the topic {job['topic']}: {event}")

    def wait(self, what, condition):
        def holds():
            for it in self.running.values():
                it.check()
            with self.lock:
                assert not self.wrong, "\n".join(self.wrong[:20])
                return condition()
        assert until(holds, seconds=300, pause_s=0.05), f"not in time: {what}; failures: {self.failures}"

    def write(self, name):
        """Returns the event of its answer. In every other turn through the topics the clients register the same schemas."""
        with self.lock:
            number = next(self.numbers[name])
            turn, at = divmod(number, len(orders.TOPICS))
            topic, key = list(orders.TOPICS)[at], f"{name}-{number}"
            self.jobs[key] = {"do": "write", "key": key, "writer": name, "value": orders.value(topic, name, number),
                              **orders.schema(topic, f"Mark_{name if turn % 2 else 'all'}_{number}")}
            self.answered[key] = threading.Event()
        self.running[name].send(self.jobs[key])
        return self.answered[key]

    @contextlib.contextmanager
    def writing(self):
        ended = threading.Event()

        def work(name):
            # The pause keeps a fast client from taking all of the processor.
            while not ended.wait(0.25):
                self.write(name).wait(1)
        threads = [threading.Thread(target=work, args=[name], daemon=True) for name in self.running for _ in range(AT_ONCE)]
        for it in threads:
            it.start()
        try:
            yield
        finally:
            ended.set()
            for it in threads:
                it.join()

    def progress(self, count):
        """Waits until each client has got ids for schemas that nobody had sent before this call."""
        with self.lock:
            old = set(self.jobs)

        def new(name):
            return sum(key not in old and self.jobs[key]["mark"].startswith(f"Mark_{name}") for key in self.ids)
        self.wait(f"{count} new schemas of each client ({self.phase})", lambda: all(new(it) >= count for it in self.running))

    def settle(self):
        self.wait("all jobs have ended", lambda: all(
            job.get("has_failed") or {f"{key} prefix", f"{key} header"} <= self.written for key, job in self.jobs.items()))
        for name, keys in self.read.items():
            self.wait(f"{name} has read all records", lambda keys=keys: self.written <= keys)


def check_registry(clients):
    """Returns all entries."""
    marks, ids = collections.defaultdict(set), collections.defaultdict(set)
    for key, number in clients.ids.items():
        job = clients.jobs[key]
        marks[number].add(job["mark"])
        # A text and a descriptor of Protobuf can be two schemas.
        ids[job["mark"], job["type"] == "PROTOBUF" and job["writer"]].add(number)
    assert not (twice := {key: it for key, it in marks.items() if len(it) > 1}), f"ids of several schemas: {twice}"
    assert not (twice := {key: it for key, it in ids.items() if len(it) > 1}), f"schemas with several ids: {twice}"
    with httpx.Client(base_url=clients.cluster.started["schema_registry"], timeout=30) as registry:
        for number, [mark] in marks.items():
            text = registry.get(f"/schemas/ids/{number}").text
            assert orders.mark_in(text) == mark, f"the id {number} was given to {mark}: {text}"
        entries = registry.get("/schemas").raise_for_status().json()
    listed = {(it["subject"], it["id"]) for it in entries}
    lost = {(f"{clients.jobs[key]['topic']}-value", number) for key, number in clients.ids.items()} - listed
    assert not lost, f"not versions of their subjects: {lost}"
    assert len(listed) == len(entries), "a subject has a schema twice"
    assert len({(it["id"], it["schema"]) for it in entries}) == len({it["id"] for it in entries}), "an id has two texts"
    return entries


def check_consume(clients):
    lines = clients.cluster.kraft("consume", *orders.TOPICS, "--from-beginning", "--exit-at-end", "--output", "json").split("\n")[:-1]
    records = [json.loads(it) for it in lines]
    for record in records:
        key, place = record["key"].split()
        assert record.get("value_decoded") == clients.jobs[key]["value"], f"kraft consume: {record}, not {clients.jobs[key]['value']}"
        assert bool(record.get("headers")) == (place == "header"), record
        assert place == "header" or record["value_schema_id"] == clients.ids[key], record
    assert not (lost := clients.written - {it["key"] for it in records}), f"kraft consume lacks {lost}"


def inject(clients, command, victim, count):
    """The fault lasts until all clients have got on in spite of it."""
    cluster = clients.cluster
    [partition] = json.loads(cluster.kraft("topics", "describe", "_schemas", "--output", "json"))[0]["partitions"]
    first, brokers = partition["leader"], partition["replicas"]
    nodes = {"leader": [first], "follower": [min(set(brokers) - {first})], "controller": ["--controller"], "all": brokers}[victim]
    stays_down = command == "kill" and victim in ["leader", "follower"]
    clients.phase = f"{command} {victim}"
    cluster.kraft(*command.split(), *nodes, *["--stay-down"] * stays_down)
    clients.progress(count)
    if stays_down:
        cluster.kraft("restart", *nodes)
    else:
        cluster.kraft("heal")
    cluster.kraft("wait", "--timeout-ms", 120_000)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--short", action="store_true", help="three faults, short sessions of brokers, and no native part for JavaScript")
    parser.add_argument("--rounds", type=int, default=1, metavar="N", help="of all faults (default 1)")
    parser.add_argument("--install", action="store_true", help="install the clients, and run nothing")
    options = parser.parse_args()
    installed = programs.install(is_native=not options.short)
    if options.install:
        return
    began = time.monotonic()

    def passed(what):
        print(f"  ok: {what} ({len(set(clients.ids.values()))} schemas, {len(clients.written)} records, {time.monotonic() - began:.0f} s)", flush=True)
    settings = {"group.initial.rebalance.delay.ms": 0, **(SHORT_SETTINGS if options.short else {})}
    with tempfile.TemporaryDirectory() as directory, KraftUp(settings=settings, directory=Path(directory)) as cluster:
        for topic in orders.TOPICS:
            cluster.kraft("topics", "create", topic, "--partitions", 1)
        clients = Clients(installed, cluster)
        with clients.started():
            for name in list(installed) * 2 * len(orders.TOPICS):
                clients.write(name)
            clients.settle()
            assert not clients.failures, clients.failures
            check_consume(clients)
            passed("each client and kraft consume read the records of all")
            with clients.writing():
                for command, victim in (SHORT_FAULTS if options.short else FAULTS) * options.rounds:
                    inject(clients, command, victim, count=4 if options.short else 10)
                    passed(clients.phase)
            clients.settle()
        entries = check_registry(clients)
        passed("each id has its schema, and each client has read all records")
        cluster.kraft("down")
        cluster.open()
        clients.phase = "restart"
        cluster.kraft("wait", "--timeout-ms", 120_000)
        assert check_registry(clients) == entries, "other versions after the restart"
        with clients.started():
            for name in list(installed) * 2 * len(orders.TOPICS):
                clients.write(name)
            clients.settle()
        check_registry(clients)
        check_consume(clients)
        passed("the same after kraft down and up, with new clients and new schemas")
    print(f"{len(clients.jobs)} registrations; {clients.failures.total()} calls have failed, after the libraries' own retries")
    for (phase, name, step, why), count in clients.failures.items():
        print(f"{count:6}  {phase}: {name}, {step}: {why}")


if __name__ == "__main__":
    run_main(main)
