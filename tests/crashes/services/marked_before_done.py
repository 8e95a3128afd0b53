"""Marks an order as seen before it stores the invoice. After a crash between the two, it skips the order."""
from database import INSERT_INVOICE, Database
from service import FIXED, batches

MARK = "insert into seen values (%(id)s) on conflict do nothing"
MARK_AND_INSERT = f"with marked as ({MARK} returning id) insert into invoices select id, %(amount)s from marked"

database = Database()
for orders in batches():
    for order in orders:
        if FIXED:
            database.execute(MARK_AND_INSERT, order)
        elif database.execute(MARK, order).rowcount:
            database.execute(INSERT_INVOICE, order)
