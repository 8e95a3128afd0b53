"""The processor time of kraft's own commands: `produce`, `consume` and `check`."""

import json
import os
import subprocess
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from meter import Meter
from sizes import Sizes
from systems import BEFORE, KRAFT, System, delete_topic, leader_port, new_topic
from workload import ONLY, Sample, Samples, Trial, Workload

RECORDS = 500_000
NOTHING = Path(os.devnull)
# The exit code of `kraft check` for a model that `--states` has stopped.
UNFINISHED = 3


def processor_s(command: Sequence[object], stdin: Path = NOTHING, stdout: Path = NOTHING, exit_code: int = 0) -> float:
    with stdin.open("rb") as source, stdout.open("wb") as sink, tempfile.TemporaryFile() as errors:
        process = subprocess.Popen([*map(str, command)], stdin=source, stdout=sink, stderr=errors)
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        errors.seek(0)
        assert process.returncode == exit_code, f"{command} has failed: {errors.read().decode()}"
    return usage.ru_utime + usage.ru_stime


class ProduceAndConsume(Workload):
    """Lines of 100 bytes go from a file to a partition, and back to a file."""

    systems = (KRAFT, BEFORE)

    @contextmanager
    def prepare(self, system: System, sizes: Sizes) -> Iterator[Trial]:
        servers = system.shared(1)
        address = f"--bootstrap-server=127.0.0.1:{leader_port(servers)}"
        with tempfile.TemporaryDirectory(prefix="speed-") as folder:
            written, read = Path(folder, "written"), Path(folder, "read")
            written.write_text("".join(f"{number:099}\n" for number in range(RECORDS)))

            def run(_: Meter) -> Samples:
                topic = new_topic(servers, 1)
                producing = processor_s([system.program, "produce", topic, address], stdin=written)
                consuming = processor_s([system.program, "consume", topic, address, "--from-beginning", "--exit-at-end"],
                                        stdout=read)
                assert read.read_bytes() == written.read_bytes(), "the records that were read are not those that were written"
                delete_topic(servers, topic)
                return {"produce": Sample(producing / RECORDS), "consume": Sample(consuming / RECORDS)}

            yield Trial(run)


@dataclass(eq=False)
class Check(Workload):
    """The checker explores so many states of each model on one thread. The unit is a state."""

    models: tuple[str, ...]
    states: int

    systems = (KRAFT, BEFORE)
    shares_cluster = False

    @contextmanager
    def prepare(self, system: System, sizes: Sizes) -> Iterator[Trial]:
        with tempfile.NamedTemporaryFile(prefix="speed-", suffix=".json") as report:
            command = [system.program, "check", *self.models, "--threads=1", f"--states={self.states}", "--output=json"]

            def run(_: Meter) -> Samples:
                seconds = processor_s(command, stdout=Path(report.name), exit_code=UNFINISHED)
                outcomes = json.loads(Path(report.name).read_text())
                assert [outcome["verdict"] for outcome in outcomes] == ["unfinished"] * len(self.models), outcomes
                return {ONLY: Sample(seconds / sum(outcome["generated"] for outcome in outcomes))}

            yield Trial(run)
