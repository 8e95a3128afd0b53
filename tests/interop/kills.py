#!/usr/bin/env python3
"""Consumer groups while brokers and controllers are killed: is every record read, and does no offset go back?

    tests/interop/kills.py [--kills 30] [--standstill 4] [--client confluent-kafka|kafka-clients|franz-go]

Two groups with five members each, one of the classic and one of the consumer protocol, read six partitions, while an
idempotent producer writes. Meanwhile the leader of a partition, the coordinator of a group and the active controller
are killed in turn. The script fails if

* a group has skipped an acknowledged record, or read one out of order;
* a committed offset goes back;
* a group receives nothing for --standstill seconds, though there are new records;
* an invariant of `kraft status --verify` is violated at the end.

Needs the Python package confluent-kafka, for the producer. Environment: KRAFT.
"""

import argparse
import collections
import pathlib
import queue
import subprocess
import threading
import time

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

from harness import CACHE, KraftUp, compiled, run, run_main

HERE = pathlib.Path(__file__).parent
PARTITIONS = 6
MEMBERS = 5
KILL_EVERY_S = 2.0
RECORDS_PER_ROUND = 20
PAUSE_S = 0.01


def options(kafka, **more):
    # Otherwise librdkafka waits up to 10 s before it connects to a broker again that has died twice.
    return {"bootstrap.servers": kafka.bootstrap, "reconnect.backoff.max.ms": 200, "log_level": 0, **more}


class Members:
    """The members of a group, in this process."""

    def __init__(self, kafka, group, protocol):
        config = options(kafka, **{"group.id": group, "group.protocol": protocol,
                                   "auto.offset.reset": "earliest", "auto.commit.interval.ms": 100})
        self.consumers = [Consumer(config) for _ in range(MEMBERS)]
        for consumer in self.consumers:
            consumer.subscribe(["t"])

    def records(self):
        """Partition and offset of each new record."""
        for consumer in self.consumers:
            for message in consumer.consume(500, 0.001):
                if not message.error():  # for instance while a leader is elected
                    yield message.partition(), message.offset()

    def close(self):
        for consumer in self.consumers:
            consumer.close()


class OtherMembers:
    """The members of a group with another client, in a process that prints what it reads."""

    def __init__(self, command, kafka, group, protocol):
        command = [*command, kafka.bootstrap, "t", group, protocol, MEMBERS]
        self.process = subprocess.Popen([str(part) for part in command], stdout=subprocess.PIPE,
                                        stderr=subprocess.DEVNULL, text=True)
        self.lines = queue.SimpleQueue()
        threading.Thread(target=self.read, daemon=True).start()

    def read(self):
        for line in self.process.stdout:
            self.lines.put(line)

    def records(self):
        assert self.process.poll() is None, "the process with the members has ended"
        for _ in range(self.lines.qsize()):
            partition, offset = self.lines.get().split()
            yield int(partition), int(offset)

    def close(self):
        self.process.kill()
        self.process.wait()


def franz_go():
    run("go", "build", "-o", CACHE / "franz-go-readers", ".", cwd=HERE / "readers/franz-go", timeout=600)
    return [CACHE / "franz-go-readers"]


def kafka_clients():
    return compiled(HERE / "readers/kafka-clients/Readers.java", heap="512m")


CLIENTS = {"confluent-kafka": None, "franz-go": franz_go, "kafka-clients": kafka_clients}


class Group:
    def __init__(self, kafka, protocol, command):
        self.name, self.last_record, self.longest = f"{protocol}-readers", time.monotonic(), 0
        self.members = OtherMembers(command, kafka, self.name, protocol) if command else Members(kafka, self.name, protocol)
        # For each partition the offset after all that were read.
        self.ends = collections.defaultdict(int)
        self.committed = collections.defaultdict(int)
        self.watcher = Consumer(options(kafka, **{"group.id": self.name}))

    def read(self):
        """Reads what there is. A member may read records again that were not committed, but skip none."""
        for partition, offset in self.members.records():
            end = self.ends[partition]
            assert offset <= end, f"{self.name}: partition {partition} goes from {end - 1} to {offset}"
            self.ends[partition] = max(end, offset + 1)
            now = time.monotonic()
            self.longest, self.last_record = max(self.longest, now - self.last_record), now

    def fetch_committed(self):
        wanted = [TopicPartition("t", it) for it in range(PARTITIONS)]
        end = time.monotonic() + 10
        while True:
            try:
                return self.watcher.committed(wanted, timeout=10)
            except KafkaException:
                # Another broker coordinates the group now, or will soon.
                if time.monotonic() > end:
                    raise

    def check_offsets(self):
        for found in self.fetch_committed():
            before = self.committed[found.partition]
            assert max(found.offset, 0) >= before, f"{self.name}: {found} after {before}"
            self.committed[found.partition] = max(found.offset, 0)

    def has_read(self, acknowledged):
        return all(self.ends[partition] > offset for partition, offset in acknowledged.items())


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--kills", type=int, default=30)
    parser.add_argument("--standstill", type=float, default=4)
    parser.add_argument("--client", choices=CLIENTS, default="confluent-kafka", help="the client of the groups")
    arguments = parser.parse_args()
    prepare = CLIENTS[arguments.client]
    command = prepare and prepare()
    with KraftUp("--combined", 3, "--topic", f"t:{PARTITIONS}") as kafka:
        groups = [Group(kafka, protocol, command) for protocol in ("classic", "consumer")]
        acknowledged = {}

        def delivered(error, message):
            assert not error, error
            partition = message.partition()
            acknowledged[partition] = max(acknowledged.get(partition, -1), message.offset())

        producer = Producer(options(kafka, **{"enable.idempotence": True, "linger.ms": 1}))

        def produce_and_read():
            for number in range(RECORDS_PER_ROUND):
                producer.produce("t", b"x", partition=number % PARTITIONS, on_delivery=delivered)
            producer.poll(0)
            for group in groups:
                group.read()
            time.sleep(PAUSE_S)

        while not all(group.has_read(dict.fromkeys(range(PARTITIONS), 0)) for group in groups):
            produce_and_read()
        # librdkafka never reads a new partition if the coordinator dies while it asks for the committed offset.
        while not command and not all(it.assignment() for group in groups for it in group.members.consumers):
            produce_and_read()
        later = {partition: offset + RECORDS_PER_ROUND for partition, offset in acknowledged.items()}
        while not all(group.has_read(later) for group in groups):
            produce_and_read()
        for group in groups:
            group.longest = 0
        for number in range(arguments.kills):
            role = [["--leader", f"t/{number % PARTITIONS}"], ["--coordinator", groups[number % 2].name],
                    ["--controller"]][number % 3]
            kafka.kraft("kill", *role)
            end = time.monotonic() + KILL_EVERY_S
            while time.monotonic() < end:
                produce_and_read()
            for group in groups:
                group.check_offsets()
            kafka.kraft("wait")
        assert producer.flush(30) == 0
        end = time.monotonic() + 30
        while not all(group.has_read(acknowledged) for group in groups):
            assert time.monotonic() < end, f"{acknowledged} is acknowledged, read: {[dict(it.ends) for it in groups]}"
            for group in groups:
                group.read()
        for group in groups:
            print(f"{group.name}: {sum(group.ends.values())} records, longest standstill {group.longest:.1f} s")
            assert group.longest < arguments.standstill, "the longest standstill is too long"
            for it in [group.members, group.watcher]:
                it.close()
        kafka.verify()


if __name__ == "__main__":
    run_main(main)
