"""Kafka's wire format for any message of messages.json. A message is a dict; missing fields have their defaults."""

import functools
import json
import pathlib
import socket
import struct
import uuid

APIS = {api["name"]: api for api in json.loads(pathlib.Path(__file__).with_name("messages.json").read_text())}
NUMBERS = {"bool": "?", "int8": "b", "int16": "h", "uint16": "H", "int32": "i", "int64": "q", "float64": "d"}
NO_ID = uuid.UUID(int=0)


class Inexpressible(Exception):
    """This version has no field for a value."""


@functools.cache
def versions(text):
    """`3`, `3-5`, `3+` or `none`."""
    if text in (None, "none"):
        return range(0)
    first, _, last = text.replace("+", "-99").partition("-")
    return range(int(first), int(last or first) + 1)


def default(field):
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


def varint(number):
    result = bytearray()
    while number > 0x7F:
        result.append(number & 0x7F | 0x80)
        number >>= 7
    return bytes(result + bytes([number]))


class Writer:
    def __init__(self, api, version, is_lenient):
        """`is_lenient`: values for which the version has no field are left out."""
        self.version, self.is_lenient = version, is_lenient
        self.is_flexible = version in versions(api["flexibleVersions"])

    def struct(self, fields, values):
        plain, tagged = [], []
        for field in fields:
            value = values.get(field["name"], default(field))
            if self.version not in versions(field["versions"]):
                if value != default(field) and not field.get("ignorable") and not self.is_lenient:
                    raise Inexpressible(field["name"])
            elif value is None and self.version not in versions(field.get("nullableVersions")):
                raise Inexpressible(field["name"])
            elif self.version not in versions(field.get("taggedVersions")):
                plain.append(self.value(field, field["type"], value))
            elif value != default(field):
                data = self.value(field, field["type"], value)
                tagged.append(varint(int(field["tag"])) + varint(len(data)) + data)
        return b"".join(plain + ([varint(len(tagged)), *tagged] if self.is_flexible else []))

    def value(self, field, kind, value):
        if kind.startswith("[]"):
            return self.length(value, "i") + b"".join(self.value(field, kind[2:], it) for it in value or [])
        if kind in NUMBERS:
            return struct.pack(">" + NUMBERS[kind], value)
        if kind == "uuid":
            return value.bytes
        if kind in ("string", "bytes", "records"):
            data = value.encode() if isinstance(value, str) else value
            return self.length(data, "h" if kind == "string" else "i") + (data or b"")
        if value is None:
            return b"\xff"
        is_nullable = "nullableVersions" in field and not field["type"].startswith("[]")
        return b"\1" * is_nullable + self.struct(field["fields"], value)

    def length(self, value, form):
        length = -1 if value is None else len(value)
        return varint(length + 1) if self.is_flexible else struct.pack(">" + form, length)


class Reader:
    def __init__(self, data, version=0, is_flexible=False):
        self.data, self.at, self.version, self.is_flexible = data, 0, version, is_flexible

    def take(self, count):
        self.at += count
        if self.at > len(self.data):
            raise EOFError("the message is too short")
        return self.data[self.at - count:self.at]

    def numbers(self, form):
        return struct.unpack(">" + form, self.take(struct.calcsize(">" + form)))

    def varint(self):
        value = shift = 0
        while True:
            [byte] = self.take(1)
            value |= (byte & 0x7F) << shift
            shift += 7
            if byte < 0x80:
                return value

    def struct(self, fields):
        result, tagged = {}, {}
        for field in fields:
            if self.version in versions(field.get("taggedVersions")):
                result[field["name"]], tagged[int(field["tag"])] = default(field), field
            elif self.version in versions(field["versions"]):
                result[field["name"]] = self.value(field, field["type"])
                if result[field["name"]] is None and self.version not in versions(field.get("nullableVersions")):
                    raise EOFError(f"{field['name']} must not be null")
        for _ in range(self.varint() if self.is_flexible else 0):
            tag = self.varint()
            inner = Reader(self.take(self.varint()), self.version, True)
            if tag in tagged:
                result[tagged[tag]["name"]] = inner.value(tagged[tag], tagged[tag]["type"])
        return result

    def value(self, field, kind):
        if kind in NUMBERS:
            return self.numbers(NUMBERS[kind])[0]
        if kind == "uuid":
            return uuid.UUID(bytes=self.take(16))
        if kind.startswith("[]") or kind in ("string", "bytes", "records"):
            length = self.varint() - 1 if self.is_flexible else self.numbers("h" if kind == "string" else "i")[0]
            if length < 0:
                return None
            if kind.startswith("[]"):
                return [self.value(field, kind[2:]) for _ in range(length)]
            return self.take(length).decode() if kind == "string" else self.take(length)
        is_nullable = "nullableVersions" in field and not field["type"].startswith("[]")
        return None if is_nullable and self.numbers("b")[0] < 0 else self.struct(field["fields"])


class Connection:
    """Connects again after the broker has closed it, and logs in as `user`, whose password is its name."""

    def __init__(self, port, user=None):
        self.port, self.user, self.socket = port, user, None

    def send(self, name, version, request, is_lenient=False):
        api = APIS[name]
        writer = Writer(api, version, is_lenient)
        frame = struct.pack(">hhih", api["key"], version, 7, 6) + b"client" + writer.struct([], {})
        frame += writer.struct(api["request"], request)
        if not self.socket:
            self.connect()
        try:
            self.socket.sendall(struct.pack(">i", len(frame)) + frame)
        except OSError:
            pass  # `receive` reports it.

    def connect(self):
        self.socket = socket.create_connection(("127.0.0.1", self.port), 30)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if self.user:
            self.call("SaslHandshake", 1, {"mechanism": "PLAIN"})
            answer = self.call("SaslAuthenticate", 1, {"authBytes": f"\0{self.user}\0{self.user}".encode()})
            assert answer.get("errorCode") == 0, answer

    def receive(self, name, version, seconds=30):
        api = APIS[name]
        try:
            self.socket.settimeout(seconds)
            data = self.read(struct.unpack(">i", self.read(4))[0])
        except OSError as error:
            self.close()
            return {"connection": "silent" if isinstance(error, TimeoutError) else "closed"}
        reader = Reader(data[4:], version, version in versions(api["flexibleVersions"]))
        try:
            if name != "ApiVersions":
                reader.struct([])
            return reader.struct(api["response"])
        except (EOFError, UnicodeDecodeError) as error:
            return {"unreadable": str(error)}

    def read(self, count):
        data = bytearray()
        while len(data) < count:
            part = self.socket.recv(count - len(data))
            if not part:
                raise ConnectionResetError
            data += part
        return bytes(data)

    def call(self, name, version, request):
        self.send(name, version, request)
        return self.receive(name, version)

    def close(self):
        if self.socket:
            self.socket.close()
        self.socket = None
