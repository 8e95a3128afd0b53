"""The fields of Kafka's protocol, and a connection on loopback. Formats are those of `struct`, big-endian."""

import socket
import struct
from collections.abc import Iterable
from enum import IntEnum
from typing import Self

TIMEOUT_S = 120


class Api(IntEnum):
    PRODUCE = 0
    LIST_OFFSETS = 2
    METADATA = 3
    OFFSET_COMMIT = 8
    OFFSET_FETCH = 9
    FIND_COORDINATOR = 10
    JOIN_GROUP = 11
    LEAVE_GROUP = 13
    SYNC_GROUP = 14
    CREATE_TOPICS = 19
    DELETE_TOPICS = 20
    INIT_PRODUCER_ID = 22
    ADD_PARTITIONS_TO_TXN = 24
    END_TXN = 26
    INCREMENTAL_ALTER_CONFIGS = 44
    CONSUMER_GROUP_HEARTBEAT = 68
    SHARE_GROUP_HEARTBEAT = 76
    SHARE_FETCH = 78


class Refused(Exception):
    """A response has an error code."""


def require_success(api: Api, error: int, message: str = "") -> None:
    if error:
        raise Refused(f"{api.name} has failed with the error code {error} {message}".strip())


def pack(form: str, *values: int) -> bytes:
    return struct.pack(">" + form, *values)


def string(text: str | None) -> bytes:
    return pack("h", -1) if text is None else pack("h", len(text)) + text.encode()


def blob(data: bytes) -> bytes:
    return pack("i", len(data)) + data


def array(items: Iterable[bytes]) -> bytes:
    listed = list(items)
    return pack("i", len(listed)) + b"".join(listed)


def int_array(values: Iterable[int]) -> bytes:
    return array(pack("i", value) for value in values)


def varint(value: int) -> bytes:
    """Unsigned."""
    encoded = bytearray()
    while value >= 0x80:
        encoded.append(value & 0x7F | 0x80)
        value >>= 7
    return bytes([*encoded, value])


def compact_string(text: str) -> bytes:
    return varint(len(text) + 1) + text.encode()


def compact_array(items: Iterable[bytes]) -> bytes:
    listed = list(items)
    return varint(len(listed) + 1) + b"".join(listed)


def request(api: Api, version: int, *fields: bytes) -> bytes:
    """A whole frame. In a flexible version, the first of the `fields` must be the header's tags."""
    return blob(pack("hhi", api, version, 1) + string("speed") + b"".join(fields))


class Response:
    """Reads fields one after the other, beginning after the correlation id."""

    def __init__(self, data: bytes) -> None:
        self.data, self.position = data, 4

    def raw(self, size: int) -> bytes:
        self.position += size
        return self.data[self.position - size:self.position]

    def numbers(self, form: str) -> tuple[int, ...]:
        return struct.unpack(">" + form, self.raw(struct.calcsize(">" + form)))

    def number(self, form: str) -> int:
        return self.numbers(form)[0]

    def string(self) -> str:
        return self.raw(max(self.number("h"), 0)).decode()

    def items(self) -> range:
        return range(self.number("i"))

    def int_array(self) -> tuple[int, ...]:
        return self.numbers(f"{self.number('i')}i")

    def compact_length(self) -> int:
        """0 for null, too."""
        value = shift = 0
        while (byte := self.number("B")) & 0x80:
            value |= (byte & 0x7F) << shift
            shift += 7
        return max((value | byte << shift) - 1, 0)

    def compact_string(self) -> str:
        return self.raw(self.compact_length()).decode()


class Connection:
    def __init__(self, port: int) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), TIMEOUT_S)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.socket.close()

    def send(self, frame: bytes) -> None:
        self.socket.sendall(frame)

    def read(self, size: int) -> bytes:
        data = bytearray()
        while len(data) < size:
            more = self.socket.recv(size - len(data))
            if not more:
                raise ConnectionError("the broker has closed the connection")
            data += more
        return bytes(data)

    def receive(self) -> Response:
        return Response(self.read(int.from_bytes(self.read(4))))

    def call(self, frame: bytes) -> Response:
        self.send(frame)
        return self.receive()


def ask(port: int, frame: bytes) -> Response:
    """One request on a connection of its own."""
    with Connection(port) as connection:
        return connection.call(frame)
