#!/usr/bin/env python3
"""Other people's Kafka clients against a kraft cluster, unmodified.

    tests/interop/run.py [kcat] [confluent] [java]        # large texts, compared byte for byte
    tests/interop/run.py franz-go sarama ...              # the programs in tests/interop/clients
    tests/interop/run.py --record                         # everything, and writes the table in docs/compatibility.md
    tests/interop/run.py --install kcat sarama ...        # only installs them

Installs what it needs (kcat by apt, clients by pip, npm, Go and Maven), starts a cluster with `kraft up` for
each client, and stops it. With --bootstrap the programs use a cluster that runs already, for instance Apache Kafka.

Environment: KRAFT (the binary, default target/release/kraft), INTEROP_CACHE (downloads, default target/interop).
"""

import argparse
import json
import pathlib
import random
import shutil
import time

import harness
import programs
from harness import KRAFT, KraftUp, kafka_libraries, run

HERE = pathlib.Path(__file__).parent
RECORDS = 20_000
CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]


class Cluster(KraftUp):
    def create(self, topic, partitions=1):
        self.kraft("topics", "create", topic, "--partitions", partitions, "--replication-factor", 3)

    def lag(self, group):
        """The lags of all partitions in which the group has committed an offset."""
        described = json.loads(self.kraft("groups", "describe", group, "--output", "json"))
        return [it["lag"] for it in described[0]["partitions"] if it["lag"] is not None]


def lines_of_text(count):
    """Lines like those of a log file, of many lengths, some not ASCII."""
    rng = random.Random(7)
    words = ["order", "paid", "größer", "shipped", "λ", "returned", "x" * 200, "0.25", "—"]
    return [f"{n} " + " ".join(rng.choices(words, k=rng.randint(1, 12))) for n in range(count)]


def same(found, expected, what):
    if found != expected:
        first = next((i for i, (a, b) in enumerate(zip(found, expected)) if a != b), None)
        raise SystemExit(f"{what}: {len(found)} lines against {len(expected)}, first difference at {first}")
    print(f"  ok: {what}")


def install_kcat():
    if not shutil.which("kcat"):
        run("apt-get", "update")
        run("apt-get", "install", "-y", "--no-install-recommends", "kcat")


def kcat(cluster, lines):
    """kcat, by Debian's package: an old librdkafka, which picks old versions of everything."""
    install_kcat()
    text = "\n".join(lines) + "\n"
    for codec in CODECS:
        topic = f"kcat-{codec}"
        cluster.create(topic)
        run("kcat", "-b", cluster.bootstrap, "-P", "-t", topic, "-p", "0", "-z", codec, "-X", "acks=all",
            input=text.encode())
        out = run("kcat", "-b", cluster.bootstrap, "-C", "-t", topic, "-p", "0", "-o", "beginning", "-e", "-q")
        same(out.decode().splitlines(), lines, f"kcat round trip, {codec}")
        out = cluster.kraft("consume", topic, "--from-beginning", "--exit-at-end")
        same(out.splitlines(), lines, f"kcat to kraft consume, {codec}")
    listed = json.loads(run("kcat", "-b", cluster.bootstrap, "-L", "-J"))
    same(sorted(t["topic"] for t in listed["topics"]), sorted(f"kcat-{c}" for c in CODECS), "kcat -L")
    out = run("kcat", "-b", cluster.bootstrap, "-G", "kcat", "-X", "auto.offset.reset=earliest", "-e", "-q", "kcat-none")
    same(out.decode().splitlines(), lines, "kcat -G")
    same(cluster.lag("kcat"), [0], "offsets that kcat has committed")


CONFLUENT = r"""
import sys, json, time
from confluent_kafka import Producer, Consumer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic, ConfigResource, NewPartitions, ResourceType
bootstrap, codec = sys.argv[1], sys.argv[2]
lines = sys.stdin.buffer.read().splitlines()
topic = f"confluent-{codec}"
admin = AdminClient({"bootstrap.servers": bootstrap})
admin.create_topics([NewTopic(topic, 1, 3)])[topic].result(10)
delivered = []
producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True, "compression.type": codec})
for line in lines:
    while True:
        try:
            producer.produce(topic, line, partition=0, on_delivery=lambda e, m: delivered.append(e))
            break
        except BufferError:
            producer.poll(0.05)
assert producer.flush(60) == 0
assert len(delivered) == len(lines) and not any(delivered), [e for e in delivered if e][:3]
consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": "unused", "enable.auto.commit": False})
consumer.assign([TopicPartition(topic, 0, 0)])
out = []
while len(out) < len(lines):
    for message in consumer.consume(1000, 10):
        assert not message.error(), message.error()
        out.append(message.value())
assert out == lines, "what came out is not what went in"
low, high = consumer.get_watermark_offsets(TopicPartition(topic, 0), timeout=10)
assert (low, high) == (0, len(lines)), (low, high)
consumer.close()
resource = ConfigResource(ResourceType.TOPIC, topic)
configs = list(admin.describe_configs([resource]).values())[0].result(10)
assert configs["retention.ms"].value == "604800000", configs["retention.ms"]
admin.create_partitions([NewPartitions(topic, 3)])[topic].result(10)
# Another broker may answer, which has not replayed the change yet.
deadline = time.monotonic() + 30
while len(admin.list_topics(topic, timeout=10).topics[topic].partitions) != 3:
    assert time.monotonic() < deadline, "the new partitions do not appear"
    time.sleep(0.05)
"""


CONFLUENT_GROUP = r"""
import sys
from confluent_kafka import Consumer, TopicPartition
bootstrap, topic, count, protocol = sys.argv[1], sys.argv[2], int(sys.argv[3]), sys.argv[4]
def consumer(**more):
    return Consumer({"bootstrap.servers": bootstrap, "group.id": protocol, "auto.offset.reset": "earliest",
                     "group.protocol": protocol, **more})
members = [consumer(), consumer(**{"group.instance.id": "second"})]
for member in members:
    member.subscribe([topic])
def assigned():
    return sorted(tp.partition for member in members for tp in member.assignment())
while not all(member.assignment() for member in members) or assigned() != [0, 1, 2]:
    for member in members:
        member.poll(0.05)
for member in members:
    for tp in member.assignment():
        member.seek(TopicPartition(topic, tp.partition, 0))
found = set()
while len(found) < count:
    for member in members:
        for message in member.consume(1000, 0.05):
            assert not message.error(), message.error()
            found.add((message.partition(), message.offset()))
for member in members:
    member.close()
"""


CONFLUENT_FAILOVER = r"""
import json, subprocess, sys
from confluent_kafka import Consumer, Producer
bootstrap, topic, kraft, directory = sys.argv[1:]
def produce(numbers):
    producer = Producer({"bootstrap.servers": bootstrap, "acks": "all"})
    for number in numbers:
        producer.produce(topic, str(number).encode(), partition=number % 4)
    assert producer.flush(60) == 0
members = [Consumer({"bootstrap.servers": bootstrap, "group.id": topic, "auto.offset.reset": "earliest",
                     "group.protocol": "consumer"}) for _ in range(2)]
for member in members:
    member.subscribe([topic])
read = set()
def read_until(count):
    while len(read) < count or any(len(member.assignment()) != 2 for member in members):
        for member in members:
            for message in member.consume(1000, 0.05):
                assert not message.error(), message.error()
                read.add(message.value())
produce(range(400))
read_until(400)
group = json.loads(subprocess.check_output(
    [kraft, "groups", "describe", topic, "--output", "json", "--dir", directory]))[0]
subprocess.check_call([kraft, "kill", str(group["coordinator"]), "--stay-down", "--dir", directory])
produce(range(400, 800))
read_until(800)
for member in members:
    member.close()
"""


def confluent(cluster, lines):
    """The Python client on a current librdkafka: idempotent producer, consumer by partition, admin."""
    python = programs.python("confluent-kafka")[1][0]
    text = "\n".join(lines).encode() + b"\n"
    for codec in CODECS:
        run(python, "-c", CONFLUENT, cluster.bootstrap, codec, input=text)
        print(f"  ok: confluent-kafka round trip and admin, {codec}")
        out = cluster.kraft("consume", f"confluent-{codec}", "--partition", "0", "--from-beginning",
                            "--exit-at-end")
        same(out.splitlines(), lines, f"confluent-kafka to kraft consume, {codec}")
    for protocol in ["classic", "consumer"]:
        run(python, "-c", CONFLUENT_GROUP, cluster.bootstrap, "confluent-none", str(len(lines)), protocol)
        same(sorted(set(cluster.lag(protocol))), [0], f"confluent-kafka: two members share a topic, protocol {protocol}")
    cluster.create("failover", 4)
    run(python, "-c", CONFLUENT_FAILOVER, cluster.bootstrap, "failover", KRAFT, cluster.dir)
    same(cluster.lag("failover"), [0] * 4, "confluent-kafka: members go on when their coordinator is killed")
    for assignor in ["range", "cooperative-sticky"]:
        cluster.create(assignor, 3)
        run(python, HERE / "migration.py", cluster.bootstrap, assignor, assignor)
        print(f"  ok: confluent-kafka: rolling restarts change the protocol of a group, assignor {assignor}")


def java(cluster, lines):
    """Apache Kafka's console tools, from Maven Central."""

    def tool(name, *arguments, **options):
        return run(*harness.java(f"org.apache.kafka.tools.{name}", *arguments), **options)

    server = ["--bootstrap-server", cluster.bootstrap]
    tool("TopicCommand", *server, "--create", "--topic", "java", "--partitions", "1", "--replication-factor", "3",
         "--config", "min.insync.replicas=2")
    described = tool("TopicCommand", *server, "--describe", "--topic", "java").decode()
    if "ReplicationFactor: 3" not in described or "min.insync.replicas=2" not in described:
        raise SystemExit(f"kafka-topics --describe: {described}")
    print("  ok: kafka-topics --create, --describe")
    listed = tool("TopicCommand", *server, "--list").decode().split()
    same([t for t in listed if t == "java"], ["java"], "kafka-topics --list")
    text = "\n".join(lines) + "\n"
    tool("ConsoleProducer", *server, "--topic", "java", input=text.encode())
    out = tool("consumer.ConsoleConsumer", *server, "--topic", "java", "--partition", "0", "--offset", "earliest",
               "--max-messages", str(len(lines)))
    same(out.decode().splitlines(), lines, "kafka-console-producer, kafka-console-consumer --partition")
    out = tool("consumer.ConsoleConsumer", *server, "--topic", "java", "--group", "java", "--from-beginning",
               "--max-messages", str(len(lines)))
    same(out.decode().splitlines(), lines, "kafka-console-consumer --group")
    out = tool("consumer.ConsoleConsumer", *server, "--topic", "java", "--group", "next", "--from-beginning",
               "--max-messages", str(len(lines)), "--command-property", "group.protocol=consumer")
    same(out.decode().splitlines(), lines, "kafka-console-consumer --group, protocol consumer")
    groups = ["consumer.group.ConsumerGroupCommand", *server]
    described = tool(*groups, "--describe", "--group", "next").decode().split()
    same(described[described.index("next"):][:6], ["next", "java", "0", str(len(lines)), str(len(lines)), "0"],
         "kafka-consumer-groups --describe, protocol consumer")
    tool(*groups, "--delete", "--group", "next")
    same(tool(*groups, "--list").decode().split(), ["java"], "kafka-consumer-groups --list")
    described = tool(*groups, "--describe", "--group", "java").decode().split()
    same(described[described.index("java"):][:6], ["java", "java", "0", str(len(lines)), str(len(lines)), "0"],
         "kafka-consumer-groups --describe")
    tool(*groups, "--reset-offsets", "--group", "java", "--topic", "java", "--shift-by", "-5", "--execute")
    same(cluster.lag("java"), [5], "kafka-consumer-groups --reset-offsets")
    tool(*groups, "--delete", "--group", "java")
    same(json.loads(cluster.kraft("groups", "list", "--output", "json")), [], "kafka-consumer-groups --delete")
    quorum = tool("MetadataQuorumCommand", *server, "describe", "--status").decode()
    if "LeaderId:" not in quorum or "CurrentVoters:" not in quorum:
        raise SystemExit(f"kafka-metadata-quorum: {quorum}")
    print("  ok: kafka-metadata-quorum describe --status")
    tool("MetadataQuorumCommand", *server, "describe", "--replication")
    print("  ok: kafka-metadata-quorum describe --replication")
    for verb, level in [("downgrade", 1), ("upgrade", 2)]:
        tool("FeatureCommand", *server, verb, "--feature", f"transaction.version={level}")
        features = json.loads(cluster.kraft("features", "describe", "--output", "json"))
        same([it["level"] for it in features if it["name"] == "transaction.version"], [level], f"kafka-features {verb}")
    rows = [row.split() for row in tool("FeatureCommand", *server, "describe").decode().splitlines()]
    same([row[7] for row in rows if row[1] == "kraft.format"], ["11"], "kafka-features describe")
    tool("TopicCommand", *server, "--alter", "--topic", "java", "--partitions", "2")
    print("  ok: kafka-topics --alter")
    segment = next(iter(sorted(cluster.dir.rglob("java-0/*.log"))))
    dump = tool("DumpLogSegments", "--files", segment, "--print-data-log").decode()
    payloads = [line.split("payload: ", 1)[1] for line in dump.splitlines() if "payload: " in line]
    same(payloads, lines, "kafka-dump-log on a segment")
    tool("TopicCommand", *server, "--delete", "--topic", "java")
    deadline = time.monotonic() + 30
    while "java" in tool("TopicCommand", *server, "--list").decode().split():
        if time.monotonic() > deadline:
            raise SystemExit("the deleted topic is still listed")
    print("  ok: kafka-topics --delete")


def install(client):
    match client:
        case "kcat":
            install_kcat()
        case "java":
            kafka_libraries()
        case "confluent":
            programs.python("confluent-kafka")
        case _:
            programs.CLIENTS[client][1](client)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    texts = {"kcat": kcat, "confluent": confluent, "java": java}
    parser.add_argument("clients", nargs="*", metavar="client", help=", ".join([*texts, *programs.CLIENTS]))
    parser.add_argument("--bootstrap", metavar="ADDRESS", help="a cluster for the programs, instead of a new one")
    parser.add_argument("--protocol", choices=["classic", "consumer"], default="classic", help="of the groups")
    parser.add_argument("--record", action="store_true", help="write docs/compatibility.md")
    parser.add_argument("--install", action="store_true", help="install the clients, and run nothing")
    arguments = parser.parse_args()
    any_cluster = [name for name, (_, _, protocols) in programs.CLIENTS.items() if arguments.protocol in protocols]
    is_plain = not arguments.bootstrap and arguments.protocol == "classic"
    possible = [*texts, *any_cluster] if is_plain else any_cluster
    wanted = arguments.clients or possible
    if unknown := set(wanted) - set(possible):
        parser.error(f"no client {unknown.pop()} with these options: there are {', '.join(possible)}")
    if arguments.record and wanted != possible:
        parser.error("--record is for all clients")
    if arguments.install:
        for name in wanted:
            install(name)
        return
    lines = lines_of_text(RECORDS)
    rows = []
    for name in wanted:
        print(name, flush=True)
        if arguments.bootstrap:
            rows.append(programs.program(name, arguments.bootstrap, arguments.protocol))
            continue
        with Cluster() as cluster:
            if name in texts:
                texts[name](cluster, lines)
            else:
                rows.append(programs.program(name, cluster.bootstrap, arguments.protocol))
    if arguments.record:
        programs.record(rows)
    print(f"{len(wanted)} passed, 0 failed")


if __name__ == "__main__":
    main()
