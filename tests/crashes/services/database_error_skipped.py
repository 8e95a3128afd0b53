"""Logs a failed insert, and commits its offset. An outage of the database loses invoices."""
import psycopg2
from database import INSERT_INVOICE, Database
from service import FIXED, batches, log

database = Database()
execute = database.execute if FIXED else database.attempt
for orders in batches():
    for order in orders:
        try:
            execute(INSERT_INVOICE, order)
        except psycopg2.Error as error:
            log("cannot store the invoice:", error)
