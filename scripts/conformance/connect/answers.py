"""Sends the same requests to a real worker and to Trial's, and compares the statuses and bodies."""

import json
import re
import sys
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from workers import append, ask, real_worker, served, states, until

SOURCE = {"connector.class": "FileStreamSource", "file": "in.txt", "topic": "lines"}
SINK = {"connector.class": "FileStreamSink", "file": "out.txt", "topics": "lines", "tasks.max": 2}
POSITION = {"partition": {"filename": "in.txt"}, "offset": {"position": 4}}
OFFSET = {"partition": {"kafka_topic": "lines", "kafka_partition": 0}, "offset": {"kafka_offset": 1}}
PLUGIN = "/connector-plugins/FileStreamSourceConnector/config"


def whole(body: Any) -> Any:
    return body


def shape(body: Any) -> Any:
    """Keeps the names of the fields, for bodies that name a Java class, a build or the list of plugins."""
    return sorted(body[0] if isinstance(body, list) else body or {})


def reason(body: Any) -> Any:
    """Keeps an error's first clause. The advice after it is in Trial's own words."""
    return {**body, "message": re.split(r"[.;] ", body["message"])[0]}


def mistakes(body: Any) -> Any:
    """Keeps the errors of a validation. Trial's definitions have no texts, and it leaves out some settings."""
    errors = {config["value"]["name"]: config["value"]["errors"] for config in body["configs"] if config["value"]}
    fields = [shape(part) for part in (body, body["configs"][0]["definition"], body["configs"][0]["value"])]
    return [body["name"], body["error_count"], fields, {name: found for name, found in errors.items() if found}]


def converse(url: str) -> Iterator[tuple[str, str]]:
    """Yields each request with its answer."""

    def say(line: str, body: Any = None, view: Callable[[Any], Any] = whole, **media_type: str) -> tuple[str, str]:
        status, answer = ask(url, line, body, **media_type)
        text = json.dumps(view(answer), sort_keys=True)
        return f"{line} {'' if body is None else body}", f"{status} " + re.sub(r'("worker_id": )"[^"]*"', r"\1ID", text)

    def wait(connector: str, *wanted: str) -> None:
        until(f"{connector} to be {wanted} at {url}", lambda: states(url, connector) == list(wanted))

    yield say("GET /", view=shape)
    yield from map(say, ["GET /health", "GET /connectors", "GET /nothing", "DELETE /connectors"])
    for line in ["GET ", "GET /config", "GET /status", "GET /tasks", "GET /tasks/0/status", "GET /topics", "GET /offsets",
                 "PUT /pause", "PUT /resume", "PUT /stop", "PUT /topics/reset", "POST /restart", "POST /tasks/0/restart",
                 "POST /restart?includeTasks=true", "DELETE ", "DELETE /offsets", "GET /tasks/x/status"]:  # fmt: skip
        yield say(line.replace(" ", " /connectors/none"))
    yield say("PATCH /connectors/none/config", {"topic": "x"})

    yield say("POST /connectors", {"name": "a", "config": SOURCE}, media_type="text/plain")
    for body in [b"", b"{", b"[]", {"name": "a"}, {"name": "a", "config": SOURCE, "other": 1},
                 {"name": "a", "config": {"topic": {}}}, {"name": "a", "config": SOURCE, "initial_state": "x"},
                 {"name": "a", "config": {"connector.class": "Unknown"}}]:  # fmt: skip
        yield say("POST /connectors", body, shape)
    for config in [{}, {**SOURCE, "name": "b"}, {**SOURCE, "tasks.max": "0"},
                   {"connector.class": "FileStreamSource", "file": "in.txt"}]:  # fmt: skip
        yield say("PUT /connectors/a/config", config)
    yield say("POST /connectors", {"config": SOURCE})

    yield say("GET /connector-plugins", view=shape)
    yield say(f"GET {PLUGIN}", view=shape)
    yield say("GET /connector-plugins/Unknown/config")
    yield say(f"PUT {PLUGIN}/validate", {**SOURCE, "name": "a"}, mistakes)
    yield say(f"PUT {PLUGIN}/validate", {**SOURCE, "topic": ""}, mistakes)
    yield say(f"PUT {PLUGIN}/validate", SINK)

    yield say("POST /connectors", {"name": " a ", "config": SOURCE})
    wait("a", "RUNNING", "RUNNING")
    until("an offset", lambda: ask(url, "GET /connectors/a/offsets")[1].get("offsets"))
    yield say("POST /connectors", {"name": "a", "config": SOURCE})
    for path in ["", "/config", "/status", "/tasks", "/tasks/0/status", "/tasks/1/status", "/topics", "/offsets"]:
        yield say(f"GET /connectors/a{path}")
    yield say("GET /connectors?expand=status&expand=info&expand=other")
    yield say("POST /connectors/a/tasks", [{}])
    yield say("PUT /connectors/a/fence")
    yield say("PATCH /connectors/a/offsets", {"offsets": [POSITION]}, reason)
    yield from map(say, ["POST /connectors/a/tasks/1/restart", "POST /connectors/a/restart?onlyFailed=true"])
    for path in ["restart", "tasks/0/restart", "restart?includeTasks=true"]:
        yield say(f"POST /connectors/a/{path}")
        wait("a", "RUNNING", "RUNNING")

    yield say("PUT /connectors/a/pause")
    wait("a", "PAUSED", "PAUSED")
    yield say("PUT /connectors/a/stop")
    wait("a", "STOPPED")
    yield say("PATCH /connectors/a/config", {"batch.size": 5, "unused": None})
    yield say("PUT /connectors/a/config", SOURCE)
    wait("a", "STOPPED")
    yield say("PATCH /connectors/a/offsets", {"offsets": [{**POSITION, "offset": {"position": "x"}}]}, shape)
    for offsets in [[], [POSITION]]:
        yield say("PATCH /connectors/a/offsets", {"offsets": offsets})
    yield from map(say, ["GET /connectors/a/offsets", "DELETE /connectors/a/offsets", "GET /connectors/a/offsets"])
    yield say("PUT /connectors/a/topics/reset")

    yield say("POST /connectors", {"name": "b c", "config": SINK, "initial_state": "stopped"})
    wait("b%20c", "STOPPED")
    for offsets in [[POSITION], [{**OFFSET, "offset": {}}], [OFFSET]]:
        yield say("PATCH /connectors/b%20c/offsets", {"offsets": offsets})
    yield from map(say, ["GET /connectors/b%20c/offsets", "DELETE /connectors/b%20c/offsets"])
    yield say("PUT /connectors/b%20c/resume")
    wait("b%20c", "RUNNING", "RUNNING", "RUNNING")
    yield from map(say, ["DELETE /connectors/a", "DELETE /connectors/b%20c", "GET /connectors"])


with tempfile.TemporaryDirectory() as folder, served(Path(folder), 1) as cluster:
    files = Path(folder, "files")
    append(files / "in.txt", ["one", "two"])
    with real_worker(files, cluster.bootstrap, "real") as real:
        expected = list(converse(real))
    found = list(converse(cluster.workers[0]))

differences = [(request, want, got) for (request, want), (_, got) in zip(expected, found, strict=True) if want != got]
for request, want, got in differences:
    print(f"{request}\n  Kafka: {want}\n  Trial: {got}")
print(f"{len(found) - len(differences)} of {len(found)} answers are the same as a real worker's")
sys.exit(bool(differences))
