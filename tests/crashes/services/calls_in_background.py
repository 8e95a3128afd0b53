"""Leaves its HTTP calls to a pool of threads, and commits without waiting for them. A crash loses the waiting calls."""
import json
import os
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPException
from urllib.request import Request, urlopen

from service import FIXED, batches, insist


def post(order):
    request = Request(os.environ["SERVICE_URL"] + "/invoices", json.dumps(order).encode(), {"Content-Type": "application/json"})
    with urlopen(request, timeout=30) as response:
        response.read()


with ThreadPoolExecutor(4) as pool:
    for orders in batches():
        calls = [pool.submit(insist, (OSError, HTTPException), post, order) for order in orders]
        if FIXED:
            for call in calls:
                call.result()
