"""Starts `trial serve` with Connect, and real workers on its brokers."""

import contextlib
import http.client
import json
import os
import signal
import socket
import subprocess
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

TRIAL = os.environ["TRIAL"]
STRINGS = "org.apache.kafka.connect.storage.StringConverter"
SETTINGS = {
    "key.converter": STRINGS,
    "value.converter": STRINGS,
    "offset.flush.interval.ms": "500",
    "scheduled.rebalance.max.delay.ms": "0",
    "offset.storage.partitions": "2",
    "status.storage.partitions": "2",
}
SCENARIO = """
duration = "6s"
topic = []

[cluster]
nodes = 3
config = {{ "auto.create.topics.enable" = true, "group.initial.rebalance.delay.ms" = 0, "offsets.topic.num.partitions" = 2 }}

[connect]
workers = {workers}
[connect.config]
{settings}
"""


def ask(url: str, line: str, body: Any = None, media_type: str = "application/json") -> tuple[int, Any]:
    """Sends `METHOD PATH`, and returns the status and the JSON of the response. A body in bytes is sent as it is."""
    method, path = line.split(" ")
    sent = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
    with contextlib.closing(http.client.HTTPConnection(url.removeprefix("http://"), timeout=100)) as connection:
        connection.request(method, path, sent, {"Content-Type": media_type})
        response = connection.getresponse()
        text = response.read()
    return response.status, json.loads(text) if text else None


def until(what: str, is_met: Callable[[], object], seconds: int = 55) -> None:
    deadline = time.monotonic() + seconds
    while not is_met():
        assert time.monotonic() < deadline, f"waited {seconds} s for {what}"
        time.sleep(0.2)


def states(url: str, connector: str) -> list[str]:
    """Lists the state of a connector, and then those of its tasks."""
    code, status = ask(url, f"GET /connectors/{connector}/status")
    return [part["state"] for part in [status["connector"], *status["tasks"]]] if code == 200 else []


def append(file: Path, lines: list[str]) -> None:
    with file.open("a", encoding="utf-8") as out:
        out.writelines(f"{line}\n" for line in lines)


def lines_of(file: Path) -> list[str]:
    return file.read_text(encoding="utf-8").splitlines() if file.exists() else []


@dataclass
class Served:
    bootstrap: str
    control: str
    workers: list[str]


@contextlib.contextmanager
def served(folder: Path, workers: int, *flags: str) -> Iterator[Served]:
    """Serves a cluster whose file connectors have `folder/files`. Its checkers must agree at the end."""
    (folder / "files").mkdir()
    settings = "\n".join(f'"{name}" = "{value}"' for name, value in SETTINGS.items())
    (folder / "connect.toml").write_text(SCENARIO.format(workers=workers, settings=settings))
    ports = ["--listen", "127.0.0.1:0", "--control", "127.0.0.1:0"]
    command = [TRIAL, "serve", "connect.toml", *ports, "--connect-files", "files", "--report", "report", *flags]

    with subprocess.Popen(command, cwd=folder, stdout=subprocess.PIPE, text=True) as server:
        assert server.stdout
        printed: dict[str, str] = {}
        while (line := server.stdout.readline()) and not line.startswith("Ctrl-C"):
            name, _, value = line.strip().partition("=")
            printed[name] = value
        try:
            yield Served(printed["bootstrap.servers"], printed["control"], printed["connect.url"].split(","))
        finally:
            server.send_signal(signal.SIGINT)
            summary = server.stdout.read()
    assert server.returncode == 0, summary


@contextlib.contextmanager
def real_worker(files: Path, bootstrap: str, name: str) -> Iterator[str]:
    """Runs a worker of the group `NAME-cluster` in the folder `files`, and yields its URL."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        url = f"http://127.0.0.1:{free.getsockname()[1]}"
    topics = {"config": "configs", "offset": "offsets", "status": "status"}
    settings = {
        **SETTINGS,
        **{f"{store}.storage.topic": f"{name}-{topic}" for store, topic in topics.items()},
        "group.id": f"{name}-cluster",
        "bootstrap.servers": bootstrap,
        "listeners": url,
        "plugin.discovery": "service_load",
    }
    properties = files / "worker.properties"
    append(properties, [f"{setting}={value}" for setting, value in settings.items()])
    java = ["java", "-Xmx384m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", os.environ["CONNECT_JARS"]]

    def is_healthy() -> bool:
        assert worker.poll() is None, "the real worker has exited"
        with contextlib.suppress(OSError, ValueError):
            return ask(url, "GET /health")[0] == 200
        return False

    with subprocess.Popen([*java, "org.apache.kafka.connect.cli.ConnectDistributed", properties], cwd=files) as worker:
        try:
            until("the real worker", is_healthy, 240)
            yield url
        finally:
            worker.terminate()
