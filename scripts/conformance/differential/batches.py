"""Builds record batches, valid or not, and takes fetched ones apart."""

import gzip
import struct
import zlib

from protocol import varint

# A fixed time in the past. The cases' topics keep records forever.
THEN = 1_600_000_000_000
GZIP, ZSTD, LOG_APPEND_TIME, TRANSACTIONAL, CONTROL = 1, 4, 8, 16, 32
FRONT = struct.Struct(">qiibI")
HEADER = struct.Struct(">hiqqqhii")
HEADER_FIELDS = "attributes lastOffsetDelta baseTimestamp maxTimestamp producerId producerEpoch baseSequence count"


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def signed(number):
    return varint(number << 1 ^ number >> 63)


def sized(data):
    return signed(-1) if data is None else signed(len(data)) + data


def compress(codec, data):
    if codec == ZSTD:
        # One frame with one raw block, for fewer than 256 bytes.
        return b"\x28\xb5\x2f\xfd\x20" + bytes([len(data)]) + (len(data) << 3 | 1).to_bytes(3, "little") + data
    return gzip.compress(data, mtime=0) if codec == GZIP else data


def batch(times=(THEN,), key=b"key", value=b"value", base_offset=0, magic=2, offset_step=1, **header):
    """Returns a batch with one record for each time. `header` overrides any of HEADER_FIELDS."""
    defaults = (0, len(times) - 1, times[0], max(times), -1, -1, -1, len(times))
    header = dict(zip(HEADER_FIELDS.split(), defaults)) | header
    records = b"".join(
        sized(b"\0" + signed(time - times[0]) + signed(index * offset_step) + sized(key) + sized(value) + signed(0))
        for index, time in enumerate(times)
    )
    body = HEADER.pack(*header.values()) + compress(header["attributes"] & 7, records)
    return FRONT.pack(base_offset, len(body) + 9, -1, magic, crc32c(body)) + body


def old_message() -> bytes:
    """Returns a message of magic 0, without a key or a value."""
    body = struct.pack(">bbii", 0, 0, -1, -1)
    return struct.pack(">qiI", 0, len(body) + 4, zlib.crc32(body)) + body


def parse(data):
    """Returns the fields of each whole batch. Clients ignore a partial batch at the end, and so does this."""
    found = []
    while len(data) >= FRONT.size:
        offset, length, epoch, magic, crc = FRONT.unpack_from(data)
        if len(data) < length + 12:
            break
        body, data = data[FRONT.size : length + 12], data[length + 12 :]
        fields = dict(zip(HEADER_FIELDS.split(), HEADER.unpack_from(body)))
        content = gzip.decompress(body[HEADER.size :]) if fields["attributes"] & 7 == GZIP else body[HEADER.size :]
        found.append(dict(fields, baseOffset=offset, leaderEpoch=epoch, magic=magic, intact=crc == crc32c(body), content=content))
    return found
