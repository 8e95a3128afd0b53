"""Applications on confluent-kafka. Arguments: a name, `faulty` or `fixed`, seconds."""

import itertools
import multiprocessing
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager

from confluent_kafka import Consumer, KafkaException, Producer

COMMON = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"], "reconnect.backoff.max.ms": 1000}


def ticks(seconds):
    """Counts from 1 until the time is over."""
    end = time.monotonic() + seconds
    for number in itertools.takewhile(lambda _: time.monotonic() < end, itertools.count(1)):
        yield number
        time.sleep(0.02)


@contextmanager
def meanwhile(function, *arguments):
    with ThreadPoolExecutor(1) as pool:
        task = pool.submit(function, *arguments)
        yield
        task.result()


def write_orders(seconds, settings=(), topic="orders"):
    producer = Producer({**COMMON, "client.id": "shop", "enable.idempotence": True, **dict(settings)})
    results = []
    for number in ticks(seconds):
        producer.produce(topic, f"order {number}", str(number), on_delivery=lambda error, _: results.append(error))
        producer.poll(0)
    assert producer.flush(60) == 0
    assert not any(results), next(filter(None, results))


def subscribed(settings=()):
    consumer = Consumer({
        **COMMON, "client.id": "biller", "group.id": "billing", "auto.offset.reset": "earliest",
        "session.timeout.ms": 6000, "heartbeat.interval.ms": 500, "auto.commit.interval.ms": 1000, **dict(settings),
    })
    consumer.subscribe(["orders"])
    return consumer


def bill(consumer, seconds, most=100, work_s=0):
    for _ in ticks(seconds):
        for message in consumer.consume(most, 0.2):
            if not (error := message.error()):
                time.sleep(work_s)
            elif error.fatal():
                raise KafkaException(error)
            else:
                print(error)


def retried(call):
    while True:
        try:
            return call()
        except KafkaException as error:
            if not error.args[0].retriable():
                raise


def import_baskets(should_abort):
    """Writes each basket in a transaction. The fourth one turns out to be invalid, and ends the import."""
    producer = Producer({**COMMON, "client.id": "importer", "transactional.id": "importer"})
    retried(producer.init_transactions)
    for basket in itertools.count(1):
        time.sleep(0.2)
        producer.begin_transaction()
        try:
            for item in range(10):
                producer.produce("orders", f"basket {basket}, item {item}", str(item))
            producer.flush()
            if basket >= 4:
                raise ValueError("the total does not match")
            retried(producer.commit_transaction)
        except ValueError:
            if should_abort:
                retried(producer.abort_transaction)
            return
        except KafkaException as error:
            if not error.args[0].txn_requires_abort():
                raise
            retried(producer.abort_transaction)


def run_imports(seconds, should_abort=True):
    for _ in ticks(seconds):
        import_baskets(should_abort)


def acks_one(is_fixed, seconds):
    """Waits only for the leader. The library allows that only without idempotence."""
    write_orders(seconds, {} if is_fixed else {"acks": 1, "enable.idempotence": False})


def slow_poll(is_fixed, seconds):
    """Takes more records of a backlog than it can process within max.poll.interval.ms."""
    with meanwhile(write_orders, seconds), closing(subscribed({"max.poll.interval.ms": 6000})) as consumer:
        bill(consumer, seconds, most=2 if is_fixed else 30, work_s=0.25)


def work(should_close, seconds):
    consumer = subscribed()
    bill(consumer, seconds)
    if should_close:
        consumer.close()
    os._exit(0)


def no_close(is_fixed, seconds):
    """Three worker processes end one after the other, without closing their consumers."""
    context = multiprocessing.get_context("spawn")
    workers = [context.Process(target=work, args=(is_fixed, seconds * share)) for share in [0.25, 0.65, 1]]
    for worker in workers:
        worker.start()
    write_orders(seconds)
    for worker in workers:
        worker.join()
        assert worker.exitcode == 0


def no_abort(is_fixed, seconds):
    """The path for invalid input returns without aborting the transaction."""
    with meanwhile(run_imports, seconds, is_fixed), closing(subscribed()) as consumer:
        bill(consumer, seconds)


def read_uncommitted(is_fixed, seconds):
    """Bills the orders of aborted transactions, too."""
    level = "read_committed" if is_fixed else "read_uncommitted"
    with meanwhile(run_imports, seconds), closing(subscribed({"isolation.level": level})) as consumer:
        bill(consumer, seconds)


def misspelt_topic(is_fixed, seconds):
    """The producer has another spelling than the consumer."""
    with meanwhile(write_orders, seconds, {}, "orders" if is_fixed else "oders"), closing(subscribed()) as consumer:
        bill(consumer, seconds)


if __name__ == "__main__":
    globals()[sys.argv[1].replace("-", "_")](sys.argv[2] == "fixed", float(sys.argv[3]))
