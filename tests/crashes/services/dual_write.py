"""Stores an invoice, and announces it only if the row is new. After a crash between the two, it is never announced."""
from database import INSERT_INVOICE, Database
from service import FIXED, Writer, batches

database, writer = Database(), Writer()
for orders in batches():
    for order in orders:
        is_new = database.execute(INSERT_INVOICE, order).rowcount == 1
        if is_new or FIXED:
            writer.enqueue(order)
    writer.flush()
