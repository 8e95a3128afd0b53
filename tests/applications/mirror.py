"""MirrorMaker 2 between Apache Kafka (A) and kraft (B), in both directions, with exactly-once."""

import re

import clusters
import jvm
from clusters import eventually, numbers
from harness import write_properties
from tools import toolbox

INTERVALS = ["sync.group.offsets", "emit.checkpoints", "refresh.topics", "refresh.groups", "sync.topic.configs",
             "sync.topic.acls"]
RECORDS = 3000


def properties(flows):
    keys = {
        "clusters": "A,B", "topics": "mirrored", "groups": "readers", "listeners": "http://127.0.0.1:0",
        "plugin.discovery": "service_load", "sync.group.offsets.enabled": "true", "offset.lag.max": 0,
        **{f"{it}.interval.seconds": 5 for it in INTERVALS},
    }
    for name, source, other, target in flows:
        keys |= {
            f"{name}.bootstrap.servers": source.bootstrap,
            f"{name}.exactly.once.source.support": "enabled",
            f"{name}.consumer.isolation.level": "read_committed",
            f"{name}.offset.flush.interval.ms": 1000,
            **{f"{name}.{it}.storage.replication.factor": source.replicas for it in ["offset", "status", "config"]},
            **{f"{name}.{it}.storage.partitions": 2 for it in ["offset", "status"]},
            f"{name}->{other}.enabled": "true",
            f"{name}->{other}.offset-syncs.topic.replication.factor": source.replicas,
            **{f"{name}->{other}.{it}replication.factor": target.replicas
               for it in ["", "checkpoints.topic.", "heartbeats.topic."]},
        }
    return write_properties("mirror.properties", keys)


def both_ways():
    """Two leaders are killed."""
    with clusters.kafka() as a, clusters.kraft(authorizer=True) as b, toolbox() as tools:
        flows = [("A", a, "B", b), ("B", b, "A", a)]

        def copy(first, last, fault=None):
            for cluster in [a, b]:
                cluster.write("mirrored", 0, numbers(first, last))
            if fault:
                b.kill("--leader", fault)
            for name, _, _, target in flows:
                eventually(f"{last} records of {name} arrive", lambda n=name, t=target: len(t.read(f"{n}.mirrored")) >= last)

        for cluster in [a, b]:
            tools.on(cluster, "TopicCommand --create --topic mirrored --partitions 2 --config retention.ms=123456789 "
                     "--config segment.jitter.ms=5 --config compression.type=zstd")
            tools.on(cluster, "AclCommand --add --allow-principal User:reader --operation Read --topic mirrored")
        libraries = jvm.kafka() + jvm.more_of_kafka("connect-mirror")
        with jvm.running("mirror", jvm.java(libraries, "org.apache.kafka.connect.mirror.MirrorMaker", properties(flows))):
            copy(1, 1000)
            copy(1001, 2000, "A.mirrored/0")
            copy(2001, RECORDS, "mirrored/0")
            for name, source, _, target in flows:
                assert target.read(f"{name}.mirrored") == numbers(1, RECORDS)
                print(f"  ok: {name}.mirrored is equal to its source")
                tools.on(source, "consumer.group.ConsumerGroupCommand --reset-offsets --group readers --topic mirrored:0 "
                         "--to-latest --execute")
                tools.on(source, "kafka.admin.ConfigCommand --alter --topic mirrored --add-config max.message.bytes=2000000")
                tools.on(source, "TopicCommand --alter --topic mirrored --partitions 3")
            for name, _, _, target in flows:
                changes_arrive(tools, target, f"{name}.mirrored")


def changes_arrive(tools, target, topic):
    expected = {
        f"TopicCommand --describe --topic {topic}": r"PartitionCount: 3(?=.*retention.ms=123456789).*max.message.bytes=2000000",
        f"AclCommand --list --topic {topic}": "User:reader",
        "consumer.group.ConsumerGroupCommand --describe --group readers": rf"readers +{topic} +0 +[1-9]\d+ ",
    }
    for line, pattern in expected.items():
        line += f" --bootstrap-server {target.bootstrap}"
        eventually(f"{line} prints {pattern}", lambda line=line, pattern=pattern: re.search(pattern, tools.run(line)[1]))
    print(f"  ok: {topic} has the partitions, configuration, ACLs and group offsets of its source")
