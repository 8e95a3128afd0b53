#!/usr/bin/env python3
"""Runs one call of the compiler for install.py, as cargo's RUSTC_WRAPPER, and appends its times to the file in RUSTC_TIMES.

All times are processor times, so other work on the machine changes them little. It needs Linux's /proc.
"""

import json
import os
import resource
import subprocess
import sys
import threading
from pathlib import Path

SAMPLE_S = 0.1
TICKS_PER_S = os.sysconf("SC_CLK_TCK")


class Threads:
    """The processor time of each thread of a compiler, also of those that have ended."""

    def __init__(self, pid: int) -> None:
        self.tasks = Path(f"/proc/{pid}/task")
        self.seconds: dict[tuple[str, str], float] = {}

    def sample(self) -> None:
        for stat in self.tasks.glob("*/stat"):
            try:
                head, _, tail = stat.read_text().rpartition(")")
            except OSError:
                continue
            thread, _, name = head.partition(" (")
            user, system = tail.split()[11:13]
            self.seconds[thread, name] = (int(user) + int(system)) / TICKS_PER_S

    def of_front_end(self) -> float:
        return sum(seconds for (_, name), seconds in list(self.seconds.items()) if name == "rustc")

    def of_code_units(self) -> list[float]:
        """LLVM has one thread for each codegen unit."""
        return [seconds for (_, name), seconds in list(self.seconds.items()) if name != "rustc"]


def main(command: list[str]) -> int:
    # The jobserver of cargo is a pair of inherited descriptors.
    compiler = subprocess.Popen(command, stderr=subprocess.PIPE, close_fds=False)
    threads, until_metadata = Threads(compiler.pid), list[float]()

    def pass_on_messages() -> None:
        for line in compiler.stderr or []:
            if b'"emit":"metadata"' in line:
                threads.sample()
                until_metadata.append(threads.of_front_end())
            sys.stderr.buffer.write(line)
            sys.stderr.buffer.flush()

    reader = threading.Thread(target=pass_on_messages)
    reader.start()
    while reader.is_alive():
        threads.sample()
        reader.join(SAMPLE_S)
    code = compiler.wait()
    seconds, units = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]), threads.of_code_units()
    # With enough cores, the units of a crate are compiled at the same time.
    in_parallel = seconds - sum(units) + max(units, default=0)
    call = {
        "command": command,
        "package": os.environ.get("CARGO_PKG_NAME"),
        "seconds": seconds,
        "seconds_in_parallel": in_parallel,
        "seconds_until_metadata": min(until_metadata, default=in_parallel),
        "seconds_of_wrapper": sum(resource.getrusage(resource.RUSAGE_SELF)[:2]),
    }
    with open(os.environ["RUSTC_TIMES"], "a") as times:
        times.write(json.dumps(call) + "\n")
    return code


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
