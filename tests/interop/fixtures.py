#!/usr/bin/env python3
"""Saves a fixture from Apache Kafka, loads it into kraft, and compares what four clients read from both.

    tests/interop/fixtures.py [--record]

The source has all codecs, deleted records, a compacted topic, committed, aborted and open transactions, and two groups.
`--record` keeps the fixture and Kafka's records in tests/files, for `cargo test`. Needs the clients of run.py.
"""

import asyncio
import json
import shutil
import sys
import tarfile
import tempfile
import time
from pathlib import Path

import aiokafka
import kafka
from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
from harness import ROOT, ApacheKafka, KraftUp, eventually, java, run, run_main

TOPICS = ["codecs", "table", "payments"]
GROUPS = {"billing": ("codecs", 17), "audit": ("payments", 2)}
SETTINGS = {
    **{f"{topic}.{key}": 1 for topic in ["offsets.topic", "transaction.state.log"]
       for key in ["num.partitions", "replication.factor"]},
    "transaction.state.log.min.isr": 1,
    "log.cleaner.backoff.ms": 100,
    "log.cleaner.dedupe.buffer.size": 1 << 24,
}
DELETE_HORIZON, CONTROL = 0x40, 0x20


def options(cluster, **more):
    return {"bootstrap.servers": cluster.bootstrap, "log_level": 0, **{key.replace("_", "."): it for key, it in more.items()}}


def write(producer, topic, records):
    for key, value in records:
        producer.produce(topic, value, key, headers={"key": key})
    assert producer.flush(60) == 0


def transactional(cluster, name):
    producer = Producer(options(cluster, transactional_id=name, transaction_timeout_ms=600_000))
    producer.init_transactions()
    return producer


def transaction(producer, topic, outcome):
    producer.begin_transaction()
    write(producer, topic, [("a", outcome), ("b", outcome)])
    {"committed": producer.commit_transaction, "aborted": producer.abort_transaction, "open": lambda: None}[outcome]()


def batches(file, topic):
    """Each without its leader epoch."""
    with tarfile.open(file) as archive:
        [data] = [archive.extractfile(it).read() for it in archive if it.name.startswith(f"{topic}-0/")]
    found = []
    while data:
        end = 12 + int.from_bytes(data[8:12])
        found.append(data[:12] + bytes(4) + data[16:end])
        data = data[end:]
    return found


def fill(source, file):
    """Returns the producer of the open transaction."""
    compacted = ["cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0"]
    for topic in TOPICS:
        source.kraft("topics", "create", topic, *(f"--config={it}" for it in compacted if topic == "table"))
    for codec in ["none", "gzip", "snappy", "lz4", "zstd"]:
        producer = Producer(options(source, compression_type=codec, enable_idempotence=True, linger_ms=500))
        producer.list_topics("codecs")
        write(producer, "codecs", [(f"{codec}{it}", codec * 10) for it in range(8)])
    source.kraft("topics", "trim", "codecs", "--before", 3)
    one, other = transactional(source, "one"), transactional(source, "other")
    for topic in ["table", "payments"]:
        for outcome in ["committed", "aborted", "committed"]:
            transaction(one, topic, outcome)
    transaction(other, "payments", "open")
    transaction(one, "payments", "committed")
    write(producer, "table", [("c", "old"), ("d", "stays"), ("e", "old")])
    write(producer, "table", [("c", "new"), ("e", None)])

    def is_compacted():
        write(producer, "table", [("tick", str(time.time()))])
        source.kraft("fixture", "save", file)
        return any(it[22] & DELETE_HORIZON and it[22] & CONTROL for it in batches(file, "table"))

    eventually("Kafka has given a marker its delete horizon", is_compacted, pause_s=0.5)
    eventually("Kafka's cleaner rests", lambda: len([it for it in confluent(source, "read_uncommitted") if it[2] == "tick"]) <= 2)
    for group, (topic, offset) in GROUPS.items():
        consumer = Consumer(options(source, group_id=group))
        consumer.commit(offsets=[TopicPartition(topic, 0, offset, f"of {group}")], asynchronous=False)
        consumer.close()
    return other


def text(data):
    return data and data.decode()


def confluent(cluster, isolation):
    consumer = Consumer(options(cluster, group_id="-", enable_auto_commit=False, enable_partition_eof=True,
                                isolation_level=isolation, check_crcs=True, fetch_wait_max_ms=10))
    consumer.assign([TopicPartition(topic, 0, -2) for topic in TOPICS])
    found, ended = [], set()
    while len(ended) < len(TOPICS):
        it = consumer.poll(60)
        if it.error():
            assert it.error().code() == KafkaError._PARTITION_EOF, it.error()
            ended.add(it.topic())
        else:
            found.append((it.topic(), it.offset(), text(it.key()), text(it.value()), it.timestamp()[1], it.headers()))
    consumer.close()
    return sorted(found)


def fields(records):
    return sorted((it.topic, it.offset, text(it.key), text(it.value), it.timestamp, list(it.headers)) for it in records)


def kafka_python(cluster, isolation, count):
    consumer = kafka.KafkaConsumer(*TOPICS, bootstrap_servers=cluster.bootstrap.split(","), auto_offset_reset="earliest",
                                   isolation_level=isolation, consumer_timeout_ms=60_000)
    found = fields([next(consumer) for _ in range(count)])
    consumer.close()
    return found


async def aio(cluster, isolation, count):
    async with aiokafka.AIOKafkaConsumer(*TOPICS, bootstrap_servers=cluster.bootstrap, auto_offset_reset="earliest",
                                         isolation_level=isolation) as consumer:
        return fields([await asyncio.wait_for(consumer.getone(), 60) for _ in range(count)])


def console(cluster, isolation, count):
    shown = [f"--formatter-property=print.{it}=true" for it in ["offset", "key", "timestamp"]]
    printed = run(*java("org.apache.kafka.tools.consumer.ConsoleConsumer"), "--bootstrap-server", cluster.bootstrap, "--include",
                  "|".join(TOPICS), "--from-beginning", "--isolation-level", isolation, "--max-messages", count, *shown)
    return sorted(line for line in printed.decode().splitlines() if line.startswith("CreateTime:"))


def compare(target, expected):
    for isolation, records in expected.items():
        assert confluent(target, isolation) == records, isolation
        assert kafka_python(target, isolation, len(records)) == records, isolation
        assert asyncio.run(aio(target, isolation, len(records))) == records, isolation
        lines = [f"CreateTime:{at}\tOffset:{offset}\t{key}\t{value or 'null'}" for _, offset, key, value, at, _ in records]
        assert console(target, isolation, len(records)) == sorted(lines), isolation
        print(f"ok: four clients get Kafka's {len(records)} records with {isolation}")


def go_on(target, committed):
    for group, (topic, offset) in GROUPS.items():
        consumer = Consumer(options(target, group_id=group))
        assert consumer.committed([TopicPartition(topic, 0)])[0].metadata == f"of {group}"
        consumer.subscribe([topic])
        assert consumer.poll(60).offset() == min(it[1] for it in committed if it[0] == topic and it[1] >= offset)
        consumer.close()
    # Their batches have the sequence numbers of those in the fixture.
    producers = [Producer(options(target, enable_idempotence=True, linger_ms=500)) for _ in range(6)]
    for producer in producers:
        producer.list_topics("codecs")
        write(producer, "codecs", [("new", "new")] * 8)
    assert len(confluent(target, "read_committed")) == len(committed) + 6 * 8
    print("ok: the groups go on where they were, and new idempotent producers lose nothing")


def main():
    with tempfile.TemporaryDirectory() as directory:
        file, again = Path(directory, "kafka.tar"), Path(directory, "kraft.tar")
        with ApacheKafka(SETTINGS) as source:
            unfinished = fill(source, file)
            print(source.kraft("fixture", "save", file))
            unfinished.abort_transaction()
            eventually("the abort is written", lambda: sum(it[0] == "payments" for it in confluent(source, "read_committed")) == 6)
            expected = {it: confluent(source, it) for it in ["read_committed", "read_uncommitted"]}
        assert {it[22] & 7 for it in batches(file, "codecs")} == set(range(5))
        with KraftUp("--combined=3", "--fixture", file, settings={"group.initial.rebalance.delay.ms": 0}) as target:
            target.kraft("fixture", "save", again)
            for topic in TOPICS:
                assert batches(file, topic) == batches(again, topic)[: -1 if topic == "payments" else None], topic
            print("ok: the same bytes, and one abort marker more")
            target.kraft("kill", 1, 2, 3)
            target.kraft("wait")
            compare(target, expected)
            go_on(target, expected["read_committed"])
            target.verify()
        run("tar", "-xf", file, "-C", directory)
        [log] = Path(directory).glob("payments-0/*.log")
        dump = run(*java("org.apache.kafka.tools.DumpLogSegments"), "--files", log)
        assert dump.count(b"isvalid: true") == len(batches(file, "payments"))
        if "--record" in sys.argv:
            shutil.copy(file, ROOT / "tests/files/fixture-format-1.tar")
            lines = [json.dumps(it[:5]) + "\n" for it in expected["read_committed"]]
            (ROOT / "tests/files/fixture-format-1.jsonl").write_text("".join(lines))


if __name__ == "__main__":
    run_main(main)
