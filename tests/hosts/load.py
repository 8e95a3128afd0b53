"""An application with librdkafka: an idempotent producer with acks=all, and a consumer that follows it."""

import threading

from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition

from harness import eventually

PARTITIONS = range(3)
PAUSE_S = 0.01
VALUE = bytes(1000)
# By default a client needs a minute to give up a silent broker, which would hide the cluster's own times.
IMPATIENT = {"socket.timeout.ms": 4000, "socket.connection.setup.timeout.ms": 4000, "reconnect.backoff.max.ms": 500,
             "topic.metadata.refresh.interval.ms": 1000, "metadata.max.age.ms": 900000, "log_level": 0}


class Reader:
    """Keeps offset and number of each record, by partition."""

    def __init__(self, profile, topic):
        self.records = [[] for _ in PARTITIONS]
        self.consumer = Consumer(profile | IMPATIENT | {"group.id": topic, "enable.auto.commit": False, "auto.offset.reset": "error"})
        self.consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING) for partition in PARTITIONS])

    def poll(self):
        for record in self.consumer.consume(100_000, 0):
            if not record.error():
                self.records[record.partition()].append((record.offset(), int(record.key())))

    def has(self, count):
        self.poll()
        return all(len(records) >= count for records in self.records)


class Load:
    """Writes the numbers from 0 on to each partition of an empty topic."""

    def __init__(self, profile, topic):
        self.topic = topic
        self.producer = Producer(profile | IMPATIENT | {"enable.idempotence": True, "request.timeout.ms": 3000})
        self.reader = Reader(profile, topic)
        self.sent, self.acknowledged, self.errors = 0, [[] for _ in PARTITIONS], []
        self.slowest = 0
        self.stopped = threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()
        self.continues()

    def run(self):
        while not self.stopped.wait(PAUSE_S):
            for partition in PARTITIONS:
                self.producer.produce(self.topic, VALUE, str(self.sent), partition, on_delivery=self.delivered)
            self.sent += 1
            self.producer.poll(0)
            self.reader.poll()

    def delivered(self, error, record):
        if error:
            self.errors.append(error)
        else:
            self.acknowledged[record.partition()].append((record.offset(), int(record.key())))
            self.slowest = max(self.slowest, record.latency())

    def continues(self):
        """Waits until records that are not sent yet are acknowledged and consumed, in every partition."""
        count = self.sent + 20
        eventually("the clients continue", lambda: self.errors or min(map(len, self.acknowledged + self.reader.records)) >= count)
        assert not self.errors, self.errors[0]

    def report(self, event):
        self.continues()
        print(f"  ok: {event} (slowest record: {self.slowest:.1f} s)", flush=True)
        self.slowest = 0

    def stop(self):
        self.stopped.set()
        self.thread.join()
        eventually("all records are acknowledged", lambda: self.producer.flush(0.1) == 0)
        assert not self.errors, self.errors[0]
        # If a request times out and the next one succeeds, librdkafka acknowledges the first without an offset. Such
        # records must be at their places in the log all the same.
        known = [[(number if offset is None else offset, number) for offset, number in it] for it in self.acknowledged]
        self.compare("the acknowledgements", known)
        self.read_all("the consumer's records", self.reader)

    def verify(self, profile):
        """After `stop`: the cluster still has all records."""
        self.read_all("the logs", Reader(profile, self.topic))
        print(f"  ok: each of {self.sent * len(PARTITIONS)} records is in '{self.topic}' once, at its acknowledged offset")

    def read_all(self, what, reader):
        eventually(f"{what} are complete", lambda: reader.has(self.sent))
        reader.consumer.close()
        self.compare(what, reader.records)

    def compare(self, what, partitions):
        for partition, records in enumerate(partitions):
            wrong = [(at, record) for at, record in enumerate(records) if record != (at, at)]
            assert not wrong and len(records) == self.sent, f"{what}, partition {partition}: {len(records)} of {self.sent}, {wrong[:3]}"
