"""Kafka Connect with distributed workers and exactly-once sources."""

import collections
import contextlib
import http.client
import json
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile

import clusters
import jvm
from clusters import eventually, numbers
from harness import free_port, run, write_properties

NEW_TOPICS = {"topic.creation.default.partitions": 3, "topic.creation.default.replication.factor": -1}


class Worker:
    def __init__(self, process, port):
        self.process, self.port = process, port

    def request(self, method, path, body=None):
        """The answer, or None if the worker is not ready for the request."""
        assert self.process.poll() is None, "the worker has ended"
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=120)) as connection:
            try:
                connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
                response = connection.getresponse()
            except OSError:
                return None
            text = response.read()
        if response.status < 300:
            return json.loads(text) if text else True
        with open("refusals.log", "a") as log:
            print(method, path, response.status, text, file=log)
        return None

    def ask(self, method, path, body=None):
        return eventually(f"{method} {path}", lambda: self.request(method, path, body))

    def states(self, connector):
        status = self.ask("GET", f"/connectors/{connector}/status")
        return [it["state"] for it in [status["connector"], *status["tasks"]]]

    def offsets(self, connector):
        return [it["offset"] for it in self.ask("GET", f"/connectors/{connector}/offsets")["offsets"]]


@contextlib.contextmanager
def worker(name, cluster, plugin):
    pathlib.Path("plugins/plugin").mkdir(parents=True, exist_ok=True)
    for jar in plugin:
        if not os.path.exists(link := f"plugins/plugin/{jar.name}"):
            shutil.copy(jar, link)
    port, clients = free_port(), ["", "producer.", "consumer.", "admin."]
    file = write_properties(f"{name}.properties", {
        **{prefix + key: value for prefix in clients for key, value in cluster.client.items()},
        **{f"{it}.storage.topic": f"connect-{it}" for it in ["offset", "config", "status"]},
        **{f"{it}.storage.partitions": 2 for it in ["offset", "status"]},
        **{f"{it}.converter": "org.apache.kafka.connect.storage.StringConverter" for it in ["key", "value"]},
        "group.id": "connect",
        "listeners": f"http://127.0.0.1:{port}",
        "exactly.once.source.support": "enabled",
        "offset.flush.interval.ms": 1000,
        "scheduled.rebalance.max.delay.ms": 0,
        "plugin.path": pathlib.Path("plugins").resolve(),
        "plugin.discovery": "service_load",
    })
    with jvm.running(name, jvm.java(jvm.kafka(), "org.apache.kafka.connect.cli.ConnectDistributed", file)) as process:
        yield Worker(process, port)


def files():
    """From a file to a topic to a file, over TLS with a login. Three nodes and one of two workers are killed."""
    plugin, source, sink = jvm.more_of_kafka("connect-file"), pathlib.Path("in.txt").resolve(), pathlib.Path("out.txt").resolve()

    def append(first, last):
        with source.open("a") as file:
            print(*numbers(first, last), sep="\n", file=file)

    def arrive(last):
        eventually(f"{last} lines arrive", lambda: sink.exists() and set(sink.read_text().split()) == set(numbers(1, last)))

    with (clusters.kraft(secure=True, exactly_once=True) as cluster,
          worker("one", cluster, plugin) as one, worker("two", cluster, plugin) as two):
        one.ask("GET", "/health")
        two.ask("GET", "/health")
        append(1, 2000)
        one.ask("PUT", "/connectors/source/config", {
            "connector.class": "FileStreamSource", "file": str(source), "topic": "lines", "exactly.once.support": "required",
            **NEW_TOPICS})
        # A sink that subscribes earlier would create the topic with one partition.
        eventually("the source creates its topic", lambda: cluster.has("lines"))
        one.ask("PUT", "/connectors/sink/config", {
            "connector.class": "FileStreamSink", "file": str(sink), "topics": "lines", "errors.tolerance": "all",
            "consumer.override.isolation.level": "read_committed", "errors.deadletterqueue.topic.name": "dead"})
        arrive(2000)
        faults = [["--leader", "lines/0"], ["--coordinator", "connect"], ["--leader", "connect-config/0"], None]
        for step, fault in enumerate(faults, 1):
            append(step * 2000 + 1, step * 2000 + 1000)
            if fault:
                cluster.kill(*fault)
            else:
                two.process.kill()
            append(step * 2000 + 1001, step * 2000 + 2000)
            arrive(step * 2000 + 2000)
        assert sorted(cluster.read("lines"), key=int) == numbers(1, 10000)
        print("  ok: 10000 lines, each once in the topic, and all in the file")
        change_offsets(one, source.stat().st_size)


def change_offsets(one, position):
    eventually("the source's offset is the end of its file", lambda: one.offsets("source") == [{"position": position}])
    assert one.ask("GET", "/connectors/sink/topics") == {"sink": {"topics": ["lines"]}}
    for name in ["source", "sink"]:
        eventually(f"the {name} runs", lambda name=name: one.states(name) == ["RUNNING", "RUNNING"])
        one.ask("PUT", f"/connectors/{name}/stop")
        eventually(f"the {name} stops", lambda name=name: one.states(name) == ["STOPPED"])
    offsets = [{"partition": {"kafka_topic": "lines", "kafka_partition": partition}, "offset": offset}
               for partition, offset in enumerate([{"kafka_offset": 5}, None, None])]
    one.ask("PATCH", "/connectors/sink/offsets", {"offsets": offsets})
    assert one.offsets("sink") == [{"kafka_offset": 5}]
    for name in ["source", "sink"]:
        one.ask("DELETE", f"/connectors/{name}/offsets")
        eventually(f"the {name} has no offsets", lambda name=name: not one.offsets(name))
    print("  ok: offsets are read, changed and reset")


@contextlib.contextmanager
def postgres():
    """A new server: its port, and a function that runs statements."""
    programs, port = pathlib.Path(run("pg_config", "--bindir").decode().strip()), free_port()
    # PostgreSQL refuses to run as root.
    user = {"user": "postgres"} if os.geteuid() == 0 else {}
    with tempfile.TemporaryDirectory() as data:
        if user:
            shutil.chown(data, **user)
        run(programs / "initdb", "--no-sync", "-A", "trust", "-U", "postgres", "-D", data, cwd=data, **user)
        address = ["-h", "127.0.0.1", "-p", str(port)]
        command = [programs / "postgres", "-D", data, *address, "-k", "", "-c", "wal_level=logical", "-c", "fsync=off"]
        with jvm.running("postgres", command, cwd=data, **user) as server:
            try:
                eventually("PostgreSQL starts", lambda: subprocess.call([programs / "pg_isready", "-q", *address]) == 0)
                yield port, lambda statements: run(programs / "psql", "-q", *address, "-U", "postgres", "-c", statements)
            finally:
                # The server then ends its children.
                server.send_signal(signal.SIGQUIT)
                server.wait()


def debezium():
    """A snapshot, inserts, updates and deletes go to a compacted topic. Two nodes are killed."""
    plugin, topic = jvm.jars("debezium", "io.debezium:debezium-connector-postgres:3.7.1.Final"), "db.public.orders"
    with clusters.kraft() as cluster, postgres() as (port, sql), worker("worker", cluster, plugin) as one:

        def events():
            return collections.Counter(json.loads(it)["op"] for it in cluster.read(topic) if it.startswith("{"))

        sql("create table orders (id int primary key, n int); insert into orders select i, 0 from generate_series(1, 1000) i")
        one.ask("PUT", "/connectors/postgres/config", {
            "connector.class": "io.debezium.connector.postgresql.PostgresConnector", "plugin.name": "pgoutput",
            "database.hostname": "127.0.0.1", "database.port": port, "database.user": "postgres", "database.dbname": "postgres",
            "topic.prefix": "db", "exactly.once.support": "required", "provide.transaction.metadata": True,
            "heartbeat.interval.ms": 1000, "value.converter": "org.apache.kafka.connect.json.JsonConverter",
            "value.converter.schemas.enable": False, **NEW_TOPICS,
            "topic.creation.default.cleanup.policy": "compact", "topic.creation.default.compression.type": "lz4"})
        eventually("the snapshot arrives", lambda: events().total() >= 1000)
        faults = {3: ["--leader", f"{topic}/0"], 7: ["--coordinator", "connect"]}
        for step in range(1, 11):
            sql(f"insert into orders select i, 0 from generate_series({step * 1000 + 1}, {step * 1000 + 100}) i;"
                "update orders set n = n + 1 where id <= 50")
            if step in faults:
                cluster.kill(*faults[step])
        sql("delete from orders where id <= 100")
        eventually("the deletes arrive", lambda: events()["d"] >= 100)
        assert events() == {"r": 1000, "c": 1000, "u": 500, "d": 100}, events()
        eventually("the connector runs", lambda: one.states("postgres") == ["RUNNING", "RUNNING"])
        print("  ok: 2600 events, the expected number of each kind")
