#!/usr/bin/env python3
"""Real power failures of a cluster with default settings, under transactions, compaction, moves and new schemas.

The cluster of `kraft up` is on an ext4 image. A power failure freezes its processes, copies the image without a sync, and
mounts the copy under another boot id. Before that some files are written back, as the kernel may do at any time. After each
failure all that was acknowledged must be there, no transaction may be half there, and the cluster must be healthy.

    run.py --failures 100
    run.py --failures 3 --set log.flush=page-cache      must fail: it shows that a loss is noticed

Needs root, unshare, mkfs.ext4 and loop devices. All mounts are in a namespace of its own.
Environment: PYTHONPATH=tests, KRAFT. Run it with the Python of tests/interop, which has confluent-kafka.
"""

import argparse
import itertools
import json
import os
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
import uuid
from collections import defaultdict
from pathlib import Path

from confluent_kafka import Consumer, Producer, TopicPartition
from harness import KRAFT, eventually, run, run_main

BOOT_ID = "/proc/sys/kernel/random/boot_id"
IN_NAMESPACE = "POWER_TEST_HAS_OWN_MOUNTS"
PARTITIONS, KEYS, GROUP = 4, 20, "copier"
# Every so many records one is too large for the journal.
LARGE_EVERY, LARGE_BYTES = 50, 200_000


class Machine:
    """A disk and a boot id."""

    def __init__(self, top: Path):
        self.image, self.boot, self.home = top / "disk", top / "boot", top / "home"
        self.home.mkdir()
        self.environment = {**os.environ, "POWER_TEST_HOME": str(self.home)}
        with self.image.open("w") as image:
            image.truncate(1 << 30)
        run("mkfs.ext4", "-q", "-E", "lazy_itable_init=0,lazy_journal_init=0", self.image)
        self.power_on()
        run("mount", "--bind", self.boot, BOOT_ID)

    def power_on(self):
        self.boot.write_text(f"{uuid.uuid4()}\n")
        run("mount", "-o", "loop,discard", self.image, self.home)

    def processes(self):
        """All that were started on this machine have its directory in their environment."""
        mark = f"POWER_TEST_HOME={self.home}\0".encode()
        for process in Path("/proc").glob("[0-9]*"):
            try:
                if mark in (process / "environ").read_bytes():
                    yield int(process.name)
            except OSError:
                continue

    def signal(self, number):
        pids = list(self.processes())
        for pid in pids:
            try:
                os.kill(pid, number)
            except ProcessLookupError:
                continue
        return pids

    def power_off(self):
        eventually("all processes have ended", lambda: not self.signal(signal.SIGKILL), pause_s=0.02)
        eventually("the disk is unmounted", lambda: subprocess.run(["umount", self.home], capture_output=True,
                                                                   check=False).returncode == 0, pause_s=0.02)

    def is_frozen(self):
        """A thread goes on for a moment after the signal."""
        threads = [thread for pid in self.signal(signal.SIGSTOP) for thread in Path(f"/proc/{pid}/task").glob("*/stat")]
        try:
            return all(thread.read_text().rpartition(")")[2].split()[0] in "TZ" for thread in threads)
        except OSError:
            return False

    def power_failure(self, share_written_back, client):
        """Returns whether a file that was not synced is lost. Otherwise another program has synced all disks."""
        eventually("all threads are stopped", self.is_frozen, pause_s=0.002)
        files = [path for path in self.home.rglob("*") if path.is_file() and random.random() < share_written_back]
        canary = self.home / f"canary-{uuid.uuid4()}"
        canary.write_text("not synced")
        for path in files:
            with path.open("rb") as file:
                os.fsync(file.fileno())
        # The file system stays quiet meanwhile: only its own timers could write, and they commit a consistent state.
        run("cp", "--sparse=always", self.image, self.image.with_suffix(".copy"))
        # When the supervisor dies, the kernel wakes its stopped nodes. What they acknowledge then is not in the copy.
        client.kill()
        client.wait()
        self.power_off()
        self.image.with_suffix(".copy").replace(self.image)
        self.power_on()
        return not canary.exists() or canary.read_text() != "not synced"

    def kraft(self, *words, **options):
        return run(KRAFT, *words, cwd=self.home, env=self.environment, **options).decode()


def work(bootstrap, first, journal):
    """Runs in a process of its own, outside the machine, and prints what was acknowledged."""
    lock = threading.Lock()

    def note(*fact):
        with lock:
            print(json.dumps(fact), file=journal, flush=True)

    settings = {"bootstrap.servers": bootstrap, "linger.ms": 0, "log_level": 0}

    def transactions():
        producer = Producer({**settings, "transactional.id": "billing"})
        group = Consumer({"bootstrap.servers": bootstrap, "group.id": GROUP, "log_level": 0}).consumer_group_metadata()
        producer.init_transactions()
        for number in itertools.count(first):
            producer.begin_transaction()
            for partition in range(PARTITIONS):
                producer.produce("payments", str(number), partition=partition)
            producer.send_offsets_to_transaction([TopicPartition("events", 0, number)], group)
            if number % 5 == 0:
                producer.flush()
                note("aborted", number)
                producer.abort_transaction()
            else:
                producer.commit_transaction()
                note("committed", number)

    threading.Thread(target=transactions, daemon=True).start()
    producer = Producer({**settings, "enable.idempotence": True})
    for number in itertools.count(first):
        size = LARGE_BYTES if number % LARGE_EVERY == 0 else 300
        producer.produce("events", "x" * size, str(number), on_delivery=lambda error, _, n=number: error or note("event", n))
        producer.produce("state", f"{number}".ljust(2000), str(number % KEYS),
                         on_delivery=lambda error, _, n=number: error or note("state", n))
        producer.flush()
        time.sleep(0.002)


class Trial:
    def __init__(self, machine, settings, scratch):
        self.machine, self.scratch, self.facts, self.schemas = machine, scratch, defaultdict(set), {}
        # A small journal and small segments, so that a second of work meets turns, rolls and compactions.
        sizes = ["log.journal.bytes=4194304", "log.cleaner.backoff.ms=100", "offsets.topic.num.partitions=2",
                 "transaction.state.log.num.partitions=2", *settings]
        self.up("--brokers", 4, "--port", 0, *(f"--set={it}" for it in sizes))
        machine.kraft("topics", "create", "payments", "-p", PARTITIONS)
        machine.kraft("topics", "create", "state", "--config", "cleanup.policy=compact", "--config", "segment.ms=200",
                      "--config", "min.cleanable.dirty.ratio=0.01")
        machine.kraft("topics", "create", "events", "-p", PARTITIONS, "--config", "segment.bytes=1048576")

    def up(self, *options):
        started = json.loads(self.machine.kraft("up", "-d", "--no-ui", "-o", "json", *options))
        self.bootstrap = ",".join(started["bootstrap"])

    def fail_under_load(self, number):
        notes = self.scratch / "notes"
        with notes.open("w") as journal:
            worker = subprocess.Popen([sys.executable, __file__, "--work", self.bootstrap, str(number * 1_000_000)], stdout=journal)
        try:
            eventually("a transaction is committed", lambda: "committed" in notes.read_text(), pause_s=0.02)
            schema = self.scratch / "schema.avsc"
            schema.write_text(json.dumps({"type": "record", "name": f"R{number}", "fields": []}))
            self.schemas[number] = json.loads(self.machine.kraft("schemas", "register", f"s{number}", schema, "-o", "json"))["id"]
            brokers = ",".join(map(str, random.sample(range(4, 8), 3)))
            partition = f"{random.choice(['payments', 'events', 'state'])}/0"
            threading.Thread(target=self.move, args=(partition, brokers), daemon=True).start()
            time.sleep(random.choice([0.02, 0.05, 0.1, 0.5, 1]))
            is_real = self.machine.power_failure(random.choice([0, 0, 0.1, 0.5]), worker)
        finally:
            worker.kill()
            worker.wait()
        for kind, value in map(json.loads, notes.read_text().rpartition("\n")[0].splitlines()):
            self.facts[kind].add(value)
        return is_real

    def move(self, partition, brokers):
        """The power failure may end the command."""
        subprocess.run([KRAFT, "partitions", "move", partition, "--to", brokers], cwd=self.machine.home,
                       env=self.machine.environment, capture_output=True, check=False)

    def read(self, topic, layout):
        options = ["--from-beginning", "--exit-at-end", "--isolation-level", "read_committed", "--format", layout]
        return [line.split() for line in self.machine.kraft("consume", topic, *options).splitlines()]

    def check(self):
        self.up()
        self.machine.kraft("wait")
        # This ends the transaction that the failure has left open.
        Producer({"bootstrap.servers": self.bootstrap, "transactional.id": "billing", "log_level": 0}).init_transactions(60)
        payments = defaultdict(list)
        for partition, value in self.read("payments", r"%p %s\n"):
            payments[int(value)].append(int(partition))
        halves = {number: found for number, found in payments.items() if sorted(found) != list(range(PARTITIONS))}
        assert not halves, f"transactions are there in part, or twice: {halves}"
        assert not (lost := self.facts["committed"] - payments.keys()), f"committed transactions are lost: {sorted(lost)}"
        assert not (shown := self.facts["aborted"] & payments.keys()), f"aborted transactions are visible: {sorted(shown)}"
        group = Consumer({"bootstrap.servers": self.bootstrap, "group.id": GROUP, "log_level": 0})
        (offset,) = group.committed([TopicPartition("events", 0)], 60)
        group.close()
        assert offset.offset == max(payments), f"the group has offset {offset.offset}, after transaction {max(payments)}"
        events = {int(key) for (key,) in self.read("events", r"%k\n")}
        assert not (lost := self.facts["event"] - events), f"records are lost: {sorted(lost)}"
        state = {int(key): int(value) for key, value in self.read("state", r"%k %s\n")}
        assert all(state.get(it % KEYS, -1) >= it for it in self.facts["state"]), f"a compacted key has an old value: {state}"
        assert len(set(self.schemas.values())) == len(self.schemas), f"two schemas have one id: {self.schemas}"
        subjects = self.machine.kraft("schemas", "list").split()
        assert all(f"s{number}" in subjects for number in self.schemas), f"a schema is lost: {subjects}"
        self.machine.kraft("status", "--verify")
        self.machine.kraft("health")

    def trim(self):
        """So that the image stays small."""
        self.machine.kraft("topics", "trim", "events", "--before", "end", "--yes")
        self.facts["event"].clear()


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--failures", type=int, default=100, metavar="N", help="default: %(default)s")
    parser.add_argument("--set", action="append", default=[], metavar="KEY=VALUE", help="a setting of all nodes")
    parser.add_argument("--work", nargs=2, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.work:
        work(options.work[0], int(options.work[1]), sys.stdout)
    if IN_NAMESPACE not in os.environ:
        os.execvpe("unshare", ["unshare", "--mount", sys.executable, *sys.argv], {**os.environ, IN_NAMESPACE: "1"})
    top = Path(tempfile.mkdtemp(prefix="power-"))
    machine, failures, records = Machine(top), 0, 0
    try:
        trial = Trial(machine, options.set, top)
        for number in range(1, 2 * options.failures + 1):
            failures += trial.fail_under_load(number)
            trial.check()
            if number % 3 == 0 or failures == options.failures:
                records += len(trial.facts["event"])
                trial.trim()
            if failures == options.failures:
                break
        assert failures == options.failures, f"only {failures} failures were real: another program keeps syncing all disks"
    except BaseException:
        for log in sorted(machine.home.glob(".kraft/*/node.log")):
            sys.stderr.write(f"---- {log}\n{log.read_text(errors='replace')[-3000:]}")
        raise
    finally:
        machine.power_off()
        run("umount", BOOT_ID)
        shutil.rmtree(top)
    records += len(trial.facts["state"])
    print(f"{failures} power failures lost nothing: {records:,} records, {len(trial.facts['committed']):,} transactions "
          f"with their offsets, {len(trial.schemas)} schemas")


if __name__ == "__main__":
    run_main(main)
