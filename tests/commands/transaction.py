#!/usr/bin/env python3
"""Writes a transaction to partition 0: transaction.py SERVERS TOPIC VALUE commit|abort|open."""

import sys
import time

from harness import eventually
from harness.batches import TRANSACTIONAL, Producer, batch, record
from harness.protocol import Connection


def transact(servers, topic, values, end):
    """`end` is "commit", "abort" or "open". The topic's name is the transactional id, so this aborts an open one."""
    def ask(name, version, request, part=lambda it: it):
        def attempt():
            for server in servers.split(","):
                with Connection(server) as connection:
                    if not (found := part(connection.call(name, version, request)))["errorCode"]:
                        return found
            return None
        return eventually(name, attempt, pause_s=0.02)

    ask("FindCoordinator", 1, {"key": topic, "keyType": 1})
    given = ask("InitProducerId", 0, {"transactionalId": topic, "transactionTimeoutMs": 900_000})
    me = {"transactionalId": topic, "producerId": given["producerId"], "producerEpoch": given["producerEpoch"]}
    ask("AddPartitionsToTxn", 0, {f"v3AndBelow{key[0].upper()}{key[1:]}": value for key, value in me.items()}
        | {"v3AndBelowTopics": [{"name": topic, "partitions": [0]}]},
        lambda it: {"errorCode": it["resultsByTopicV3AndBelow"][0]["resultsByPartition"][0]["partitionErrorCode"]})
    records = batch([record(at, it.encode()) for at, it in enumerate(values)], int(time.time() * 1000),
                    Producer(me["producerId"], me["producerEpoch"], 0), flags=TRANSACTIONAL)
    data = [{"name": topic, "partitionData": [{"index": 0, "records": records}]}]
    written = ask("Produce", 3, {"transactionalId": topic, "acks": -1, "timeoutMs": 9000, "topicData": data},
                  lambda it: it["responses"][0]["partitionResponses"][0])
    if end != "open":
        ask("EndTxn", 0, me | {"committed": end == "commit"})
        stable = {"replicaId": -1, "isolationLevel": 1, "topics": [{"name": topic, "partitions": [{"timestamp": -1}]}]}
        ask("ListOffsets", 2, stable, lambda it: {
            "errorCode": it["topics"][0]["partitions"][0]["offset"] <= written["baseOffset"] + len(values)})


if __name__ == "__main__":
    transact(sys.argv[1], sys.argv[2], [sys.argv[3]], sys.argv[4])
