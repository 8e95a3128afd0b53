#!/usr/bin/env python3
"""Runs command lines with kraft's tools, and compares the results with those of Apache Kafka's (tests/answers/tool_cases/README.md)."""

import argparse
import collections
import dataclasses
import difflib
import json
import re
import shlex
import signal
import subprocess
import sys
import time

from harness import CLUSTER_ID, KRAFT, ROOT, enter_venv

JVM = ["jpype1==1.8.1"] if {"--record", "--ask-kafka"} & set(sys.argv) else []
enter_venv("tools", "-r", ROOT / "tests/answers/requirements.txt", *JVM)

from cases import Case
from clusters import prepared
from play import Play

FOLDER = ROOT / "tests/answers/tool_cases"
RECORDING = FOLDER / "recorded.json"
# What differs between two runs on the same system.
MASKS = [
    (r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", "UUID"),
    (rf"(?<![\w.-])(?!{CLUSTER_ID})(?=[\w-]*[a-z])(?=[\w-]*[A-Z])[\w-]{{21}}[AQgw](?![\w.-])", "ID"),
    (r"(?<=console-consumer-)\d+", "N"),
    (r"\b1[7-9]\d{11}\b", "TIME"),
    (r"\n\tat .*|\nCaused by: .*|\n\t\.\.\. \d+ more", ""),
]
# Kafka prints these to standard output, among the records. kraft does not (docs/kafka-tools.md).
DEPRECATION = r"(?m)^(Option|Warning:) --\S+ (is|has been) deprecated .*\n"


@dataclasses.dataclass
class Line:
    text: str
    place: str
    # `unordered`, `mask REGEX` or `differs: REASON`.
    remark: str


def lines():
    for file in sorted(FOLDER.glob("cases/*.txt")):
        for number, text in enumerate(file.read_text().splitlines(), 1):
            if text and not text.startswith("#"):
                command, _, remark = text.partition("  # ")
                yield Line(command.strip(), f"{file.name}:{number}", remark)


def unescaped(text):
    return text.encode().decode("unicode_escape").encode("latin-1")


def with_kraft(words, stdin):
    ended = subprocess.run([KRAFT, *words], input=stdin, capture_output=True, timeout=120, check=False)
    return ended.stdout, ended.stderr, ended.returncode


class Session:
    """The lines on one cluster, in order."""

    def __init__(self, cluster, run):
        self.cluster, self.run, self.members = cluster, run, []
        self.folder = cluster.nodes.dir
        self.brokers = ["--bootstrap-server", f"127.0.0.1:{cluster.port(1, None)}"]
        self.variables = {"$B": shlex.join(self.brokers), "$PORT": cluster.port(1, None),
                          "$LOGIN": f"--bootstrap-server 127.0.0.1:{cluster.port(1, 'user')}", "$DIR": self.folder}

    def play(self, text):
        """The result of a tool, or None for a line that prepares something."""
        for name, value in self.variables.items():
            text = text.replace(name, str(value))
        words = shlex.split(text)
        match words:
            case ["file", name, content]:
                (self.folder / name).write_bytes(unescaped(content))
            case ["member", group, topic]:
                self.join(group, topic)
            case ["leave"]:
                self.leave()
            case ["request", *_]:
                self.send(text.removeprefix("request "))
            case ["printf", content, "|", *words]:
                return self.result(words, unescaped(content))
            case _:
                return self.result(words, b"")

    def result(self, words, stdin):
        stdout, stderr, code = self.run(words, stdin)
        text = stdout.decode(errors="backslashreplace").replace(str(self.folder), "DIR")
        text = re.sub(rf"\b{self.cluster.port(1, None)}\b", "PORT", text)
        for pattern, mask in MASKS:
            text = re.sub(pattern, mask, text)
        # Brokers apply a change of the metadata a moment after the controller has answered.
        self.send("settle")
        return {"code": code, "stderr": bool(stderr), "stdout": text.split("\n")}, stderr.decode(errors="replace")

    def send(self, line):
        Play(self.cluster, 0, 0).play(Case("", [line], 0))

    def join(self, group, topic):
        """Starts a consumer, and waits until it has committed."""
        self.members.append(subprocess.Popen([KRAFT, "consume", topic, "--group", group, *self.brokers]))
        deadline = time.monotonic() + 60
        describe = ["groups", "describe", group, "--output", "json", *self.brokers]
        while not re.search(rb'"offset": \d', with_kraft(describe, b"")[0]):
            assert time.monotonic() < deadline, f"nobody has joined {group}"
            time.sleep(0.1)

    def leave(self):
        while self.members:
            member = self.members.pop()
            member.send_signal(signal.SIGINT)
            member.wait()


def ask(system):
    """Each line that runs a tool, with its result and its standard error."""
    if system == "kafka":
        from tools_jvm import Tools
    with prepared(system, 1, True) as cluster:
        session = Session(cluster, Tools().run if system == "kafka" else with_kraft)
        try:
            played = [(line, session.play(line.text)) for line in lines()]
        finally:
            session.leave()
    return [(line, *result) for line, result in played if result]


def comparable(line, result):
    text = re.sub(DEPRECATION, "", "\n".join(result["stdout"]))
    if line.remark.startswith("mask "):
        text = re.sub(line.remark.removeprefix("mask "), "", text, flags=re.MULTILINE)
    # The order of Java's sets of ACLs changes with each start of a JVM.
    is_unordered = line.remark == "unordered" or line.text.startswith("kafka-acls")
    stdout = sorted(it.lstrip(" ") for it in text.split("\n")) if is_unordered else text.split("\n")
    return [f"exit code {result['code']}", f"standard error is {'not ' * result['stderr']}empty", *map(repr, stdout)]


def judge(recorded, found):
    if [it["line"] for it in recorded] != [line.text for line, *_ in found]:
        sys.exit(f"the cases have changed since they were recorded: run {sys.argv[0]} --record")
    counts = collections.Counter()
    for kafka, (line, kraft, stderr) in zip(recorded, found, strict=True):
        difference = list(difflib.unified_diff(comparable(line, kafka), comparable(line, kraft), "Kafka", "kraft", lineterm=""))
        if bool(difference) != line.remark.startswith("differs: "):
            counts["unexplained"] += 1
            print(f"== {line.place}: {line.text}", *(difference[:24] or ["it does not differ"]), stderr[:600], sep="\n")
        else:
            counts["documented" if difference else "equal with a mask" if line.remark.startswith("mask ") else "equal"] += 1
    print(f"{len(found):5} command lines", *(f"{count:5} {what}" for what, count in counts.most_common()), sep="\n")
    return counts["unexplained"]


def main():
    parser = argparse.ArgumentParser(description=__doc__, allow_abbrev=False)
    parser.add_argument("--record", action="store_true", help="store the results of Kafka's tools, and compare nothing")
    parser.add_argument("--ask-kafka", action="store_true", help="compare with Kafka's tools instead of the recording")
    args = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    if args.record or args.ask_kafka:
        recorded = [{"line": line.text, **result} for line, result, _ in ask("kafka")]
    else:
        recorded = json.loads(RECORDING.read_text())
    if args.record:
        RECORDING.write_text("[\n" + ",\n".join(map(json.dumps, recorded)) + "\n]\n")
    elif judge(recorded, ask("kraft")):
        sys.exit(1)


if __name__ == "__main__":
    main()
