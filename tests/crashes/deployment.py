"""The command that chaos.py gives to `kraft run`: deployment.py SECONDS LIVES BACKLOG plain|sparse|aborted COMMAND...

It writes a backlog of orders to `in`, and then a steady stream. Meanwhile it runs the application LIVES times, and ends each with
SIGTERM, as deployments do. With `sparse`, the application has time to finish each order before the next.
With `aborted`, the orders are in transactions, and every fifth of these is aborted.
"""

import itertools
import json
import os
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from confluent_kafka import KafkaException, Producer

# Orders go on arriving in the pause between two lives.
PAUSE_S = 1


def patiently(call):
    while True:
        try:
            return call()
        except KafkaException as error:
            if not error.args[0].retriable():
                raise


class Shop:
    def __init__(self, has_aborts):
        self.has_aborts, self.ids, self.baskets = has_aborts, itertools.count(1), itertools.count(1)
        settings = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"], "client.id": "shop", "enable.idempotence": True,
                    "reconnect.backoff.max.ms": 200}
        self.producer = Producer(settings | ({"transactional.id": "shop"} if has_aborts else {}))
        if has_aborts:
            patiently(self.producer.init_transactions)

    def write(self, count):
        if self.has_aborts:
            self.producer.begin_transaction()
        try:
            for number in itertools.islice(self.ids, count):
                self.producer.produce("in", json.dumps({"id": number, "amount": number % 7 + 1}), f"k{number % 12}")
            self.producer.flush()
            if self.has_aborts:
                patiently(self.producer.commit_transaction if next(self.baskets) % 5 else self.producer.abort_transaction)
        except KafkaException as error:
            if not error.args[0].txn_requires_abort():
                raise
            patiently(self.producer.abort_transaction)

    def write_until(self, is_over, interval_s):
        while not is_over.wait(interval_s):
            self.write(4)


def live(command, seconds, scratch):
    with subprocess.Popen(command, env=os.environ | {"KRAFT_SCRATCH": scratch}) as application:
        time.sleep(seconds)
        # A consumer whose coordinator is down cannot leave its group, and would be blamed for that.
        subprocess.run([os.environ["KRAFT"], "wait"], stdout=subprocess.DEVNULL, check=False)
        application.terminate()
    if application.returncode != 0:
        sys.exit(f"the application has ended with {application.returncode}")


def main():
    seconds, lives, backlog, orders, *command = sys.argv[1:]
    shop, is_over = Shop(has_aborts=orders == "aborted"), threading.Event()
    shop.write(int(backlog))
    with ThreadPoolExecutor(1) as pool, tempfile.TemporaryDirectory() as scratch:
        writing = pool.submit(shop.write_until, is_over, 0.5 if orders == "sparse" else 0.1)
        try:
            for _ in range(int(lives)):
                live(command, float(seconds) / int(lives), scratch)
                time.sleep(PAUSE_S)
        finally:
            is_over.set()
        writing.result()


if __name__ == "__main__":
    main()
