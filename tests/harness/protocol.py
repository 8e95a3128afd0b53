"""Kafka's wire format for any message of messages.json. A message is a dict; missing fields have their defaults.

    with Connection(cluster.address(1, "PLAINTEXT")) as connection:
        topics = connection.call("Metadata", 12, {"topics": None})["topics"]

The definitions are interpreted once for each version, because the benchmark's clients must be faster than the servers.
"""

import abc
import functools
import json
import socket
import struct
import uuid
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple, Self

Message = dict[str, Any]
# The definition of a field, as in messages.json.
Field = Mapping[str, Any]

APIS = {api["name"]: api for api in json.loads(Path(__file__).with_name("messages.json").read_text())}
NUMBERS = {"bool": "?", "int8": "b", "int16": "h", "uint16": "H", "int32": "i", "int64": "q", "float64": "d"}
NO_ID = uuid.UUID(int=0)
CLIENT_ID, CORRELATION_ID = "client", 1
TOO_SHORT = "the message is too short"


class Inexpressible(Exception):
    """This version has no field for a value."""


class Refused(Exception):
    """A response has an error code."""


def require_success(name: str, part: Message, code: str = "errorCode") -> Message:
    """Returns `part`, which is the response of the API `name`, or a part of it."""
    if part[code]:
        message = part.get(code.replace("Code", "Message")) or ""
        raise Refused(f"{name} has failed with the error code {part[code]} {message}".strip())
    return part


@functools.cache
def versions(text: str | None) -> range:
    """`3`, `3-5`, `3+` or `none`."""
    if text is None or text == "none":
        return range(0)
    first, _, last = text.replace("+", "-99").partition("-")
    return range(int(first), int(last or first) + 1)


def definition(name: str, version: int) -> Mapping[str, Any]:
    """That of Kafka 3.9 for a version that Kafka 4 has removed."""
    api: Mapping[str, Any] = APIS[name]
    legacy = api.get("legacy", {})
    return legacy if version in versions(legacy.get("versions")) else api


def default(field: Field) -> Any:
    kind, given = field["type"], field.get("default")
    if given == "null" or kind == "records":
        return None
    if kind.startswith("[]"):
        return []
    if "fields" in field:
        return {it["name"]: default(it) for it in field["fields"]}
    if kind == "bool":
        return str(given).lower() == "true"
    if kind in NUMBERS:
        return int(str(given or 0), 0)
    return {"string": given or "", "bytes": b"", "uuid": NO_ID}[kind]


def varint(number: int) -> bytes:
    result = b""
    while number > 0x7F:
        result += (number & 0x7F | 0x80).to_bytes()
        number >>= 7
    return result + number.to_bytes()


class Reader:
    def __init__(self, data: bytes) -> None:
        self.data, self.at = data, 0

    def take(self, count: int) -> bytes:
        self.at += count
        if self.at > len(self.data):
            raise EOFError(TOO_SHORT)
        return self.data[self.at - count:self.at]

    def numbers(self, form: str) -> tuple[Any, ...]:
        return struct.unpack(">" + form, self.take(struct.calcsize(">" + form)))

    def varint(self) -> int:
        value = shift = 0
        while True:
            [byte] = self.take(1)
            value |= (byte & 0x7F) << shift
            shift += 7
            if byte < 0x80:
                return value


class Dialect(NamedTuple):
    version: int = 0
    is_flexible: bool = False
    # Values for which the version has no field are left out.
    is_lenient: bool = False

    def has(self, field: Field, key: str) -> bool:
        return self.version in versions(field.get(key))


class Type(abc.ABC):
    """The encoding of a value in one version."""

    @abc.abstractmethod
    def write(self, value: Any) -> bytes: ...

    @abc.abstractmethod
    def read(self, reader: Reader) -> Any: ...


class Number(Type):
    def __init__(self, kind: str) -> None:
        self.form = struct.Struct(">" + NUMBERS[kind])

    def write(self, value: float) -> bytes:
        return self.form.pack(value)

    def read(self, reader: Reader) -> Any:
        # Without `take`, because most fields are numbers.
        try:
            [value] = self.form.unpack_from(reader.data, reader.at)
        except struct.error:
            raise EOFError(TOO_SHORT) from None
        reader.at += self.form.size
        return value


class CompactLength(Type):
    def write(self, value: int) -> bytes:
        return varint(value + 1)

    def read(self, reader: Reader) -> int:
        return reader.varint() - 1


class Uuid(Type):
    def write(self, value: uuid.UUID) -> bytes:
        return value.bytes

    def read(self, reader: Reader) -> uuid.UUID:
        return uuid.UUID(bytes=reader.take(16))


class Bytes(Type):
    def __init__(self, length: Type, is_text: bool) -> None:
        self.length, self.is_text = length, is_text

    def write(self, value: str | bytes | None) -> bytes:
        data = value.encode() if isinstance(value, str) else value
        return self.length.write(-1) if data is None else self.length.write(len(data)) + data

    def read(self, reader: Reader) -> str | bytes | None:
        if (length := self.length.read(reader)) < 0:
            return None
        return reader.take(length).decode() if self.is_text else reader.take(length)


class Array(Type):
    def __init__(self, length: Type, element: Type) -> None:
        self.length, self.element = length, element

    def write(self, value: Sequence[Any] | None) -> bytes:
        if value is None:
            return self.length.write(-1)
        return self.length.write(len(value)) + b"".join(map(self.element.write, value))

    def read(self, reader: Reader) -> list[Any] | None:
        length = self.length.read(reader)
        return None if length < 0 else [self.element.read(reader) for _ in range(length)]


class Nullable(Type):
    """A struct that may be absent."""

    def __init__(self, inner: Type) -> None:
        self.inner = inner

    def write(self, value: Message | None) -> bytes:
        return b"\xff" if value is None else b"\1" + self.inner.write(value)

    def read(self, reader: Reader) -> Any:
        return None if reader.numbers("b")[0] < 0 else self.inner.read(reader)


class Struct(Type):
    def __init__(self, fields: Sequence[Field], dialect: Dialect) -> None:
        self.is_flexible, self.names = dialect.is_flexible, {it["name"] for it in fields}
        # The fields that this version lacks, and that may therefore only have their defaults.
        self.lacking = [(it["name"], default(it)) for it in fields
                        if not (dialect.has(it, "versions") or it.get("ignorable") or dialect.is_lenient)]
        present = [it for it in fields if dialect.has(it, "versions")]
        # The last is the definition of a tagged field, and None for the others.
        self.fields = [(it["name"], type_of(it, it["type"], dialect), default(it), dialect.has(it, "nullableVersions"),
                        it if dialect.has(it, "taggedVersions") else None) for it in present]
        self.tags = {int(tagged["tag"]): (name, kind) for name, kind, _, _, tagged in self.fields if tagged}

    def write(self, value: Message) -> bytes:
        if not self.names.issuperset(value):
            raise KeyError(f"no version has the fields {sorted(value.keys() - self.names)}")
        for name, usual in self.lacking:
            if value.get(name, usual) != usual:
                raise Inexpressible(name)
        plain, tags = [], []
        for name, kind, usual, is_nullable, tagged in self.fields:
            given = value.get(name, usual)
            if given is None and not is_nullable:
                raise Inexpressible(name)
            if not tagged:
                plain.append(kind.write(given))
            elif given != usual:
                data = kind.write(given)
                tags.append(varint(int(tagged["tag"])) + varint(len(data)) + data)
        return b"".join([*plain, varint(len(tags)), *tags] if self.is_flexible else plain)

    def read(self, reader: Reader) -> Message:
        result = {}
        for name, kind, _, is_nullable, tagged in self.fields:
            result[name] = found = default(tagged) if tagged else kind.read(reader)
            if found is None and not (is_nullable or tagged):
                raise EOFError(f"{name} must not be null")
        if self.is_flexible:
            for _ in range(reader.varint()):
                tag, data = reader.varint(), reader.take(reader.varint())
                if tag in self.tags:
                    name, kind = self.tags[tag]
                    result[name] = kind.read(Reader(data))
        return result


def type_of(field: Field, kind: str, dialect: Dialect) -> Type:
    """`kind` is the type of the field, or of its elements."""
    length = CompactLength() if dialect.is_flexible else Number("int16" if kind == "string" else "int32")
    if kind.startswith("[]"):
        return Array(length, type_of(field, kind[2:], dialect))
    if kind in ("string", "bytes", "records"):
        return Bytes(length, is_text=kind == "string")
    if kind in NUMBERS:
        return Number(kind)
    if kind == "uuid":
        return Uuid()
    inner = Struct(field["fields"], dialect)
    return Nullable(inner) if "nullableVersions" in field and not field["type"].startswith("[]") else inner


def embedded(**kinds: str | Mapping[str, str]) -> Struct:
    """A struct that travels as bytes, such as a consumer's subscription. A mapping stands for an array of structs."""
    def field(name: str, kind: str | Mapping[str, str]) -> Field:
        typed = {"type": kind} if isinstance(kind, str) else {"type": "[]Struct", "fields": [field(*it) for it in kind.items()]}
        return {"name": name, "versions": "0+", **typed}

    return Struct([field(*it) for it in kinds.items()], Dialect())


@functools.cache
def body_of(name: str, version: int, side: str, is_lenient: bool = False) -> Struct:
    """`side` is "request" or "response"."""
    api = definition(name, version)
    return Struct(api[side], Dialect(version, version in versions(api["flexibleVersions"]), is_lenient))


# The tagged fields that end a header in flexible versions.
TAGS = Struct([], Dialect(is_flexible=True))


@functools.cache
def header_of(name: str, version: int, client_id: str | None) -> bytes:
    client = Bytes(Number("int16"), is_text=True).write(client_id)
    tags = TAGS.write({}) if body_of(name, version, "request").is_flexible else b""
    return struct.pack(">hhi", APIS[name]["key"], version, CORRELATION_ID) + client + tags


def frame(name: str, version: int, request: Message, *, is_lenient: bool = False, client_id: str | None = CLIENT_ID) -> bytes:
    """A request with its length and its header."""
    data = header_of(name, version, client_id) + body_of(name, version, "request", is_lenient).write(request)
    return len(data).to_bytes(4) + data


def response(name: str, version: int, data: bytes) -> Message:
    """`data` is a frame without its length. Raises EOFError or UnicodeDecodeError if it is malformed."""
    reader, body = Reader(data), body_of(name, version, "response")
    _correlation_id = reader.take(4)
    if body.is_flexible and name != "ApiVersions":
        TAGS.read(reader)
    return body.read(reader)


class Connection:
    """To HOST:PORT. Raises ConnectionError if the broker closes it, and TimeoutError if the broker is silent."""

    def __init__(self, address: str, timeout_s: float = 10, *, client_id: str | None = CLIENT_ID) -> None:
        host, port = address.rsplit(":", 1)
        self.socket, self.client_id = socket.create_connection((host, int(port)), timeout_s), client_id
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.socket.close()

    def send(self, name: str, version: int, request: Message | bytes) -> None:
        """Bytes are sent as they are: a `frame` that was built before, or a malformed one."""
        self.socket.sendall(request if isinstance(request, bytes) else frame(name, version, request, client_id=self.client_id))

    def receive(self, name: str, version: int) -> Message:
        return response(name, version, self.read(int.from_bytes(self.read(4))))

    def call(self, name: str, version: int, request: Message | bytes) -> Message:
        self.send(name, version, request)
        return self.receive(name, version)

    def read(self, count: int) -> bytes:
        parts = []
        while count:
            parts.append(self.socket.recv(count))
            if not parts[-1]:
                raise ConnectionError("the broker has closed the connection")
            count -= len(parts[-1])
        return b"".join(parts)
