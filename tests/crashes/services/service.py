"""Correct building blocks of the services. Kafka's clients keep their default timeouts.

A service gets orders such as {"id": 7, "amount": 3} from the topic `in` or by request. With --fixed it is its corrected twin.
"""
import json
import os
import signal
import sys
import threading
import time

from confluent_kafka import Consumer, KafkaException, Producer

FIXED = "--fixed" in sys.argv
CLIENT = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
MEMBER = {**CLIENT, "group.id": "service", "auto.offset.reset": "earliest", "enable.auto.commit": False}

stop = threading.Event()
signal.signal(signal.SIGTERM, lambda *_: stop.set())


def log(*words):
    print(*words, file=sys.stderr, flush=True)


def take(consumer):
    """Returns the next orders, or none after a short wait."""
    return [json.loads(record.value()) for record in consumer.consume(20, 0.05) if not record.error()]


def batches():
    """Yields lists of orders until SIGTERM, also empty ones. A list is committed when the caller asks for the next."""
    consumer = Consumer(MEMBER)
    consumer.subscribe(["in"])
    while not stop.is_set():
        orders = take(consumer)
        yield orders
        if orders:
            try:
                consumer.commit(asynchronous=False)
            except KafkaException as error:
                log("cannot commit:", error)
    consumer.close()


def insist(errors, action, *arguments):
    """Repeats the action until it raises none of these errors, and returns its result."""
    while True:
        try:
            return action(*arguments)
        except errors as error:
            log("trying again:", error)
            time.sleep(0.2)


def exit_unless_delivered(error, _record):
    if error:
        log("cannot write:", error)
        # Unlike sys.exit, this ends the process from any thread.
        os._exit(1)


class Writer:
    """Writes orders to the topic `out`. A failed write ends the process."""

    def __init__(self):
        self.producer = Producer({**CLIENT, "enable.idempotence": True, "on_delivery": exit_unless_delivered, "linger.ms": 1})

    def enqueue(self, order):
        self.producer.produce("out", json.dumps(order), str(order["id"]))
        self.producer.poll(0)

    def flush(self):
        self.producer.flush()

    def deliver(self, orders):
        """Returns when the brokers have acknowledged all orders."""
        for order in orders:
            self.enqueue(order)
        self.flush()
