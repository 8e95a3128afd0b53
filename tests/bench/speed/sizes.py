"""How large the workloads are. The targets are for FULL."""

from dataclasses import dataclass
from typing import NamedTuple

MB, GB = 10**6, 10**9


class Pair(NamedTuple):
    small: int
    large: int


@dataclass(frozen=True)
class Sizes:
    name: str
    runs: int
    # The most runs of Apache Kafka where each needs a new cluster.
    kafka_starts: int
    # So many run side by side.
    clusters: int
    # A run under load ends after this time, or when it has written this much.
    run_s: float
    run_bytes: int
    # What consumers read again and again.
    cached_bytes: int
    wide_partitions: int
    restart_bytes: int
    members: Pair
    # Many partitions are in topics of this size.
    topic_partitions: int
    trickle_partitions: Pair
    replicated_partitions: Pair
    brokers: Pair
    # What a change leaves to be done in the background, such as checkpoints, is over after this time.
    settle_s: float
    # How long a server is watched that has little or nothing to do.
    watch_s: float


FULL = Sizes(
    name="full", runs=5, run_s=2, run_bytes=400 * MB, cached_bytes=200 * MB, wide_partitions=1000, restart_bytes=10 * GB,
    members=Pair(100, 1000), topic_partitions=1000, trickle_partitions=Pair(1000, 100_000),
    replicated_partitions=Pair(10_000, 100_000), brokers=Pair(3, 30), settle_s=10, watch_s=15, kafka_starts=3, clusters=32,
)
QUICK = Sizes(
    name="quick", runs=3, run_s=0.4, run_bytes=16 * MB, cached_bytes=16 * MB, wide_partitions=1000, restart_bytes=32 * MB,
    members=Pair(20, 200), topic_partitions=100, trickle_partitions=Pair(100, 2000),
    replicated_partitions=Pair(100, 1000), brokers=Pair(3, 9), settle_s=0.5, watch_s=1.5, kafka_starts=1, clusters=8,
)
# For smoke.py: the figures mean nothing.
TINY = Sizes(
    name="tiny", runs=1, run_s=0.1, run_bytes=2 * MB, cached_bytes=1 * MB, wide_partitions=20, restart_bytes=2 * MB,
    members=Pair(2, 6), topic_partitions=5, trickle_partitions=Pair(5, 10),
    replicated_partitions=Pair(5, 10), brokers=Pair(3, 4), settle_s=0, watch_s=0.6, kafka_starts=1, clusters=3,
)
