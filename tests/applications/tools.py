"""Apache Kafka's own tools, and the methods of its `Admin`."""

import base64
import contextlib
import dataclasses
import json
import pathlib
import re
import shutil
import string
import subprocess
import time

import clusters
import jvm
from clusters import eventually, numbers
from harness import write_properties
from jvm import HERE, java, javac

# Most tools print an error and end with 0.
COMPLAINT = re.compile(r"Exception| ERROR |\bError\b|\b[Ff]ailed\b(?!\.\w)|Skip getting")
# These change nothing, and are repeated: the broker that answers may not yet know the last change.
QUESTION = re.compile(r" (--describe|--list|--verify)\b")
LIMIT_S = 120
# A tool that lacks something may wait for ever.
LACKING_LIMIT_S = 20
QUIET = "-Dorg.slf4j.simpleLogger.defaultLogLevel=error"


class Tools:
    def __init__(self, process):
        self.process = process

    def run(self, line, seconds=LIMIT_S):
        """How the tool has ended (`exit 0`), and what it has printed."""
        print(seconds, line, file=self.process.stdin, flush=True)
        end, output = self.process.stdout.readline().split(",")
        output = base64.b64decode(output).decode(errors="replace")
        with open("outputs.log", "a") as log:
            print(f"## {line}\n{output}=> {end}", file=log)
        return end, output

    def on(self, cluster, line):
        end, output = self.run(f"{line} --bootstrap-server {cluster.bootstrap}")
        assert end == "exit 0" and not COMPLAINT.search(output), f"{line}: {end}: {output}"


@contextlib.contextmanager
def toolbox():
    """One JVM for all command lines."""
    libraries = jvm.kafka() + jvm.more_of_kafka("kafka-shell", "jline")
    javac(libraries, "Tools", "Compressible")
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    with jvm.running("tools", java(libraries, "Tools", options=[QUIET]), **pipes) as process:
        yield Tools(process)


@dataclasses.dataclass
class Line:
    """A command line, and what is expected of it (README.md)."""

    command: str
    end: str = "exit 0"
    prints: list[str] = dataclasses.field(default_factory=list)
    complains: list[str] = dataclasses.field(default_factory=list)
    lacks: str = ""

    def fault(self, end, output):
        if end != self.end:
            return f"{end} instead of {self.end}"
        if missing := [it for it in self.prints + self.complains if not re.search(it, output, re.MULTILINE)]:
            return f"it does not print /{missing[0]}/"
        return "it complains" if not self.complains and COMPLAINT.search(output) else None


def read_lines(name, variables):
    lines = []
    for text in (HERE / name).read_text().splitlines():
        text = string.Template(text).safe_substitute(variables)
        if text.startswith(" "):
            key, value = text.strip().split(": ", 1)
            known = getattr(lines[-1], key)
            setattr(lines[-1], key, [*known, value] if isinstance(known, list) else value)
        elif text and not text.startswith("#"):
            lines.append(Line(text))
    return lines


def prepare(cluster):
    """Writes the files that the command lines name, and returns their variables."""
    stay = {"topic": "one", "partition": 0, "replicas": [cluster.broker], "log_dirs": [str(cluster.data)]}
    files = {
        "topics.json": {"topics": [{"topic": "t"}]},
        "move.json": {"partitions": [{"topic": "e2e", "partition": 0, "replicas": cluster.brokers}]},
        "dirs.json": {"partitions": [stay]},
        "delete.json": {"partitions": [{"topic": "one", "partition": 0, "offset": 2}]},
    }
    for name, content in files.items():
        pathlib.Path(name).write_text(json.dumps({"version": 1, **content}))
    pathlib.Path("offsets.csv").write_text("one,0,4\n")
    write_properties("empty.properties", {})
    # The shell locks the directory of its file.
    metadata = cluster.data / "__cluster_metadata-0"
    pathlib.Path("copy/metadata").mkdir(parents=True)
    shutil.copy(metadata / "00000000000000000000.log", "copy/metadata")
    return {"BOOT": cluster.bootstrap, "RF": cluster.replicas, "ID": cluster.broker, "ALL": ",".join(map(str, cluster.brokers)),
            "CONTROLLER": cluster.controller, "LOGS": cluster.data, "METADATA": metadata}


def judge(tools, cluster, name, variables):
    """The number of lines in the file that do not do what is expected."""
    lines, failed, lacking = read_lines(name, variables), 0, 0
    # Those that lack something come last, because they may leave threads that print.
    for line in sorted(lines, key=lambda it: bool(it.lacks)):
        must_fail = bool(line.lacks) and cluster.is_kraft
        for _ in range(10 if QUESTION.search(line.command) and not must_fail else 1):
            end, output = tools.run(line.command, LACKING_LIMIT_S if must_fail else LIMIT_S)
            if not (fault := line.fault(end, output)):
                break
            time.sleep(0.5)
        if must_fail and fault:
            lacking += 1
            print(f"  lacking: {line.lacks}: {line.command.split()[0]}: {fault}")
        elif must_fail or fault:
            failed += 1
            print(f"  FAILED: {line.command}: {fault or 'it works, but is marked as lacking'}\n{output[:600]}")
    print(f"  {name}: {len(lines) - failed - lacking} of {len(lines)} as on Kafka, {lacking} lacking, {failed} failed")
    return failed


def command_lines(on_kafka=False):
    with clusters.kafka() if on_kafka else clusters.kraft(authorizer=True) as cluster, toolbox() as tools:
        variables = prepare(cluster)
        failed = sum(judge(tools, cluster, name, variables) for name in ["faults.txt", "tools.txt"])
        assert not failed, f"{failed} command lines failed: see outputs.log"


def admin(on_kafka=False):
    javac(jvm.kafka(), "Calls", "EveryAdminMethod")
    with clusters.kafka() if on_kafka else clusters.kraft(authorizer=True) as cluster:
        write_properties("client.properties", cluster.client)
        jvm.finish("admin", java(jvm.kafka(), "EveryAdminMethod", "kafka" if on_kafka else "kraft", options=[QUIET]))


def replica_verification():
    """The tool fetches from all replicas, and compares them."""
    with clusters.kraft() as cluster:
        cluster.create("verified", 1)
        cluster.write("verified", 0, numbers(1, 100))
        options = ["--broker-list", cluster.bootstrap, "--topics-include", "verified", "--time=-2", "--report-interval-ms=1000"]
        with jvm.running("tool", java(jvm.kafka(), "org.apache.kafka.tools.ReplicaVerificationTool", *options)):
            verdict = "max lag is 0 for partition verified-0 at offset 100"
            eventually(verdict, lambda: verdict in pathlib.Path("tool.log").read_text(), 120)
        print(f"  ok: {verdict}")
