"""Kafka clusters for tests: real brokers, one process each, which the test may kill."""

from __future__ import annotations

import json
import os
import pathlib
import shutil
import subprocess
import sys
import sysconfig
import warnings
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, fields
from datetime import timedelta
from typing import Literal


def binary():
    """The `kraft` command: KRAFT, the one of this package, or the one on the PATH."""
    if sys.platform == "win32":
        raise OSError("kraft does not run on Windows: run the tests in WSL 2")
    installed = pathlib.Path(sysconfig.get_path("scripts")) / "kraft"
    found = os.environ.get("KRAFT") or (installed if installed.exists() else shutil.which("kraft"))
    if not found:
        raise FileNotFoundError("there is no kraft command: install kraft-kafka's wheel, or set KRAFT to its path")
    return str(found)


class KraftError(Exception):
    """A `kraft` command has failed. The message is its output."""


@dataclass(frozen=True)
class Finding:
    """A mistake of a client, such as the kind "weak-acks". `group` is empty if it is about no group."""

    kind: str
    level: Literal["happened", "at-risk", "note"]
    client: str
    group: str
    count: int
    what: str
    evidence: str
    cure: str


class Kafka:
    """A running cluster. It ends with `stop`, with its `with` block, or with this process.

    A `with` block ends with `conclude` only if the cluster is `strict`."""

    def __init__(self, topics=(), combined=None, config=None, *,
                 fixture: str | os.PathLike[str] | None = None, report: bool = False, chaos: bool = False,
                 strict: bool = False, schemas: Mapping[str, str | os.PathLike[str]] | None = None,
                 seed: int | None = None, allow: Iterable[str] = (), secure: bool = False,
                 arguments: Iterable[str] = (), apply: str | os.PathLike[str] | None = None) -> None:
        """topics: names, or "NAME:PARTITIONS". combined: the number of nodes, each broker and controller (3).
        fixture: a file of `save`, or a directory of TOPIC.jsonl files. report: observe the clients, for `findings`.
        chaos: break the cluster where the clients work, until `conclude`. strict: `conclude` fails for a finding.
        schemas: for each subject a file, which is registered at the start. seed: the order of the chaos's faults.
        allow: kinds of findings that become notes, and "acknowledged-loss" if the test loses records on purpose.
        secure: TLS and logins, see `properties`. arguments: more of `kraft up`.
        apply: a file of `kraft export`, with topics, ACLs and quotas."""
        arguments = _listed(arguments)
        if combined is not None:
            arguments += ["--combined", str(combined)]
        elif not any(it.startswith(("--combined", "--brokers", "--controllers")) for it in arguments):
            arguments += ["--combined", "3"]
        if isinstance(topics, Mapping):
            warnings.warn('only the keys of `topics` count: for partitions, write topics=["orders:3"]', stacklevel=2)
        for topic in _listed(topics):
            arguments += ["--topic", topic]
        for key, value in (config or {}).items():
            arguments += ["--set", f"{key}={value}"]
        for subject, file in (schemas or {}).items():
            arguments += ["--schema", f"{subject}={os.fspath(file)}"]
        if apply is not None:
            arguments += ["--apply", os.fspath(apply)]
        if fixture is not None:
            arguments += ["--fixture", os.fspath(fixture)]
        if report or strict or allow:
            arguments.append("--report")
        if chaos:
            arguments.append("--chaos")
        if seed is not None:
            arguments += ["--seed", str(seed)]
        if secure:
            arguments.append("--secure")
        self._strict, self._allow = strict, [f"--allow={kind}" for kind in _listed(allow)]
        _bypass_proxy()
        self._process = subprocess.Popen([binary(), "up", "--ephemeral", "--output", "json", *arguments],
                                         stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        try:
            started = self._process.stdout.readline()
        except BaseException:  # Ctrl-C, or a plug-in's timeout
            self.stop()
            raise
        if not started:
            raise KraftError(self._process.communicate()[1].decode())
        started = json.loads(started)
        self.dir = started["dir"]
        #: The URL of the schema registry. Empty if the `kraft` command has none.
        self.schema_registry: str = started.get("schema_registry") or ""
        self.brokers = started["bootstrap"]
        self.bootstrap = ",".join(self.brokers)
        if self._allow:
            try:
                self.findings()  # refuses unknown kinds before the tests have run
            except KraftError:
                self.stop()
                raise

    def run(self, *command):
        """Runs a `kraft` command on this cluster, and returns its output."""
        done = subprocess.run([binary(), *command, "--dir", self.dir], capture_output=True, text=True,
                              stdin=subprocess.DEVNULL)
        if done.returncode:
            raise KraftError(done.stderr + done.stdout)
        return done.stdout

    def properties(self, user: str | None = None) -> dict[str, str]:
        """All that confluent-kafka needs to connect. With `secure`, the user "app" or "admin" logs in with a password, and
        the default has the super user's certificate."""
        login = [] if user is None else ["--user", user]
        return json.loads(self.run("status", "--properties", "librdkafka", *login, "--output", "json"))

    def kill(self, *nodes, stay_down=False, power_failure=False, lose_disk=False, **roles):
        """kill -9. Without `stay_down` the nodes start again. With `power_failure` they lose the records that they have not
        synced, and with `lose_disk` the logs of all topics."""
        flags = ["--stay-down"] * stay_down + ["--power-failure"] * power_failure + ["--lose-disk"] * lose_disk
        self.run("kill", *_select(nodes, **roles), *flags)

    def pause(self, *nodes, **roles):
        """The nodes stop responding, and keep their connections."""
        self.run("pause", *_select(nodes, **roles))

    def resume(self):
        self.run("resume")

    def restart(self, *nodes, **roles):
        """An orderly stop and a start."""
        self.run("restart", *_select(nodes, **roles))

    def roll(self) -> None:
        """Restarts all nodes, one after the other."""
        self.run("roll")

    def cut(self, *nodes, clients=False, one_way: bool = False, **roles):
        """Nothing is delivered any more: between this node and the others, or between these two nodes. With `clients`
        no client reaches the node either. With `one_way` only what the first node sends to the second is dropped."""
        self.run("cut", *_select(nodes, **roles), *["--clients"] * clients, *["--one-way"] * one_way)

    def slow(
        self, node: int | None = None, delay: str | timedelta | None = None, disk: bool = False, **roles: str | bool
    ) -> None:
        """Everything arrives later at the node: "200ms". With `disk` each of its syncs takes longer instead."""
        if delay is None:
            raise TypeError('slow() needs a delay, such as delay="200ms"')
        self.run("slow", *_select([] if node is None else [node], **roles), _duration(delay), *["--disk"] * disk)

    def answer(self, api, of, error, times=1, executed: bool = False):
        """The next requests get an error: "produce", "orders/0", "NOT_LEADER_OR_FOLLOWER". If `executed`, they take effect."""
        self.run("answer", api, str(of), str(error), "--times", str(times), *["--executed"] * executed)

    def hold(self, api: str, of: str | None = None, executed: bool = False) -> None:
        """Requests wait at the brokers until `heal`: "offset-commit", "billing". If `executed`, only their responses do."""
        self.run("hold", api, *([] if of is None else [of]), *["--executed"] * executed)

    def heal(self):
        """Ends all cuts, delays, holds and ordered answers, and resumes paused nodes."""
        self.run("heal")

    def add(self, role: str = "broker") -> int:
        """Adds a "broker" or a "controller", and returns its id. A broker is empty until `balance`."""
        return self._scale("add", role)

    def remove(self, node: int) -> None:
        """Moves a node's replicas to others, and removes it."""
        self._scale("remove", str(node), "--drain")

    def balance(self) -> None:
        """Evens out replicas and leaders among the brokers."""
        self.run("balance")

    def _scale(self, *command: str) -> int:
        answer = json.loads(self.run(*command, "--output", "json"))
        self.brokers = answer["bootstrap"]
        self.bootstrap = ",".join(self.brokers)
        return answer["id"]

    def advance(self, time: str | timedelta) -> None:
        """Skips time, such as "8d". Returns when all that becomes due is done: retention, compaction, timeouts."""
        self.run("clock", "advance", _duration(time))

    def compact(self, topic: str) -> None:
        """Compacts a topic now. Tombstones stay for their delete.retention.ms."""
        self.run("topics", "compact", topic)

    def save(self, file: str | os.PathLike[str]) -> None:
        """Writes the topics and the groups' offsets to a file, for `fixture`."""
        self.run("fixture", "save", os.fspath(file))

    def findings(self) -> list[Finding]:
        """What the clients have done wrong so far. Needs `report=True`."""
        found = json.loads(self.run("report", *self._allow, "--output", "json"))["findings"]
        return [Finding(*(it[field.name] for field in fields(Finding))) for it in found]

    def wait(self, *topics):
        """Waits until all replicas of these topics are in sync; of all topics if none is named."""
        self.run("wait", *topics)

    def verify(self):
        """Fails if an acknowledged record is lost, or another guarantee is broken."""
        self.run("status", "--verify", *self._allow)

    def restore(self) -> None:
        """Ends all faults, starts the nodes that are down, and waits until all replicas are in sync."""
        self.run("heal", "--all")

    def conclude(self) -> None:
        """Ends the chaos and all faults, starts the nodes that are down, verifies, and gives the verdict of `strict`."""
        self.run("heal", "--chaos", "--verify", *self._allow, *["--strict"] * self._strict)

    def diagnosis(self) -> str:
        """The nodes' states and last log lines, and the findings. It ends the chaos, to list its faults."""
        try:
            return self.run("status", "--diagnose")
        except KraftError as error:  # it must not hide the failure that it is to explain
            return str(error)

    def stop(self):
        self._process.stdin.close()
        self._process.terminate()  # a child that this process has forked may hold the other end of the pipe
        self._process.wait()
        self._process.stdout.close()
        self._process.stderr.close()

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        try:
            if failure and issubclass(failure, Exception):
                print(self.diagnosis(), file=sys.stderr)
            elif self._strict and not failure and self._process.returncode is None:
                self.conclude()
        finally:
            self.stop()


def _bypass_proxy() -> None:
    """Lets this process reach the schema registry directly, if its environment names a proxy."""
    if not any(value and name.lower() in ("http_proxy", "https_proxy", "all_proxy") for name, value in os.environ.items()):
        return
    fallback = os.environ.get("no_proxy") or os.environ.get("NO_PROXY")
    for name in "no_proxy", "NO_PROXY":
        hosts = [host.strip() for host in (os.environ.get(name) or fallback or "").split(",") if host.strip()]
        if hosts != ["*"] and "127.0.0.1" not in hosts:
            os.environ[name] = ",".join([*hosts, "127.0.0.1"])


def _listed(values: Iterable[str]) -> list[str]:
    """A single string is one value, not its letters."""
    return [values] if isinstance(values, str) else list(values)


def _duration(time: str | timedelta) -> str:
    if not isinstance(time, (str, timedelta)):
        raise TypeError(f'{time!r} has no unit: use a text such as "200ms" or "8d", or a timedelta')
    return time if isinstance(time, str) else f"{time // timedelta(milliseconds=1)}ms"


def _select(nodes, leader=None, controller=False, coordinator=None):
    selected = [str(node) for node in nodes]
    selected += ["--leader", leader] if leader else []
    selected += ["--coordinator", coordinator] if coordinator else []
    return selected + ["--controller"] * controller
