"""Record batches: built from a description in a case, and summarised from a response."""

import gzip
import random
import re
import struct
import zlib

import cramjam
import google_crc32c
from protocol import Reader, varint

CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]
XERIAL = b"\x82SNAPPY\0" + struct.pack(">ii", 1, 1)


def number(value):
    """A number, or a sum such as '5+-1'."""
    return sum(map(int, value.split("+"))) if isinstance(value, str) else value


def data(text):
    """Text, 'hex:00ff', 'random:SIZE' or 'objects:COUNT', which is repetitive JSON."""
    kind, _, rest = (text or "").partition(":")
    if kind == "hex":
        return bytes.fromhex(rest)
    if kind == "random":
        return random.Random(1).randbytes(int(rest))
    if kind == "objects":
        return ",".join(f'{{"id":{it},"note":"{"none " * 80}"}}' for it in range(int(rest))).encode()
    return None if text is None else text.encode()


def signed(value):
    return varint(value << 1 ^ value >> 63)


def sized(value):
    return signed(-1) if value is None else signed(len(value)) + value


def compress(codec, records):
    if codec == "gzip":
        return gzip.compress(records, mtime=0)
    if codec == "snappy":
        blocks = [bytes(cramjam.snappy.compress_raw(records[at:at + 32768])) for at in range(0, len(records), 32768)]
        return XERIAL + b"".join(struct.pack(">i", len(block)) + block for block in blocks)
    if codec == "lz4":
        writer = cramjam.lz4.Compressor(block_linked=False, content_checksum=False)
        writer.compress(records)
        return bytes(writer.finish())
    return bytes(cramjam.zstd.compress(records)) if codec == "zstd" else records


def decompress(codec, records):
    if codec == "snappy":
        reader, blocks = Reader(records[len(XERIAL):]), []
        while reader.at < len(reader.data):
            blocks.append(bytes(cramjam.snappy.decompress_raw(reader.take(reader.numbers("i")[0]))))
        return b"".join(blocks)
    return records if codec == "none" else bytes(getattr(cramjam, codec).decompress(records))


def old_message(magic, record, time):
    parts = [data(record.get("k")), data(record.get("v"))]
    body = struct.pack(">bb", magic, 0) + struct.pack(">q", time) * magic
    body += b"".join(struct.pack(">i", -1 if it is None else len(it)) + (it or b"") for it in parts)
    return struct.pack(">qiI", 0, len(body) + 4, zlib.crc32(body)) + body


def build(it, time):
    """{r:[{k,v,t,h,n}], codec, magic, pid, epoch, seq, txn, base, appendTime, put, crc, copies, cut}

    `r` has records with key, value, time, a header and a count. `put` changes bytes, as {position:'hex:..'}, and `crc:false`
    keeps the checksum from before. `cut` removes the last bytes."""
    if not isinstance(it, dict):
        return data(it)
    if it.get("magic", 2) < 2:
        return old_message(it["magic"], it["r"][0], time)
    records = [record for record in it["r"] for _ in range(record.get("n", 1))]
    times, encoded = [number(record.get("t", time)) for record in records], []
    for delta, record in enumerate(records):
        body = b"\0" + signed(times[delta] - times[0]) + signed(delta) + sized(data(record.get("k")))
        body += sized(data(record.get("v"))) + signed(int("h" in record)) + b"".join(sized(data(h)) for h in record.get("h", []))
        encoded.append(signed(len(body)) + body)
    codec = it.get("codec", "none")
    attributes = CODECS.index(codec) | 8 * ("appendTime" in it) | 16 * ("txn" in it)
    producer = [number(it.get(key, -1)) for key in ["pid", "epoch", "seq"]]
    checked = struct.pack(">hiqqqhii", attributes, len(records) - 1, times[0], max(times), *producer, len(records))
    checked += compress(codec, b"".join(encoded))
    batch = bytearray(struct.pack(">qiibI", it.get("base", 0), len(checked) + 9, -1, 2, google_crc32c.value(checked)) + checked)
    for position, value in it.get("put", {}).items():
        batch[int(position):int(position) + len(data(value))] = data(value)
    if it.get("crc", True):
        batch[17:21] = struct.pack(">I", google_crc32c.value(bytes(batch[21:])))
    whole = bytes(batch) * it.get("copies", 1)
    return whole[:len(whole) - it.get("cut", 0)]


def summary(batches, name_time):
    """Whole batches with their first records. Clients ignore an incomplete one at the end."""
    reader, text = Reader(batches), ""
    while len(batches) - reader.at >= 12:
        base, length = reader.numbers("qi")
        if length > len(batches) - reader.at:
            break
        batch = Reader(reader.take(length))
        epoch, _, crc, attributes, last, first_time, max_time, _, _, _, count = batch.numbers("ibIhiqqqhii")
        codec = CODECS[attributes & 7]
        text += f"({base}-{base + last} {codec} epoch {epoch} attributes {attributes >> 3} {name_time(max_time)}"
        text += "" if crc == google_crc32c.value(batch.data[9:]) else " CORRUPT"
        records = Reader(decompress(codec, batch.data[batch.at:]))
        for _ in range(min(count, 8)):
            record = Reader(records.take(zigzag(records))[1:])
            time, offset = first_time + zigzag(record), base + zigzag(record)
            text += f" {offset}:{brief(record)}={brief(record)}@{name_time(max_time if attributes & 8 else time)}"
        text += ")"
    return text


def zigzag(reader):
    value = reader.varint()
    return value >> 1 ^ -(value & 1)


def brief(reader):
    length = zigzag(reader)
    value = reader.take(max(length, 0))
    return "null" if length < 0 else f"{length}B" if length > 16 else re.sub(r"[^ -~]", "?", value.decode("latin-1"))
