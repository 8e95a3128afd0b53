#!/usr/bin/env python3
"""Finds what transactional clients must never see, in a history of what they sent and read.

    tests/interop/history.py FILE

All clients of a test append events to one file. If an event was written before another one happened, it is above it in
the file. The checker concludes nothing else from the order, and it needs no clock.

    event          written                                           contents
    send           before a producer sends records                   transaction, records without offsets
    acknowledged   after their acknowledgement                       transaction, records
    commit         before a producer asks for the commit             transaction
    committed      after the response                                transaction
    aborted        after the response                                transaction
    read           after a poll                                      isolation, assignment, records
    drained        after a reader has read these partitions from     partitions
                   beginning to end, when nobody writes any more

Each event also has its process. A record is a list of partition, offset and value. The value is unique in its
partition, so a copy that is made again after an abort needs another one. Without a transaction, each record is one by
itself, and its acknowledgement is the commit.

If a producer was killed or got no response, its transaction has neither "committed" nor "aborted". Such a transaction
counts as committed if a consumer with read_committed has read one of its records, and then all of them must be there. A
transaction without "commit" is aborted.

An assignment is any value that changes when a consumer may continue elsewhere: after a rebalance, or after an abort.
"""

import bisect
import collections
import json
import os
import sys
import tempfile

Anomaly = collections.namedtuple("Anomaly", "kind text")
# A record with the offset that a process knows from a poll or an acknowledgement. `line` is the place of that event in
# the history.
Sighting = collections.namedtuple("Sighting", "line process isolation assignment partition offset value")


class Recorder:
    """Appends events to a new file. Other threads and processes may do so too. If the test fails, the file stays."""

    def __init__(self):
        self.path = tempfile.mktemp(prefix="kraft-history-", suffix=".jsonl")
        self.file = os.open(self.path, os.O_WRONLY | os.O_APPEND | os.O_CREAT | os.O_EXCL, 0o600)

    def write(self, process, event, **contents):
        # A killed process may leave a part of its last event. So each event begins a new line.
        os.write(self.file, b"\n" + json.dumps({"process": process, "event": event, **contents}).encode())

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        if failure:
            print(f"the history is in {self.path}", file=sys.stderr)
        else:
            os.remove(self.path)


def load(path):
    """The events in a file, without those that a killed process has left in part."""
    history = []
    with open(path, encoding="utf-8") as lines:
        for line in lines:
            try:
                history.append(json.loads(line))
            except json.JSONDecodeError:
                pass
    return history


class Transaction:
    """Records that become visible together."""

    def __init__(self, name, process, line):
        self.name, self.process = name, process
        self.records = []  # partition and value of each
        self.sent, self.asked = line, None  # lines before which nothing was sent, and no commit was asked for
        self.outcome = None
        self.committed_readers = set()  # processes that have read a record with read_committed

    def is_aborted(self):
        return self.outcome == "aborted" or self.asked is None

    def is_committed(self):
        return not self.is_aborted() and (self.outcome == "committed" or bool(self.committed_readers))

    def __str__(self):
        return f"transaction {self.name} of {self.process}" if self.name else f"a single record of {self.process}"


class Facts:
    """The facts from the events, arranged for the rules."""

    def __init__(self, history):
        self.transactions, self.by_name = [], {}
        self.owners = {}  # the transaction of each partition and value
        self.acknowledged, self.reads = [], []
        self.drained = {}  # the process that has read a partition from beginning to end
        for line, event in enumerate(history):
            self.add(line, event)
        for read in self.reads:
            if read.isolation == "read_committed" and (owner := self.owner(read)):
                owner.committed_readers.add(read.process)
        self.sightings = self.acknowledged + self.reads
        self.offsets, self.values = {}, {}
        for it in self.sightings:
            self.offsets.setdefault((it.partition, it.value), it.offset)
            self.values.setdefault((it.partition, it.offset), it)

    def add(self, line, event):
        kind, process, name = event["event"], event["process"], event.get("transaction")
        if kind == "send":
            self.send(line, process, name, event["records"])
        elif kind == "acknowledged":
            # librdkafka has no offset for a batch that only the success of a later one acknowledges.
            self.acknowledged += [Sighting(line, process, None, None, *it) for it in event["records"] if it[1] is not None]
            for partition, _, value in event["records"] if not name else []:
                self.owners[partition, value].outcome = "committed"
        elif kind == "commit":
            self.by_name[name].asked = line
        elif kind in ("committed", "aborted"):
            self.by_name[name].outcome = kind
        elif kind == "read":
            source = line, process, event["isolation"], event["assignment"]
            self.reads += [Sighting(*source, *record) for record in event["records"]]
        elif kind == "drained":
            self.drained.update(dict.fromkeys(event["partitions"], process))
        else:
            raise ValueError(f"unknown event: {event}")

    def send(self, line, process, name, records):
        for partition, _, value in records:
            owner = self.by_name.get(name)
            if not owner:
                owner = Transaction(name, process, line)
                self.transactions.append(owner)
                if name:
                    self.by_name[name] = owner
                else:
                    owner.asked = line
            owner.records.append((partition, value))
            self.owners[partition, value] = owner

    def owner(self, sighting):
        return self.owners.get((sighting.partition, sighting.value))


def described(read):
    return f"{read.process} reads {read.value!r} at offset {read.offset} of {read.partition}"


def lost_writes(facts):
    """The last reader of a partition gets all that is committed."""
    final = {(it.partition, it.value) for it in facts.reads if facts.drained.get(it.partition) == it.process}
    for transaction in filter(Transaction.is_committed, facts.transactions):
        missing = [record for record in transaction.records if record not in final]
        kind = "lost write" if len(missing) == len(transaction.records) else "torn transaction"
        for partition, value in missing:
            offset, reader = facts.offsets.get((partition, value), "unknown"), facts.drained.get(partition)
            end = f"{reader} does not find it" if reader else "nobody has read the whole partition"
            yield kind, f"{value!r} at offset {offset} of {partition} is committed, from {transaction}, but {end}"


def wrong_reads(facts):
    """A reader gets only what was sent; with read_committed, only what is committed."""
    for read in facts.reads:
        owner, is_committed = facts.owner(read), read.isolation == "read_committed"
        if not owner:
            yield "unknown value", f"{described(read)}, which nobody has sent"
        elif is_committed and owner.is_aborted():
            yield "aborted read", f"{described(read)}, from the aborted {owner}"
        elif read.line < (owner.asked if is_committed else owner.sent):
            yield "early read", f"{described(read)} before the {'commit' if is_committed else 'start'} of {owner}"


def duplicates(facts):
    """A value is at one offset."""
    for it in facts.sightings:
        first = facts.offsets[it.partition, it.value]
        if it.offset != first:
            yield "duplicate", f"{it.value!r} is at offset {first} of {it.partition}, for {it.process} at {it.offset}"


def inconsistent_offsets(facts):
    """An offset has one value."""
    for it in facts.sightings:
        first = facts.values[it.partition, it.offset]
        if it.value != first.value:
            yield "inconsistent offset", (f"{first.process} has {first.value!r} at offset {it.offset} of "
                                          f"{it.partition}, {it.process} has {it.value!r}")


def disorder(facts):
    """The records of a producer are in the order in which it has sent them."""
    last = {}
    for transaction in facts.transactions:
        for partition, value in transaction.records:
            offset, key = facts.offsets.get((partition, value)), (transaction.process, partition)
            if offset is None:
                continue
            if key in last and offset < last[key][0]:
                yield "wrong order", (f"{transaction.process} has sent {value!r} after {last[key][1]!r}, but they are "
                                      f"at offsets {offset} and {last[key][0]} of {partition}")
            last[key] = offset, value


def wrong_polls(facts):
    """A consumer goes forward within an assignment, and skips nothing that it must see."""
    offsets, last = collections.defaultdict(list), {}
    for partition, offset in sorted(facts.values):
        offsets[partition].append(offset)
    for read in facts.reads:
        key = read.process, read.assignment, read.partition
        before = last.get(key, read.offset - 1)
        last[key] = read.offset
        if read.offset <= before:
            yield "repeated poll", f"{described(read)} after offset {before}"
        elif read.offset > before + 1:
            known = offsets[read.partition]
            between = known[bisect.bisect_right(known, before):bisect.bisect_left(known, read.offset)]
            yield from skipped(facts, read, between)


def skipped(facts, read, offsets):
    """Records at these offsets, all before this read, that its consumer must have seen."""
    for offset in offsets:
        record = facts.values[read.partition, offset]
        owner = facts.owner(record)
        if owner and (owner.is_committed() or read.isolation != "read_committed"):
            kind = "torn transaction" if read.process in owner.committed_readers else "skipped poll"
            yield kind, f"{described(read)}, but not {record.value!r} at offset {offset}, from {owner}"


RULES = [lost_writes, wrong_reads, duplicates, inconsistent_offsets, disorder, wrong_polls]


def check(history):
    """All anomalies in a history."""
    facts = Facts(history)
    return [Anomaly(*found) for rule in RULES for found in rule(facts)]


def report(anomalies):
    """The number of anomalies of each kind, and the first ones."""
    kinds = collections.defaultdict(list)
    for anomaly in anomalies:
        kinds[anomaly.kind].append(anomaly.text)
    return "\n".join("\n    ".join([f"{kind}: {len(texts)}", *texts[:5]]) for kind, texts in kinds.items())


def main():
    anomalies = check(load(sys.argv[1]))
    print(report(anomalies) or "no anomaly")
    sys.exit(bool(anomalies))


if __name__ == "__main__":
    main()
