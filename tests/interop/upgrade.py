#!/usr/bin/env python3
"""Upgrades a running cluster from the latest release to this build, by the commands of docs/upgrading.md.

    tests/interop/upgrade.py --from PROGRAM [--sasl]

Three controllers and three brokers of the release in --from carry the transactional load of exactly_once.py. They are
restarted node by node, upgraded, rolled back and upgraded again, with administration after each node. Then the page's
commands raise the format level, if this build has a higher one. The script fails if

* a node ends by itself, or a record or an administrative change is lost;
* the format level changes before these commands, or is not this build's newest after them;
* clients wait longer than during the plain restart, by more than their own pauses between attempts.

With --sasl all listeners have SASL, and there is no peer.tls.*. The script then also fails if a listener serves a stranger.

tests/releases/build.sh builds a release. Needs Go, curl, openssl and the Python package confluent-kafka.
KRAFT is the program of this build.
"""

import argparse
import concurrent.futures
import itertools
import json
import pathlib
import re
import threading
import time

import exactly_once
import history
from harness import KRAFT as NEW
from harness import run_main
from upgrade_nodes import OperatedNodes, call, output

NODE, RAISE = "Upgrade each node", "Raise the format level"

# Clients that find no leader or coordinator ask again after up to a second.
CLIENT_PAUSE_S = 1.0

SETTINGS = ["authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "allow.everyone.if.no.acl.found=true"]


class Load:
    """Numbers go to `in`, and a group copies them to `out` in transactions."""

    def __init__(self, cluster, recorder, members):
        self.cluster, self.recorder, self.members = cluster, recorder, members
        self.writer, self.followers = exactly_once.Writer(cluster, recorder), exactly_once.Followers(cluster, recorder)
        self.is_over = threading.Event()
        self.writing = concurrent.futures.ThreadPoolExecutor().submit(self.write)
        self.wait_for_commits(2 * exactly_once.MEMBERS)

    def write(self):
        while not self.is_over.is_set():
            # On a busy machine the group would fall behind for good. A transaction copies up to 50 records.
            if sum(self.writer.written) < 1000 + 25 * len(self.members.committed):
                self.writer.write()
            else:
                self.writer.wait(self.writer.producer.poll, 0.01)

    def wait_for_commits(self, count):
        wanted, end = len(self.members.committed) + count, time.monotonic() + 60
        while len(self.members.committed) < wanted:
            assert time.monotonic() < end, "no transactions are committed"
            time.sleep(0.05)

    def longest_pause(self, work):
        """The longest time without a commit while `work` runs."""
        begin = time.monotonic()
        work()
        self.wait_for_commits(exactly_once.MEMBERS)
        return self.members.longest_pause(begin)

    def judge(self):
        self.is_over.set()
        self.writing.result()
        written = self.writer.written
        assert self.writer.wait(self.writer.producer.flush, 30) == 0
        exactly_once.wait_for_offsets(self.cluster, written)
        self.members.stop()
        exactly_once.wait_for_transactions(self.cluster)
        self.followers.finish(written)
        judge = exactly_once.Reader(self.cluster, self.recorder, "judge", "read_committed")
        exactly_once.check(judge.read_all(), written, self.recorder)
        print(f"{sum(written)} records arrived exactly once, in {len(self.members.committed)} transactions")


class Administrator:
    """Makes one change of each kind at a time, with the command lines of both releases in turn."""

    def __init__(self, cluster, old):
        self.cluster, self.programs, self.names = cluster, itertools.cycle([old, NEW]), []

    def work(self):
        cluster, name = self.cluster, f"made-{len(self.names)}-"
        cluster.cli = next(self.programs)
        cluster.kraft("topics", "create", name, "--replication-factor", 3)
        cluster.kraft("configs", "alter", "topic", name, "--set", "retention.ms=86400000")
        cluster.kraft("quotas", "set", "producer_byte_rate=1000000", "--user", name)
        cluster.kraft("users", "add", name, "--password-file", "/dev/stdin", input="secret")
        cluster.kraft("acls", "allow", name, "read", "--group", name)
        self.names.append(name)
        cluster.cli = NEW

    def judge(self):
        for kind in ["topics", "quotas", "users", "acls"]:
            listed = self.cluster.kraft(kind, "list")
            assert all(name in listed for name in self.names), f"{kind} are lost: {listed}"
        for name in self.names:
            assert "86400000" in self.cluster.kraft("configs", "describe", "topic", name)


def newest_level() -> str:
    """The format level of this build's new clusters."""
    return output(call(NEW, "version")).split("format level ")[1].split()[0]


def served_strangers(cluster: OperatedNodes) -> int:
    """The number of nodes that speak the protocol between nodes with a command that has no secret."""
    addresses = [re.search(r"(?m)^listeners=\w+://([^,\s]+)", node.config.read_text())[1] for node in cluster.nodes]
    return sum(call(NEW, "quorum", "status", "--bootstrap-controller", at).returncode == 0 for at in addresses)


def check_stored_logs(cluster: OperatedNodes) -> None:
    """Nodes without `kraft up` keep no ledger of acknowledged records."""
    report = json.loads(call(NEW, "status", "--verify", "--output", "json", "--dir", cluster.dir).stdout)["verify"]
    unchecked = {what for gap in report["not_checked"] for what in gap["what"]}
    assert unchecked <= {"the acknowledged records"}, report
    assert {row["verdict"] for row in report["invariants"]} - {"nothing-to-check"} == {"holds"}, report


def upgrade_under_load(old, has_logins):
    settings = [word for setting in SETTINGS for word in ["--set", setting]]
    topics = [word for topic in ["in", "out"] for word in ["--topic", f"{topic}:{exactly_once.PARTITIONS}"]]
    with (history.Recorder() as recorder,
          OperatedNodes(old, *settings, *topics, has_logins=has_logins) as cluster,
          exactly_once.Members(cluster, recorder) as members):
        load, administrator = Load(cluster, recorder, members), Administrator(cluster, old)
        levels = cluster.levels()

        def roll(release, order):
            for node in (cluster.nodes[it - 1] for it in order):
                node.follow(NODE, release)
                administrator.work()
                assert cluster.levels() == levels, "a rollback is no longer possible"
                cluster.check_that_all_run()

        restart = load.longest_pause(lambda: roll(old, [4, 5, 6, 1, 2, 3]))
        print(f"restart of the old release: longest pause {restart:.2f} s", flush=True)
        steps = {
            "upgrade, brokers first": lambda: roll(NEW, [4, 5, 6, 1, 2, 3]),
            "rollback, in turn": lambda: roll(old, [1, 4, 2, 5, 3, 6]),
            "upgrade, controllers first": lambda: roll(NEW, [1, 2, 3, 4, 5, 6]),
            "raise of the level": lambda: print(cluster.nodes[3].follow(RAISE)),
        }
        for name, step in steps.items():
            pause = load.longest_pause(step)
            print(f"{name}: longest pause {pause:.2f} s", flush=True)
            assert pause <= restart + CLIENT_PAUSE_S, "clients wait longer than in a rolling restart"
        assert cluster.levels() == {newest_level()}
        assert served_strangers(cluster) == (0 if has_logins else len(cluster.nodes))
        cluster.kraft("features", "downgrade", "transaction.version=1")
        administrator.work()
        load.judge()
        administrator.judge()
        for node in reversed(cluster.nodes):
            node.stop()
        check_stored_logs(cluster)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--from", dest="old", type=pathlib.Path, metavar="PROGRAM", required=True)
    parser.add_argument("--sasl", action="store_true")
    arguments = parser.parse_args()
    upgrade_under_load(arguments.old.resolve(), arguments.sasl)


if __name__ == "__main__":
    run_main(main)
