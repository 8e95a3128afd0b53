#!/usr/bin/env python3
"""How long consumer groups wait after their coordinator is killed, while the next one loads their offsets.

    tests/bench/takeover.py [--runs 5] [--groups 10000] [--dir DIR]

Three nodes have all groups in one partition of `__consumer_offsets`, each group with 100 committed offsets. Each run
kills the coordinator, and measures from the end of its connections until another broker returns an offset.

Prints one JSON object. A cluster in --dir stays there, with its offsets, for the next call.

Needs a release build: cargo build --release -p kraft
Environment: KRAFT (the binary).
"""

import argparse
import json
import pathlib
import socket
import statistics
import struct
import subprocess
import threading
import time

from harness import KRAFT, KraftUp, run

TOPICS, PARTITIONS = 10, 10
CLIENTS = 8
OFFSET = 7
OFFSET_COMMIT, OFFSET_FETCH, FIND_COORDINATOR = (8, 7), (9, 5), (10, 1)


def text(value):
    return struct.pack(">h", len(value)) + value.encode()


def array(items):
    return struct.pack(">i", len(items)) + b"".join(items)


class Connection:
    def __init__(self, address):
        host, port = address.rsplit(":", 1)
        self.socket = socket.create_connection((host, int(port)), 10)
        self.stream = self.socket.makefile("rb")

    def ask(self, api, body):
        """The response without its header, or None if the connection has ended."""
        frame = struct.pack(">hhi", *api, 0) + text("takeover") + body
        try:
            self.socket.sendall(struct.pack(">i", len(frame)) + frame)
            length = self.stream.read(4)
            return self.stream.read(*struct.unpack(">i", length))[4:] if length else None
        except OSError:
            return None


def commit(connection, group):
    topics = array([text(f"t{topic}") + array([struct.pack(">iqi", partition, OFFSET, -1) + text("")
                                               for partition in range(PARTITIONS)]) for topic in range(TOPICS)])
    body = text(group) + struct.pack(">i", -1) + text("") + struct.pack(">h", -1) + topics
    answer = connection.ask(OFFSET_COMMIT, body)
    # The last partition's error; the group's offsets are one decision.
    assert answer and answer[-2:] == b"\0\0", answer


def fetch(connection, group):
    """The first offset of the group; None if this broker does not coordinate it."""
    answer = connection.ask(OFFSET_FETCH, text(group) + array([text("t0") + array([struct.pack(">i", 0)])]))
    if not answer or answer[-2:] != b"\0\0":
        return None
    # After the throttle time and the numbers of topics and partitions: the partition, and its offset.
    return struct.unpack_from(">q", answer, 4 + 4 + len(text("t0")) + 4 + 4)[0]


def coordinator(bootstrap, group):
    while True:
        for address in bootstrap:
            try:
                connection = Connection(address)
            except OSError:
                continue
            # The first such request creates the topic of the offsets.
            connection.ask(FIND_COORDINATOR, text(group) + b"\0")
            if fetch(connection, group) is not None:
                return connection
        time.sleep(0.001)


def fill(bootstrap, groups):
    def commit_share(client):
        connection = coordinator(bootstrap, "group-0")
        for group in range(client, groups, CLIENTS):
            commit(connection, f"group-{group}")
    clients = [threading.Thread(target=commit_share, args=(client,)) for client in range(CLIENTS)]
    for client in clients:
        client.start()
    for client in clients:
        client.join()


def takeover_s(directory, bootstrap, group):
    run(KRAFT, "wait", "--dir", directory)
    old = coordinator(bootstrap, group)
    kill = subprocess.Popen([str(KRAFT), "kill", "--coordinator", group, "--dir", str(directory)],
                            stdout=subprocess.DEVNULL)
    old.stream.read(1)
    began = time.monotonic()
    new = coordinator(bootstrap, group)
    took = time.monotonic() - began
    assert fetch(new, group) == OFFSET, "the offset is lost"
    kill.wait()
    return round(took, 3)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--runs", type=int, default=5)
    parser.add_argument("--groups", type=int, default=10_000)
    parser.add_argument("--dir", type=pathlib.Path)
    options = parser.parse_args()
    is_new = not (options.dir and options.dir.exists())
    topics = [f"--topic=t{topic}:{PARTITIONS}" for topic in range(TOPICS)]
    with KraftUp("--combined", 3, *topics, settings={"offsets.topic.num.partitions": 1}, directory=options.dir) as cluster:
        bootstrap = cluster.started["bootstrap"]
        if is_new:
            fill(bootstrap, options.groups)
        runs = [takeover_s(cluster.dir, bootstrap, "group-0") for _ in range(options.runs)]
    print(json.dumps({"offsets": options.groups * TOPICS * PARTITIONS, "takeover_s": runs,
                      "median_s": statistics.median(runs)}))


if __name__ == "__main__":
    main()
