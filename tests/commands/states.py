#!/usr/bin/env python3
"""Runs every administrative command in each state of a cluster: states.py [STATE]... [COMMAND]...

    states.py no-quorum topics 'acls remove'

The commands come from the program's help, and what is right for each from state_cases.py. Each must end in time, with
the right answer or the right cause, and print only JSON. A dry run ends as the real run does, and changes nothing. A
failed command has changed nothing, or says so.

Environment: KRAFT (the program, by default target/release/kraft).
"""

import functools
import json
import os
import re
import subprocess
import sys
import tempfile
import textwrap
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from harness import KRAFT, KraftUp, eventually, run, run_main, until
from state_cases import (
    BLIND_TO_RIGHTS,
    BROKER_DOWN,
    CASES,
    FEW_RIGHTS,
    FILES,
    GROUPS,
    NO_LEADER,
    NO_QUORUM,
    STATES,
    TOPICS,
    WITHOUT_CLUSTER,
    Case,
)
from transaction import transact

TIMEOUT_S = 4
# A process needs this to start on a busy machine. It is less than the timeout, so a command that waits twice fails.
ALLOWANCE_S = 3.5
# Brokers learn of a change within this time.
REPLAY_S = 5
COMMANDS_AT_ONCE = 8
STATES_AT_ONCE = 2
# The help lists these under other headings than "Administration".
FURTHER_FAMILIES = ["topics", "groups", "health", "schemas", "fixture"]
ADMISSION = r"may (still|yet|have)|stays"
SETTINGS = {"offsets.topic.num.partitions": 2, "transaction.state.log.num.partitions": 2, "min.insync.replicas": 1,
            "transaction.state.log.min.isr": 1, "auto.leader.rebalance.enable": "false"}
OPEN_ACLS = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS"}


@functools.cache
def help_of(command: str) -> str:
    return run(KRAFT, *command.split(), "--help").decode()


def listed(command: str, heading: str) -> list[str]:
    section = help_of(command).partition(f"\n{heading}")[2].partition("\n\n")[0]
    return [name for name in re.findall(r"^  ([a-z][\w-]*)", section, re.MULTILINE) if name != "help"]


@functools.cache
def commands() -> list[str]:
    families = listed("", "Administration")
    assert "acls" in families, "the help has no section 'Administration'"
    return [f"{family} {name}".strip() for family in families + FURTHER_FAMILIES for name in listed(family, "Commands:") or [""]]


def command_of(case: Case) -> str:
    """It is empty if the program has no such command."""
    return next((command for command in commands() if f"{case.line} ".startswith(f"{command} ")), "")


def has_option(command: str, option: str) -> bool:
    return bool(re.search(rf"^ +(-\w, )?{option}\b", help_of(command), re.MULTILINE))


def gaps() -> Iterator[str]:
    for command in sorted(set(commands()) - WITHOUT_CLUSTER):
        own = [case for case in CASES if command_of(case) == command]
        if not own:
            yield f"kraft {command}: it has no case in state_cases.py"
        elif any(case.is_change for case in own) != has_option(command, "--dry-run"):
            lack = "a case that changes something" if has_option(command, "--dry-run") else "--dry-run"
            yield f"kraft {command}: it lacks {lack}"


@dataclass
class Outcome:
    case: Case
    is_dry_run: bool
    code: int | None
    output: str
    said: str
    seconds: float

    def faults(self, state: str) -> Iterator[str]:
        if self.seconds > TIMEOUT_S + ALLOWANCE_S:
            yield f"it took {self.seconds:.1f} s with a timeout of {TIMEOUT_S} s"
        answer = ""
        if self.output or self.code in (0, 3):
            try:
                answer = json.dumps(json.loads(self.output), separators=(",", ":"))
            except ValueError:
                yield "its output is not JSON"
        if self.is_dry_run and state == FEW_RIGHTS and command_of(self.case) in BLIND_TO_RIGHTS:
            return
        wanted = self.case.answer if isinstance(self.case.answer, str) else self.case.answer.get(state, "")
        code = 3 if state in self.case.findings else 0
        if cause := self.case.causes.get(state):
            if self.code not in (1, 2) or not re.search(cause, self.said):
                yield f"it must fail with /{cause}/"
        elif self.code != code:
            yield f"it must exit with {code}"
        elif not re.search(wanted, answer):
            yield f"its answer lacks /{wanted}/"

    def report(self, fault: str) -> str:
        shown = self.said.partition("\nUsage:")[0].strip()[-500:] or " ".join(self.output.split())[:200]
        line = self.case.line + " --dry-run" * self.is_dry_run
        return f"kraft {line}: {fault} (exit code {self.code})\n" + textwrap.indent(shown, "    ")


class Scene:
    """A cluster with something for each case to work on, in one of the states."""

    def __init__(self, state: str, cluster: KraftUp, directory: Path) -> None:
        self.state, self.cluster, self.directory = state, cluster, directory
        self.variables = {key: value for key, value in os.environ.items() if not key.startswith(("KRAFT_", "SCHEMA_REGISTRY"))}
        self.variables["XDG_CONFIG_HOME"] = str(directory)
        self.follower = 2 if cluster.status()["active_controller"] == 3 else 3
        # The broker that may be down comes first.
        self.access = {"--bootstrap-server": ",".join(reversed(cluster.started["bootstrap"])),
                       "--schema-registry": cluster.started["schema_registry"]}
        self.latest: set[str] = set()
        self.faults: list[str] = []

    def admin(self, line: str, records: bytes = b"") -> str:
        return self.cluster.kraft(*line.split(), input=records, cwd=self.directory, env=self.variables, timeout=60)

    def ask(self, line: str) -> Any:
        return json.loads(self.admin(f"{line} -o json"))

    def fill(self) -> None:
        for name, text in FILES.items():
            (self.directory / name).write_text(text)
        for topic in [*TOPICS, "pending"]:
            replicas = "4:5" if topic != "lost" else "7" if self.state == NO_LEADER else "7:4"
            self.admin(f"kafka-topics --create --topic {topic} --replica-assignment {replicas}")
            self.admin(f"produce {topic}", b"a\nb\nc\n")
        for group, topic in GROUPS.items():
            self.admin(f"groups reset-offsets {group} --topic {topic} --to-offset 1 --create")
        for line in ["users add leaver --password-file password", "users add stayer --password-file password",
                     "acls allow revoked read --topic orders", "quotas set --user freed producer_byte_rate=100000",
                     "schemas register orders-value text.avsc", "schemas register stale-value text.avsc"]:
            self.admin(line)
        if self.state == FEW_RIGHTS:
            self.add_user()
        else:
            transact(self.cluster.bootstrap, "pending", ["a"], "open")
        if "clusters add" in commands():
            access = [f"{option}={value}" for option, value in self.access.items()]
            run(KRAFT, "clusters", "add", "scene", *access, cwd=self.directory, env=self.variables)
        self.admin("wait")

    def add_user(self) -> None:
        self.admin("users add ann --password-file password")
        self.admin("acls allow ann read describe-configs --topic *")
        self.admin("acls allow ann describe --group *")
        trust = re.findall(r"ssl\.truststore.*", (self.cluster.dir / "secure/client.properties").read_text())
        login = ["security.protocol=SASL_SSL", "sasl.mechanism=SCRAM-SHA-512", "sasl.username=ann", "sasl.password=secret"]
        registry = ["basic.auth.user.info=ann:secret", *(f"schema.registry.{key}" for key in trust)]
        (self.directory / "ann.properties").write_text("\n".join(trust + login + registry))
        self.access["--command-config"] = "ann.properties"
        self.access["--bootstrap-server"] = ",".join(self.cluster.started["login_bootstrap"])

    def hurt(self) -> None:
        if self.state in (BROKER_DOWN, NO_LEADER):
            self.admin("kill 7 --stay-down")
            for broker in self.cluster.started["bootstrap"][:-1]:
                eventually("broker 7 is fenced", lambda at=broker: b" fenced" in run(KRAFT, "brokers", "list", "-b", at))
        elif self.state == NO_QUORUM:
            self.admin(f"kill {self.follower} {self.cluster.status()['active_controller']} --stay-down")

    def facts(self) -> set[str]:
        """All that a case may change, a line each."""
        controllers = f"--bootstrap-controller {','.join(self.cluster.started['controllers'])}" * (self.state == NO_QUORUM)
        trimmed = "trimmed" if self.state == NO_LEADER else "trimmed|lost"
        families = ["acls", "users", "quotas", "schemas"]
        with ThreadPoolExecutor(COMMANDS_AT_ONCE) as pool:
            texts = pool.map(self.admin, [f"kafka-get-offsets --topic {trimmed} --time earliest",
                                          "kafka-consumer-groups --describe --all-groups"])
            topics, features, brokers, broker, quorum, *lists = pool.map(self.ask, [
                "topics describe", "features describe", "brokers list", "brokers describe 4", f"quorum status {controllers}",
                *(f"{family} list" for family in families)])
            starts, offsets = map(str.splitlines, texts)
        found = {f"start {start}" for start in starts}
        for topic in topics:
            found.add(f"topic {topic['name']} {topic['configs']}")
            found |= {f"partition {topic['name']}/{part['partition']} {part['replicas']}" for part in topic["partitions"]}
        found |= {f"offset {' '.join(row[:4])}" for row in map(str.split, offsets) if row and row[0] != "GROUP"}
        found |= {f"{family} {entry}" for family, entries in zip(families, lists, strict=True) for entry in entries}
        found |= {f"feature {feature['name']} {feature['level']}" for feature in features}
        found |= {f"broker {entry['id']}" for entry in brokers["brokers"]}
        found |= {f"key {key['name']} {key['value']}" for key in broker["configs"]}
        return found | {f"voter {voter}" for voter in quorum["voters"]}

    def differences(self, before: set[str]) -> list[str]:
        now = self.latest = self.facts()
        return sorted([f"-{fact}" for fact in before - now] + [f"+{fact}" for fact in now - before])

    def attempt(self, case: Case, is_dry_run: bool) -> Outcome:
        options = {"--output": "json", "--timeout-ms": str(TIMEOUT_S * 1000)} | self.access
        words = case.line.format(follower=self.follower).split() + ["--dry-run"] * is_dry_run
        words += [f"{option}={value}" for option, value in options.items() if has_option(command_of(case), option)]
        began = time.monotonic()
        try:
            done = subprocess.run([KRAFT, *words], input="", capture_output=True, text=True, check=False, cwd=self.directory,
                                  env=self.variables, timeout=4 * TIMEOUT_S)
            outcome = Outcome(case, is_dry_run, done.returncode, done.stdout, done.stderr, time.monotonic() - began)
        except subprocess.TimeoutExpired:
            outcome = Outcome(case, is_dry_run, None, "", "it was killed", time.monotonic() - began)
        if faults := "; ".join(outcome.faults(self.state)):
            self.faults.append(outcome.report(faults))
        return outcome

    def play_round(self, cases: list[Case]) -> None:
        before = self.latest or self.facts()
        harmless = [case for case in cases if not case.is_change or has_option(command_of(case), "--dry-run")]
        with ThreadPoolExecutor(COMMANDS_AT_ONCE) as pool:
            list(pool.map(lambda case: self.attempt(case, case.is_change), harmless))
            if differences := self.differences(before):
                self.faults.append(f"a dry run or a reading command has changed the cluster: {differences}")
                before = self.latest
            outcomes = list(pool.map(lambda case: self.attempt(case, False), [case for case in cases if case.is_change]))
        if self.state == NO_QUORUM:
            # A request that has timed out may still wait in a broker. The last command queues behind it.
            self.admin("restart 1 2 3")
            self.admin("topics create probe --dry-run")
        self.judge_effects(before, outcomes)

    def judge_effects(self, before: set[str], outcomes: list[Outcome]) -> None:
        differences: list[str] = []

        def effects(case: Case) -> list[str]:
            return [fact for fact in differences if case.effect and re.search(case.effect, fact)]

        def idle() -> list[Outcome]:
            return [outcome for outcome in outcomes if outcome.code == 0 and outcome.case.effect and not effects(outcome.case)]

        def untold() -> list[str]:
            told = [outcome.case for outcome in outcomes if outcome.code == 0 or re.search(ADMISSION, outcome.said)]
            return sorted(set(differences).difference(*map(effects, told)))

        def is_as_told() -> bool:
            differences[:] = self.differences(before)
            return not idle() and not untold()

        until(is_as_told, REPLAY_S)
        self.faults += [outcome.report(f"the cluster does not show /{outcome.case.effect}/") for outcome in idle()]
        if untold():
            self.faults.append("no command has told of these changes:" + "".join(f"\n    {fact[:150]}" for fact in untold()))


def play(state: str, cases: list[Case]) -> list[str]:
    options, settings = (["--secure"], SETTINGS) if state == FEW_RIGHTS else ([], SETTINGS | OPEN_ACLS)
    alone = [case for case in cases if case.is_alone and state not in (NO_QUORUM, FEW_RIGHTS)]
    cluster = KraftUp("--controllers", 3, "--brokers", 4, *options, settings=settings)
    with cluster, tempfile.TemporaryDirectory() as directory:
        scene = Scene(state, cluster, Path(directory))
        try:
            scene.fill()
            scene.hurt()
            scene.play_round([case for case in cases if case not in alone])
            for case in alone:
                scene.play_round([case])
        except SystemExit as failure:
            scene.faults.append(f"the test cannot go on: {failure}")
    return scene.faults


def main() -> None:
    states = [state for state in STATES if state in sys.argv] or STATES
    beginnings = tuple(word for word in sys.argv[1:] if word not in STATES) or ("",)
    cases = [case for case in CASES if command_of(case) and case.line.startswith(beginnings)]
    assert cases, "no case begins so"
    faults = {fault: ["help"] for fault in gaps()}
    faults |= {f"the help lacks the command of `{case.line}`": ["help"] for case in CASES if not command_of(case)}
    with ThreadPoolExecutor(STATES_AT_ONCE) as pool:
        # The state without a quorum waits longest, so it begins first.
        plays = {state: pool.submit(play, state, cases) for state in sorted(states, key=lambda state: state != NO_QUORUM)}
    for state in states:
        for fault in plays[state].result():
            faults.setdefault(fault, []).append(state)
    for fault, places in sorted(faults.items()):
        print(f"FAILED [{' '.join(places)}] {fault}")
    print(f"{len(cases)} cases in {len(states)} states, {len(faults)} faults. To repeat some: states.py STATE COMMAND")
    sys.exit(bool(faults))


if __name__ == "__main__":
    run_main(main)
