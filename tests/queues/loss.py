#!/usr/bin/env python3
"""S25: a new share group gets records, acknowledges none, and its broker is killed. Do they come again?

On kraft they must. With --kafka the script also shows that Apache Kafka 4.3.1 loses them.

Needs the Python package confluent-kafka; for --kafka also Java and Maven. Environment: KRAFT.
"""

import argparse
import multiprocessing
import signal

from common import member, one_node, write
from confluent_kafka import AcknowledgeType
from harness import eventually, run_main


def hold(bootstrap, pipe):
    """Reports its first records, and then hangs."""
    consumer = member(bootstrap, "workers", "jobs")
    pipe.send([it.offset() for it in eventually("a record", lambda: consumer.poll(0.2))])
    signal.pause()


def lost_records(cluster):
    cluster.kraft("topics", "create", "jobs")
    ours, theirs = multiprocessing.Pipe()
    first = multiprocessing.get_context("spawn").Process(target=hold, args=(cluster.bootstrap, theirs), daemon=True)
    first.start()
    # The group begins at the end of the log, at a moment that no client knows.
    eventually("the first delivery", lambda: write(cluster, "jobs", ["job"] * 5) or ours.poll(0.5))
    held, again = set(ours.recv()), {}
    cluster.kill(1)
    first.kill()
    cluster.start(1)
    with member(cluster.bootstrap, "workers", "jobs") as consumer:
        def has_later_record():
            """Lower offsets are delivered first."""
            write(cluster, "jobs", ["later"])
            for message in consumer.poll(0.5):
                again[message.offset()] = message.value()
                consumer.acknowledge(message, AcknowledgeType.ACCEPT)
            return b"later" in again.values()
        eventually("a record from after the kill", has_later_record)
    lost = held - again.keys()
    print(f"{cluster.name}: {len(held)} records were delivered and not acknowledged; {len(lost)} never came again")
    return lost


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--kafka", action="store_true")
    for is_kafka in sorted({False, parser.parse_args().kafka}):
        with one_node(is_kafka) as cluster:
            assert bool(lost_records(cluster)) == is_kafka


if __name__ == "__main__":
    run_main(main)
