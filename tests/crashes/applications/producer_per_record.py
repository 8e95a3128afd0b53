"""Creates a producer for each result."""
import asyncio
import contextlib

from aiokafka import AIOKafkaProducer
from aiokafka.errors import KafkaError
from common import CLIENT, FIXED, log, price, stop
from rdkafka import Reader, behind, deliver, producer


async def send_alone(key, value):
    """Connects, sends one record, and disconnects. A broker that goes down meanwhile makes it start again."""
    while True:
        own = AIOKafkaProducer(**CLIENT, enable_idempotence=True)
        try:
            await own.start()
            return await own.send_and_wait("out", value, key)
        except KafkaError as error:
            log("again:", repr(error))
            await asyncio.sleep(0.1)
        finally:
            with contextlib.suppress(asyncio.CancelledError):
                await own.stop()


reader, writer = Reader(), producer()
while not stop.is_set():
    batch = reader.take(10)
    results = [(order.key(), price(order.value())) for order in batch]
    if FIXED:
        deliver(writer, results)
    else:
        for result in results:
            asyncio.run(send_alone(*result))
    reader.commit(behind(batch))
reader.close()
