#!/usr/bin/env python3
"""Kafka Streams counts words with `processing.guarantee=exactly_once_v2`, while it and brokers are killed.

    tests/interop/streams.py [--lines 6000]

The application writes each new count of a word. A committed reader must get 1, 2, 3 and so on for each word, up to the
number of times that it was written. Meanwhile the application is killed and started again, and then the broker that
coordinates its group.

Needs Java, Maven, and the Python package confluent-kafka. Environment: KRAFT.
"""

import argparse
import collections
import json
import random
import subprocess
import tempfile
import time

from confluent_kafka import Consumer, Producer, TopicPartition

from harness import ROOT, KraftUp, compiled, run_main

SOURCE = ROOT / "tests/interop/java/WordCount.java"
PARTITIONS = 4
WORDS = [f"word{number}" for number in range(50)]
WORDS_PER_LINE = 5
LIMIT_S = 60


def options(kafka, **more):
    # Otherwise librdkafka waits up to 10 s before it connects to a broker again that has died.
    return {"bootstrap.servers": kafka.bootstrap, "reconnect.backoff.max.ms": 200, "log_level": 0, **more}


class Application:
    def __init__(self, kafka, directory):
        # RocksDB unpacks its library into the directory for temporary files.
        self.command = [*compiled(SOURCE, f"-Djava.io.tmpdir={directory}", heap="512m"), kafka.bootstrap, f"{directory}/state"]
        self.start()

    def start(self):
        self.process = subprocess.Popen(self.command)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def stop(self):
        self.process.terminate()
        self.process.wait(LIMIT_S)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill()


class Counts:
    """The counts that a committed reader gets."""

    def __init__(self, kafka):
        self.of = collections.Counter()
        self.reader = Consumer(options(kafka, **{"group.id": "judge", "isolation.level": "read_committed",
                                                 "enable.partition.eof": True}))
        self.reader.assign([TopicPartition("counts", partition, 0) for partition in range(PARTITIONS)])
        self.at_end = set()

    def read(self):
        for message in self.reader.consume(1000, 0.1):
            if not message.error():
                self.at_end.discard(message.partition())
                word, count = message.key().decode(), int(message.value())
                assert count == self.of[word] + 1, f"{word}: {count} after {self.of[word]}"
                self.of[word] = count
            elif message.error().code() == message.error()._PARTITION_EOF:
                self.at_end.add(message.partition())

    def read_until(self, application, number):
        """Reads until so many words are counted."""
        end = time.monotonic() + LIMIT_S
        while self.of.total() < number:
            assert application.process.poll() is None, "the application has ended"
            assert time.monotonic() < end, f"{self.of.total()} words are counted after {LIMIT_S} s, not {number}"
            self.read()

    def read_to_end(self):
        end = time.monotonic() + LIMIT_S
        while len(self.at_end) < PARTITIONS:
            assert time.monotonic() < end, f"only the partitions {self.at_end} have an end"
            self.read()


def wait_for_transactions(kafka):
    """Waits until all transactions have ended."""
    end = time.monotonic() + LIMIT_S
    while still_open := json.loads(kafka.kraft("transactions", "list", "-o", "json")):
        assert time.monotonic() < end, f"transactions stay open: {still_open}"
        time.sleep(0.1)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--lines", type=int, default=6_000)
    lines = parser.parse_args().lines
    rng, written, began = random.Random(7), collections.Counter(), time.monotonic()
    with (tempfile.TemporaryDirectory(prefix="kraft-streams-") as directory,
          KraftUp("--combined", 3, "--topic", f"lines:{PARTITIONS}", "--topic", f"counts:{PARTITIONS}") as kafka):
        producer = Producer(options(kafka, **{"enable.idempotence": True}))

        def write_third():
            """Writes a third of the lines, and returns how many words must be counted to be in the middle of it."""
            before = written.total()
            for number in range(lines // 3):
                words = rng.choices(WORDS, k=WORDS_PER_LINE)
                written.update(words)
                producer.produce("lines", " ".join(words), partition=number % PARTITIONS)
            assert producer.flush(LIMIT_S) == 0
            return (before + written.total()) // 2

        counts = Counts(kafka)
        with Application(kafka, directory) as application:
            counts.read_until(application, write_third())
            application.kill()
            application.start()
            counts.read_until(application, write_third())
            kafka.kraft("kill", "--coordinator", "word-count")
            write_third()
            counts.read_until(application, written.total())
            application.stop()
        counts.reader.close()
        wait_for_transactions(kafka)
        # Another reader also gets what was written after the last count that was expected.
        counts = Counts(kafka)
        counts.read_to_end()
        counts.reader.close()
        assert counts.of == written, f"{written - counts.of} missing, {counts.of - written} too many"
        kafka.verify()
        print(f"{written.total()} words of {lines} lines are counted exactly once, in {time.monotonic() - began:.0f} s")


if __name__ == "__main__":
    run_main(main)
