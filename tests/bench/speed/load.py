"""Runs c/load.c, and measures the servers meanwhile."""

import json
import subprocess
import tempfile
from collections.abc import Sequence
from dataclasses import asdict, dataclass

from meter import Meter, Usage
from programs import built
from systems import Servers, leader_port, pids_of


@dataclass(frozen=True)
class Writers:
    # Frames of Produce v7 or OffsetCommit v7, each for one topic, which are sent in turn, again and again.
    requests: Sequence[bytes]
    connections: int = 1
    # For each connection.
    in_flight: int = 1
    # For all together. 0: as fast as the responses come.
    per_second: int = 0
    # The run ends early after so many.
    max_requests: int = 1 << 40


@dataclass(frozen=True)
class Consumers:
    """Each reads all partitions. Beside writers, each request must add one record to partition 0, at `first_offset`."""

    topic: str
    partitions: int
    consumers: int
    first_offset: int = 0
    wants_session: bool = True
    replays: bool = False


@dataclass(frozen=True)
class Outcome:
    usage: Usage
    seconds: float
    writes: int
    fetched_bytes: int
    # The consumers that had a fetch session at the end.
    sessions: int
    # Of a write, of a fetch, or with both from a write to its arrival at a consumer.
    p50_ms: float
    p99_ms: float


class LoadFailed(Exception):
    """A request has failed, or a record is missing."""


def drive(servers: Servers, meter: Meter, seconds: float, writers: Writers | None = None, consumers: Consumers | None = None,
          *, port: int | None = None, label: str = "") -> Outcome:
    options: dict[str, object] = {"port": port or leader_port(servers), "milliseconds": round(1000 * seconds)}
    with tempfile.NamedTemporaryFile(prefix="speed-") as requests:
        if writers:
            requests.writelines(writers.requests)
            requests.flush()
            options |= {"requests": requests.name, "writers": writers.connections, "in_flight": writers.in_flight,
                        "per_second": writers.per_second, "max_requests": writers.max_requests}
        if consumers:
            options |= asdict(consumers)
        arguments = [f"{name}={int(value) if isinstance(value, bool) else value}" for name, value in options.items()]
        with subprocess.Popen([built("load"), *arguments], text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              stderr=subprocess.PIPE) as load:
            try:
                return converse(load, meter, pids_of(servers), label)
            finally:
                load.kill()


def converse(load: subprocess.Popen[str], meter: Meter, pids: Sequence[int], label: str) -> Outcome:
    def next_line() -> str:
        assert load.stdout
        if not (line := load.stdout.readline()):
            raise LoadFailed(load.communicate()[1].strip() or f"the load has ended with {load.returncode}")
        return line

    next_line()
    with meter.span(pids, label) as usage:
        print("go", file=load.stdin, flush=True)
        figures = json.loads(next_line())
    _, errors = load.communicate(timeout=60)
    if load.returncode != 0:
        raise LoadFailed(errors.strip())
    return Outcome(usage, **figures)
