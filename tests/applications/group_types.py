"""Share groups and streams groups, with their tools. The same expectations hold on Apache Kafka."""

import contextlib
import os
import re

import clusters
import jvm
from harness import run, write_properties
from jvm import finish, java, javac


@contextlib.contextmanager
def either(on_kafka):
    """kraft's cluster has TLS, a login and ACLs. Recipe.java kills nodes only there."""
    os.environ.pop("KRAFT_DIR", None)
    with clusters.kafka() if on_kafka else clusters.kraft(secure=True, exactly_once=True) as cluster:
        write_properties("client.properties", cluster.client)
        yield cluster


def tool(cluster, line, expected):
    name, *arguments = line.split()
    connection = ["--bootstrap-server", cluster.bootstrap, "--command-config", "client.properties"]
    output = run(*java(jvm.kafka(), f"org.apache.kafka.tools.{name}", *connection, *arguments)).decode()
    assert re.search(expected, output, re.MULTILINE), f"{line} prints:\n{output}"
    print(f"  ok: {line}")


def queues(on_kafka=False):
    javac(jvm.kafka(), "QueuesApp")
    with either(on_kafka) as cluster:
        finish("queues", java(jvm.kafka(), "QueuesApp"))
        groups, own = "consumer.group.ShareGroupCommand", "--group verdicts --topic verdicts"
        rewind = (f"{groups} --reset-offsets {own} --to-earliest --execute", r"^verdicts +verdicts +0 +0")
        for line, expected in [
            (f"{groups} --list --state", r"^verdicts +Empty"),
            (f"{groups} --describe --group verdicts", r"^verdicts +verdicts +0 +\d +0"),
            rewind,
            (f"consumer.ConsoleShareConsumer {own} --max-messages 3", r"ACCEPT\nRELEASE\nREJECT"),
            rewind,
            (f"ShareConsumerPerformance {own} --num-records 3 --timeout 60000", r", 3, "),
            rewind,
            ("VerifiableShareConsumer --group-id verdicts --topic verdicts --max-messages 3", r'"offsets_acknowledged","count":3'),
            (f"{groups} --delete-offsets {own}", r"^verdicts +Successful"),
            (f"{groups} --delete --group verdicts", "was successful"),
        ]:
            tool(cluster, line, expected)


def streams_protocol(on_kafka=False):
    javac(jvm.kafka(), "StreamsApp")
    with either(on_kafka) as cluster:
        finish("streams", java(jvm.kafka(), "StreamsApp", options=["-Dprotocol=streams", f"-Dreplicas={cluster.replicas}"]))
        for line, expected in [
            ("--list --state", r"^app +Empty"),
            ("--describe --group app --state", r"^app .* Empty +0"),
            ("--reset-offsets --group app --input-topic orders --to-earliest --execute", r"^app +orders +1 +0"),
            ("--delete-offsets --group app --input-topic payments", r"^payments +1 +Successful"),
            ("--delete --group app --delete-all-internal-topics", "was successful"),
        ]:
            tool(cluster, f"streams.StreamsGroupCommand {line}", expected)
        clusters.eventually("the internal topics are deleted", lambda: not cluster.has("app-counts-changelog"))
