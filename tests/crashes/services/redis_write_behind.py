"""Keeps each batch in memory, and writes it to Redis only after its commit. A crash loses the batch."""
import json
import os

from redis import Redis, RedisError
from service import FIXED, batches, insist

redis = Redis.from_url(os.environ["REDIS_URL"])


def store(orders):
    for order in orders:
        insist(RedisError, redis.hset, "invoices", order["id"], json.dumps(order))


waiting = []
for orders in batches():
    if FIXED:
        store(orders)
    else:
        store(waiting)
        waiting = orders
store(waiting)
