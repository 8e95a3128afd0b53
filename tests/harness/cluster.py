"""What all clusters have, and the cluster of `kraft up`."""

import abc
import json
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Self

from .paths import KRAFT, existing
from .processes import run


class Cluster(abc.ABC):
    """Runs during its `with` block."""

    name: str
    dir: Path
    bootstrap: str
    # The options by which kraft's commands find this cluster.
    target: list[object]

    @abc.abstractmethod
    def open(self) -> None:
        """Starts the cluster."""

    @abc.abstractmethod
    def close(self) -> None:
        """Ends all that has started, also if `open` has failed."""

    @abc.abstractmethod
    def logs(self) -> list[Path]:
        """The files with the output of the nodes."""

    def __enter__(self) -> Self:
        try:
            self.open()
        except BaseException as failure:
            self.__exit__(failure)
            raise
        return self

    def __exit__(self, failure: object, *_: object) -> None:
        try:
            if failure:
                self.print_logs()
        finally:
            self.close()

    def print_logs(self) -> None:
        for log in self.logs():
            sys.stderr.write(f"---- {log}\n" + log.read_text(errors="replace")[-4000:])

    def kraft(self, *arguments: object, **options: Any) -> str:
        """The output of a command of kraft for this cluster. `options` are those of `subprocess.run`."""
        return run(KRAFT, *arguments, *self.target, **options).decode()


class KraftUp(Cluster):
    """A cluster on free ports. `options` are those of `kraft up`, and `started` is the JSON that it has printed.

    Without a `directory` it is ephemeral, so it ends with this process even after SIGKILL. A `directory` is kept.
    """

    name = "kraft"

    def __init__(self, *options: object, settings: Mapping[str, object] | None = None, directory: Path | None = None,
                 program: Path = KRAFT) -> None:
        self.program, self.directory = existing(program), directory
        self.options = [*map(str, options), *(f"--set={key}={value}" for key, value in (settings or {}).items())]
        self.started: dict[str, Any] = {}
        self.owner: subprocess.Popen[bytes] | None = None

    def open(self) -> None:
        up = [str(self.program), "up", "--output=json", *self.options]
        if self.directory:
            # A cluster that exists keeps its ports.
            ports = [] if any(self.directory.glob("*")) else ["--port=0"]
            line = run(*up, "--detach", "--no-ui", *ports, "--dir", self.directory)
        else:
            self.owner = subprocess.Popen([*up, "--ephemeral"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
            assert self.owner.stdout
            line = self.owner.stdout.readline()
            assert line, f"{' '.join(up)} has failed"
        self.started = json.loads(line)
        self.dir, self.bootstrap = Path(self.started["dir"]), ",".join(self.started["bootstrap"])
        self.target = ["--dir", self.dir]

    def close(self) -> None:
        if self.directory:
            subprocess.run([self.program, "down", "--force", "--dir", self.directory], stdout=subprocess.DEVNULL, check=False)
        elif self.owner:
            # Closing its input is not enough: a child that this process has forked may hold the pipe, too.
            self.owner.terminate()
            self.owner.communicate()

    def logs(self) -> list[Path]:
        return sorted(self.dir.glob("*/node.log")) if self.started else []

    def status(self) -> Any:
        return json.loads(self.kraft("status", "--output", "json"))

    def verify(self) -> None:
        """Fails if an acknowledged record is lost, or another guarantee is broken."""
        self.kraft("status", "--verify")
