#!/usr/bin/env python3
"""Eight members of a share group on two partitions, while leaders, coordinators, controllers and members are killed in turn.

Every record must be accepted or reach its delivery limit, and none may come again after its acceptance was confirmed.
Members always release one record in a hundred, and now and then another. history.py judges.

Needs the Python package confluent-kafka. Environment: KRAFT.
"""

import argparse
import collections
import itertools
import json
import multiprocessing
import random
import tempfile
import time

from common import described, member, options
from confluent_kafka import AcknowledgeType, KafkaException, Producer
from harness import KraftUp, eventually, run_main
from history import LIMIT, Event, assert_finds_planted_faults, faults

MEMBERS, PARTITIONS = 8, 2
KILL_EVERY_S = 1.5
SETTINGS = {"group.share.delivery.count.limit": LIMIT, "group.share.record.lock.duration.ms": 2000,
            "group.share.session.timeout.ms": 6000}


def work(bootstrap, path):
    consumer = member(bootstrap, "workers", "jobs", **{"fetch.wait.max.ms": 100})
    # A poll can return what the one before it has fetched.
    polls = collections.deque(maxlen=2)
    with open(path, "ab", buffering=0) as file:
        def note(*fields):
            file.write(f"{json.dumps(fields)}\n".encode())
        while True:
            polls.append(time.monotonic())
            accepted = []
            try:
                for it in consumer.poll(0.5):
                    place, value = (it.partition(), it.offset()), it.value().decode()
                    note("delivered", polls[0], place, value, it.delivery_count())
                    is_released = value.endswith("00") or random.random() < 0.05
                    if not is_released:
                        note("accepted", time.monotonic(), place)
                        accepted.append(place)
                    consumer.acknowledge(it, AcknowledgeType.RELEASE if is_released else AcknowledgeType.ACCEPT)
                stored = {it.partition for it, error in consumer.commit_sync(10).items() if error is None}
            except KafkaException:
                continue
            for place in accepted:
                if place[0] in stored:
                    note("confirmed", time.monotonic(), place)


def torment(kafka, kills, path):
    """Returns the writes and the kills."""
    def start():
        process = multiprocessing.get_context("spawn").Process(target=work, args=(kafka.bootstrap, path))
        process.start()
        return process

    def written(error, message):
        assert not error, error
        events.append(Event("written", 0, (message.partition(), message.offset()), message.value().decode()))

    # Gives the group its start offsets.
    kafka.kraft("consume", "jobs", "--share=workers", "--from-beginning", "--exit-at-end")
    events, values, members = [], itertools.count(), [start() for _ in range(MEMBERS)]
    producer = Producer(options(kafka.bootstrap, **{"enable.idempotence": True, "linger.ms": 1}))
    try:
        eventually("all have joined", lambda: len(described(kafka, "workers")["members"]) == MEMBERS)
        for number in range(kills):
            end = time.monotonic() + KILL_EVERY_S
            while time.monotonic() < end:
                time.sleep(0.01)
                for value in itertools.islice(values, 5):
                    producer.produce("jobs", str(value), partition=random.randrange(PARTITIONS), on_delivery=written)
                producer.poll(0)
            kafka.kraft("wait")
            # A backlog, so that the kill meets records in flight.
            for value in itertools.islice(values, 1000):
                producer.produce("jobs", str(value), partition=value % PARTITIONS, on_delivery=written)
            turn, role = divmod(number, 4)
            if which := [f"--leader=jobs/{turn % PARTITIONS}", "--coordinator=workers", "--controller", None][role]:
                kafka.kraft("kill", which)
            else:
                assert producer.flush(60) == 0
                members.pop(0).kill()
                members.append(start())
            events.append(Event("kill", time.monotonic()))
        assert producer.flush(60) == 0
        kafka.kraft("wait")
        eventually("no lag", lambda: all(it["offset"] == it["end"] for it in described(kafka, "workers")["partitions"]))
        assert all(it.is_alive() for it in members), "a member has failed"
    finally:
        for process in members:
            process.kill()
            process.join()
    return events


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--kills", type=int, default=30)
    kills = parser.parse_args().kills
    with (tempfile.NamedTemporaryFile("r") as file,
          KraftUp("--combined=3", f"--topic=jobs:{PARTITIONS}", settings=SETTINGS) as kafka):
        events = torment(kafka, kills, file.name)
        events += [Event(kind, at, tuple(place), *rest) for kind, at, place, *rest in map(json.loads, file)]
        found = list(faults(events))
        assert not found, f"{len(found)} faults, such as {found[0]}: {[it for it in events if it.place == found[0][1]]}"
        assert_finds_planted_faults(events)
        kafka.verify()
    print(*(f"{kind}: {count}" for kind, count in collections.Counter(it.kind for it in events).items()), sep=", ")


if __name__ == "__main__":
    run_main(main)
