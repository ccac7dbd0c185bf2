"""Turns an answer into a map from field paths to values, with stand-ins for what differs between any two clusters."""

import base64
import re
import time
import uuid

import batches
from protocol import api_names

# Kafka often answers in hash order, so list entries are matched by these fields. Entries without any keep their order.
IDENTITY = (
    "apiKey", "name", "topic", "topicName", "topicId", "index", "partition", "partitionIndex", "partitionId", "groupId",
    "transactionalId", "memberId", "key", "nodeId", "brokerId", "replicaId", "resourceType", "resourceName", "patternType",
    "principal", "operation", "user", "mechanism", "feature", "entityType", "entity", "producerId", "subtopologyId",
)  # fmt: skip
# Of these, only the first that an entry has identifies it.
ALTERNATIVES = ("name", "topicId", "key", "nodeId", "transactionalId", "producerId")
SETS = {"partitions", "mechanisms", "subscribedTopicNames", "unknownStateFilters"}
RANDOM_TEXT = re.compile(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")
INCIDENTAL = {r"Local controller \d": "Local controller <n>", r"\[-\d{19},": "[<long ago>,", r"Request\(processor.*\)": "<dump>"}
DAY_MS = 86_400_000


class Flattener:
    def __init__(self, prefix, addresses):
        self.prefix = prefix
        self.ports = {port: node for node, (_, port) in addresses.items()}
        self.stand_ins = {}

    def stand_in(self, kind, value):
        """Numbers random values in order of appearance, so that equal values stay equal."""
        seen = self.stand_ins.setdefault(kind, {})
        return seen.setdefault(value, f"<{kind} {len(seen) + 1}>")

    def text(self, text):
        text = RANDOM_TEXT.sub(lambda match: self.stand_in("uuid", match[0]), text.replace(self.prefix, ""))
        for value, stand_in in self.stand_ins.get("id", {}).items():
            text = text.replace(value, stand_in)
        for pattern, stand_in in INCIDENTAL.items():
            text = re.sub(pattern, stand_in, text)
        return re.sub(r"\b\d{13}\b", lambda match: str(self.scalar("", int(match[0]))), text)

    def scalar(self, key, value):
        if isinstance(value, uuid.UUID):
            text = base64.urlsafe_b64encode(value.bytes).decode().rstrip("=")
            return text if value.int < 100 else self.stand_in("id", text)
        if isinstance(value, bytes):
            return self.text(value.decode("latin-1"))
        if isinstance(value, str):
            if key == "memberId" and re.fullmatch(r"[\w-]{22}", value):
                return self.stand_in("uuid", value)
            return f"<{key}>" if value and key in ("clusterId", "logDir") else self.text(value)
        if key == "apiKey":
            return api_names()[value]
        if key == "port" and value in self.ports:
            return f"<port of {self.ports[value]}>"
        if key == "producerId" and value >= 0:
            return self.stand_in("producer", value)
        if isinstance(value, int) and abs(value - time.time() * 1000) < DAY_MS:
            return "<now>"
        return value

    def identity(self, entry):
        surplus = [key for key in ALTERNATIVES if entry.get(key) is not None][1:]
        keys = [key for key in IDENTITY if key in entry and key not in surplus]
        if keys == ["entity"]:
            return self.text(" ".join(sorted(f"{part['entityType']}={part['entityName']}" for part in entry["entity"])))
        return " ".join(str(self.scalar(key, entry[key]))[:60] for key in keys)

    def flatten(self, answer, arbitrary):
        fields: dict[str, object] = {}

        def walk(path, key, value):
            if key == "records" and value is not None:
                value = batches.parse(value)
            if isinstance(value, dict):
                fields[path] = "{...}"
                for name, inner in value.items():
                    walk(f"{path}.{name}" if path else name, name, inner)
            elif isinstance(value, list) and all(isinstance(entry, dict) for entry in value):
                fields[path] = []
                # Sorted first, so that stand-ins are numbered alike.
                for entry in sorted(value, key=lambda entry: entry.get("name") or entry.get("transactionalId") or ""):
                    name = self.identity(entry)
                    while f"{path}[{name}]" in fields:
                        name += "'"
                    walk(f"{path}[{name}]", "", entry)
            elif isinstance(value, list):
                items = [self.scalar(key, item) for item in value]
                fields[path] = sorted(items) if key in SETS else items
            else:
                fields[path] = "<any>" if key in arbitrary and value >= 0 else self.scalar(key, value)

        walk("", "", answer)
        return fields
