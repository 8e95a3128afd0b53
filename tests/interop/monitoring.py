#!/usr/bin/env python3
"""Prometheus scrapes a cluster of `kraft up` with the files of dist/monitoring, whose times are shortened.

No alert fires in a healthy cluster, each one does after its fault, and each query of the dashboard has data.
Without a `prometheus` on the PATH, this unpacks Debian's. Environment: KRAFT.
"""

import contextlib
import json
import re
import shutil
import socket
import subprocess
import tempfile
import urllib.parse
import urllib.request
from pathlib import Path

from harness import CACHE, KRAFT, ROOT, eventually, free_port, run, run_main

FILES = ROOT / "dist/monitoring"
SETTINGS = ["log.scrub.interval.ms=500", "log.cleaner.backoff.ms=200", "group.initial.rebalance.delay.ms=0"]


def program():
    unpacked = CACHE / "prometheus/usr/bin/prometheus"
    if not shutil.which("prometheus") and not unpacked.exists():
        CACHE.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory() as folder:
            subprocess.run(["apt-get", "update", "-qq"], check=False)
            run("apt-get", "download", "prometheus", cwd=folder)
            run("dpkg", "--extract", *Path(folder).glob("*.deb"), CACHE / "prometheus")
    return shutil.which("prometheus") or unpacked


class Watched:
    """A cluster with its Prometheus."""

    def __init__(self, stack):
        self.dir, self.address, self.fired = Path(stack.enter_context(tempfile.TemporaryDirectory())), f"127.0.0.1:{free_port()}", set()
        stack.callback(self.kraft, "down --force")
        self.started = json.loads(self.kraft("up --detach --port=0 --ui-port=0 --output=json --set=" + " --set=".join(SETTINGS)))
        config = (FILES / "prometheus.yml").read_text().replace("15s", "1s")
        (self.dir / "prometheus.yml").write_text(config.replace("127.0.0.1:9080", self.started["page"].removeprefix("http://")))
        rules = re.sub(r"\[\d+[mh]\]", "[15s]", (FILES / "alerts.yml").read_text())
        (self.dir / "alerts.yml").write_text(re.sub(r"for: \w+", "for: 0s", rules))
        command = [program(), "--config.file=prometheus.yml", "--storage.tsdb.path=data", "--log.level=warn"]
        stack.callback(stack.enter_context(subprocess.Popen([*command, "--web.listen-address", self.address], cwd=self.dir)).kill)

    def kraft(self, line, records=b""):
        return run(KRAFT, *line.split(), "--dir", self.dir / "cluster", input=records)

    def query(self, query):
        with (contextlib.suppress(OSError),
              urllib.request.urlopen(f"http://{self.address}/api/v1/query?query={urllib.parse.quote(query)}") as response):
            return [float(it["value"][1]) for it in json.load(response)["data"]["result"] if it["value"][1] != "NaN"]

    def shows(self, query):
        eventually(query, lambda: self.query(query))

    def fires(self, alerts, meanwhile=lambda: None):
        for alert in alerts.split():
            query = f'ALERTS{{alertname="Kraft{alert}", alertstate="firing"}}'
            eventually(f"{alert} fires", lambda query=query: (meanwhile(), self.query(query))[1])
            self.fired.add(alert)

    def write(self):
        self.kraft("produce orders", b"an order\n")

    def read(self):
        self.kraft("consume orders --group readers --from-beginning --exit-at-end")


def work(it):
    it.kraft("topics create orders")
    it.kraft("topics create single --partitions 3 --replication-factor 1")
    it.kraft("topics create table --config cleanup.policy=compact --config segment.ms=1")
    it.kraft("produce orders", b"an order\n" * 7)
    it.kraft("consume orders --from-beginning --exit-at-end")
    it.shows('count(up{instance=~"node-.*"} == 1) == 6')
    it.shows('sum(kraft_topic_records_in_total{topic="orders"}) == 7')
    it.shows('kraft_topic_bytes_out_total{topic="orders"} == kraft_topic_bytes_in_total')
    eventually("a compaction", lambda: (it.kraft("produce table --key k", b"a value\n" * 9),
                                        it.query("kraft_compaction_removed_bytes_total > 0 and kraft_compactions_total > 0"))[1])
    disk = shutil.disk_usage(it.dir)
    is_really_low = disk.free < max(disk.total / 16, 3 * 2**30)
    wrong = 'ALERTS{alertname!="KraftDiskLow"}' if is_really_low else "ALERTS"
    it.shows(f"absent({wrong}) and on () count_over_time(up[1m]) > 3")


def trouble_clients(it):
    it.fires("FrequentRebalances", it.read)
    it.fires("RequestErrors", lambda: (it.kraft("answer produce orders NOT_ENOUGH_REPLICAS"), it.write()))
    it.shows('kraft_request_errors_total{api="Produce", error="NOT_ENOUGH_REPLICAS"}')
    it.kraft("slow 4 5 6 300ms")
    it.fires("SlowProduce", it.write)
    it.kraft("heal")
    it.fires("GroupStalled", it.write)
    it.kraft("configs alter broker 4 --set max.connections=20")
    with contextlib.ExitStack() as stack:
        for _ in range(17):
            connection = stack.enter_context(socket.create_connection(it.started["bootstrap"][0].split(":")))
            connection.sendall(bytes.fromhex("0000000a 0012 0000 00000001 0000"))  # ApiVersions
        it.fires("ConnectionsNearLimit")


def break_nodes(it):
    with next(it.dir.glob("cluster/node-5/data/orders-0/*.log")).open("r+b") as log:
        log.seek(70)
        log.write(b"rot")
    it.fires("LogDamage")
    with (it.dir / "cluster/node-4/node.properties").open("a") as properties:
        properties.write(f"log.min.free.bytes={2**62}\n")
    it.kraft("restart 4")
    it.fires("DiskLow DiskFull")
    it.kraft("kill 4 --stay-down")
    it.fires("NodeDown BrokerFenced PartitionsWithoutLeader UnderReplicated")
    it.kraft("kill 5 --stay-down")
    it.fires("UnderMinIsr")
    it.kraft("kill 6 --stay-down")
    it.shows("count(kraft_partitions_without_leader > 3 and kraft_brokers_registered == 3 and kraft_brokers_active == 0) == 3")
    it.kraft("kill 1 2 --stay-down")
    it.fires("NoActiveController")


def main():
    queries = [it["expr"] for panel in json.loads((FILES / "dashboard.json").read_text())["panels"] for it in panel["targets"]]
    with contextlib.ExitStack() as stack:
        it = Watched(stack)
        work(it)
        trouble_clients(it)
        for query in queries:
            it.shows(query.replace("$job", "kraft").replace("$__rate_interval", "10m"))
        break_nodes(it)
    assert it.fired == set(re.findall(r"alert: Kraft(\w+)", (FILES / "alerts.yml").read_text()))
    print(f"{len(it.fired)} alerts have fired, and {len(queries)} queries have data")


if __name__ == "__main__":
    run_main(main)
