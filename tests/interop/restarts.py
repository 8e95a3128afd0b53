#!/usr/bin/env python3
"""librdkafka, Java and franz-go go on after each orderly restart of a single broker, and of a whole cluster.

    tests/interop/restarts.py [--broker-restarts 100] [--cluster-restarts 20] [--patience 120]

Each client is one process for all restarts of a cluster. It has an idempotent producer, a transactional one, and a member of a
group of each protocol that commits what it has read. Each of these prints its name after a success, with the time at which that
work began. None is ever created again, so one that is stuck stays so. The script fails if

* one of them completes no work that began after a restart within --patience seconds;
* a client ends, which it does after an error that it calls fatal;
* an invariant of `kraft status --verify` is violated at the end.

The transactions have no offsets, because librdkafka can hang there with any cluster (docs/compatibility.md).

Installs the clients. Environment: KRAFT, INTEROP_CACHE.
"""

import argparse
import contextlib
import pathlib
import subprocess
import sys
import tempfile
import threading
import time

import programs
from harness import CACHE, KraftUp, java, kafka_libraries, run, run_main, until

READERS = pathlib.Path(__file__).parent / "readers"
WORK = ["produce", "transaction", "classic", "consumer"]


def librdkafka():
    _, (python, *_) = programs.python("confluent-kafka")
    return [python, "-u", READERS / "confluent-kafka/worker.py"]


def kafka_clients():
    classes = CACHE / "classes/Worker"
    source = READERS / "kafka-clients/Worker.java"
    run("javac", "-Xlint:all,-path,-processing", "-Werror", "-d", classes, "-cp", f"{kafka_libraries()}/*", source)
    return java("Worker", classes=classes)


def franz_go():
    run("go", "build", "-o", CACHE / "franz-go-worker", "./worker", cwd=READERS / "franz-go", timeout=600)
    return [CACHE / "franz-go-worker"]


class Client:
    """The process of one client. Its topic, its groups and its transactional id begin with its name."""

    def __init__(self, name, command, cluster, errors):
        self.name, self.errors = name, errors
        cluster.kraft("topics", "create", name, "--partitions", 3)
        self.began = dict.fromkeys(WORK, 0.0)
        with errors.open("w") as log:
            self.process = subprocess.Popen([*map(str, command), cluster.bootstrap, name], stdout=subprocess.PIPE,
                                            stderr=log, text=True)
        threading.Thread(target=self.read, daemon=True).start()

    def read(self):
        for line in self.process.stdout:
            work, began_ms = line.split()
            self.began[work] = int(began_ms) / 1000

    def idle(self, since):
        """The kinds of work of which nothing has succeeded that began after this time."""
        if self.process.poll() is not None:
            self.fail(f"has ended with {self.process.returncode}")
        return [work for work, began in self.began.items() if began <= since]

    def fail(self, why):
        sys.stderr.write(self.errors.read_text(errors="replace")[-4000:])
        raise SystemExit(f"{self.name} {why}")

    def close(self):
        self.process.kill()
        self.process.wait()


def await_progress(clients, patience, after):
    """Returns the seconds until each client has done each kind of work."""
    since = time.time()
    until(lambda: not any(client.idle(since) for client in clients), patience)
    for client in clients:
        if idle := client.idle(since):
            client.fail(f"is stuck after {after}: no progress of {', '.join(idle)} in {patience} s")
    return time.time() - since


def restart_broker(cluster):
    cluster.kraft("restart", 1)


def restart_cluster(cluster):
    cluster.kraft("down")
    cluster.open()


def series(what, nodes, restart, count, commands, patience):
    with contextlib.ExitStack() as stack:
        home = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()))
        cluster = stack.enter_context(KraftUp("--combined", nodes, directory=home / "cluster"))
        clients = [stack.enter_context(contextlib.closing(Client(name, command, cluster, home / f"{name}.log")))
                   for name, command in commands.items()]
        await_progress(clients, patience, "its start")
        slowest = 0
        for number in range(1, count + 1):
            restart(cluster)
            seconds = await_progress(clients, patience, f"restart {number} of {what}")
            slowest = max(slowest, seconds)
            print(f"  restart {number} of {what}: all go on after {seconds:.1f} s", flush=True)
        cluster.verify()
    print(f"ok: {', '.join(commands)} went on after {count} restarts of {what}, at the latest after {slowest:.1f} s", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--broker-restarts", type=int, default=100, metavar="COUNT")
    parser.add_argument("--cluster-restarts", type=int, default=20, metavar="COUNT")
    parser.add_argument("--patience", type=float, default=120, metavar="SECONDS")
    asked = parser.parse_args()
    commands = {"librdkafka": librdkafka(), "java": kafka_clients(), "franz-go": franz_go()}
    if asked.broker_restarts:
        series("a single broker", 1, restart_broker, asked.broker_restarts, commands, asked.patience)
    if asked.cluster_restarts:
        series("a cluster of three", 3, restart_cluster, asked.cluster_restarts, commands, asked.patience)


if __name__ == "__main__":
    run_main(main)
