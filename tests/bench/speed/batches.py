"""Record batches, and the Produce requests that carry them."""

import functools
import random
import time
from collections.abc import Iterable
from typing import NamedTuple

from wire import Api, Response, array, blob, pack, request, require_success, string, varint

CRC32C_POLYNOMIAL = 0x82F63B78
TRANSACTIONAL = 0x10
ACKS_ALL = -1


class Shape(NamedTuple):
    records: int
    value_bytes: int

    @property
    def payload_bytes(self) -> int:
        return self.records * self.value_bytes


class Producer(NamedTuple):
    """With the sequence number of the batch."""

    id: int
    epoch: int
    sequence: int


ANONYMOUS = Producer(-1, -1, -1)
ONE_SMALL_RECORD = Shape(1, 100)


def crc_of_byte(state: int) -> int:
    for _ in range(8):
        state = state >> 1 ^ (CRC32C_POLYNOMIAL if state & 1 else 0)
    return state


CRC_TABLE = [crc_of_byte(byte) for byte in range(256)]


def crc32c(data: bytes) -> int:
    state = 0xFFFFFFFF
    for byte in data:
        state = CRC_TABLE[(state ^ byte) & 0xFF] ^ state >> 8
    return state ^ 0xFFFFFFFF


def zigzag(value: int) -> bytes:
    return varint(value << 1 ^ value >> 63)


@functools.cache
def records(shape: Shape) -> bytes:
    """Random values, without keys and headers."""
    values = random.Random(0)
    encoded = []
    for index in range(shape.records):
        attributes_and_time, no_key, no_headers = b"\0\0", zigzag(-1), zigzag(0)
        value = zigzag(shape.value_bytes) + values.randbytes(shape.value_bytes)
        record = attributes_and_time + zigzag(index) + no_key + value + no_headers
        encoded.append(zigzag(len(record)) + record)
    return b"".join(encoded)


def batch(shape: Shape, producer: Producer = ANONYMOUS) -> bytes:
    """Uncompressed. That of a `producer` is part of a transaction."""
    now_ms = int(time.time() * 1000)
    attributes = 0 if producer == ANONYMOUS else TRANSACTIONAL
    checked = pack("hiqqqhii", attributes, shape.records - 1, now_ms, now_ms, *producer, shape.records) + records(shape)
    base_offset, leader_epoch, magic = 0, -1, 2
    return pack("q", base_offset) + blob(pack("ibI", leader_epoch, magic, crc32c(checked)) + checked)


def produce(topic: str, partitions: Iterable[int], data: bytes, transactional_id: str | None = None) -> bytes:
    """A request that writes the same batch to each partition."""
    topics = array([string(topic) + array(pack("i", partition) + blob(data) for partition in partitions)])
    return request(Api.PRODUCE, 7, string(transactional_id), pack("hi", ACKS_ALL, 60_000), topics)


def require_written(response: Response) -> None:
    for _ in response.items():
        response.string()
        for _ in response.items():
            _partition, error, *_offsets = response.numbers("ihqqq")
            require_success(Api.PRODUCE, error)
