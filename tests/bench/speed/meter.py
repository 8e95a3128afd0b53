"""What the servers' processes use, as Linux counts it, and their profiles."""

import os
import signal
import subprocess
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, nullcontext, suppress
from dataclasses import dataclass
from pathlib import Path

PERF_RECORD = ["perf", "record", "--quiet", "--freq=2000", "-g"]
# The kernel keeps 15 characters of a thread's name.
COMPILER_THREADS = ("C1 CompilerThre", "C2 CompilerThre")


def cpu_s(pid: int) -> float:
    """Of all threads, also those that have ended, in user space and in the kernel. /proc has this only in ticks of 10 ms."""
    # What clock_getcpuclockid(3) returns, which Python lacks.
    return time.clock_gettime(~pid << 3 | 2)


def compiling_s(pid: int) -> float:
    """The part of `cpu_s` that the compilers of a JVM have used."""
    total_ns = 0
    for thread in Path(f"/proc/{pid}/task").iterdir():
        with suppress(FileNotFoundError, ProcessLookupError):
            if (thread / "comm").read_text().strip() in COMPILER_THREADS:
                total_ns += int((thread / "schedstat").read_text().split()[0])
    return total_ns / 1e9


def counter(pid: int, file: str, key: str) -> int:
    lines = Path(f"/proc/{pid}/{file}").read_text().splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith(f"{key}:"))


def bytes_read(pid: int) -> int:
    """By system calls, from the disk or the page cache. Mapped files do not count."""
    return counter(pid, "io", "rchar")


def proportional_bytes(pid: int) -> int:
    """Its resident memory, in which a page that several processes share is divided among them."""
    return 1024 * counter(pid, "smaps_rollup", "Pss")


def leaves_below(pid: int) -> list[int]:
    """The processes of its tree that have no children."""
    threads = Path(f"/proc/{pid}/task").iterdir()
    children = [int(child) for thread in threads for child in (thread / "children").read_text().split()]
    return [leaf for child in children for leaf in leaves_below(child)] or [pid]


@dataclass
class Usage:
    seconds: float = 0
    # Without `compiling_s`, which a JVM that runs for days no longer pays.
    cpu_s: float = 0
    compiling_s: float = 0

    @property
    def compiling_share(self) -> float:
        return self.compiling_s / (self.cpu_s + self.compiling_s)


@dataclass(frozen=True)
class Meter:
    """With `profiles`, each measured span leaves a profile whose path begins with it."""

    profiles: Path | None = None

    @contextmanager
    def span(self, pids: Sequence[int], label: str = "", *, started: int | None = None) -> Iterator[Usage]:
        """The usage is filled in when the block ends. Of the process that was just `started`, its whole life counts."""
        usage = Usage()
        with self.profile(pids, label) if self.profiles else nullcontext():
            compiling_before = sum(compiling_s(pid) for pid in pids if pid != started)
            cpu_before = sum(cpu_s(pid) for pid in pids if pid != started)
            began = time.monotonic()
            yield usage
            usage.seconds = time.monotonic() - began
            total_s = sum(map(cpu_s, pids)) - cpu_before
            usage.compiling_s = sum(map(compiling_s, pids)) - compiling_before
            usage.cpu_s = total_s - usage.compiling_s

    def profile_path(self, label: str) -> Path:
        return Path(f"{self.profiles}-{label}.data" if label else f"{self.profiles}.data")

    def prefix(self) -> list[str]:
        """What precedes a command that is measured as a whole."""
        return [*PERF_RECORD, f"--output={self.profile_path('')}", "--"] if self.profiles else []

    @contextmanager
    def profile(self, pids: Sequence[int], label: str) -> Iterator[None]:
        path = self.profile_path(label)
        # perf takes commands on its input, and confirms them on its output: so the span begins when it samples.
        options = [f"--output={path}", f"--pid={','.join(map(str, pids))}", "--delay=-1", "--control=fd:0,1"]
        with subprocess.Popen([*PERF_RECORD, *options], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as perf:
            try:
                assert perf.stdin and perf.stdout
                os.write(perf.stdin.fileno(), b"enable\n")
                assert perf.stdout.readline(), "perf cannot record: see kernel.perf_event_paranoid"
                yield
            finally:
                perf.send_signal(signal.SIGINT)
                perf.wait()
