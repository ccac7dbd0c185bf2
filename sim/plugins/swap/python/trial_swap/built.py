"""Appends a line to $TRIAL_OBSERVE/built-PID.ndjson for each client that is built.

The line has a tag, which is also the end of the client's id on the wire. The broker strips it there, and so links the
requests to the line. Only the settings named in $TRIAL_OBSERVE/settings are written, because others may be secrets.
"""

import json
import math
import os
import sys
from collections.abc import Collection, Mapping
from types import FrameType

from . import OBSERVE_FOLDER

FRAMES_MAX = 60
JAVA_INT_MAX = 2**31 - 1
# Other spellings of Java's values.
_ACKS = {"-1": "all"}
_BOOLEANS = {"1": "true", "t": "true", "0": "false", "f": "false"}
_RESETS = {"smallest": "earliest", "beginning": "earliest", "largest": "latest", "end": "latest", "error": "none"}
_CHOICES = {
    "acks": _ACKS,
    "request.required.acks": _ACKS,
    "enable.idempotence": _BOOLEANS,
    "enable.auto.commit": _BOOLEANS,
    "enable.auto.offset.store": _BOOLEANS,
    "auto.offset.reset": _RESETS,
    "isolation.level": {"0": "read_uncommitted", "1": "read_committed"},
    "group.protocol": {},
}


def new_tag() -> str:
    # Unlike `random`, this is not seeded by tests or copied by a fork.
    return os.urandom(8).hex()


def tagged(client_id: object, tag: str) -> str:
    return f"{client_id}~trial~{tag}"


def report(tag: str, *, kind: str, library: str, package: str, settings: Mapping[str, object], given: Collection[str]) -> None:
    """Call it within the client's constructor. `package` is the module name of the client library."""
    # Tests often mock `open`, but not `os.open`.
    with os.fdopen(os.open(os.path.join(OBSERVE_FOLDER, "settings"), os.O_RDONLY)) as file:
        listed = file.read().split()

    spelled = {name: _spell(name, settings[name]) for name in listed if isinstance(settings.get(name), (str, int, float))}
    line = {
        "tag": tag,
        "kind": kind,
        "library": library,
        "settings": spelled,
        "given": [name for name in spelled if name in given],
        "stacks": {"client": _stack(package)},
    }

    path = os.path.join(OBSERVE_FOLDER, f"built-{os.getpid()}.ndjson")
    descriptor = os.open(path, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o666)
    try:
        os.write(descriptor, json.dumps(line).encode() + b"\n")
    finally:
        os.close(descriptor)


def _spell(name: str, value: object) -> str:
    value = getattr(value, "value", value)  # The member of an enum.
    if value == math.inf:
        value = JAVA_INT_MAX
    elif isinstance(value, float) and value.is_integer():
        value = int(value)

    if name not in _CHOICES and not isinstance(value, bool):
        return str(value)
    word = str(value).lower()
    return _CHOICES.get(name, {}).get(word, word)


def _stack(package: str) -> list[dict[str, object]]:
    frames: list[dict[str, object]] = []
    frame: FrameType | None = sys._getframe()
    while frame is not None and len(frames) < FRAMES_MAX:
        owner = str(frame.f_globals.get("__name__")).partition(".")[0]
        file = frame.f_code.co_filename
        # A subscripted class, such as SerializingProducer[str, str], is called through `typing`.
        is_leading = not frames and owner in (package, "typing")
        if owner != __package__ and not is_leading and not file.startswith("<"):
            frames.append({"file": os.path.abspath(file), "line": frame.f_lineno or 0})
        frame = frame.f_back
    return frames
