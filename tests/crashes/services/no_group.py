"""Joins no group, keeps no offsets, and begins at the end. It never sees what arrives while it is down."""
from confluent_kafka import OFFSET_END, Consumer, TopicPartition
from service import FIXED, MEMBER, Writer, batches, stop, take


def batches_from_the_end():
    consumer = Consumer(MEMBER)
    consumer.assign([TopicPartition("in", partition, OFFSET_END) for partition in range(3)])
    while not stop.is_set():
        yield take(consumer)
    consumer.close()


writer = Writer()
for orders in batches() if FIXED else batches_from_the_end():
    writer.deliver(orders)
