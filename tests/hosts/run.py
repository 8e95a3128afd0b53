#!/usr/bin/env python3
"""Clusters on several hosts, under load.

    target/interop/venv/bin/python tests/hosts/run.py [--separate] [faults] [securing] [clocks]

The hosts are network namespaces that exist only for this script. It needs user namespaces, iproute2, OpenSSL 3, a C
compiler, and confluent-kafka, which tests/interop/run.py installs. Environment: KRAFT (the binary).
"""

import argparse
import pathlib
import socket

from confluent_kafka import KafkaError, Producer

from cluster import PASSWORDS, PORTS, Cluster
from harness import eventually, run, run_main
from load import PARTITIONS, Load
from network import CLIENTS, Network, isolate, name

HERE = pathlib.Path(__file__).resolve().parent


def add_application(cluster):
    cluster.kraft("users add app", input=PASSWORDS["app"].encode())
    cluster.kraft("acls allow app read write --topic orders --group orders")
    cluster.kraft(f"topics create orders --partitions {len(PARTITIONS)}")
    cluster.settle()
    return Load(cluster.profile("app"), "orders")


def roll(cluster, load):
    """The next node stops as soon as the probe allows it."""
    for host in cluster.ids:
        cluster.restart(host)
    load.continues()


def victims(cluster):
    """The hosts of the active controller and of a leader of the load, and all others. Combined, they are one host."""
    eventually("each broker leads a partition", lambda: cluster.leaders("orders") == set(cluster.brokers))
    active = cluster.active_controller()
    chosen = {active, cluster.brokers[cluster.controllers.index(active)]}
    return chosen, set(cluster.ids) - chosen


def faults(network, cluster):
    cluster.configure(["SASL_SSL"], {"leader.imbalance.check.interval.seconds": 1})
    cluster.format_and_start()
    load = add_application(cluster)

    def notice(others):
        """The clients continue while the fault lasts."""
        load.continues()
        eventually("no other node is settled", lambda: not any(cluster.probe(host, "/settled") for host in others))

    def recover(event):
        network.heal()
        load.report(f"{event}; settled {cluster.settle():.1f} s after its end")

    cut, others = victims(cluster)
    network.cut(cut, {CLIENTS, *others})
    network.cut({CLIENTS, *others}, cut)
    notice(others)
    recover("a silent cut")

    for direction in ["from", "to"]:
        cut, others = victims(cluster)
        network.cut(*((cut, others) if direction == "from" else (others, cut)))
        notice(others)
        assert all(cluster.probe(host, "/live") and not cluster.probe(host, "/settled") for host in cut)
        recover(f"a cut of the packets {direction} a host that clients still reach")

    cut, others = victims(cluster)
    network.cut(cut, [max(others)])
    notice([max(others)])
    recover("a cut of the packets from the active controller's host to one other")

    _, others = victims(cluster)
    first, second = others & set(cluster.brokers)
    network.cut([first], [second])
    notice([first, second])
    recover("a cut of the packets from one broker to another, while both reach the controller")

    moved, others = victims(cluster)
    for host in moved:
        network.unplug(host)
        cluster.kill(host)
        network.plug_in_elsewhere(host)
        cluster.start(host)
    recover("a host dies without closing its connections, and returns with another address")

    roll(cluster, load)
    load.report("a rolling restart")
    load.stop()
    load.verify(cluster.profile("app"))


def securing(_, cluster):
    """The steps of 'Securing a running cluster' in docs/security.md."""
    plaintext = {"allow.plaintext": "true"}
    lenient = plaintext | {"allow.everyone.if.no.acl.found": "true"}
    cluster.configure(["PLAINTEXT"], plaintext)
    cluster.format_and_start()
    cluster.kraft(f"topics create early --partitions {len(PARTITIONS)}", user=None)
    early = Load(cluster.profile(None), "early")

    cluster.configure(["PLAINTEXT", "SASL_SSL"], lenient | {"peer.tls.mode": "optional"})
    roll(cluster, early)
    early.report("a second listener, certificates and an authorizer")

    cluster.configure(["SASL_SSL", "PLAINTEXT"], lenient)
    roll(cluster, early)
    early.report("nodes need certificates, and use the new listener")

    load = add_application(cluster)
    early.stop()
    assert topic_error(cluster, "early") is None
    commit = "consume early --group early --from-beginning --exit-at-end"
    cluster.kraft(commit)
    eventually("the metrics have names", lambda: "early" in cluster.metrics())

    cluster.configure(["SASL_SSL"], {})
    roll(cluster, load)
    load.report("the old listener is removed, and only ACLs allow access")
    assert topic_error(cluster, "early").code() == KafkaError.TOPIC_AUTHORIZATION_FAILED
    cluster.kraft(commit)
    assert "early" not in cluster.metrics()
    for host in cluster.brokers:
        with socket.socket() as old:
            assert old.connect_ex((name(host), PORTS["PLAINTEXT"])) != 0
    load.stop()
    load.verify(cluster.profile("app"))
    early.verify(cluster.profile("admin"))


def topic_error(cluster, topic):
    return Producer(cluster.profile("app")).list_topics(topic, timeout=30).topics[topic].error


def clocks(_, cluster):
    library = cluster.dir / "fast_clock.so"
    run("cc", "-shared", "-fPIC", "-o", library, HERE / "fast_clock.c")
    cluster.configure(["SASL_SSL"], {})
    cluster.format_and_start()
    fast = max(set(cluster.ids) - {cluster.active_controller()})
    cluster.restart(fast, LD_PRELOAD=str(library))
    eventually("a warning", lambda: "clock differs" in cluster.log(fast))
    assert [host for host in cluster.ids if "clock differs" in cluster.log(host)] == [fast]
    print("  ok: only the host with the wrong clock warns")


def main():
    tests = {test.__name__: test for test in [faults, securing, clocks]}
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--separate", action="store_true", help="three controllers and three brokers, on six hosts")
    parser.add_argument("tests", nargs="*", default=list(tests))
    options = parser.parse_args()
    isolate()
    controllers = [1, 2, 3]
    brokers = [4, 5, 6] if options.separate else controllers
    network = Network({*controllers, *brokers})
    for test in options.tests:
        print(test, flush=True)
        with Cluster(controllers, brokers) as cluster:
            tests[test](network, cluster)


run_main(main)
