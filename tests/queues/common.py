"""One node of either system with share groups, and confluent-kafka's clients for it."""

import json

from confluent_kafka import Producer, ShareConsumer
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource
from harness import ApacheKafka, Kraft

SETTINGS = {
    **{f"{topic}.{key}": 1 for topic in ["offsets.topic", "transaction.state.log", "share.coordinator.state.topic"]
       for key in ["num.partitions", "replication.factor"]},
    "transaction.state.log.min.isr": 1,
    "share.coordinator.state.topic.min.isr": 1,
    "group.share.min.record.lock.duration.ms": 1000,
    "group.share.min.heartbeat.interval.ms": 500,
    "group.share.heartbeat.interval.ms": 500,
}


def one_node(is_kafka):
    return (ApacheKafka if is_kafka else Kraft)(SETTINGS)


def options(bootstrap, **more):
    # Otherwise librdkafka waits up to 10 s before it connects to a broker again that has died twice.
    return {"bootstrap.servers": bootstrap, "reconnect.backoff.max.ms": 200, "log_level": 0, **more}


def member(bootstrap, group, topic, **more):
    consumer = ShareConsumer(options(bootstrap, **{"group.id": group, "share.acknowledgement.mode": "explicit", **more}))
    consumer.subscribe([topic])
    return consumer


def configure(cluster, group, values):
    entries = [ConfigEntry(key, str(it), incremental_operation=AlterConfigOpType.SET) for key, it in values.items()]
    admin = AdminClient(options(cluster.bootstrap))
    for done in admin.incremental_alter_configs([ConfigResource("group", group, incremental_configs=entries)]).values():
        done.result()


def write(cluster, topic, values):
    producer = Producer(options(cluster.bootstrap, **{"enable.idempotence": True}))
    for value in values:
        producer.produce(topic, value)
    assert producer.flush(60) == 0


def described(cluster, group):
    [found] = json.loads(cluster.kraft("groups", "describe", group, "-o", "json"))
    return found
