"""The rows of the benchmark, and their targets."""

from dataclasses import dataclass
from typing import NamedTuple

from growth import IdleBrokers, ManyPartitions, Restart, Trickle
from local import RunTrue, SideBySide, SixNodes
from queues import Load, Queue
from rebalances import ClassicRebalance, ConsumerRebalance
from sizes import GB, Sizes
from systems import FAKE, FLOOR, KAFKA, RELEASE, RELEASE_COMMIT
from traffic import BATCH_1_MB, BATCH_16_KB, Commit, Consume, Produce, Tail, Transaction
from whole import WholeTest, franz_go, java_client, librdkafka
from workload import ONLY, Workload
from writes import ONE_SMALL_RECORD


class Target(NamedTuple):
    """For a ratio."""

    most: float
    aim: float | None = None


class Unit(NamedTuple):
    """How a cost is shown, and the rate of the work."""

    name: str
    factor: float
    rate_name: str = "/s"
    rate_factor: float = 1


MICROSECONDS, MILLISECONDS = Unit("µs", 1e6), Unit("ms", 1e3)
SECONDS_PER_GB = Unit("s/GB", 1e9, "MB/s", 1e-6)
SHARE_OF_CORE, MEGABYTES, COUNT = Unit("% of a core", 100), Unit("MB", 1e-6), Unit("", 1)

# In place of a system: the cost is divided by the sample's own base.
BASE = "base"
OVER_KAFKA = Target(0.6, 0.33)
# Where Kafka itself needs at most NEAR_FLOOR times the floor's processor time.
OVER_KAFKA_NEAR_FLOOR, NEAR_FLOOR = Target(1), 2


@dataclass(frozen=True)
class Row:
    name: str
    title: str
    workload: Workload
    unit: Unit
    # What the cost is divided by, and the target for that ratio.
    over: str
    target: Target | None = None
    # Which of the workload's samples it is.
    key: str = ONLY
    # Whether the cost is processor time, for which Kafka's is a target, too.
    is_cpu: bool = True


def reading(sizes: Sizes) -> list[Row]:
    wide = sizes.wide_partitions
    return [
        Row("consume-1", "1 consumer, from the page cache", Consume(1), SECONDS_PER_GB, FLOOR),
        Row("consume-10", "10 consumers, from the page cache", Consume(10), SECONDS_PER_GB, FLOOR, Target(1.3, 1.1)),
        Row("consume-100", "100 consumers, from the page cache", Consume(100), SECONDS_PER_GB, FLOOR),
        Row("tail-1", "a record for a consumer of 1 partition", Tail(1, 1, 50), MICROSECONDS, FLOOR),
        Row("tail-wide", f"a record for a consumer of {wide:,} partitions", Tail(1, wide, 50), MICROSECONDS, FLOOR,
            Target(3.5, 2.5)),
        Row("tail-sessionless", f"a record for a consumer of {wide:,} partitions, no fetch session",
            Tail(1, wide, 50, wants_session=False), MICROSECONDS, FLOOR),
        Row("tail-100", "a record for 100 waiting consumers", Tail(100, 1, 200), MICROSECONDS, FLOOR),
    ]


def rebalancing(sizes: Sizes) -> list[Row]:
    title, target = f"a rebalance of {sizes.members.large:,} members, over {sizes.members.small:,}", Target(12, 10)
    return [
        Row("rebalance-classic", f"{title}: classic protocol", ClassicRebalance(), MILLISECONDS, BASE, target),
        Row("rebalance-consumer", f"{title}: consumer protocol", ConsumerRebalance(), MILLISECONDS, BASE, target),
    ]


def sharing() -> list[Row]:
    accepted, flat = "an accepted record of a share group", Target(1.2, 1)
    return [
        Row("share-1", f"{accepted}, 1 consumer, over Kafka", Queue(Load(1)), MICROSECONDS, KAFKA, Target(0.5)),
        Row("share-50", f"{accepted}, 50 consumers, over Kafka", Queue(Load(50)), MICROSECONDS, KAFKA, Target(0.5)),
        Row("share-consumers", f"{accepted}, 50 consumers over 5", Queue(Load(50), Load(5)), MICROSECONDS, BASE, flat),
        Row("share-in-flight", f"{accepted}, 4,000 in flight over 400", Queue(Load(50, 160, 4000), Load(50, 160, 400)),
            MICROSECONDS, BASE, flat),
        Row("share-first", "elapsed time to a share group's first record, over Kafka", Queue(), MILLISECONDS, KAFKA,
            Target(0.1), is_cpu=False),
    ]


def writing() -> list[Row]:
    small = Target(2.5, 2)
    return [
        Row("write-single", "a write of 100 B, one at a time", Produce(ONE_SMALL_RECORD), MICROSECONDS, FLOOR, small),
        Row("write-50", "a write of 100 B, 50 connections, 10 partitions",
            Produce(ONE_SMALL_RECORD, partitions=10, connections=50), MICROSECONDS, FLOOR, Target(2.5, 1.8)),
        Row("write-pipelined", "a write of 100 B, 20 in flight, 1 partition",
            Produce(ONE_SMALL_RECORD, connections=4, in_flight=5), MICROSECONDS, FLOOR, small),
        Row("commit", "an offset commit, 50 connections", Commit(50), MICROSECONDS, FLOOR),
        Row("transaction", "a transaction of 10 records", Transaction(), MICROSECONDS, FLOOR, small),
        Row("batch-16k", "batches of 16 KB", Produce(BATCH_16_KB, connections=2, in_flight=5, counts_bytes=True),
            SECONDS_PER_GB, FLOOR, Target(1.2, 1.1)),
        Row("batch-1m", "batches of 1 MB", Produce(BATCH_1_MB, in_flight=5, counts_bytes=True), SECONDS_PER_GB, FLOOR,
            Target(1.3, 1.1)),
    ]


def growing(sizes: Sizes) -> list[Row]:
    restart, logs = Restart(), f"over {sizes.restart_bytes / GB:g} GB of logs"
    partitions, (few, many), step = ManyPartitions(), sizes.replicated_partitions, sizes.topic_partitions
    trickle, brokers = sizes.trickle_partitions, sizes.brokers
    return [
        Row("restart-kill", f"bytes read after `kill -9`, {logs}", restart, MEGABYTES, BASE, Target(0.01), "kill",
            is_cpu=False),
        Row("restart-stop", f"bytes read after an orderly stop, {logs}", restart, MEGABYTES, BASE, Target(0.001), "stop",
            is_cpu=False),
        Row("trickle", f"a request a second among {trickle.large:,} partitions, over {trickle.small:,}", Trickle(),
            SHARE_OF_CORE, BASE, Target(1.5, 1)),
        Row("idle-broker", f"an idle broker among {brokers.large}, over one among {brokers.small}", IdleBrokers(),
            SHARE_OF_CORE, BASE, Target(1.3, 1)),
        Row("partitions-epochs", f"quorum epochs while {many:,} partitions are created (1: no election)", partitions, COUNT,
            BASE, Target(1), "epochs", is_cpu=False),
        Row("partitions-create", f"creating the last {step:,} of {many:,} partitions, over the first", partitions,
            MILLISECONDS, BASE, Target(1.5), "create"),
        Row("partitions-failover", f"a failover with {many:,} partitions, over {few:,}", partitions, MILLISECONDS, BASE,
            Target(12, 10), "failover"),
        Row("partitions-restart", f"a restart with {many:,} partitions, over {few:,}", partitions, MILLISECONDS, BASE,
            Target(12, 10), "restart"),
    ]


def testing(sizes: Sizes) -> list[Row]:
    def whole(name: str, client: str, workload: WholeTest, target: Target | None = None) -> Row:
        return Row(name, f"elapsed time of one whole test with {client}", workload, MILLISECONDS, FAKE, target, is_cpu=False)

    six, many, release = SixNodes(), SideBySide(), f"over {RELEASE_COMMIT}"
    return [
        whole("whole-librdkafka", "librdkafka, over its mock cluster", WholeTest(librdkafka), Target(1.3, 1)),
        # The Java client misreads the mock cluster's response to ApiVersions as a throttle of 20 minutes.
        whole("whole-java", "Java, over kfake", WholeTest(java_client, host=franz_go)),
        whole("whole-franz-go", "franz-go, over kfake", WholeTest(franz_go)),
        Row("run-true", f"elapsed time of `kraft run -- true`, {release}", RunTrue(), MILLISECONDS, RELEASE, Target(0.6, 0.4),
            is_cpu=False),
        Row("side-by-side-all", f"elapsed time to start {sizes.clusters} clusters at once, over one", many, MILLISECONDS, BASE,
            key="all", is_cpu=False),
        Row("side-by-side-last", f"elapsed time to start a cluster beside {sizes.clusters - 1} others, over the first", many,
            MILLISECONDS, BASE, Target(1.2, 1), "last", is_cpu=False),
        Row("start", f"elapsed time until six nodes are ready, {release}", six, MILLISECONDS, RELEASE, key="start", is_cpu=False),
        Row("idle-memory", f"proportional memory of six idle nodes, {release}", six, MEGABYTES, RELEASE, Target(1, 0.7), "memory",
            is_cpu=False),
        Row("failover", f"elapsed time until writes resume after `kill -9` of a leader, {release}", six, MILLISECONDS, RELEASE,
            key="failover", is_cpu=False),
    ]


def all_rows(sizes: Sizes) -> list[Row]:
    """Of the rows under load, those on one node come first, and then those on three, so that each JVM warms up once."""
    return [*testing(sizes), *reading(sizes), *rebalancing(sizes), *sharing(), *writing(), *growing(sizes)]
