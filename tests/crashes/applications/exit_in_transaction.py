"""Ends at SIGTERM in the middle of a transaction, without aborting it. Readers of `out` wait for its timeout."""
import time
import uuid

from common import FIXED, NAME, price, stop
from rdkafka import Reader, Transactions


class Stopped(Exception):
    pass


def price_until_stopped(value):
    if stop.is_set() and not FIXED:
        transactions.writer.produce("out", price(value))
        transactions.writer.flush()
        raise Stopped
    return price(value)


reader, transactions = Reader(), Transactions(f"{NAME}-{uuid.uuid4()}")
# After the signal it goes on for a moment, so that the mistake has a transaction to leave.
end = None
try:
    while not end or time.monotonic() < end:
        end = end or (stop.is_set() and time.monotonic() + 1)
        batch = reader.take()
        if batch and not transactions.run(reader, batch, price_until_stopped):
            reader.rewind()
except Stopped:
    pass
reader.close()
