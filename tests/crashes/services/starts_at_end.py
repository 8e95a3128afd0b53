"""Commits only what is safe, but a new group begins at the end. A crash before the first commit loses orders."""
import json

from confluent_kafka import OFFSET_BEGINNING, OFFSET_END, Consumer, KafkaException, TopicPartition
from service import FIXED, MEMBER, Writer, insist, log, stop


def look_up(consumer, partition, end):
    [found] = consumer.offsets_for_times([TopicPartition(partition.topic, partition.partition, end)])
    return found.offset


def begin(consumer, assigned):
    """Like sarama, this asks for the newest offset and then for the oldest, whichever of them it uses."""
    partitions = insist(KafkaException, consumer.committed, assigned)
    for partition in partitions:
        newest = insist(KafkaException, look_up, consumer, partition, OFFSET_END)
        oldest = insist(KafkaException, look_up, consumer, partition, OFFSET_BEGINNING)
        if partition.offset < oldest:
            partition.offset = oldest if FIXED else newest
    consumer.assign(partitions)


writer = Writer()
consumer = Consumer({**MEMBER, "auto.offset.reset": "earliest" if FIXED else "latest",
                     "enable.auto.commit": True, "enable.auto.offset.store": False})
consumer.subscribe(["in"], on_assign=begin)
while not stop.is_set():
    records = [record for record in consumer.consume(50, 0.1) if not record.error()]
    writer.deliver(json.loads(record.value()) for record in records)
    for record in records:
        try:
            consumer.store_offsets(record)
        except KafkaException as error:
            log("cannot store the offset:", error)
consumer.close()
