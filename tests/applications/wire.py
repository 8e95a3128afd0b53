"""Requests whose answers the test suites of other people's clients look at."""

import uuid
from collections.abc import Iterator

import clusters
from clusters import eventually
from harness.protocol import Connection, Message

NOT_LEADER_OR_FOLLOWER = 6
TOPIC = 2
# What is looked at, the answer, and Kafka's answer.
Seen = tuple[str, object, object]


def ask(address: str, name: str, version: int, request: Message) -> Message:
    with Connection(address, 60) as connection:
        return connection.call(name, version, request)


def metadata(broker: str, topic: str, may_create: bool) -> tuple[int, int]:
    """The topic's error and its number of partitions."""
    [found] = ask(broker, "Metadata", 4, {"topics": [{"name": topic}], "allowAutoTopicCreation": may_create})["topics"]
    return found["errorCode"], len(found["partitions"])


def unknown_group(broker: str) -> Message | None:
    """DescribeGroups v3 for a new name, if this broker is its coordinator."""
    group = str(uuid.uuid4())
    ask(broker, "FindCoordinator", 0, {"key": group})
    [found] = ask(broker, "DescribeGroups", 3, {"groups": [group], "includeAuthorizedOperations": True})["groups"]
    return None if found["errorCode"] else found


def configs(broker: str, topic: str, keys: list[str], *, with_synonyms: bool) -> list[Message]:
    resource = {"resourceType": TOPIC, "resourceName": topic, "configurationKeys": keys}
    return ask(broker, "DescribeConfigs", 1, {"resources": [resource], "includeSynonyms": with_synonyms})["results"][0]["configs"]


def fields(broker: str) -> Iterator[Seen]:
    yield "the first Metadata for a missing topic: error and partitions", metadata(broker, "new", True), (3, 0)
    eventually("the topic is created", lambda: metadata(broker, "new", True)[0] == 0)
    yield "DescribeConfigs with an empty list of keys has keys", bool(configs(broker, "new", [], with_synonyms=False)), True
    [retention] = configs(broker, "new", ["retention.ms"], with_synonyms=True)
    yield "synonyms of retention.ms, which nobody has set", len(retention["synonyms"]), 0
    any_acl = {"resourceTypeFilter": TOPIC, "resourceNameFilter": "new", "principalFilter": None, "hostFilter": None,
               "operation": 1, "permissionType": 1}
    [result] = ask(broker, "DeleteAcls", 1, {"filters": [any_acl]})["filterResults"]
    yield "DeleteAcls: error, and its message", (result["errorCode"], result["errorMessage"]), (0, None)
    group = eventually("this broker coordinates a group", lambda: unknown_group(broker))
    yield "an unknown group has authorized_operations", group["authorizedOperations"] != -2**31, True
    entity = [{"entityType": "user", "entityName": "u"}, {"entityType": "client-id", "entityName": "c"}]
    quota = {"entity": entity, "ops": [{"key": "producer_byte_rate", "value": 1000}]}
    [entry] = ask(broker, "AlterClientQuotas", 0, {"entries": [quota], "validateOnly": True})["entries"]
    yield "AlterClientQuotas: the first part of the entity", entry["entity"][0]["entityType"], "client-id"
    user = {"name": "ann", "mechanism": 2, "iterations": 4096, "salt": b"salt", "saltedPassword": b"short"}
    [result] = ask(broker, "AlterUserScramCredentials", 0, {"upsertions": [user]})["results"]
    yield "AlterUserScramCredentials: error for a salted password of 5 bytes", result["errorCode"], 0


def not_a_replica(cluster: clusters.Deployment) -> Iterator[Seen]:
    """Asks the leader, the follower and a third broker about a partition."""
    brokers = cluster.bootstrap.split(",")
    cluster.kraft("topics", "create", "two", "--partitions", 1, "--replication-factor", 2)
    eventually("all brokers know the topic", lambda: all(metadata(it, "two", False)[0] == 0 for it in brokers))
    cluster.write("two", 0, ["the leader is ready"])
    # Each is about partition 0, which is the default.
    requests = {
        ("Fetch", 4): {"maxBytes": 1000, "topics": [{"topic": "two", "partitions": [{"partitionMaxBytes": 1000}]}]},
        ("ListOffsets", 1): {"replicaId": -1, "topics": [{"name": "two", "partitions": [{"timestamp": -1}]}]},
        ("DeleteRecords", 0): {"timeoutMs": 1000, "topics": [{"name": "two", "partitions": [{"offset": 0}]}]},
        ("OffsetForLeaderEpoch", 2): {"topics": [{"topic": "two", "partitions": [{"leaderEpoch": 0}]}]},
    }
    for (name, version), request in requests.items():
        topics = [ask(it, name, version, request)["responses" if name == "Fetch" else "topics"][0] for it in brokers]
        errors = [topic["partitions"][0]["errorCode"] for topic in topics]
        yield f"{name} at three brokers", sorted(errors), [0, NOT_LEADER_OR_FOLLOWER, NOT_LEADER_OR_FOLLOWER]


def answers(on_kafka=False):
    with clusters.kafka() if on_kafka else clusters.kraft(authorizer=True) as cluster:
        seen = [*fields(cluster.bootstrap.split(",")[0]), *([] if on_kafka else not_a_replica(cluster))]
    for what, answer, expected in seen:
        print(f"  ok: {what}" if answer == expected else f"  FAILED: {what}: {answer} instead of {expected}")
    assert all(answer == expected for _, answer, expected in seen)
