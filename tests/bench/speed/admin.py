"""Topics and coordinators of kraft and Apache Kafka, and waiting until they are ready."""

import functools
from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from batches import ONE_SMALL_RECORD, batch, produce, require_written
from harness import Nodes, eventually
from wire import Api, Response, array, ask, int_array, pack, request, require_success, string

# For each topic. A restart with 100,000 partitions takes minutes until the first one is served.
PATIENCE_S = 600
POLL_S = 0.05
GROUP, TRANSACTION = 0, 1


class Partition(NamedTuple):
    leader: int
    replicas: tuple[int, ...]
    isr: tuple[int, ...]


def port_of(cluster: Nodes, broker: int = 1) -> int:
    return cluster.ports[broker]["PLAINTEXT"]


def metadata(port: int, topics: Sequence[str]) -> tuple[int, Response]:
    """The number of brokers, and the response at its topics."""
    response = ask(port, request(Api.METADATA, 4, array(map(string, topics)), pack("?", False)))
    _throttle_ms, brokers = response.numbers("ii")
    for _ in range(brokers):
        _id, _host, _port, _rack = response.number("i"), response.string(), response.number("i"), response.string()
    _cluster_id, _controller = response.string(), response.number("i")
    return brokers, response


def partitions_of(port: int, topic: str) -> dict[int, Partition]:
    """Empty if this broker does not know the topic yet."""
    _, response = metadata(port, [topic])
    _topics, _error = response.numbers("ih")
    _name, _is_internal = response.string(), response.number("?")
    partitions = {}
    for _ in response.items():
        _error, index, leader = response.numbers("hii")
        partitions[index] = Partition(leader, response.int_array(), response.int_array())
    return partitions


def end_offsets(port: int, topic: str, partitions: int) -> dict[int, int]:
    """Of the partitions that this broker serves."""
    consumer, latest = -1, -1
    wanted = array([string(topic) + array(pack("iq", index, latest) for index in range(partitions))])
    response = ask(port, request(Api.LIST_OFFSETS, 1, pack("i", consumer), wanted))
    _topics, _name = response.number("i"), response.string()
    listed = [response.numbers("ihqq") for _ in response.items()]
    return {index: offset for index, error, _timestamp, offset in listed if not error}


def await_brokers(cluster: Nodes) -> None:
    def all_know_all() -> bool:
        return all(metadata(port_of(cluster, broker), [])[0] == len(cluster.brokers) for broker in cluster.brokers)

    eventually("all brokers are unfenced", all_know_all, PATIENCE_S, POLL_S)


def await_listening(cluster: Nodes, broker: int) -> None:
    eventually(f"broker {broker} listens", lambda: cluster.listens(broker), PATIENCE_S, POLL_S)


def await_served(cluster: Nodes, topics: Mapping[str, int]) -> None:
    """Until each partition has a leader among the running brokers. `topics` has their numbers of partitions."""

    def is_served(topic: str) -> bool:
        return sum(len(end_offsets(port_of(cluster, it), topic, topics[topic])) for it in cluster.processes) >= topics[topic]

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
    if is_spread:
        placement = pack("ih", partitions, len(replicas)) + array([])
    else:
        placement = pack("ih", -1, -1) + array(pack("i", index) + int_array(replicas) for index in range(partitions))
    no_configs, timeout_ms, validate_only = array([]), 100_000, False
    topics = array([string(topic) + placement + no_configs])
    response = ask(port_of(cluster), request(Api.CREATE_TOPICS, 4, topics, pack("i?", timeout_ms, validate_only)))
    _throttle_and_count, _name = response.numbers("ii"), response.string()
    require_success(Api.CREATE_TOPICS, response.number("h"), response.string())
    await_served(cluster, {topic: partitions})
    for broker in cluster.brokers:
        await_in_sync(cluster, broker, {topic: partitions})


def delete_topic(cluster: Nodes, topic: str) -> None:
    """Waits until its files are gone, so that no later run pays for that."""
    response = ask(port_of(cluster), request(Api.DELETE_TOPICS, 3, array([string(topic)]), pack("i", 100_000)))
    _throttle_and_count, _name = response.numbers("ii"), response.string()
    require_success(Api.DELETE_TOPICS, response.number("h"))
    eventually(f"the files of {topic} are deleted", lambda: not any(cluster.dir.glob(f"*/data/{topic}-*")), PATIENCE_S, POLL_S)


def write_to_each_partition(cluster: Nodes, topic: str) -> None:
    led: dict[int, list[int]] = defaultdict(list)
    for index, partition in partitions_of(port_of(cluster, min(cluster.processes)), topic).items():
        led[partition.leader].append(index)
    for leader, partitions in led.items():
        require_written(ask(port_of(cluster, leader), produce(topic, partitions, batch(ONE_SMALL_RECORD))))


def coordinator_port(cluster: Nodes, key: str, kind: int) -> int:
    def find() -> int:
        response = ask(port_of(cluster), request(Api.FIND_COORDINATOR, 1, string(key), pack("b", kind)))
        _throttle_ms, error = response.numbers("ih")
        _message, _id, _host = response.string(), response.number("i"), response.string()
        return 0 if error else response.number("i")

    return eventually(f"{key} has a coordinator", find, PATIENCE_S, POLL_S)


def group_coordinator_port(cluster: Nodes, group: str) -> int:
    """Waits until it has loaded the group."""
    port = coordinator_port(cluster, group, GROUP)
    all_offsets = request(Api.OFFSET_FETCH, 2, string(group), pack("i", -1))
    # The response ends with its error code.
    eventually(f"{group} is loaded", lambda: ask(port, all_offsets).data.endswith(pack("h", 0)), PATIENCE_S, POLL_S)
    return port
