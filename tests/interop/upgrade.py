#!/usr/bin/env python3
"""Upgrades running clusters from earlier releases to this build, by the commands of docs/upgrading.md.

    tests/interop/upgrade.py --from PROGRAM [--sasl] [--first PROGRAM]

Three controllers and three brokers of the release in --from carry the transactional load of exactly_once.py. They are
restarted node by node, upgraded, rolled back and upgraded again, with administration after each node. Then the format
level is raised, if this build has a higher one. The script fails if

* a node ends by itself, or a record or an administrative change is lost;
* clients wait longer than during the plain restart, by more than their own pauses between attempts;
* the level can be raised while a node has the old release, or the error does not name that node;
* the old release starts on a directory afterwards, or changes it.

With --sasl all listeners have SASL, and there is no peer.tls.*. The script then also fails if two upgraded nodes have a link
without a login, if the level can be raised while a broker lacks its login, or if a listener serves a stranger afterwards.

--first is the release of format level 1, which has no groups: a mixed cluster must refuse what would stop its nodes.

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
from upgrade_nodes import BROKERS_LOGIN, OperatedNodes, call, output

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


def named(error):
    """The nodes that an error calls old."""
    found = re.search(r"(?:Nodes?|Controller|brokers:) ([\d, ]+)(?:ha|supports|\))", error)
    assert found, error
    return {int(it) for it in re.findall(r"\d+", found[1])}


def newest_level() -> str:
    """The format level of this build's new clusters."""
    return output(call(NEW, "version")).split("format level ")[1].split()[0]


def check_that_the_level_stays(cluster, level, can_rise):
    old = {node.id for node in cluster.nodes if node.release != NEW}
    if old and can_rise:
        # Without a name the command asks for the newest level of a broker, which may be the present one.
        wanted = [] if level == "1" else [f"kraft.format={int(level) + 1}"]
        found = named(cluster.refusal("features", "upgrade", *wanted))
        # A broker that has just started, or is the only one to ask, may not know all of them.
        assert found and found <= old, f"{found} are called old, but {old} are"
    if level == "1":
        cluster.refusal("features", "downgrade", "transaction.version=1")
    assert all(node.level() == level for node in cluster.nodes)


def check_that_a_missing_login_keeps_the_level(cluster: OperatedNodes) -> None:
    for node in cluster.nodes:
        assert "the link has no login" not in (node.folder / "node.log").read_text(), f"see the log of node {node.id}"
    broker = cluster.nodes[-1]
    whole = broker.config.read_text()
    broker.config.write_text(whole.replace(BROKERS_LOGIN, ""))
    broker.follow(NODE)
    refusal = cluster.refusal("features", "upgrade")
    assert named(refusal) == {broker.id}, refusal
    assert "nodes cannot log in to each other" in (broker.folder / "node.log").read_text()
    broker.config.write_text(whole)
    broker.follow(NODE)


def served_strangers(cluster: OperatedNodes) -> int:
    """The number of nodes that speak the protocol between nodes with a command that has no secret."""
    addresses = [re.search(r"(?m)^listeners=\w+://([^,\s]+)", node.config.read_text())[1] for node in cluster.nodes]
    return sum(call(NEW, "quorum", "status", "--bootstrap-controller", at).returncode == 0 for at in addresses)


def check_that_it_is_refused(node, old):
    node.stop()
    before = node.files()
    done = call(old, "node", "--config", node.config)
    assert done.returncode == 1 and re.search("is formatted as version|this release reads levels up to", done.stderr), done
    assert node.files() == before, f"the old release has changed the directory of node {node.id}"
    node.start()
    node.follow(NODE)


def upgrade_under_load(old, has_logins):
    settings = [word for setting in SETTINGS for word in ["--set", setting]]
    topics = [word for topic in ["in", "out"] for word in ["--topic", f"{topic}:{exactly_once.PARTITIONS}"]]
    with (history.Recorder() as recorder,
          OperatedNodes(old, *settings, *topics, has_logins=has_logins) as cluster,
          exactly_once.Members(cluster, recorder) as members):
        load, administrator = Load(cluster, recorder, members), Administrator(cluster, old)
        level = cluster.nodes[0].level()
        can_rise = level != newest_level()

        def roll(release, order):
            for node in (cluster.nodes[it - 1] for it in order):
                node.follow(NODE, release)
                administrator.work()
                check_that_the_level_stays(cluster, level, can_rise)
                cluster.check_that_all_run()

        def raise_level() -> None:
            if has_logins:
                check_that_a_missing_login_keeps_the_level(cluster)
                assert served_strangers(cluster) == len(cluster.nodes), "an old release could not come back"
            print(cluster.nodes[3].follow(RAISE))

        restart = load.longest_pause(lambda: roll(old, [4, 5, 6, 1, 2, 3]))
        print(f"restart of the old release: longest pause {restart:.2f} s", flush=True)
        steps = {
            "upgrade, brokers first": lambda: roll(NEW, [4, 5, 6, 1, 2, 3]),
            "rollback, in turn": lambda: roll(old, [1, 4, 2, 5, 3, 6]),
            "upgrade, controllers first": lambda: roll(NEW, [1, 2, 3, 4, 5, 6]),
        }
        if can_rise:
            steps["raise of the level"] = raise_level
        else:
            print(f"both releases have format level {level}: there is none to raise", flush=True)
        for name, step in steps.items():
            pause = load.longest_pause(step)
            print(f"{name}: longest pause {pause:.2f} s", flush=True)
            assert pause <= restart + CLIENT_PAUSE_S, "clients wait longer than in a rolling restart"
        assert not has_logins or served_strangers(cluster) == 0
        cluster.kraft("features", "downgrade", "transaction.version=1")
        if can_rise:
            for node in cluster.nodes:
                check_that_it_is_refused(node, old)
        administrator.work()
        load.judge()
        administrator.judge()
        for node in reversed(cluster.nodes):
            node.stop()
        output(call(NEW, "status", "--verify", "--dir", cluster.dir))


def upgrade_from_the_first_level(first):
    with OperatedNodes(first, "--controllers", 1, "--brokers", 3) as cluster:
        cluster.kraft("topics", "create", "orders", "--replication-factor", 3)
        cluster.cli, quota = NEW, ["quotas", "set", "producer_byte_rate=1000000", "--user", "ann"]
        # The broker that is upgraded first. An old one does not have the API for quotas.
        cluster.bootstrap = cluster.bootstrap.split(",")[0]
        for count, node in enumerate(cluster.nodes, 1):
            node.stop()
            node.program.unlink()
            node.program.symlink_to(NEW)
            node.start()
            cluster.wait_for("topics", "describe", "orders", "--output", "json", check=is_in_sync)
            cluster.kraft("produce", "orders", input=f"{count}\n")
            if count > 1 and (old := {it.id for it in cluster.nodes[count:]}):
                assert named(cluster.refusal(*quota)) == old
                assert named(cluster.refusal("features", "upgrade")) == old
            cluster.check_that_all_run()
        cluster.kraft(*quota)
        cluster.kraft("features", "upgrade")
        assert cluster.kraft("consume", "orders", "--group", "g", "--from-beginning", "--exit-at-end").split() == list("1234")
        print("a cluster with nodes of format level 1 refuses quotas until the last one is upgraded")


def is_in_sync(described):
    return len(json.loads(described)[0]["partitions"][0]["isr"]) == 3


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--from", dest="old", type=pathlib.Path, metavar="PROGRAM")
    parser.add_argument("--sasl", action="store_true")
    parser.add_argument("--first", type=pathlib.Path, metavar="PROGRAM")
    arguments = parser.parse_args()
    if not arguments.old and not arguments.first:
        parser.error("name a release with --from or --first")
    if arguments.first:
        upgrade_from_the_first_level(arguments.first.resolve())
    if arguments.old:
        upgrade_under_load(arguments.old.resolve(), arguments.sasl)


if __name__ == "__main__":
    run_main(main)
