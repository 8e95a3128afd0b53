"""A correct outbox that publishes at once. Results are late only after a fault, when they wait up to 8 s for the sweeper."""
import json
from concurrent.futures import ThreadPoolExecutor

from database import INSERT_INVOICE, Database, relay, sweep
from service import Writer, stop
from web import serve_in_background

SWEEP_INTERVAL_S = 8
INSERT_BOTH = f"""with stored as ({INSERT_INVOICE} returning id)
                  insert into outbox (event) select %(event)s::json from stored returning number, event"""

database, writer, publisher = Database(), Writer(), ThreadPoolExecutor(1)


def accept(order):
    rows = database.execute(INSERT_BOTH, {**order, "event": json.dumps(order)}).fetchall()
    publisher.submit(relay, database, writer, rows)


serve_in_background(accept)
while not stop.wait(SWEEP_INTERVAL_S):
    publisher.submit(sweep, database, writer).result()
publisher.shutdown(cancel_futures=True)
