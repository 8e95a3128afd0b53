#!/usr/bin/env python3
"""An operator's month, by kraft's commands alone, under the transactions and the judges of exactly_once.py.

The cluster grows from 3 to 6 brokers in three racks, is balanced, gets a higher replication factor, gives two brokers up,
and then leaves to the controller's balancer a broker that is lost for good, three new ones, and a disk that fills. The active
controller is killed during each move. Needs a mount namespace. Environment: KRAFT.
"""

import collections
import concurrent.futures
import contextlib
import json
import os
import shutil
import subprocess
import sys
import time

import exactly_once
import history
from harness import KRAFT, KraftUp, eventually, run, run_main

# The disk that most brokers share here may be fuller than the default allows.
BALANCER = {"auto.balance.interval.ms": 300, "auto.balance.delay.ms": 5000, "auto.balance.max.disk.percent": 100,
            "auto.balance.throttled.rate": 5_000_000}


def ask(kafka, line):
    command = [KRAFT, *line.split(), "--output=json", *kafka.target]
    return json.loads(subprocess.run(command, stdout=subprocess.PIPE, timeout=120, check=False).stdout)


def partitions(kafka):
    return {(it["topic"], it["partition"]): it for it in ask(kafka, "partitions list --internal")["partitions"]}


def replicas(kafka, broker):
    return sum(broker in it["replicas"] and broker not in it["adding"] for it in partitions(kafka).values())


def move(kafka, line):
    print(f"kraft {line}", flush=True)
    disturb(kafka, lambda: kafka.kraft(*line.split(), "--throttle=5MB", timeout=300))


def balancer(kafka, reason, is_mended):
    print(reason, flush=True)
    disturb(kafka, lambda: eventually(f"the balancer acts, because {reason}", is_mended, pause_s=0.5))
    assert any(f"({reason})" in log.read_text() for log in kafka.logs())


@contextlib.contextmanager
def small_disk(kafka, node):
    data, aside = kafka.dir / f"node-{node}/data", kafka.dir / "aside"

    def change_disk(*command):
        kafka.kraft("kill", node, "--stay-down")
        eventually("it has ended", lambda: not next(it for it in kafka.status()["nodes"] if it["id"] == node)["pid"])
        aside.mkdir(exist_ok=True)
        run("mv", *data.iterdir(), aside)
        run(*command, data)
        run("mv", *aside.iterdir(), data)
        kafka.kraft("restart", node)
        kafka.kraft("wait")

    change_disk("mount", "-t", "tmpfs", "-o", "size=160m", "none")
    yield data
    change_disk("umount")


def disturb(kafka, moves):
    """Kills the active controller during these moves, and watches the ISRs."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        moved, is_killed = pool.submit(moves), False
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
    kafka.kraft("configs", "alter", "broker", "", "--set=auto.balance.enable=true")
    balancer(kafka, "broker 9 is dead", lambda: replicas(kafka, 9) == 0)
    kafka.kraft("remove", 9)
    assert [ask(kafka, "add broker")["id"] for _ in range(3)] == [9, 10, 11]
    balancer(kafka, "broker 10 is new", lambda: all(replicas(kafka, it) >= len(partitions(kafka)) // 2 for it in (9, 10, 11)))

    with small_disk(kafka, 7) as data, (data / "filler").open("wb") as filler:
        os.posix_fallocate(filler.fileno(), 0, shutil.disk_usage(data).free - 15 * 10**6)
        finds(kafka, "disk-full", 7)
        balancer(kafka, "a disk of broker 7 runs full", lambda: not ask(kafka, "health")["problems"])
        os.unlink(filler.name)
    kafka.kraft("configs", "alter", "broker", "", "--delete=auto.balance.enable")
    eventually("the balancer rests", lambda: not ask(kafka, "partitions list --internal --moving")["partitions"])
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
    if sys.argv[1:] != ["--own-mounts"]:
        user = ["--map-root-user"] if os.geteuid() else []
        os.execvp("unshare", ["unshare", *user, "--mount", sys.executable, __file__, "--own-mounts"])
    topics = [f"--topic={name}:{exactly_once.PARTITIONS}" for name in ("in", "out")]
    with history.Recorder() as recorder, KraftUp("--racks=a,b,c", *topics, settings=BALANCER) as kafka:
        kafka.kraft("bench", "produce", "archive", "--partitions=12", "--replication-factor=2", "--records=2000", "--size=10000")
        exactly_once.under_load(kafka, recorder, operate)
        check_placement(kafka)
        assert kafka.kraft("consume", "archive", "--from-beginning", "--exit-at-end", "--format=%o\\n").count("\n") == 2000
        kafka.verify()


if __name__ == "__main__":
    run_main(main)
