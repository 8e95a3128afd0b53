"""Correct building blocks on confluent-kafka."""
import os
import time

from common import LIBRDKAFKA, NAME, log
from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer, TopicPartition


class Reader:
    """A member of the group, which reads `in` in batches."""

    def __init__(self, settings=(), on_revoke=lambda partitions: None):
        self.batch = []
        self.consumer = Consumer({**LIBRDKAFKA, "group.id": NAME, "auto.offset.reset": "earliest", "enable.auto.commit": False,
                                  "session.timeout.ms": 6000, "heartbeat.interval.ms": 500, **dict(settings)})
        self.consumer.subscribe(["in"], on_revoke=lambda _, partitions: (self.batch.clear(), on_revoke(partitions)))

    def take(self, limit=50, seconds=0.1):
        self.batch, end = [], time.monotonic() + seconds
        while len(self.batch) < limit and (left := end - time.monotonic()) > 0:
            message = self.consumer.poll(left)
            if message is not None and message.error():
                log(message.error())
            elif message is not None:
                self.batch.append(message)
        batch, self.batch = self.batch, []
        return batch

    def commit(self, offsets=None):
        """Commits these offsets, or all that was taken. After a failure, the next commit or the next owner makes up for it."""
        try:
            self.consumer.commit(asynchronous=False, **({"offsets": offsets} if offsets else {}))
        except KafkaException as error:
            if error.args[0].code() != KafkaError._NO_OFFSET:
                log("commit failed:", error)

    def rewind(self):
        """Continues at the committed offsets."""
        while True:
            try:
                for it in self.consumer.committed(self.consumer.assignment(), 5):
                    self.consumer.seek(TopicPartition(it.topic, it.partition, it.offset if it.offset >= 0 else OFFSET_BEGINNING))
                return
            except KafkaException as error:
                log("rewinding again:", error)
                time.sleep(0.1)

    def close(self):
        self.consumer.close()


def producer(settings=()):
    return Producer({**LIBRDKAFKA, "enable.idempotence": True, **dict(settings)})


def exit_if_failed(error, _):
    """For `on_delivery`: nothing is committed after a failed write."""
    if error:
        log("write failed:", error)
        os._exit(1)


def deliver(writer, results):
    """Returns when all (key, value) pairs are acknowledged in `out`."""
    failed = []
    while results:
        for key, value in results:
            writer.produce("out", value, key, on_delivery=lambda error, it: error and failed.append((it.key(), it.value())))
        writer.flush()
        results = list(failed)
        failed.clear()


def behind(batch):
    """The offsets to commit for a batch."""
    last = {it.partition(): it.offset() for it in batch}
    return [TopicPartition("in", partition, offset + 1) for partition, offset in last.items()]


def patiently(call, *arguments):
    while True:
        try:
            return call(*arguments, 5)
        except KafkaException as error:
            # librdkafka calls a conflict with an unfinished commit retriable, but nobody would finish that commit here.
            if not error.args[0].retriable() or error.args[0].code() == KafkaError._CONFLICT:
                raise
            log("again:", error)


class Transactions:
    """A transactional producer, which replaces itself after a fatal error."""

    def __init__(self, transactional_id):
        self.settings = {"transactional.id": transactional_id, "transaction.timeout.ms": 10000}
        self.open()

    def open(self):
        self.writer = producer(self.settings)
        patiently(self.writer.init_transactions)

    def attempt(self, reader, batch, handle):
        self.writer.begin_transaction()
        for it in batch:
            self.writer.produce("out", handle(it.value()), it.key())
        patiently(self.writer.send_offsets_to_transaction, behind(batch), reader.consumer.consumer_group_metadata())
        patiently(self.writer.commit_transaction)

    def run(self, reader, batch, handle):
        """Writes the batch's results and offsets, or nothing. Returns which."""
        try:
            self.attempt(reader, batch, handle)
            return True
        except (KafkaException, SystemError) as error:
            log("transaction failed:", error)
        try:
            patiently(self.writer.abort_transaction)
        except KafkaException:
            self.open()
        return False
