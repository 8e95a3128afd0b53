#!/usr/bin/env python3
"""Transactions while brokers and controllers are killed: does each record arrive exactly once?

    tests/interop/exactly_once.py [--kills 30] [--standstill 10]

Five members of a group read numbers from six partitions and write them to another topic, in transactions that also
commit their offsets. Meanwhile the leader of a partition, the coordinator of the group, the coordinator of a
transaction, the active controller and all members are killed in turn. The script fails if

* a committed reader of the second topic misses a number, or reads one twice or out of order;
* history.py finds an anomaly in what all clients have sent and read, or misses one that is planted into it;
* no transaction is committed for --standstill seconds, though there are new numbers;
* a transaction stays open, or an invariant of `kraft status --verify` is violated at the end.

Needs Go, and the Python package confluent-kafka for the producer and the judge. Environment: KRAFT.
"""

import argparse
import collections
import concurrent.futures
import json
import os
import pathlib
import subprocess
import threading
import time

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition

import history
import history_test
from harness import CACHE, KraftUp, eventually, run, run_main

HERE = pathlib.Path(__file__).parent
PARTITIONS = 6
MEMBERS = 5
KILL_EVERY_S = 2.0


def options(kafka, **more):
    # Otherwise librdkafka waits up to 10 s before it connects to a broker again that has died twice.
    return {"bootstrap.servers": kafka.bootstrap, "reconnect.backoff.max.ms": 200, "log_level": 0,
            **getattr(kafka, "login", {}), **more}


class Members:
    """Members of a group that copy the records of `in` to `out`, in a process with franz-go.

    librdkafka cannot do it: it waits for a killed coordinator forever (confluentinc/librdkafka#5511).
    """

    def __init__(self, kafka, recorder):
        run("go", "build", "-o", CACHE / "franz-go-copiers", "./copiers", cwd=HERE / "readers/franz-go", timeout=600)
        self.command = [CACHE / "franz-go-copiers", kafka.bootstrap, "in", "out", "copiers", str(MEMBERS),
                        recorder.path]
        self.committed, self.aborted = [], []
        self.variables = os.environ | getattr(kafka, "login_variables", {})
        self.start()

    def start(self):
        self.process = subprocess.Popen(self.command, stdout=subprocess.PIPE, text=True, env=self.variables)
        threading.Thread(target=self.read, args=[self.process.stdout], daemon=True).start()

    def read(self, lines):
        for line in lines:
            if line == "committed\n":
                self.committed.append(time.monotonic())
            else:
                self.aborted.append(line)

    def longest_pause(self, begin):
        commits = [begin, *[it for it in self.committed if it > begin]]
        return max((later - earlier for earlier, later in zip(commits, commits[1:])), default=float("inf"))

    def stop(self):
        self.process.kill()
        self.process.wait()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop()


class Reader:
    """Reads both topics from their beginnings."""

    def __init__(self, kafka, recorder, name, isolation):
        self.recorder, self.name, self.isolation = recorder, name, isolation
        self.last = {}  # the last number of each partition
        self.consumer = Consumer(options(kafka, **{"group.id": name, "isolation.level": isolation,
                                                   "auto.offset.reset": "earliest", "enable.partition.eof": True}))
        self.consumer.assign([TopicPartition(topic, partition, 0) for topic in ["in", "out"]
                              for partition in range(PARTITIONS)])

    def poll(self):
        """New numbers with their partitions, and the partitions that have no more now."""
        messages, ends = [], []
        for message in self.consumer.consume(500, 0.01):
            if not message.error():  # for instance while a leader is elected
                messages.append(message)
            elif message.error().code() == KafkaError._PARTITION_EOF:
                ends.append(place(message))
        if messages:
            self.recorder.write(self.name, "read", isolation=self.isolation, assignment=1, records=listed(messages))
        # The name of the transaction follows the number in `out`.
        numbers = [(place(it), int(it.value().split()[0])) for it in messages]
        self.last.update(numbers)
        return numbers, ends

    def read_all(self):
        """All numbers in each partition, when nobody writes any more."""
        found, finished, end = collections.defaultdict(list), set(), time.monotonic() + 60
        while len(finished) < 2 * PARTITIONS:
            assert time.monotonic() < end, f"only the partitions {finished} have an end"
            numbers, ends = self.poll()
            finished.update(ends)
            for partition, number in numbers:
                found[partition].append(number)
        self.recorder.write(self.name, "drained", partitions=sorted(finished))
        self.consumer.close()
        return found


class Followers:
    """A reader of each isolation level, which reads while the others write."""

    def __init__(self, kafka, recorder):
        self.last = None
        self.readers = [Reader(kafka, recorder, f"{it} follower", it) for it in ["read_committed", "read_uncommitted"]]
        pool = concurrent.futures.ThreadPoolExecutor()
        self.reads = [pool.submit(self.follow, it) for it in self.readers]

    def follow(self, reader):
        while reader.last != self.last:
            reader.poll()
        reader.consumer.close()

    def finish(self, written):
        """Waits until both have read the last number of each partition."""
        self.last = {f"{topic}/{partition}": count - 1
                     for topic in ["in", "out"] for partition, count in enumerate(written)}
        for read, reader in zip(self.reads, self.readers):
            try:
                read.result(60)
            except concurrent.futures.TimeoutError:
                raise AssertionError(f"the {reader.name} has only read up to {reader.last} of {self.last}") from None


class Writer:
    """Writes the next numbers to each partition of `in`."""

    def __init__(self, kafka, recorder):
        self.recorder, self.written, self.delivered = recorder, [0] * PARTITIONS, []
        self.producer = Producer(options(kafka, **{"enable.idempotence": True, "linger.ms": 1}))

    def write(self):
        numbers = [[f"in/{partition}", None, str(number)] for partition, number in enumerate(self.written)]
        self.recorder.write("writer", "send", records=numbers)
        for partition, number in enumerate(self.written):
            self.producer.produce("in", str(number), partition=partition, on_delivery=self.acknowledge)
            self.written[partition] += 1
        self.wait(self.producer.poll, 0.01)

    def acknowledge(self, error, message):
        assert not error, error
        self.delivered.append(message)

    def wait(self, call, seconds):
        """Calls a method of the producer that receives acknowledgements."""
        left = call(seconds)
        if self.delivered:
            self.recorder.write("writer", "acknowledged", records=listed(self.delivered))
            self.delivered.clear()
        return left


def place(message):
    return f"{message.topic()}/{message.partition()}"


def listed(messages):
    return [[place(it), it.offset(), it.value().decode()] for it in messages]


def retry(call, *arguments):
    end = time.monotonic() + 60
    while True:
        try:
            return call(*arguments)
        except KafkaException:
            if time.monotonic() > end:
                raise


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--kills", type=int, default=30)
    parser.add_argument("--standstill", type=float, default=10)
    arguments = parser.parse_args()
    with history.Recorder() as recorder:
        run_clients(recorder, arguments)
        events = history.load(recorder.path)
        print(f"{history_test.plant(events)} faults planted into the history of {len(events)} events, and found")


def run_clients(recorder, arguments):
    topics = ["--topic", f"in:{PARTITIONS}", "--topic", f"out:{PARTITIONS}"]
    with KraftUp("--combined", 3, *topics) as kafka, Members(kafka, recorder) as members:
        writer, followers = Writer(kafka, recorder), Followers(kafka, recorder)

        def write_for(seconds):
            end = time.monotonic() + seconds
            while time.monotonic() < end:
                writer.write()
                assert members.process.poll() is None, "the process with the members has ended"

        while len(members.committed) < 2 * MEMBERS:
            write_for(0.1)
        begin = time.monotonic()
        for number in range(arguments.kills):
            kill(kafka, members, number)
            write_for(KILL_EVERY_S)
            kafka.kraft("wait")
        assert writer.wait(writer.producer.flush, 30) == 0
        wait_for_offsets(kafka, writer.written)
        members.stop()
        wait_for_transactions(kafka)
        followers.finish(writer.written)
        pause = members.longest_pause(begin)
        print(f"{sum(writer.written)} records, {len(members.committed)} transactions committed, {len(members.aborted)} "
              f"aborted, longest pause {pause:.1f} s")
        check(Reader(kafka, recorder, "judge", "read_committed").read_all(), writer.written, recorder)
        assert pause < arguments.standstill, "the longest pause is too long"
        kafka.verify()


def under_load(kafka, recorder, operate):
    """Calls `operate(kafka)` while the members copy, and judges the records."""
    with Members(kafka, recorder) as members, concurrent.futures.ThreadPoolExecutor() as pool:
        writer = Writer(kafka, recorder)
        eventually("transactions", lambda: writer.write() or len(members.committed) >= 2 * MEMBERS)
        begin, operated = time.monotonic(), pool.submit(operate, kafka)
        while concurrent.futures.wait([operated], 0.05).not_done:
            writer.write()
        operated.result()
        assert writer.wait(writer.producer.flush, 60) == 0
        wait_for_offsets(kafka, writer.written)
    wait_for_transactions(kafka)
    check(Reader(kafka, recorder, "judge", "read_committed").read_all(), writer.written, recorder)
    print(f"{len(members.committed)} transactions committed, longest pause {members.longest_pause(begin):.1f} s")


def check(found, written, recorder):
    anomalies = history.check(history.load(recorder.path))
    assert not anomalies, f"the history has anomalies\n{history.report(anomalies)}"
    for partition, count in enumerate(written):
        numbers = found[f"out/{partition}"]
        assert numbers == list(range(count)), difference(partition, numbers, count)


def kill(kafka, members, number):
    role = number % 5
    if role == 0:
        kafka.kraft("kill", "--leader", f"out/{number % PARTITIONS}")
    elif role == 1:
        kafka.kraft("kill", "--coordinator", "copiers")
    elif role == 2:
        known = json.loads(kafka.kraft("transactions", "list", "--all", "-o", "json"))
        kafka.kraft("kill", known[number % len(known)]["coordinator"])
    elif role == 3:
        kafka.kraft("kill", "--controller")
    else:
        # Their transactions stay open until the next members with the same ids begin.
        members.stop()
        members.start()


def wait_for_offsets(kafka, written):
    watcher, end = Consumer(options(kafka, **{"group.id": "copiers"})), time.monotonic() + 60
    wanted = [TopicPartition("in", partition) for partition in range(PARTITIONS)]
    while (found := [it.offset for it in retry(watcher.committed, wanted, 10)]) != written:
        if time.monotonic() > end:
            for command in [["transactions", "list", "--all"], ["groups", "describe", "copiers"]]:
                print(kafka.kraft(*command))
            raise AssertionError(f"{written} records are written, the group has committed {found}")
        time.sleep(0.1)
    watcher.close()


def wait_for_transactions(kafka):
    """Waits until all transactions are complete, so that committed readers get their records."""
    end = time.monotonic() + 30
    while still_open := json.loads(kafka.kraft("transactions", "list", "-o", "json")):
        assert time.monotonic() < end, f"transactions stay open: {still_open}"
        time.sleep(0.1)


def difference(partition, numbers, count):
    twice = sorted({it for it in numbers if numbers.count(it) > 1})
    missing = sorted(set(range(count)) - set(numbers))
    return f"partition {partition} of out: {missing[:10]} missing, {twice[:10]} read twice, or out of order"


if __name__ == "__main__":
    run_main(main)
