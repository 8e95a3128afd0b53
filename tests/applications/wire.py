"""Requests whose answers the test suites of other people's clients look at."""

import socket
import struct
import uuid

import clusters
from clusters import eventually

NOT_LEADER_OR_FOLLOWER = 6


def pack(form, *values):
    return struct.pack(">" + form, *values)


def text(value):
    return pack("h", len(value)) + value.encode()


def compact(value):
    return bytes([len(value) + 1]) + value


class Answer:
    def __init__(self, data):
        self.data = data

    def take(self, *forms):
        """Reads fields in the forms of `struct`, or `text`, and returns the last."""
        for form in forms:
            form = f">{max(self.take('h'), 0)}s" if form == "text" else f">{form}"
            value, self.data = struct.unpack_from(form, self.data)[-1], self.data[struct.calcsize(form):]
        return value


def ask(address, key, version, body, flexible=False):
    host, port = address.rsplit(":", 1)
    request = pack("hhi", key, version, 1) + text("wire") + b"\0" * flexible + body
    with socket.create_connection((host, int(port)), timeout=60) as connection, connection.makefile("rb") as incoming:
        connection.sendall(pack("i", len(request)) + request)
        return Answer(incoming.read(struct.unpack(">i", incoming.read(4))[0])[4 + flexible:])


def metadata(broker, topic, may_create):
    """The topic's error and its number of partitions."""
    answer = ask(broker, 3, 4, pack("i", 1) + text(topic) + pack("?", may_create))
    for _ in range(answer.take("ii")):
        answer.take("i", "text", "i", "text")
    return answer.take("text", "iih"), answer.take("text", "bi")


def unknown_group(broker):
    """DescribeGroups v3 for a new name, if this broker is its coordinator."""
    group = str(uuid.uuid4())
    ask(broker, 10, 0, text(group))
    answer = ask(broker, 15, 3, pack("i", 1) + text(group) + b"\1")
    return answer.take("iih") == 0 and answer


def fields(broker):
    """Yields what is looked at, the answer, and Kafka's answer."""
    yield "the first Metadata for a missing topic: error and partitions", metadata(broker, "new", True), (3, 0)
    eventually("the topic is created", lambda: metadata(broker, "new", True)[0] == 0)
    topic, before_keys = pack("ib", 1, 2) + text("new"), ["iih", "text", "b", "text", "i"]
    keys = ask(broker, 32, 1, topic + pack("ib", 0, 0)).take(*before_keys)
    yield "DescribeConfigs with an empty list of keys has keys", keys > 0, True
    answer = ask(broker, 32, 1, topic + pack("i", 1) + text("retention.ms") + b"\1")
    yield "synonyms of retention.ms, which nobody has set", answer.take(*before_keys, "text", "text", "bbbi"), 0
    answer = ask(broker, 31, 1, topic + pack("bhhbb", 3, -1, -1, 1, 1))
    yield "DeleteAcls: error, and length of its message", (answer.take("iih"), answer.take("h")), (0, -1)
    answer = eventually("this broker coordinates a group", lambda: unknown_group(broker))
    yield "an unknown group has authorized_operations", answer.data[-4:] != pack("i", -2**31), True
    entity = pack("ii", 1, 2) + text("user") + text("u") + text("client-id") + text("c")
    answer = ask(broker, 49, 0, entity + pack("i", 1) + text("producer_byte_rate") + pack("dbb", 1000, 0, 1))
    yield "AlterClientQuotas: the first part of the entity", answer.take("iih", "text", "i", "text"), b"client-id"
    user = compact(b"ann") + pack("bi", 2, 4096) + compact(b"salt") + compact(b"short") + b"\0"
    answer = ask(broker, 51, 0, b"\1\2" + user + b"\0", flexible=True)
    yield "AlterUserScramCredentials: error for a salted password of 5 bytes", answer.take("ibb3sh"), 0


def not_a_replica(cluster):
    """Asks the leader, the follower and a third broker about a partition."""
    brokers = cluster.bootstrap.split(",")
    cluster.kraft("topics", "create", "two", "--partitions", 1, "--replication-factor", 2)
    eventually("all brokers know the topic", lambda: all(metadata(it, "two", False)[0] == 0 for it in brokers))
    cluster.write("two", 0, ["the leader is ready"])
    partition = pack("i", 1) + text("two") + pack("ii", 1, 0)
    # The key, the version, the body, and the bytes before the error besides those of `partition`.
    requests = {
        "Fetch": (1, 4, pack("iiiib", -1, 0, 0, 1000, 0) + partition + pack("qi", 0, 1000), 4),
        "ListOffsets": (2, 1, pack("i", -1) + partition + pack("q", -1), 0),
        "DeleteRecords": (21, 0, partition + pack("qi", 0, 1000), 12),
        "OffsetForLeaderEpoch": (23, 2, partition + pack("ii", -1, 0), 0),
    }
    for name, (key, version, body, before) in requests.items():
        errors = [ask(it, key, version, body).take(f"{len(partition) + before}sh") for it in brokers]
        yield f"{name} at three brokers", sorted(errors), [0, NOT_LEADER_OR_FOLLOWER, NOT_LEADER_OR_FOLLOWER]


def answers(on_kafka=False):
    with clusters.kafka() if on_kafka else clusters.kraft(authorizer=True) as cluster:
        seen = [*fields(cluster.bootstrap.split(",")[0]), *([] if on_kafka else not_a_replica(cluster))]
    for what, answer, expected in seen:
        print(f"  ok: {what}" if answer == expected else f"  FAILED: {what}: {answer} instead of {expected}")
    assert all(answer == expected for _, answer, expected in seen)
