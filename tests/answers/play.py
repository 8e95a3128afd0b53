"""Plays one case on one cluster, and returns its responses without what must differ: ids, ports and times."""

import collections
import contextlib
import json
import re
import time
import uuid
import zlib

from cases import REQUEST, parse, selected
from harness import batches
from harness.protocol import NO_ID, NUMBERS, Connection, Inexpressible, Message, definition, frame

PAST = int(time.time() * 1000) - 3_600_000
WITH_IDS = {"Produce", "Fetch", "OffsetCommit", "OffsetFetch"}
# The elements of a list are compared by the first of these fields that they have.
LABELS = ["name", "topic", "topicName", "groupId", "key", "resourceName", "user", "transactionalId", "apiKey", "entityType",
          "partitionIndex", "partitionId", "partition", "index", "memberId", "topicId", "nodeId", "brokerId", "replicaId"]
OTHER_CASE = re.compile(r"n\d{5}")
PATIENCE_S = 30


def name_time(ms):
    if abs(ms - PAST) < 1_000_000:
        return f"T+{ms - PAST}"
    return "NOW" if abs(ms - time.time() * 1000) < 600_000 else str(ms)


class Client:
    """Connects again after the broker has closed the connection, and logs in as `user`, whose password is its name.

    A failure is a response, so that it is compared like one."""

    def __init__(self, port: int, user: str | None) -> None:
        self.port, self.user = port, user
        self.connection: Connection | None = None

    def send(self, name: str, version: int, request: Message, is_lenient: bool = False) -> None:
        data = frame(name, version, request, is_lenient=is_lenient)
        if not self.connection:
            self.connect()
        with contextlib.suppress(OSError):  # `receive` reports it.
            self.connection.send(name, version, data)

    def connect(self) -> None:
        self.connection = Connection(f"127.0.0.1:{self.port}", PATIENCE_S)
        if self.user:
            self.call("SaslHandshake", 1, {"mechanism": "PLAIN"})
            answer = self.call("SaslAuthenticate", 1, {"authBytes": f"\0{self.user}\0{self.user}".encode()})
            assert answer.get("errorCode") == 0, answer

    def receive(self, name: str, version: int) -> Message:
        try:
            return self.connection.receive(name, version)
        except OSError as error:
            self.close()
            return {"connection": "silent" if isinstance(error, TimeoutError) else "closed"}
        except (EOFError, UnicodeDecodeError) as error:
            return {"unreadable": str(error)}

    def call(self, name: str, version: int, request: Message) -> Message:
        self.send(name, version, request)
        return self.receive(name, version)

    def close(self) -> None:
        if self.connection:
            self.connection.socket.close()
        self.connection = None


class Play:
    def __init__(self, cluster, number, version):
        self.cluster, self.name = cluster, f"n{number:05}"
        self.values = {**{it: it + self.name for it in "tgx"}, "T": PAST, "v": version}
        self.place = (cluster.home, None)
        self.connections, self.waiting, self.ids, self.symbols, self.created = {}, {}, {}, {}, []
        self.ignored, self.is_ordered, self.seen = None, False, []

    def play(self, case):
        """For each response that is compared: its line, its version and its fields."""
        try:
            for line in case.lines:
                self.step(line)
            if self.created:
                self.admin("DeleteTopics", 5, {"topicNames": self.created, "timeoutMs": 30_000})
        except Exception as error:
            raise RuntimeError(f"{case.key}: {line}") from error
        finally:
            for connection in self.connections.values():
                connection.close()
        return self.seen

    def step(self, line):
        match self.expand(line).split(" ") if line[0].islower() else []:
            case ["alone"]:
                pass
            case ["at", broker]:
                self.place = (int(broker), self.place[1])
            case ["as", user]:
                self.place = (self.place[0], None if user == "admin" else user)
            case ["settle"]:
                self.settle()
            case ["ignore", pattern]:
                self.ignored = re.compile(pattern)
            case ["ordered"]:
                self.is_ordered = True
            case ["await", number]:
                self.seen.append(self.waiting.pop(number)())
            case ["topic", name, partitions, *configs]:
                self.topic(name, int(partitions), dict(it.split("=", 1) for it in configs))
            case _:
                self.request(line)

    def expand(self, text):
        self.values["now"] = int(time.time() * 1000)
        self.values["dir"] = self.cluster.directories[self.place[0]]
        text = re.sub(r"\$([A-Za-z]+)", lambda it: str(self.values.get(it[1], it[0])), text)
        return re.sub(r"(?:<([^<>]+)>|(.))\{\*(\d+)}", lambda it: (it[1] or it[2]) * int(it[3]), text)

    def connection(self, number, broker, user):
        key = (number, broker, user)
        if key not in self.connections:
            self.connections[key] = Client(self.cluster.port(broker, user), user)
        return self.connections[key]

    def admin(self, api, version, request, broker=None):
        return self.connection("admin", broker or self.cluster.home, None).call(api, version, request)

    def wait(self, what, is_done):
        end = time.monotonic() + PATIENCE_S
        while not is_done():
            assert time.monotonic() < end, f"waited in vain until {what}"
            time.sleep(0.005)

    def settle(self):
        """Waits until all brokers have the metadata that is committed now."""
        asked = {"topics": [{"topicName": "__cluster_metadata", "partitions": [{"partitionIndex": 0}]}]}
        committed = self.admin("DescribeQuorum", 0, asked)["topics"][0]["partitions"][0]["highWatermark"]
        software = {"clientSoftwareName": "a", "clientSoftwareVersion": "1"}
        for broker in self.cluster.directories:
            def has_it(broker=broker):
                return self.admin("ApiVersions", 3, software, broker)["finalizedFeaturesEpoch"] >= committed - self.cluster.lag
            self.wait("a broker has the metadata", has_it)

    def topic(self, name, partitions, configs):
        replicas = [int(it) for it in configs.pop("replicas", str(self.cluster.home)).split(",")]
        topic = {"name": name, "numPartitions": -1, "replicationFactor": -1,
                 "assignments": [{"partitionIndex": it, "brokerIds": replicas} for it in range(partitions)],
                 "configs": [{"name": key, "value": value} for key, value in configs.items()]}
        [created] = self.admin("CreateTopics", 7, {"timeoutMs": 30_000, "topics": [topic]})["topics"]
        assert created["errorCode"] == 0, created
        self.remember(name, created["topicId"])
        self.created += [name] * (self.name in name and name not in self.created)
        ends = {"topics": [{"name": name, "partitions": [{"partitionIndex": it, "timestamp": -1} for it in range(partitions)]}]}

        def is_served():
            [found] = self.admin("ListOffsets", 1, {"replicaId": -1, **ends}, replicas[0])["topics"]
            return not any(it["errorCode"] for it in found["partitions"])
        self.wait("the topic has its leader", is_served)
        if len(self.cluster.directories) > 1:
            self.settle()

    def remember(self, topic, topic_id):
        self.ids[topic], self.symbols[topic_id] = topic_id, "@" + topic.replace(self.name, "")

    def id_of(self, topic):
        if topic not in self.ids:
            [found] = self.admin("Metadata", 12, {"allowAutoTopicCreation": False, "topics": [{"name": topic}]})["topics"]
            if found["topicId"] == NO_ID:
                return uuid.UUID(int=77 << 64 | zlib.crc32(topic.replace(self.name, "").encode()))
            self.remember(topic, found["topicId"])
        return self.ids[topic]

    def request(self, line):
        is_silent, number, until, is_lenient, api, wanted, body, captured = REQUEST.fullmatch(line).groups()
        connection = self.connection(number, *self.place)
        for version in selected(api, self.expand(wanted)):
            request = self.fill(definition(api, version)["request"], parse(self.expand(body)), api in WITH_IDS)

            def read(version=version, request=request):
                response = self.receive(connection, api, version, request)
                for name, path in (it.split("=") for it in (captured or "").split()):
                    self.values[name] = dig(response, path.split("."))
                return [line, version, self.flatten(response)]
            try:
                connection.send(api, version, request, bool(is_lenient))
            except Inexpressible:
                continue
            if number:
                self.waiting[number] = read
                continue
            seen, end = read(), time.monotonic() + PATIENCE_S / 2
            while until and time.monotonic() < end and not re.search(until, ",".join(map("=".join, seen[2].items()))):
                time.sleep(0.01)
                connection.send(api, version, request, bool(is_lenient))
                seen = read()
            if not is_silent:
                self.seen.append(seen)

    @staticmethod
    def receive(connection, api, version, request):
        if request.get("acks") != 0:
            return connection.receive(api, version)
        # No response is due. The next request shows whether the broker has closed the connection.
        connection.send("ApiVersions", 0, {})
        return {"connection": connection.receive("ApiVersions", 0).get("connection", "open")}

    def fill(self, fields, given, adds_ids):
        fields = {it["name"]: it for it in fields}
        values = {name: self.value(fields[name], fields[name]["type"], it, adds_ids) for name, it in given.items()}
        topic = given.get("name", given.get("topic"))
        if adds_ids and "topicId" in fields and "topicId" not in given and topic is not None:
            values["topicId"] = self.id_of(topic)
        return values

    def value(self, field, kind, given, adds_ids):
        if given is None or kind in ("string", "bool"):
            return given
        if kind.startswith("[]"):
            return [self.value(field, kind[2:], it, adds_ids) for it in given]
        if kind in NUMBERS:
            return float(given) if kind == "float64" else batches.number(given)
        if kind == "uuid":
            return self.id_of(given[1:]) if given.startswith("@") else uuid.UUID(int=int(given))
        if kind in ("bytes", "records"):
            return batches.build(given, PAST)
        return self.fill(field["fields"], given, adds_ids)

    def flatten(self, response):
        fields = {}
        self.add("", "", response, fields)
        return {path: it for path, it in fields.items() if not (self.ignored and self.ignored.search(path))}

    def add(self, path, key, node, fields):
        if isinstance(node, dict):
            for name, it in node.items():
                # The text of an error is each system's own.
                error = node.get(name.replace("rrorMessage", "rrorCode"), 1) if name.endswith("rrorMessage") else 0
                if not error and name != "throttleTimeMs":
                    self.add(f"{path}.{name}".lstrip("."), name, it, fields)
        elif isinstance(node, list) and (not node or isinstance(node[0], dict)):
            counts, order = collections.Counter(), []
            for it in node:
                label = next((self.plain(name, it[name]).strip('"') for name in LABELS if it.get(name) is not None), "")
                if not OTHER_CASE.search(label):
                    counts[label] += 1
                    order.append(label[:60] + (f"#{counts[label]}" if counts[label] > 1 else ""))
                    fields[f"{path}[{order[-1]}]"] = "present"
                    self.add(f"{path}[{order[-1]}]", key, it, fields)
            if self.is_ordered:
                fields[f"{path} in order"] = " ".join(order)
        elif isinstance(node, list):
            elements = [self.plain(key, it) for it in node]
            fields[path] = "[" + ",".join(elements if self.is_ordered else sorted(elements)) + "]"
        else:
            fields[path] = self.plain(key, node)

    def plain(self, key, value):
        if isinstance(value, bytes):
            return batches.summary(value, name_time) if key == "records" else shortened(value.hex())
        if isinstance(value, uuid.UUID):
            return self.symbols.get(value, "NO_ID" if value == NO_ID else "ID")
        if isinstance(value, str):
            if key == "documentation":
                return "TEXT"
            if key in ("memberId", "leader") and len(value) > 20:
                return self.symbol("member", value)
            return shortened(json.dumps(self.cluster.anonymous(value.replace(self.name, ""))))
        if isinstance(value, int) and key.endswith(("imestamp", "TimeMs")):
            return name_time(value)
        if key in ("port", "sessionId", "totalBytes", "usableBytes", "finalizedFeaturesEpoch") and value > 0:
            return "SOME"
        if key == "controllerId" and value > 0:
            return "SOME"
        return self.symbol("producer", value) if key == "producerId" and value >= 0 else json.dumps(value)

    def symbol(self, kind, value):
        count = sum(it.startswith(kind) for it in self.symbols.values())
        return self.symbols.setdefault((kind, value), f"{kind}{count}")


def shortened(text):
    return text if len(text) < 300 else f"{text[:40]}... ({len(text)} characters, {zlib.crc32(text.encode()):x})"


def dig(node, path):
    try:
        for part in path:
            node = node[int(part) if part.isdigit() else part]
    except LookupError:
        return 0
    return node
