"""Ends without closing its consumer, so the next instance waits for the old session to expire."""
import os

from common import FIXED, price, stop
from rdkafka import Reader, deliver, producer

reader, writer = Reader(), producer()
while not stop.is_set():
    deliver(writer, [(order.key(), price(order.value())) for order in reader.take()])
    reader.commit()
if FIXED:
    reader.close()
os._exit(0)
