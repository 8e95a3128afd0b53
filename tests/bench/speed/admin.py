"""Topics and coordinators of kraft and Apache Kafka, and waiting until they are ready."""

import functools
from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from harness import Nodes, eventually
from harness.protocol import Connection, Message, frame, require_success
from writes import ONE_SMALL_RECORD, PRODUCE, batch, produce, require_written

# For each topic. A restart with 100,000 partitions takes minutes until the first one is served.
PATIENCE_S = 600
POLL_S = 0.05
# For each response.
TIMEOUT_S = 120
GROUP, TRANSACTION = 0, 1


class Partition(NamedTuple):
    leader: int
    replicas: list[int]
    isr: list[int]


def port_of(cluster: Nodes, broker: int = 1) -> int:
    return cluster.ports[broker]["PLAINTEXT"]


def connect(port: int) -> Connection:
    return Connection(f"127.0.0.1:{port}", TIMEOUT_S)


def ask(port: int, name: str, version: int, request: Message | bytes) -> Message:
    """One request on a connection of its own."""
    with connect(port) as connection:
        return connection.call(name, version, request)


def metadata(port: int, topics: Sequence[str]) -> Message:
    return ask(port, "Metadata", 4, {"topics": [{"name": topic} for topic in topics], "allowAutoTopicCreation": False})


def partitions_of(port: int, topic: str) -> dict[int, Partition]:
    """Empty if this broker does not know the topic yet."""
    [found] = metadata(port, [topic])["topics"]
    return {it["partitionIndex"]: Partition(it["leaderId"], it["replicaNodes"], it["isrNodes"]) for it in found["partitions"]}


@functools.lru_cache(maxsize=256)
def list_offsets(topic: str, partitions: int) -> bytes:
    """Kept, because it is sent again and again while a failover is measured."""
    consumer, latest = -1, -1
    wanted = [{"partitionIndex": index, "timestamp": latest} for index in range(partitions)]
    return frame("ListOffsets", 1, {"replicaId": consumer, "topics": [{"name": topic, "partitions": wanted}]})


def end_offsets(port: int, topic: str, partitions: int) -> dict[int, int]:
    """Of the partitions that this broker serves."""
    [found] = ask(port, "ListOffsets", 1, list_offsets(topic, partitions))["topics"]
    return {it["partitionIndex"]: it["offset"] for it in found["partitions"] if not it["errorCode"]}


def await_brokers(cluster: Nodes) -> None:
    def all_know_all() -> bool:
        return all(len(metadata(port_of(cluster, it), [])["brokers"]) == len(cluster.brokers) for it in cluster.brokers)

    eventually("all brokers are unfenced", all_know_all, PATIENCE_S, POLL_S)


def await_listening(cluster: Nodes, broker: int) -> None:
    eventually(f"broker {broker} listens", lambda: cluster.listens(broker), PATIENCE_S, POLL_S)


def await_served(cluster: Nodes, topics: Mapping[str, int]) -> None:
    """Until each partition has a leader among the running brokers. `topics` has their numbers of partitions."""

    def is_served(topic: str) -> bool:
        running = [broker for broker in cluster.brokers if broker in cluster.processes]
        return sum(len(end_offsets(port_of(cluster, it), topic, topics[topic])) for it in running) >= topics[topic]

    for topic in topics:
        eventually(f"all partitions of {topic} are served", functools.partial(is_served, topic), PATIENCE_S, POLL_S)


def await_in_sync(cluster: Nodes, broker: int, topics: Mapping[str, int]) -> None:
    """Until this broker sees all replicas in the ISR."""

    def is_in_sync(topic: str) -> bool:
        assert not cluster.ended(), f"the nodes {cluster.ended()} have ended"
        partitions = partitions_of(port_of(cluster, broker), topic).values()
        return sum(len(it.isr) == len(it.replicas) for it in partitions) == topics[topic]

    for topic in topics:
        eventually(f"all replicas of {topic} are in sync", functools.partial(is_in_sync, topic), PATIENCE_S, POLL_S)


def create_topic(cluster: Nodes, topic: str, partitions: int, *, is_spread: bool = False) -> None:
    """With up to three replicas. Broker 1 leads all partitions, as in the floor, unless they are spread."""
    replicas = cluster.brokers[:3]
    placement: Message
    if is_spread:
        placement = {"numPartitions": partitions, "replicationFactor": len(replicas)}
    else:
        assignments = [{"partitionIndex": index, "brokerIds": replicas} for index in range(partitions)]
        placement = {"numPartitions": -1, "replicationFactor": -1, "assignments": assignments}
    response = ask(port_of(cluster), "CreateTopics", 4, {"topics": [{"name": topic, **placement}], "timeoutMs": 100_000})
    require_success("CreateTopics", response["topics"][0])
    await_served(cluster, {topic: partitions})
    for broker in cluster.brokers:
        await_in_sync(cluster, broker, {topic: partitions})


def delete_topic(cluster: Nodes, topic: str) -> None:
    """Waits until its files are gone, so that no later run pays for that."""
    response = ask(port_of(cluster), "DeleteTopics", 3, {"topicNames": [topic], "timeoutMs": 100_000})
    require_success("DeleteTopics", response["responses"][0])
    eventually(f"the files of {topic} are deleted", lambda: not any(cluster.dir.glob(f"*/data/{topic}-*")), PATIENCE_S, POLL_S)


def write_to_each_partition(cluster: Nodes, topic: str) -> None:
    led: dict[int, list[int]] = defaultdict(list)
    for index, partition in partitions_of(port_of(cluster, min(cluster.processes)), topic).items():
        led[partition.leader].append(index)
    for leader, partitions in led.items():
        require_written(ask(port_of(cluster, leader), *PRODUCE, produce(topic, partitions, batch(ONE_SMALL_RECORD))))


def coordinator_port(cluster: Nodes, key: str, kind: int) -> int:
    def find() -> int:
        response = ask(port_of(cluster), "FindCoordinator", 1, {"key": key, "keyType": kind})
        return 0 if response["errorCode"] else int(response["port"])

    return eventually(f"{key} has a coordinator", find, PATIENCE_S, POLL_S)


def group_coordinator_port(cluster: Nodes, group: str) -> int:
    """Waits until it has loaded the group."""
    port = coordinator_port(cluster, group, GROUP)
    all_offsets = {"groupId": group, "topics": None}
    eventually(f"{group} is loaded", lambda: not ask(port, "OffsetFetch", 2, all_offsets)["errorCode"], PATIENCE_S, POLL_S)
    return port
