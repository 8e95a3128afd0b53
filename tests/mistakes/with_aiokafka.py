"""Applications on aiokafka. Arguments: a name, `faulty` or `fixed`, seconds."""

import asyncio
import itertools
import os
import sys
import time
from contextlib import asynccontextmanager, suppress

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from aiokafka.errors import CommitFailedError, KafkaError

COMMON = {"bootstrap_servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}


async def ticks(seconds):
    """Counts from 1 until the time is over."""
    end = time.monotonic() + seconds
    for number in itertools.takewhile(lambda _: time.monotonic() < end, itertools.count(1)):
        yield number
        await asyncio.sleep(0.02)


@asynccontextmanager
async def started(create):
    """A client. Its start fails if the broker that it asks first goes down."""
    while True:
        client = create()
        try:
            await client.start()
            break
        except KafkaError as error:
            await client.stop()
            if not error.retriable:
                raise
            await asyncio.sleep(0.1)
    try:
        yield client
    finally:
        # The library lets the cancellation of a fetch escape, if that is waiting for its retry.
        with suppress(asyncio.CancelledError):
            await client.stop()


def shop():
    return started(lambda: AIOKafkaProducer(**COMMON, client_id="shop", enable_idempotence=True))


def biller(reset="earliest"):
    return started(lambda: AIOKafkaConsumer(
        "orders", **COMMON, client_id="biller", group_id="billing", auto_offset_reset=reset, enable_auto_commit=False,
        session_timeout_ms=6000, heartbeat_interval_ms=500,
    ))


async def send(producer, number):
    await producer.send_and_wait("orders", f"order {number}".encode(), str(number).encode())


async def write_orders(seconds):
    async with shop() as producer:
        async for number in ticks(seconds):
            await send(producer, number)


async def bill(consumer, seconds, should_commit=True):
    async for _ in ticks(seconds):
        if await consumer.getmany(timeout_ms=200):
            await asyncio.sleep(0.1)
            try:
                if should_commit:
                    await consumer.commit()
            except CommitFailedError:
                print("a rebalance has interrupted the commit")


async def reset_latest(is_fixed, seconds):
    """A new group starts after the first orders, with the library's default for auto_offset_reset."""
    await write_orders(seconds * 0.2)
    async with biller("earliest" if is_fixed else "latest") as consumer:
        await asyncio.gather(write_orders(seconds * 0.8), bill(consumer, seconds * 0.8))


async def seek_to_end(is_fixed, seconds):
    """Seeks to the end at each start, over the orders that have come while it was down."""
    writer = asyncio.create_task(write_orders(seconds))
    while not writer.done():
        async with biller() as consumer:
            if not is_fixed:
                await consumer.seek_to_end()
            await bill(consumer, seconds / 5)
        await asyncio.sleep(1)
    await writer


async def never_commit(is_fixed, seconds):
    """Turns automatic commits off, makes none itself, and is restarted twice."""
    writer = asyncio.create_task(write_orders(seconds))
    for _ in range(3):
        async with biller() as consumer:
            await bill(consumer, seconds / 3, should_commit=is_fixed)
    await writer


async def producer_per_record(is_fixed, seconds):
    """Creates a producer for each order."""
    if is_fixed:
        await write_orders(seconds)
    else:
        async for number in ticks(seconds):
            async with shop() as producer:
                await send(producer, number)


if __name__ == "__main__":
    asyncio.run(globals()[sys.argv[1].replace("-", "_")](sys.argv[2] == "fixed", float(sys.argv[3])))
