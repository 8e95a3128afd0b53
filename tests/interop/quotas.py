#!/usr/bin/env python3
"""Kafka's kafka-configs sets quotas, and Kafka's Java client and librdkafka are throttled to them.

    tests/interop/quotas.py        # a minute

Environment: KRAFT. Needs Java and Maven.
"""

import json
import re
import time

import programs
from harness import KraftUp, java, run

RATE = 200_000
# The records are the rate of 15 s. The first 10 s are the burst, and the last request needs no wait.
RECORDS, SIZE, LEAST_S = 3000, 1000, 4
LIBRDKAFKA = f"""
import json, sys, time
from confluent_kafka import Consumer, Producer, TopicPartition
throttles, failed = [], []
conf = {{"bootstrap.servers": sys.argv[1], "throttle_cb": throttles.append}}
producer, began = Producer({{**conf, "batch.size": 50000}}), time.monotonic()
for _ in range({RECORDS}):
    producer.produce("orders", bytes({SIZE}), on_delivery=lambda error, _: error and failed.append(error))
assert producer.flush(60) == 0 and not failed, failed[:1]
written, of_producer = time.monotonic(), len(throttles)
consumer = Consumer({{**conf, "group.id": "readers", "max.partition.fetch.bytes": 100000, "enable.auto.commit": False}})
consumer.assign([TopicPartition("orders", 0, 0)])
offsets = []
while len(offsets) < {RECORDS}:
    offsets += [record.offset() for record in consumer.consume({RECORDS} - len(offsets), 0.1)]
assert offsets == list(range({RECORDS}))
print(json.dumps([[written - began, of_producer], [time.monotonic() - written, len(throttles) - of_producer]]))
"""
# Arguments of kafka-configs, a quota, and the line of --describe.
ENTITIES = [
    ("--entity-type users --entity-name CN=ann", "request_percentage=12.5", "user-principal 'CN=ann'"),
    ("--entity-type users --entity-default --entity-type clients --entity-name app", "controller_mutation_rate=2.0",
     "the default user-principal, client-id 'app'"),
    ("--entity-type ips --entity-name 10.0.0.1", "connection_creation_rate=5.0", "ip '10.0.0.1'"),
    ("--entity-type clients --entity-default", f"producer_byte_rate={RATE}.0", "the default client-id"),
]


def tool(cluster, name, arguments):
    return run(*java(name, "--bootstrap-server", cluster.bootstrap, *arguments.split())).decode()


def configs(cluster, arguments):
    return tool(cluster, "kafka.admin.ConfigCommand", arguments)


def librdkafka(cluster):
    """Seconds and reported throttles, of a producer and of a consumer."""
    _, [python, *_] = programs.python("confluent-kafka")
    return json.loads(run(python, "-c", LIBRDKAFKA, cluster.bootstrap))


def throttle_java(cluster):
    for name, arguments, metric in [
        ("ProducerPerformance", f"--record-size {SIZE} --throughput -1", "produce"),
        ("ConsumerPerformance", "--fetch-size 100000 --timeout 60000", "fetch"),
    ]:
        began = time.monotonic()
        arguments += f" --topic orders --num-records {RECORDS} --print-metrics"
        output = tool(cluster, f"org.apache.kafka.tools.{name}", arguments)
        longest = float(re.search(rf"{metric}-throttle-time-max\S* *: (\S+)", output)[1])
        assert longest > 0 and time.monotonic() - began > LEAST_S, output
        print(f"  ok: Java's {name} is throttled for up to {longest:.0f} ms")


def main():
    with KraftUp() as cluster:
        cluster.kraft("topics", "create", "orders", "--partitions", 1, "--replication-factor", 3)
        cluster.kraft("quotas", "set", f"consumer_byte_rate={RATE}", "--client-id", "*")
        for entity, quota, line in ENTITIES:
            configs(cluster, f"--alter {entity} --add-config {quota}")
            described = configs(cluster, f"--describe {entity}")
            assert f"Quota configs for {line} are" in described and quota in described, described
        print("  ok: kafka-configs sets and describes quotas")
        for role, (seconds, throttles) in zip(["producer", "consumer"], librdkafka(cluster)):
            assert throttles > 0 and seconds > LEAST_S, (role, seconds, throttles)
            print(f"  ok: librdkafka's {role} is throttled: {seconds:.1f} s")
        throttle_java(cluster)
        configs(cluster, f"--alter {ENTITIES[-1][0]} --delete-config producer_byte_rate,consumer_byte_rate")
        free = librdkafka(cluster)
        assert [throttles for _, throttles in free] == [0, 0], free
        print(f"  ok: without the quotas: {free[0][0]:.1f} s and {free[1][0]:.1f} s")


if __name__ == "__main__":
    main()
