"""A correct outbox whose results come late: an order is safe in SQLite before its commit, and is relayed every 5 s."""
import json
import os
import sqlite3
import time

from service import Writer, batches

RELAY_INTERVAL_S = 5

database = sqlite3.connect(os.path.join(os.environ["KRAFT_SCRATCH"], "outbox.sqlite"), timeout=60)
database.execute("create table if not exists outbox (number integer primary key autoincrement, event)")
writer = Writer()


def relay():
    rows = database.execute("select number, event from outbox").fetchall()
    writer.deliver(json.loads(event) for _, event in rows)
    with database:
        database.executemany("delete from outbox where number = ?", [(number,) for number, _ in rows])


relayed_at = time.monotonic()
for orders in batches():
    with database:
        database.executemany("insert into outbox (event) values (?)", [(json.dumps(order),) for order in orders])
    if time.monotonic() > relayed_at + RELAY_INTERVAL_S:
        relay()
        relayed_at = time.monotonic()
