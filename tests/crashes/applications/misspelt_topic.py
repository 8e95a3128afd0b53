"""Writes its results to a topic with a typing error in its name, which the broker creates."""
from common import FIXED, price, stop
from rdkafka import Reader, producer

reader, writer = Reader(), producer()
while not stop.is_set():
    for order in reader.take():
        writer.produce("out" if FIXED else "uot", price(order.value()), order.key())
    writer.flush()
    reader.commit()
reader.close()
