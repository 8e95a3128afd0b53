#!/usr/bin/env python3
"""An operator's month, by kraft's commands alone, under the transactions and the judges of exactly_once.py.

The cluster grows from 3 to 6 brokers in three racks, is balanced, gets a higher replication factor, gives two brokers up,
loses one for good, and has a full disk. The active controller is killed during each move. Environment: KRAFT.
"""

import collections
import concurrent.futures
import json
import subprocess
import time

import exactly_once
import history
from harness import KRAFT, KraftUp, eventually, run_main

# A broker that keeps so much free has a full disk, whatever its size.
FULL_DISK = f"log.min.free.bytes={2**62}\n"


def ask(kafka, line):
    command = [KRAFT, *line.split(), "--output=json", *kafka.target]
    return json.loads(subprocess.run(command, stdout=subprocess.PIPE, timeout=120, check=False).stdout)


def partitions(kafka):
    return {(it["topic"], it["partition"]): it for it in ask(kafka, "partitions list --internal")["partitions"]}


def move(kafka, line):
    """Runs a command, kills the active controller meanwhile, and watches the ISRs."""
    print(f"kraft {line}", flush=True)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        moved, is_killed = pool.submit(kafka.kraft, *line.split(), "--throttle=5MB", timeout=300), False
        while not (is_killed and moved.done()):
            now = partitions(kafka).values()
            assert not (few := [it for it in now if len(it["isr"]) < it["min_isr"]]), f"below min.insync.replicas: {few}"
            if not is_killed and (moved.done() or any(it["adding"] for it in now)):
                kafka.kraft("kill", "--controller")
                is_killed = True
            time.sleep(0.05)
        moved.result()
    eventually("all controllers are back", lambda: all(it["state"] == "running" for it in kafka.status()["nodes"][:3]))


def finds(kafka, kind, broker):
    eventually(f"health finds {kind}", lambda: any(
        it["kind"] == kind and f"broker {broker} " in it["what"] for it in ask(kafka, "health")["problems"]))


def operate(kafka):
    assert [ask(kafka, "add broker")["id"] for _ in range(3)] == [7, 8, 9]
    move(kafka, "balance")
    move(kafka, "topics alter archive --replication-factor 3")
    move(kafka, "brokers drain 4 5")
    for node in (4, 5):
        kafka.kraft("remove", node)

    kafka.kraft("kill", 9, "--stay-down")
    finds(kafka, "broker-down", 9)
    move(kafka, "brokers drain 9")
    assert [ask(kafka, "add broker")["id"] for _ in range(2)] == [10, 11]
    kafka.kraft("remove", 9)

    with (kafka.dir / "node-7/node.properties").open("a") as properties:
        properties.write(FULL_DISK)
    kafka.kraft("restart", 7)
    finds(kafka, "disk-full", 7)
    move(kafka, "brokers drain 7")
    kafka.kraft("remove", 7)

    for _ in range(2):
        kafka.kraft("add", "broker")
    move(kafka, "balance")
    kafka.kraft("wait")


def check_placement(kafka):
    brokers, racks = ask(kafka, "balance --dry-run")["brokers"], collections.defaultdict(list)
    for it in brokers:
        racks[it["rack"]].append(it["before"])
    assert sorted(racks) == ["a", "b", "c"]
    for one, other in racks.values():
        assert all(abs(one[key] - other[key]) <= 1 for key in ("replicas", "leaders")), brokers
    rack_of = {it["id"]: it["rack"] for it in brokers}
    assert all(sorted(rack_of[node] for node in it["isr"]) == ["a", "b", "c"] for it in partitions(kafka).values())


def main():
    topics = [f"--topic={name}:{exactly_once.PARTITIONS}" for name in ("in", "out")]
    with (history.Recorder() as recorder, KraftUp("--racks=a,b,c", *topics) as kafka,
          exactly_once.Members(kafka, recorder) as members, concurrent.futures.ThreadPoolExecutor() as pool):
        kafka.kraft("bench", "produce", "archive", "--partitions=12", "--replication-factor=2", "--records=2000", "--size=10000")
        writer = exactly_once.Writer(kafka, recorder)
        eventually("transactions", lambda: writer.write() or len(members.committed) >= 2 * exactly_once.MEMBERS, 90)
        begin, month = time.monotonic(), pool.submit(operate, kafka)
        while concurrent.futures.wait([month], 0.05).not_done:
            writer.write()
        month.result()
        check_placement(kafka)
        assert writer.wait(writer.producer.flush, 60) == 0
        exactly_once.wait_for_offsets(kafka, writer.written)
        members.stop()
        exactly_once.wait_for_transactions(kafka)
        exactly_once.check(exactly_once.Reader(kafka, recorder, "judge", "read_committed").read_all(), writer.written, recorder)
        assert kafka.kraft("consume", "archive", "--from-beginning", "--exit-at-end", "--format=%o\\n").count("\n") == 2000
        kafka.verify()
        print(f"{len(members.committed)} transactions committed, longest pause {members.longest_pause(begin):.1f} s")


if __name__ == "__main__":
    run_main(main)
