"""Cases for every key that Kafka describes: valid and invalid values of its type, and how they are described afterwards."""

import json
import pathlib

from cases import Case, show
from play import Play

FILE = pathlib.Path(__file__).with_name("recorded") / "keys.json"
TOPIC, BROKER, CLIENT_METRICS, GROUP = 2, 4, 16, 32
NUMBERS = ["-2", "-1", "0", "1", "2", "100", "10000", "50000", "1048576", "2147483647", "2147483648", "9223372036854775807",
           "9223372036854775808", " 20000000 ", "+5", "007", "5.0", "0x10", "", "x"]
# By the number of the type in DescribeConfigs.
VALUES = {
    1: ["true", "false", "TRUE", " False ", "yes", "1", ""],
    3: NUMBERS,
    4: NUMBERS,
    5: NUMBERS,
    6: ["-1", "0", "0.5", ".01", "1", "2", "0.5f", "1e-4", "1e7", "NaN", "Infinity", " 0.25d ", "x", ""],
    7: ["", " ", "a", "a,a", ",", "*", "0:1", "0:1,", "0:1, 1:1", "0:1,0:1", "*,0:1", ":"],
}
# The keys of topics that Kafka 4 lacks, or for which it has fewer values.
LEGACY_KEYS = [
    ("message.downconversion.enable", 1, "true"),
    ("message.format.version", 2, "3.0-IV1"),
    ("message.timestamp.difference.max.ms", 5, "9223372036854775807"),
    ("segment.bytes", 3, "1073741824"),
]


def record(cluster):
    """Writes the names, types and defaults of Kafka's keys."""
    play, keys = Play(cluster, 0, 0), {}
    for kind, name in [(TOPIC, "fixed"), (BROKER, "1"), (CLIENT_METRICS, "any"), (GROUP, "any")]:
        asked = {"resources": [{"resourceType": kind, "resourceName": name, "configurationKeys": None}]}
        [found] = play.admin("DescribeConfigs", 4, asked)["results"]
        keys[kind] = sorted([it["name"], it["configType"], it["value"] if it["configSource"] == 5 else None, it["readOnly"]]
                            for it in found["configs"])
    FILE.write_text(json.dumps(keys).replace("], ", "],\n") + "\n")


def values(kind, default):
    default = default or ""
    own = [default, default.upper(), f" {default} "] + ([f"{default},{default}", f"{default},"] if kind == 7 else [])
    return list(dict.fromkeys(VALUES.get(kind, ["", "x"]) + (own if default else [])))


def alter(kind, name, key, value, operation=0, validate_only=False):
    resource = {"resourceType": kind, "resourceName": name, "configs": [{"name": key, "configOperation": operation, "value": value}]}
    return f"IncrementalAlterConfigs max {show({'validateOnly': validate_only, 'resources': [resource]})}"


def describe(kind, name, key):
    resource = {"resourceType": kind, "resourceName": name, "configurationKeys": [key]}
    return f"DescribeConfigs max {show({'includeSynonyms': True, 'resources': [resource]})}"


def stored(kind, name, key, key_type, default):
    for value in values(key_type, default):
        yield from [alter(kind, name, key, value), "settle", describe(kind, name, key), "! " + alter(kind, name, key, None, 1)]
    for operation in [2, 3]:
        yield from [alter(kind, name, key, default or "a", operation), "settle", describe(kind, name, key)]
    yield from [alter(kind, name, key, None, 1), "settle", describe(kind, name, key)]


def create(key, value):
    topic = {"name": "$x", "numPartitions": 1, "replicationFactor": 1, "configs": [{"name": key, "value": value}]}
    return f"CreateTopics max {show({'timeoutMs': 30000, 'validateOnly': True, 'topics': [topic]})}"


def of_topic(key, key_type, default):
    yield Case(f"the topic key {key}", ["topic $t 1", *stored(TOPIC, "$t", key, key_type, default)])
    ignored = "ignore configs.(?!" + key + "])"
    yield Case(f"a new topic with {key}", [ignored, *(create(key, it) for it in [None, *values(key_type, default)])])


def legacy_cases():
    for key in LEGACY_KEYS:
        yield from of_topic(*key)


def cases():
    keys = {int(kind): it for kind, it in json.loads(FILE.read_text()).items()}
    for key, key_type, default, _ in keys[TOPIC]:
        yield from of_topic(key, key_type, default)
    for kind, what in [(GROUP, "group"), (CLIENT_METRICS, "client metrics")]:
        for key, key_type, default, _ in keys[kind]:
            yield Case(f"the {what} key {key}", [*stored(kind, "$g", key, key_type, default)])
    for key, key_type, default, is_read_only in keys[BROKER]:
        tried = [default or "1"] if is_read_only else values(key_type, default)
        lines = [alter(BROKER, name, key, it, validate_only=True) for name in ["1", ""] for it in tried]
        yield Case(f"the broker key {key}", [describe(BROKER, "1", key), *lines, alter(BROKER, "1", key, None, 1, True)])
