"""What must be true after each step of stories.py. These checks look at the cluster without any kit."""

import json
import os
import re
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from threading import Timer
from typing import Any


class Inspector:
    """Looks at the cluster that a kit has started for one story. `work` is the directory of its test, and `value` the result of the last cell, as text."""

    def __init__(self, dir: Path, work: Path) -> None:
        self.dir, self.work = dir, work
        self.value = ""
        self.victim = 0
        self.earlier: dict[int, Any] = {}

    def run(self, command: str, lines: str = "") -> str:
        done = subprocess.run([os.environ["KRAFT"], *command.split(), "--dir", self.dir], input=lines, capture_output=True,
                              text=True, check=False)
        assert done.returncode == 0, f"kraft {command}: {done.stderr}"
        return done.stdout

    def ask(self, command: str) -> Any:
        return json.loads(self.run(f"{command} --output json"))

    def read(self, topic: str) -> list[str]:
        return self.run(f"consume {topic} --from-beginning --exit-at-end").split()

    def processes(self) -> dict[int, Any]:
        return {it["id"]: it["process"] for it in json.loads((self.dir / "supervisor.json").read_text())["nodes"]}

    def ended(self) -> list[int]:
        """The nodes that have lost their process since `settle`."""
        return [node for node, process in self.processes().items() if process != self.earlier[node]]

    def states(self) -> list[str]:
        return [it["state"] for it in self.ask("status")["nodes"]]

    def partitions(self) -> list[dict[str, Any]]:
        return self.ask("topics describe orders")[0]["partitions"]

    def settle(self) -> None:
        self.run("heal --all")
        self.earlier = self.processes()

    def find(self, victim: Callable[[], int]) -> None:
        self.settle()
        self.victim = eventually(victim)

    def has_faults(self, *faults: str) -> None:
        same(self.ask("status")["faults"], list(faults))

    def has_returned(self, *parts: str) -> None:
        assert all(part in self.value for part in parts), f"{self.value} lacks some of {parts}"


def same(found: object, expected: object) -> None:
    assert found == expected, f"found {found}, expected {expected}"


def eventually(condition: Callable[[], Any]) -> Any:
    deadline = time.monotonic() + 60
    while not (result := condition()):
        assert time.monotonic() < deadline, "it has not happened in a minute"
        time.sleep(0.02)
    return result


def options_are_in_force(it: Inspector) -> None:
    it.run("topics create plain")
    partitions = {topic["name"]: topic["partitions"] for topic in it.ask("topics list")}
    same((len(it.processes()), partitions["orders"], partitions["plain"], it.read("stock")), (1, 3, 2, ["apples"]))
    same(partitions.get("declared"), 4)
    assert "order" in it.run("schemas list").split()


def is_whole(it: Inspector) -> None:
    same(set(it.states()), {"running"})
    it.has_faults()


def answers(it: Inspector, written: list[str]) -> None:
    it.has_faults("produce of 'orders' is answered with REQUEST_TIMED_OUT, 3 times")
    # Without idempotence, each attempt that is executed leaves a record.
    before = it.read("orders")
    it.run("produce orders --partition 0 --acks 1", "try")
    same(it.read("orders"), before + written)


def has_properties(it: Inspector, java: str, librdkafka: str) -> None:
    file = it.dir / "secure" / (java if it.work.name == "java" else librdkafka)
    it.has_returned(*re.split("[=\n]", file.read_text()))


def write_twice(it: Inspector) -> None:
    it.run("topics create prices --partitions 1 --config cleanup.policy=compact")
    it.run("produce prices --key-separator :", "k:old\nk:new\n")


def await_a_fault(it: Inspector) -> None:
    def has_come() -> bool:
        status = it.ask("status")
        return status["faults"] or any(node["last_exit"] or node["state"] != "running" for node in status["nodes"])

    eventually(has_come)


CUT = ["nodes 1 and 2 are cut off", "nodes 1 and 3 are cut off"]

CHECKS: dict[str, Callable[[Inspector], object]] = {
    # Steps between the cells.
    "settle": Inspector.settle,
    "find the leader": lambda it: it.find(lambda: it.partitions()[0]["leader"]),
    "find the controller": lambda it: it.find(lambda: it.ask("status")["active_controller"]),
    "find the coordinator": lambda it: it.find(lambda: it.ask("groups describe billing")[0]["coordinator"]),
    "a group reads": lambda it: (it.run("produce orders", "one"), it.read("orders --group billing")),
    "a weak write": lambda it: it.run("produce orders --acks 1", "hasty"),
    "a key is written twice": write_twice,
    "a safe write": lambda it: it.run("produce orders --partition 0", "paid"),
    "a fault comes": await_a_fault,
    "a node is away for a second": lambda it: (it.run("kill 3 --stay-down"), Timer(1, it.run, ["restart 3"]).start()),
    "an outage": lambda it: it.run(f"kill --stay-down {' '.join(map(str, it.processes()))}"),
    "the options are in force": options_are_in_force,
    "one broker apart": lambda it: same([node["roles"] for node in it.ask("status")["nodes"]][3:], [["broker"]]),
    "the same cluster is whole": is_whole,
    # The effects of the cells.
    "bootstrap servers": lambda it: it.has_returned(*it.ask("status")["bootstrap"]),
    "schema registry": lambda it: it.has_returned(it.ask("status")["schema_registry"]),
    "client properties": lambda it: has_properties(it, "client.properties", "librdkafka.conf"),
    "properties with a login": lambda it: has_properties(it, "app.properties", "app.conf"),
    "kill a leader": lambda it: same(it.ended(), [it.victim]),
    "kill the controller": lambda it: same(it.ended(), [it.victim]),
    "kill a coordinator": lambda it: same(it.ended(), [it.victim]),
    "kill two nodes": lambda it: same(it.ended(), [1, 2]),
    "keep a node down": lambda it: same(it.states(), ["held"]),
    "power failure": lambda it: (it.run("heal --all"), same(it.ended(), [1]), same(len(it.read("orders")), 1)),
    "lose a disk": lambda it: eventually(lambda: "a checkpoint is lost" in (it.dir / "node-1/node.log").read_text()),
    "restart": is_whole,
    "rolling restart": lambda it: same(it.ended(), [1]),
    "pause": lambda it: same(it.states(), ["paused"]),
    "resume": is_whole,
    "cut a node off": lambda it: it.has_faults(*CUT),
    "cut one link": lambda it: it.has_faults(CUT[0]),
    "cut clients off, too": lambda it: it.has_faults(*CUT, "no client reaches node 1"),
    "cut one direction": lambda it: it.has_faults("nothing from node 2 reaches node 1"),
    "a slow disk": lambda it: it.has_faults("the disk of node 1 is slow: 20 ms"),
    "latency": lambda it: it.has_faults(f"node {it.victim} is slow: 20 ms"),
    "error responses": lambda it: answers(it, ["try"]),
    "errors after the effect": lambda it: answers(it, ["try"] * 4),
    "hold requests": lambda it: it.has_faults("produce of 'orders' is held before it takes effect"),
    "hold responses": lambda it: it.has_faults("produce of 'orders' is held after it takes effect"),
    "hold a whole API": lambda it: it.has_faults("end-txn is held before it takes effect"),
    "heal": lambda it: it.has_faults(),
    "heal, and start all nodes": is_whole,
    "wait until in sync": is_whole,
    "skip time": lambda it: same(it.read("orders"), []),
    "compact": lambda it: same(it.read("prices"), ["new"]),
    "save a fixture": lambda it: (it.work / "shop.tar").unlink(),
    "add a node": lambda it: same((it.value, list(it.processes())), ("2", [1, 2])),
    "balance": lambda it: same([broker["replicas"] > 0 for broker in it.ask("brokers list")["brokers"]], [True, True]),
    "remove a node": lambda it: same(it.states(), ["running"]),
    "any command": lambda it: it.has_returned("orders", "stock"),
    "findings": lambda it: it.has_returned("weak-acks", "set acks=all"),
    "diagnosis": lambda it: it.has_returned("weak-acks", " 1 | INFO"),
    "verify now": is_whole,
    "conclude now": is_whole,
}
