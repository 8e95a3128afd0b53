"""What a local cluster for tests costs: its start, its memory, a failover, and many clusters side by side."""

import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

import admin
from harness import KraftUp, Nodes, eventually, run
from meter import Meter, leaves_below, proportional_bytes
from sizes import Sizes
from systems import BEFORE, KAFKA, KRAFT, RELEASE, KafkaNodes, KraftNodes, System, new_topic, pids_of
from workload import ONLY, Sample, Samples, Trial, Workload
from writes import ONE_SMALL_RECORD, PRODUCE, batch, produce


class Local(Workload):
    systems: tuple[str, ...] = (KRAFT, BEFORE, RELEASE)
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


class SixNodes(Local):
    """Three controllers and three brokers: the seconds of their start, their memory when idle, and the seconds of a failover."""

    systems = (KRAFT, BEFORE, RELEASE, KAFKA)
    starts_kafka_in_each_run = True

    @contextmanager
    def prepare(self, system: System, sizes: Sizes) -> Iterator[Trial]:
        def run_once(_: Meter) -> Samples:
            figures = self.of_kraft(system.program, sizes) if system.program else self.of_kafka(sizes)
            return dict(zip(("start", "memory", "failover"), map(Sample, figures), strict=True))

        yield Trial(run_once)

    def of_kraft(self, program: Path, sizes: Sizes) -> tuple[float, float, float]:
        began = time.monotonic()
        with KraftUp("--controllers=3", "--brokers=3", program=program) as cluster:
            start_s = time.monotonic() - began
            time.sleep(sizes.settle_s)
            assert cluster.owner
            # `kraft status` knows them too, but its requests would add to the nodes' memory.
            pids = leaves_below(cluster.owner.pid)
            assert len(pids) == 6, f"kraft up has started {len(pids)} processes, and not one for each of six nodes"
            memory = sum(map(proportional_bytes, pids))
        # `kraft up` would restart the killed node.
        with KraftNodes(program, 3, is_combined=False) as nodes:
            return start_s, memory, failover_s(nodes)

    def of_kafka(self, sizes: Sizes) -> tuple[float, float, float]:
        with KafkaNodes(3, is_combined=False) as nodes:
            start_s = nodes.age_s()
            time.sleep(sizes.settle_s)
            return start_s, sum(map(proportional_bytes, pids_of(nodes))), failover_s(nodes)


def failover_s(cluster: Nodes) -> float:
    """From `kill -9` of a partition's leader until another broker has acknowledged a write."""
    topic = new_topic(cluster, 1)
    request = produce(topic, [0], batch(ONE_SMALL_RECORD))

    def is_written(broker: int) -> bool:
        [response] = admin.ask(admin.port_of(cluster, broker), *PRODUCE, request)["responses"]
        return not response["partitionResponses"][0]["errorCode"]

    leader, *followers = cluster.brokers
    assert all(is_written(leader) for _ in range(200)), "a write before the kill has failed"
    began = time.monotonic()
    cluster.kill(leader)
    eventually("a new leader takes a write", lambda: any(map(is_written, followers)), pause_s=0.005)
    return time.monotonic() - began


class SideBySide(Local):
    """Clusters of three nodes with a topic, as a test kit starts them. The base is the start of one that is alone."""

    systems = (KRAFT, BEFORE)
    TOPIC = "orders"

    @contextmanager
    def prepare(self, system: System, sizes: Sizes) -> Iterator[Trial]:
        def new_cluster() -> KraftUp:
            assert system.program
            return KraftUp("--combined=3", f"--topic={self.TOPIC}:4", program=system.program)

        def one_start_s() -> float:
            # What the previous starts and stops have left to be done is not part of this start.
            time.sleep(sizes.settle_s / 10)
            began = time.monotonic()
            with new_cluster():
                return time.monotonic() - began

        def run_once(_: Meter) -> Samples:
            first_s, clusters = one_start_s(), [new_cluster() for _ in range(sizes.clusters)]
            try:
                began = time.monotonic()
                with ThreadPoolExecutor(len(clusters)) as pool:
                    list(pool.map(KraftUp.open, clusters))
                all_s = time.monotonic() - began
                for cluster in clusters:
                    self.require_own_brokers(cluster)
                clusters.pop().close()
                return {"all": Sample(all_s, base=first_s), "last": Sample(one_start_s(), base=first_s)}
            finally:
                for cluster in clusters:
                    cluster.close()

        yield Trial(run_once)

    def require_own_brokers(self, cluster: KraftUp) -> None:
        for address in cluster.started["bootstrap"]:
            found = admin.metadata(int(address.rpartition(":")[2]), [self.TOPIC])
            assert found["clusterId"] == cluster.started["cluster_id"], f"{address} belongs to another cluster"
            assert len(found["brokers"]) == 3 and len(found["topics"][0]["partitions"]) == 4, f"{address} is not ready: {found}"
