"""Encodes requests and decodes responses from the message definitions in Apache Kafka's client jar.

A message is a dict with Kafka's field names, starting in lower case. Fields that a version lacks are not sent, and
fields that the dict lacks get their defaults. Nothing here comes from Trial's codec.
"""

import functools
import io
import json
import os
import re
import struct
import subprocess
import uuid
import zipfile
from pathlib import Path

NUMBERS = {"bool": "?", "int8": "b", "int16": "h", "uint16": "H", "int32": "i", "int64": "q", "float64": "d"}
NO_ID = uuid.UUID(int=0)
DEFAULT_RELEASE = "4.1.1"
# Later releases have another name for the same field.
RENAMED = {"GenerationIdOrMemberEpoch": "GenerationId"}
# The lowest versions that Kafka 4 serves (KIP-896).
LOWEST_IN_4 = {
    "Produce": 3, "Fetch": 4, "ListOffsets": 1, "OffsetCommit": 2, "OffsetFetch": 1, "CreateTopics": 2, "DeleteTopics": 1,
    "OffsetForLeaderEpoch": 2, "WriteTxnMarkers": 1, "DescribeAcls": 1, "CreateAcls": 1, "DeleteAcls": 1, "DescribeConfigs": 1,
    "DescribeLogDirs": 1,
}  # fmt: skip


def release() -> tuple[int, ...]:
    """Returns the version of Kafka under test, such as (4, 1)."""
    return tuple(map(int, os.environ.get("KAFKA_VERSION", DEFAULT_RELEASE).split(".")[:2]))


def is_compared(api: str, version: int) -> bool:
    """Limits the test of Kafka 3.9 to its offer, and to the versions that Kafka 4 has dropped."""
    return release() >= (4, 0) or version < LOWEST_IN_4.get(api, 0) or (api, version) == ("ApiVersions", 0)


@functools.cache
def definitions():
    """Maps each message's name, such as FetchRequest, to its definition."""
    classpath = subprocess.check_output([Path(__file__).resolve().parent.parent / "kafka-jars"], text=True)
    with zipfile.ZipFile(next(Path(classpath.strip()).parent.glob("kafka-clients-*.jar"))) as jar:
        texts = [jar.read(name).decode() for name in jar.namelist() if re.fullmatch(r"common/message/\w+\.json", name)]
    return {message["name"]: message for message in (json.loads(re.sub(r"(?m)^\s*//.*", "", text)) for text in texts)}


@functools.cache
def api_names():
    return {found["apiKey"]: name.removesuffix("Request") for name, found in definitions().items() if found["type"] == "request"}


@functools.cache
def within(version, versions):
    if versions == "none":
        return False
    if versions.endswith("+"):
        return version >= int(versions[:-1])
    first, _, last = versions.partition("-")
    return int(first) <= version <= int(last or first)


def varint(number):
    out = bytearray()
    while number > 0x7F:
        out.append(number & 0x7F | 0x80)
        number >>= 7
    return bytes([*out, number])


def read_varint(source):
    number = shift = 0
    while True:
        byte = source.read(1)[0]
        number |= (byte & 0x7F) << shift
        shift += 7
        if byte < 0x80:
            return number


def read_number(source, code):
    return struct.unpack(">" + code, source.read(struct.calcsize(">" + code)))[0]


def key_of(field):
    name = RENAMED.get(field["name"], field["name"])
    return name[0].lower() + name[1:]


class Codec:
    """One version of one message."""

    def __init__(self, name, version):
        self.message, self.version = definitions()[name], version
        self.flexible = within(version, self.message["flexibleVersions"])
        self.shared = {shared["name"]: shared["fields"] for shared in self.message.get("commonStructs", [])}

    def encode(self, values):
        return self.write_struct(self.message["fields"], values)

    def decode(self, source):
        return self.read_struct(self.message["fields"], source)

    def split(self, fields):
        """Returns this version's plain fields, and its tagged fields by tag."""
        present = [field for field in fields if within(self.version, field["versions"])]
        return [field for field in present if "tag" not in field], {
            int(field["tag"]): field for field in present if "tag" in field
        }

    def nullable(self, field):
        return within(self.version, field.get("nullableVersions", "none"))

    def default(self, field):
        kind, text = field["type"], str(field.get("default", ""))
        if text == "null":
            return None
        if kind == "bool":
            return text.lower() == "true"
        if kind in NUMBERS:
            return int(text or "0", 0)
        if kind.startswith("[]"):
            return []
        if kind[0].isupper():
            return {key_of(inner): self.default(inner) for inner in field.get("fields") or self.shared[kind]}
        return {"string": text, "uuid": NO_ID, "bytes": b"", "records": None}[kind]

    def write_struct(self, fields, values):
        # Cases give a topic's ID wherever they give its name, because each release takes it in more places.
        unknown = values.keys() - map(key_of, fields) - {"topicId"}
        assert not unknown, f"{self.message['name']} has no field {unknown}"
        plain, tagged = self.split(fields)
        out = b"".join(self.write(field, field["type"], values.get(key_of(field), self.default(field))) for field in plain)
        if self.flexible:
            given = [(tag, field) for tag, field in sorted(tagged.items()) if key_of(field) in values]
            out += varint(len(given))
            for tag, field in given:
                body = self.write(field, field["type"], values[key_of(field)])
                out += varint(tag) + varint(len(body)) + body
        return out

    def write_length(self, kind, length):
        return varint(length + 1) if self.flexible else struct.pack(">h" if kind == "string" else ">i", length)

    def write(self, field, kind, value):
        if kind in NUMBERS:
            return struct.pack(">" + NUMBERS[kind], value)
        if kind == "uuid":
            return value.bytes
        if kind[0].isupper():
            if value is None:
                return b"\xff"
            marker = b"\x01" if kind == field["type"] and self.nullable(field) else b""
            return marker + self.write_struct(field.get("fields") or self.shared[kind], value)
        if value is None:
            return self.write_length(kind, -1)
        if kind.startswith("[]"):
            return self.write_length(kind, len(value)) + b"".join(self.write(field, kind[2:], item) for item in value)
        body = value.encode() if kind == "string" else value
        return self.write_length(kind, len(body)) + body

    def read_struct(self, fields, source):
        plain, tagged = self.split(fields)
        values = {key_of(field): self.read(field, field["type"], source) for field in plain}
        values |= {key_of(field): self.default(field) for field in tagged.values()}
        for _ in range(read_varint(source) if self.flexible else 0):
            tag = read_varint(source)
            body = source.read(read_varint(source))
            if tag in tagged:
                values[key_of(tagged[tag])] = self.read(tagged[tag], tagged[tag]["type"], io.BytesIO(body))
            else:
                values[f"tag{tag}"] = body
        return values

    def read(self, field, kind, source):
        if kind in NUMBERS:
            return read_number(source, NUMBERS[kind])
        if kind == "uuid":
            return uuid.UUID(bytes=source.read(16))
        if kind[0].isupper():
            if kind == field["type"] and self.nullable(field) and read_number(source, "b") < 0:
                return None
            return self.read_struct(field.get("fields") or self.shared[kind], source)
        length = read_varint(source) - 1 if self.flexible else read_number(source, "h" if kind == "string" else "i")
        if length < 0:
            return None
        if kind.startswith("[]"):
            return [self.read(field, kind[2:], source) for _ in range(length)]
        return source.read(length).decode() if kind == "string" else source.read(length)


def encode_request(api, version, correlation_id, fields):
    codec, client = Codec(api + "Request", version), b"differential"
    header = struct.pack(">hhih", codec.message["apiKey"], version, correlation_id, len(client)) + client
    return header + (b"\0" if codec.flexible else b"") + codec.encode(fields)


def decode_response(api, version, correlation_id, frame):
    source = io.BytesIO(frame)
    answered = read_number(source, "i")
    assert answered == correlation_id, f"the answer is to request {answered}, not {correlation_id}"
    # KIP-511: the header of ApiVersions is never flexible, and UNSUPPORTED_VERSION comes in version 0.
    codec = Codec(api + "Response", 0 if api == "ApiVersions" and frame[4:6] == b"\0\x23" else version)
    if codec.flexible and api != "ApiVersions":
        codec.read_struct([], source)
    answer = codec.decode(source)
    assert source.tell() == len(frame), f"bytes are left after {api} v{version}"
    return answer
