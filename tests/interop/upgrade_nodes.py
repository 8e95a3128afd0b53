"""Nodes that an operator runs one by one, each with a program of its own, by the commands of docs/upgrading.md."""

import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import time

from harness import ROOT, free_port

PAGE = ROOT / "docs/upgrading.md"


def commands(heading):
    """The commands in this section of the page."""
    section = PAGE.read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    found = [line for block in re.findall(r"```sh\n(.*?)```", section, re.DOTALL) for line in block.splitlines()]
    assert found, f"'{heading}' has no commands"
    return found


def call(program, *arguments, **options):
    return subprocess.run([program, *map(str, arguments)], capture_output=True, text=True, timeout=120, check=False, **options)


def output(done):
    assert done.returncode == 0, f"{done.args}: {done.stdout}{done.stderr}"
    return done.stdout


class Node:
    def __init__(self, cluster, folder, release):
        self.cluster, self.folder, self.id = cluster, folder, int(folder.name.split("-")[-1])
        self.program, self.release = cluster.home / f"bin-{self.id}/kraft", release
        self.program.parent.mkdir()
        shutil.copy(release, self.program)
        self.config = next(folder.glob("*.properties"))
        self.metrics = f"127.0.0.1:{free_port()}"
        self.start()

    def start(self):
        with open(self.folder / "node.log", "a") as log:
            command = [self.program, "node", "--config", self.config, "--set", f"metrics.listener={self.metrics}"]
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def stop(self):
        assert self.process.poll() is None, f"node {self.id} has ended by itself"
        self.process.terminate()
        assert self.process.wait(60) == 0, f"node {self.id} has not stopped cleanly"

    def follow(self, heading, release=None):
        """Runs a section of the page on this node's machine, and returns its output."""
        self.release, printed = release or self.release, ""
        variables = {"PATH": f"{self.program.parent}:{os.environ['PATH']}", "RELEASE": str(self.release),
                     "METRICS": self.metrics, "KRAFT_BOOTSTRAP_SERVER": self.cluster.bootstrap}
        for command in commands(heading):
            # The test is the service manager, so that it sees each exit code.
            if command.startswith("systemctl restart"):
                self.stop()
                self.start()
            else:
                printed += output(call("bash", "-euc", command, env=variables))
        return printed

    def files(self):
        return {path: path.read_bytes() for path in (self.folder / "data").rglob("*") if path.is_file()}


class Cluster:
    """`kraft up` of the old release formats the directories. Then the nodes run without its supervisor."""

    def __init__(self, release, *options):
        self.home = pathlib.Path(tempfile.mkdtemp(prefix="kraft-upgrade-"))
        self.dir, self.cli, self.nodes = self.home / "cluster", release, []
        output(call(release, "up", "--detach", "--port", 0, "--dir", self.dir, *options))
        status = json.loads(output(call(release, "status", "--output", "json", "--dir", self.dir)))
        output(call(release, "down", "--dir", self.dir))
        brokers = status["bootstrap"]
        self.bootstrap = brokers if isinstance(brokers, str) else ",".join(brokers)
        folders = [it.parent for it in self.dir.glob("*/data")]
        self.nodes = sorted((Node(self, folder, release) for folder in folders), key=lambda it: it.id)
        self.wait_for("topics", "create", "first", "--replication-factor", 3, check=lambda _: True)

    def call(self, *arguments, **options):
        return call(self.cli, *arguments, "--bootstrap-server", self.bootstrap, **options)

    def kraft(self, *arguments, **options):
        return output(self.call(*arguments, **options))

    def wait_for(self, *arguments, check):
        """Repeats a command until it succeeds, with an output that passes the check."""
        end = time.monotonic() + 60
        while (done := self.call(*arguments)).returncode != 0 or not check(done.stdout):
            assert time.monotonic() < end, done
            time.sleep(0.1)

    def refusal(self, *arguments):
        done = self.call(*arguments)
        assert done.returncode == 1, f"{arguments} has exit code {done.returncode}: {done.stdout}"
        return done.stderr

    def check_that_all_run(self):
        ended = [node.id for node in self.nodes if node.process.poll() is not None]
        assert not ended, f"nodes {ended} have ended by themselves"

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        for node in self.nodes:
            node.process.kill()
            node.process.wait()
        if failure:
            print(f"the nodes' logs are in {self.dir}", file=sys.stderr)
        else:
            shutil.rmtree(self.home)
