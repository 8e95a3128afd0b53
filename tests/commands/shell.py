"""kraft's commands as a person runs them: in a directory of their own, beside a cluster that KRAFT_DIR names."""

import json
import os
import subprocess
from dataclasses import dataclass
from pathlib import Path

from harness import KRAFT, Cluster

CASES = []


def case(function):
    CASES.append(function)
    return function


def numbers(first, last):
    return "".join(f"{it}\n" for it in range(first, last + 1))


@dataclass
class Shell:
    cluster: Cluster
    dir: Path
    # Of the case's own topic and group.
    name: str

    def options(self, env=None, **more):
        variables = {key: value for key, value in os.environ.items() if not key.startswith("KRAFT_")}
        return {"cwd": self.dir, "env": variables | ({"KRAFT_DIR": str(self.cluster.dir)} if env is None else env), **more}

    def attempt(self, *words, stdin=b"", **options):
        """Exit code, output and standard error."""
        given = {"input": stdin.encode() if isinstance(stdin, str) else stdin} if isinstance(stdin, str | bytes) else {"stdin": stdin}
        done = subprocess.run([KRAFT, *map(str, words)], capture_output=True, timeout=120, check=False,
                              **given, **self.options(**options))
        return done.returncode, done.stdout.decode(errors="replace"), done.stderr.decode(errors="replace")

    def __call__(self, *words, **options):
        code, out, self.said = self.attempt(*words, **options)
        assert code == 0, f"{words}: exit code {code}: {self.said}"
        return out

    def refusal(self, *words, **options):
        code, _, said = self.attempt(*words, **options)
        assert code in (1, 2), f"{words}: exit code {code}: {said}"
        return said

    def json(self, *words, **options):
        return json.loads(self(*words, "--output", "json", **options))

    def start(self, *words, **options):
        return subprocess.Popen([KRAFT, *map(str, words)], **{"stdout": subprocess.PIPE, **self.options(**options)})

    def topic(self, count=0, *options, suffix=""):
        """A new one with one partition, and the values from 1 to `count`."""
        self("topics", "create", self.name + suffix, "-p", 1, *options)
        self("produce", self.name + suffix, stdin=numbers(1, count))
        return self.name + suffix

    def all(self, topic, form="%v\n"):
        return self("consume", topic, "--from-beginning", "-e", "-f", form)

    def group(self):
        """Its state, and its offset in each partition."""
        [found] = self.json("groups", "describe", self.name)
        return found["state"], [it["offset"] for it in found["partitions"]]

    def file(self, name, content):
        path = self.dir / name
        path.parent.mkdir(exist_ok=True)
        path.write_bytes(content.encode() if isinstance(content, str) else content)
        return name
