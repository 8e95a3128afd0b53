"""Single requests to a broker, for tests that send what no client sends, or when no client sends it."""

import socket
import struct

# The encoding of flexible versions: lengths are one higher, and 0 is null.

def varint(number):
    low = bytes([number & 0x7F | (0x80 if number > 0x7F else 0)])
    return low + varint(number >> 7) if number > 0x7F else low


def text(value):
    return varint(0) if value is None else varint(len(value) + 1) + value.encode()


def array(items):
    return varint(0) if items is None else varint(len(items) + 1) + b"".join(items)


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def batch(producer_id, epoch, sequence, timestamp, transactional):
    """A batch with one record, whose value is empty."""
    # The record's length is 6: attributes, time and offset after the batch's, no key, no value's bytes, no headers.
    record = bytes([2 * 6, 0, 0, 0, 1, 0, 0])
    checked = struct.pack(">hiqqqhii", 0x10 if transactional else 0, 0, timestamp, timestamp, producer_id, epoch,
                          sequence, 1) + record
    rest = struct.pack(">ibI", -1, 2, crc32c(checked)) + checked
    return struct.pack(">qi", 0, len(rest)) + rest


class Answer:
    def __init__(self, data):
        self.data, self.at = data, 0

    def number(self, form):
        [value] = struct.unpack_from(">" + form, self.data, self.at)
        self.at += struct.calcsize(form)
        return value

    def varint(self):
        value, shift = 0, 0
        while True:
            byte = self.number("B")
            value |= (byte & 0x7F) << shift
            shift += 7
            if byte < 0x80:
                return value

    def text(self):
        length = max(self.varint() - 1, 0)
        self.at += length
        return self.data[self.at - length:self.at]

    def array(self, item):
        return [item() for _ in range(self.varint() - 1)]


class Connection:
    def __init__(self, bootstrap, timeout_s=10):
        host, port = bootstrap.rsplit(":", 1)
        self.socket = socket.create_connection((host, int(port)), timeout_s)

    def send(self, api, body):
        """Sends a request without waiting for the response. `api` is its key and version."""
        frame = struct.pack(">hhih", *api, 1, -1) + b"\0" + body + b"\0"
        self.socket.sendall(struct.pack(">i", len(frame)) + frame)

    def call(self, api, body):
        self.send(api, body)
        stream = self.socket.makefile("rb")
        [length] = struct.unpack(">i", stream.read(4))
        answer = Answer(stream.read(length))
        answer.at = 5  # the correlation id, and no tags
        return answer
