"""librdkafka's part in tests/interop/restarts.py. Arguments: bootstrap servers, a topic."""

import os
import sys
import threading
import time
import traceback

from confluent_kafka import Consumer, KafkaException, Producer

bootstrap, topic = sys.argv[1:]
# Otherwise librdkafka waits up to 10 s before it connects to a broker again.
COMMON = {"bootstrap.servers": bootstrap, "reconnect.backoff.max.ms": 200}
PAUSE_S = 0.1


def repeat(name, work):
    """`work` returns whether it has succeeded."""
    while True:
        began_ms = time.time_ns() // 1_000_000
        try:
            if work():
                os.write(1, f"{name} {began_ms}\n".encode())
        except KafkaException as failure:
            if failure.args[0].fatal():
                raise
            print(name, failure, file=sys.stderr)
        time.sleep(PAUSE_S)


def retried(call):
    while True:
        try:
            return call()
        except KafkaException as failure:
            if not failure.args[0].retriable():
                raise


def produce():
    producer = Producer({**COMMON, "enable.idempotence": True})

    def write():
        errors = []
        for partition in range(3):
            producer.produce(topic, "plain", partition=partition, on_delivery=lambda error, _: errors.append(error))
        producer.flush()
        return errors == [None] * 3

    repeat("produce", write)


def transact():
    producer = Producer({**COMMON, "transactional.id": topic})
    retried(producer.init_transactions)

    def transaction():
        producer.begin_transaction()
        try:
            for partition in range(3):
                producer.produce(topic, "transactional", partition=partition)
            retried(producer.commit_transaction)
        except KafkaException:
            retried(producer.abort_transaction)
            raise
        return True

    repeat("transaction", transaction)


def consume(protocol):
    consumer = Consumer({**COMMON, "group.id": f"{topic}-{protocol}", "group.protocol": protocol,
                         "auto.offset.reset": "earliest", "enable.auto.commit": False})
    consumer.subscribe([topic])

    def read_and_commit():
        if all(message.error() for message in consumer.consume(1000, PAUSE_S)):
            return False
        return not any(partition.error for partition in consumer.commit(asynchronous=False))

    repeat(protocol, read_and_commit)


def end(failure):
    traceback.print_exception(failure.exc_value)
    os._exit(1)


threading.excepthook = end
for target, arguments in [(produce, []), (transact, []), (consume, ["classic"]), (consume, ["consumer"])]:
    threading.Thread(target=target, args=arguments).start()
