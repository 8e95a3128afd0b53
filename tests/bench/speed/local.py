"""What a local cluster for tests costs: the time of `kraft run`, and the memory of `kraft up`."""

import time
from collections.abc import Iterator
from contextlib import contextmanager

from harness import KraftUp, run
from meter import Meter, leaves_below, resident_bytes
from sizes import Sizes
from systems import BEFORE, KRAFT, RELEASE, System
from workload import ONLY, Sample, Samples, Trial, Workload


class Local(Workload):
    systems = (KRAFT, BEFORE, RELEASE)
    shares_cluster = False


class RunTrue(Local):
    """The elapsed seconds of `kraft run -- true`."""

    @contextmanager
    def prepare(self, system: System, sizes: Sizes) -> Iterator[Trial]:
        def run_once(meter: Meter) -> Samples:
            began = time.monotonic()
            run(*meter.prefix(), system.program, "run", "--", "true")
            return {ONLY: Sample(time.monotonic() - began)}

        # The first run brings the program into the page cache.
        yield Trial(run_once, warm=run_once)


class IdleMemory(Local):
    """The sum of VmRSS of three controllers and three brokers, in which shared pages count for each."""

    @contextmanager
    def prepare(self, system: System, sizes: Sizes) -> Iterator[Trial]:
        def run_once(_: Meter) -> Samples:
            assert system.program
            with KraftUp("--controllers=3", "--brokers=3", program=system.program) as cluster:
                time.sleep(sizes.settle_s)
                assert cluster.owner
                # `kraft status` knows them too, but its requests would add to the nodes' memory.
                nodes = leaves_below(cluster.owner.pid)
                assert len(nodes) == 6, f"kraft up has started {len(nodes)} processes, and not one for each of six nodes"
                return {ONLY: Sample(sum(map(resident_bytes, nodes)))}

        yield Trial(run_once)
