"""Correct building blocks on the PostgreSQL in DATABASE_URL. Its tables are in reset.sql."""
import os
import threading

import psycopg2
from service import insist

INSERT_INVOICE = "insert into invoices values (%(id)s, %(amount)s) on conflict do nothing"


class Database:
    """A connection that is opened again after a failure. Each statement is a transaction of its own."""

    def __init__(self):
        self.connection = None
        self.lock = threading.Lock()

    def attempt(self, statement, values=None):
        """Runs the statement once, and returns its cursor."""
        with self.lock:
            if self.connection is None or self.connection.closed:
                self.connection = psycopg2.connect(os.environ["DATABASE_URL"])
                self.connection.autocommit = True
            cursor = self.connection.cursor()
            cursor.execute(statement, values)
            return cursor

    def execute(self, statement, values=None):
        """Repeats the statement until it succeeds, so it can take effect twice."""
        return insist(psycopg2.Error, self.attempt, statement, values)


def relay(database, writer, rows):
    """Publishes these (number, event) rows of the outbox, and then deletes them."""
    if rows:
        writer.deliver(event for _, event in rows)
        database.execute("delete from outbox where number = any(%s)", [[number for number, _ in rows]])


def sweep(database, writer):
    """Relays all rows of the outbox."""
    relay(database, writer, database.execute("select number, event from outbox order by number").fetchall())
