"""Relays the rows that others insert into an outbox, but deletes them first. A crash before the write loses them."""
import time

from database import Database, sweep
from service import FIXED, Writer, stop

database, writer = Database(), Writer()
while not stop.is_set():
    if FIXED:
        sweep(database, writer)
    else:
        writer.deliver(event for (event,) in database.execute("delete from outbox returning event"))
    time.sleep(0.2)
